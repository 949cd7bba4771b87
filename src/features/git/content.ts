// Turns an agent's plan of a commit into the content of a command. Code of the repository may have written the plan, so it is
// validated like a request.

import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { CommitContent } from '../../model/command.ts';
import {
  type ClusterFacts,
  clusterFactsOf,
  type CommitPlan,
  type StoredValue,
} from '../../model/commit-plan.ts';
import { clusterSizeOf } from '../../model/data-facts.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import { withoutOrigins } from '../../model/manifest/mounted-archives.ts';
import type { StackSource } from '../../model/network/stack-facts.ts';
import { commitUse } from '../../model/security/secret-uses.ts';
import { archivesIn } from '../../server/api/resources/apply.ts';
import { sealFileKeys } from '../../server/api/resources/file-keys.ts';
import { candidatesFor } from '../../server/api/resources/secrets.ts';
import { gitLimits } from './limits.ts';
import { previewOf } from './preview-plan.ts';
import type { Repository, Target } from './schema.ts';
import type { GitHost, Scope } from './scope.ts';
import { boundedMessage } from './state/deployments.ts';

/** A preview inherits nothing from the followed branch. */
export function factsFor({ host, planned }: Scope, { preview }: Pick<Target, 'preview'>): ClusterFacts {
  const { view } = host.peer;
  const shown = <T>(rows: Iterable<T>): readonly T[] => (preview === true ? [] : [...rows]);
  return clusterFactsOf(planned.name, {
    isSecure: view.security.cluster?.mode === 'locked',
    ...clusterSizeOf(host.peer.cluster()),
    nodes: [...view.nodes.values()],
    services: shown(view.services.values()),
    settings: shown(view.settings.values()),
    volumes: shown(view.table('volume').values()),
    stacks:
      preview === true
        ? undefined
        : stackSourceIn(host, view.table('repository').get(planned.name)?.spec.role),
  });
}

export const stackSourceIn = (
  { peer }: GitHost,
  role: Repository['spec']['role'] | undefined,
): StackSource => ({
  isAdmin: role === 'admin' || peer.view.security.cluster?.mode !== 'locked',
  routes: [...peer.view.table('route').values()],
  peers: peer.cluster().peers,
  level: peer.view.level,
});

/** Resolves once a majority has the archives. Throws as `POST /api/apply` does. */
export async function contentOf(
  { host, planned, repository }: Scope,
  target: Target,
  plan: CommitPlan,
): Promise<CommitContent> {
  const written = await host.bodies.manifests({ text: plan.manifests, format: 'json' });
  if (written.every((one) => programsIn(one).length === 0 && one.routes === undefined))
    throw new OrionError('INVALID', 'The commit has no services, jobs or routes.');
  const asked = { manifests: written, values: plan.values };
  const preview =
    target.preview &&
    previewOf(asked, { repository: planned.name, owner: target.owner, view: host.peer.view });
  const { values, manifests: unsealed } = preview ?? asked;
  const { role } = repository.spec;
  const { manifests, ...fileKeys } = await sealFileKeys(withoutOrigins(unsealed), {
    ...host,
    view: host.peer.view,
    archives: host.archives(),
    catchUp: () => host.peer.readBarrier(),
    isDeveloper: role !== 'admin' || target.preview === true,
  });
  await host.archives().ensure(archivesIn({ manifests }), gitLimits.copyMs);
  const { notes, ...changed } = changedValues(host, target, values);
  return {
    manifests,
    ...candidatesFor(host.peer.view, host.registrar, manifests),
    ...fileKeys,
    ...changed,
    ...(plan.files && { files: plan.files }),
    notes: boundedMessage([...notes, ...(preview?.notes ?? []), ...plan.notes].join('\n'))
      .split('\n')
      .filter((line) => line !== ''),
  };
}

/** Omits unchanged secrets, which would restart their services. A value that a user has created takes precedence. */
function changedValues(
  { peer: { view }, registrar, openSecret }: GitHost,
  { owner, preview }: Target,
  values: readonly StoredValue[],
): Pick<CommitContent, 'secrets' | 'settings' | 'notes'> {
  const secrets = [];
  const settings = [];
  const notes = [];
  for (const { kind, name, data, isGenerated } of values) {
    const bytesMax = kind === 'secret' ? limits.secretBytesMax : limits.settingBytesMax;
    if (Buffer.byteLength(data) > bytesMax)
      throw new OrionError('TOO_LARGE', `The ${kind} "${name}" is larger than ${bytesMax} bytes.`);
    const existing = view.table(kind).get(name)?.metadata;
    const isOwn = existing?.owner === owner;
    const isSetByUser = existing !== undefined && existing.owner === undefined && preview !== true;
    if (isGenerated === true && (isOwn || isSetByUser)) continue;
    if (isSetByUser) notes.push(`the ${kind} ${name} keeps its value, because a user created it`);
    else if (kind === 'setting') settings.push({ name, data });
    else if (!isOwn || openSecret(commitUse(name)) !== data)
      secrets.push(registrar.sealSecret(name, Buffer.from(data)));
  }
  return { secrets, settings, notes };
}
