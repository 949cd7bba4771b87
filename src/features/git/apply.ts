// The commands of followed repositories (G1 to G7 of schema.ts).

import type { ApplyResult, DeploymentStart } from '../../model/command.ts';
import type { Preconditions } from '../../model/preconditions.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import {
  type CommandOf,
  notFound,
  refused,
  stale,
  unmetPrecondition,
} from '../../server/state/apply/validate.ts';
import type { Applier, FeatureState, SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { Privileges } from '../../server/state/privileged.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';
import {
  finishDeployments,
  putStatus,
  rejectCommit,
  removePreview,
  startDeployment,
} from './apply-deployment.ts';
import { deletePreviewWorkloads, previewWithOwner } from './apply-ownership.ts';
import { gitLimits } from './limits.ts';
import type { Deployment, GitCommand, PlannedFor, Repository } from './schema.ts';
import { consentId } from './state/deployments.ts';

type RepositoryApplier<Command> = (
  overlay: Overlay,
  repository: Repository,
  command: Command,
  sections: readonly SectionApplier[],
) => ApplyResult;
type Spec = CommandOf<'repository.put'>['spec'];

export const gitState = {
  appliers: {
    'repository.put': putRepository,
    'repository.pause': byUser(pause),
    'repository.retry': byUser(retry),
    'repository.accept': byUser(accept),
    'repository.delete': byUser(deleteRepository),
    'repository.trust': byLeader(trustHost),
    'repository.reported': byLeader(forgetReport),
    'deployment.start': byLeader(startDeployment),
    'deployment.reject': byLeader(rejectCommit),
    'deployment.finish': byLeader(finishDeployments),
    'preview.remove': byLeader(removePreview),
  },
  roles: {
    'repository.put': { name: 'developer', spec: reasonForSpec },
    'repository.pause': { name: 'developer', paused: 'developer' },
    'repository.retry': { name: 'developer' },
    'repository.accept': { name: 'developer', id: reasonForConsent },
    'repository.delete': { name: 'developer' },
    'deployment.start': {
      name: 'developer',
      uid: 'developer',
      generation: 'developer',
      target: 'developer',
      content: 'developer',
    },
  },
} satisfies FeatureState<GitCommand | DeploymentStart>;

function byUser<Command extends { readonly name: string } & Preconditions>(
  apply: RepositoryApplier<Command>,
): Applier<Command> {
  return (overlay, command, sections) => {
    const repository = overlay.get('repository', command.name);
    if (repository === undefined) return notFound('Repository', command.name);
    return unmetPrecondition(command, repository) ?? apply(overlay, repository, command, sections);
  };
}

function byLeader<Command extends PlannedFor>(apply: RepositoryApplier<Command>): Applier<Command> {
  return (overlay, command, sections) => {
    const repository = overlay.get('repository', command.name);
    if (repository?.metadata.uid !== command.uid || repository.metadata.generation !== command.generation)
      return stale(['repository-changed', command.name]);
    return apply(overlay, repository, command, sections);
  };
}

const sameIn = (fields: readonly (keyof Spec)[], before: Spec | undefined, after: Spec): boolean =>
  fields.every((field) => same(before?.[field], after[field]));

/** They decide which server gets the credentials. */
const accessFields = ['url', 'credentials', 'knownHosts', 'ca', 'forge', 'forgeUrl'] as const;
/** A change of any of these fields ends an admin's grant (G4 of schema.ts). */
const grantFields = [...accessFields, 'branch', 'path', 'files', 'variables', 'prune'] as const;

function reasonForSpec(
  { name, spec }: Pick<CommandOf<'repository.put'>, 'name' | 'spec'>,
  privileges: Privileges,
): Reason | undefined {
  if (spec.role === 'admin') return ['admin-repository'];
  if (sameIn(accessFields, privileges.rows.get('repository', name)?.spec, spec)) return undefined;
  return spec.credentials === undefined ? undefined : privileges.protectionOfSecret(spec.credentials);
}

/** A commit of such a repository may change privileged services, which a developer must not leave without their passwords. */
function reasonForConsent({ name }: { readonly name: string }, { rows }: Privileges): Reason | undefined {
  return rows.get('repository', name)?.spec.role === 'admin' ? ['consent-needs-admin', name] : undefined;
}

function putRepository(overlay: Overlay, command: CommandOf<'repository.put'>): ApplyResult {
  const { name } = command;
  const existing = overlay.get('repository', name);
  const refusal =
    unmetPrecondition(command, existing) ??
    (existing === undefined ? refusedCreation(overlay, name) : undefined) ??
    refusedCredentials(overlay, command.spec);
  if (refusal !== undefined) return refusal;
  const keptRole = sameIn(grantFields, existing?.spec, command.spec) ? existing?.spec.role : undefined;
  const role = command.spec.role ?? keptRole ?? 'developer';
  const byDeveloper =
    overlay.byDeveloper &&
    command.spec.credentials !== undefined &&
    (existing?.spec.byDeveloper === true || !sameIn(accessFields, existing?.spec, command.spec));
  const paused = existing?.spec.paused ?? false;
  const spec = { ...command.spec, role, paused, ...(byDeveloper && { byDeveloper }) };
  return written(overlay, {
    kind: 'Repository',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {} }),
    spec,
    status: existing === undefined ? { deployments: [], unreported: [] } : statusFor(existing, spec),
  });
}

function refusedCreation(overlay: Overlay, name: string): ApplyResult | undefined {
  if (overlay.sizeBefore('repository') >= gitLimits.repositoriesMax)
    return refused('CONFLICT', ['too-many-repositories', gitLimits.repositoriesMax]);
  const preview = previewWithOwner(overlay, name);
  if (preview === undefined) return undefined;
  return refused('CONFLICT', ['owner-of-preview', name, preview]);
}

function refusedCredentials(overlay: Overlay, { credentials }: Spec): ApplyResult | undefined {
  if (credentials === undefined || overlay.get('secret', credentials) !== undefined) return undefined;
  const mode = overlay.security.cluster?.mode ?? 'open';
  if (mode !== 'locked') return refused('CONFLICT', ['secrets-need-lock', mode]);
  // The reason omits the name, which may be a token given by mistake.
  return refused('INVALID', ['credentials-missing']);
}

/** Another source is always deployed. A failed commit gets another try if `spec` may have fixed it. */
function statusFor({ spec: before, status }: Repository, spec: Spec): Repository['status'] {
  const isNewSource = !sameIn(['url', 'branch', 'path', 'files', 'variables'], before, spec);
  const mayFix = !sameIn([...grantFields, 'role'], before, spec);
  const choosesFiles =
    before.path !== spec.path || before.variables?.['COMPOSE_FILE'] !== spec.variables?.['COMPOSE_FILE'];
  const kept = status.deployments
    .map((one) => (choosesFiles ? { ...one, files: [] } : one))
    .map((one) => (mayFix ? withField(one, 'accepted', undefined) : one)); // G7
  const deployments = withRetry(kept, ({ state }) =>
    state === 'failed' ? mayFix : isNewSource && state !== 'expired',
  );
  return before.url === spec.url ? { ...status, deployments } : { deployments, unreported: [] };
}

const withRetry = (deployments: readonly Deployment[], isDue: (one: Deployment) => boolean): Deployment[] =>
  deployments.map((one) => (isDue(one) ? { ...one, retry: true } : one));

function pause(
  overlay: Overlay,
  repository: Repository,
  { paused }: CommandOf<'repository.pause'>,
): ApplyResult {
  return written(overlay, { ...repository, spec: { ...repository.spec, paused } });
}

function retry(overlay: Overlay, repository: Repository): ApplyResult {
  const deployments = withRetry(repository.status.deployments, ({ state }) => state === 'failed');
  return written(overlay, { ...repository, status: { ...repository.status, deployments } });
}

function accept(
  overlay: Overlay,
  repository: Repository,
  { id }: CommandOf<'repository.accept'>,
): ApplyResult {
  const { metadata, status } = repository;
  const held = status.deployments.find(({ losses }) => losses !== undefined && consentId(losses) === id);
  if (held === undefined) return refused('CONFLICT', ['losses-changed', metadata.name]);
  const accepted = [...new Set([...(held.accepted ?? []), ...(held.losses ?? [])])].slice(
    -gitLimits.acceptedMax,
  );
  const deployments = status.deployments.with(status.deployments.indexOf(held), {
    ...held,
    accepted,
    retry: true,
  });
  return written(overlay, { ...repository, status: { ...status, deployments } });
}

/** Previews stop, because nothing would expire them. All else stays, including their volumes. */
function deleteRepository(overlay: Overlay, repository: Repository): ApplyResult {
  for (const { preview, branch } of repository.status.deployments)
    if (preview === true) deletePreviewWorkloads(overlay, repository, branch);
  overlay.delete(repository);
  return { kind: 'deleted' };
}

function trustHost(
  overlay: Overlay,
  repository: Repository,
  command: CommandOf<'repository.trust'>,
): ApplyResult {
  return putStatus(overlay, repository, { knownHosts: repository.status.knownHosts ?? command.knownHosts });
}

function forgetReport(
  overlay: Overlay,
  repository: Repository,
  { report }: CommandOf<'repository.reported'>,
): ApplyResult {
  return putStatus(overlay, repository, {
    unreported: repository.status.unreported.filter((one) => !same(one, report)),
  });
}

function written(overlay: Overlay, repository: Repository): ApplyResult {
  const created = overlay.get('repository', repository.metadata.name) === undefined;
  overlay.put('repository', repository);
  return { kind: 'object', created, object: repository };
}
