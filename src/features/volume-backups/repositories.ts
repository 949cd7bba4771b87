// Describes the repositories of a backup target to an agent, with secrets that only that agent can open.

import type { BackupTarget, Volume } from '../../model/objects.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { backupUse } from '../../model/security/secret-uses.ts';
import { lineageOf } from '../../model/takeover.ts';
import { repositoryOf } from '../../model/volumes/backups.ts';
import { hasBackupAt, identityRepository } from '../../model/volumes/targets.ts';
import { stateRepository } from '../../platform/pki/sealed-backup.ts';
import { sealSecretFor } from '../../platform/pki/secrets.ts';
import type { Repository } from '../../protocol/agent/backup-orders.ts';
import type { Deliver } from '../../server/dispatcher/secrets.ts';
import type { View } from '../../server/state/view.ts';

export interface RepositoryFacts {
  readonly view: View;
  readonly deliver: Deliver;
}

/** Whether a user has sent the backups of the volume to this target, and so allows its nodes to have the secrets. */
const namesTarget = ({ spec: { backup } }: Volume, target: string): boolean =>
  backup?.to === target && backup.isDefault !== true;

/** Those of `nodes` that may get the secrets of the target for the volume, the preferred first (D3 of ../volumes/apply-default-target.ts). */
export function nodesAllowedToOpen(
  view: View,
  nodes: readonly string[],
  volume: Volume,
  target: string,
): readonly string[] {
  if (namesTarget(volume, target)) return nodes;
  return nodes
    .filter((node) => view.nodes.get(node)?.spec.trusted !== false)
    .toSorted((a, b) => Number(mayEntrust(view, b)) - Number(mayEntrust(view, a)));
}

/** The id of the target's identity. A restored cluster has none until it has confirmed one. */
export const identityOf = ({ status: { identity } }: BackupTarget, view: View): string | undefined =>
  identity?.clusterId === view.clusterId ? identity.id : undefined;

/** The name of the repository for backups of the cluster's state. Undefined in an insecure cluster. */
export function stateRepositoryName(view: View): string | undefined {
  const key = view.security.cluster?.recoveryKey;
  return key === undefined ? undefined : stateRepository(key).name;
}

/** The repository of a volume name, or that of the state. Undefined if the target or a secret is not available. */
export function sealedRepository(
  { view, deliver }: RepositoryFacts,
  { node, target: name, volume }: { readonly node: string; readonly target: string; readonly volume: string },
): Repository | undefined {
  const target = view.table('backupTarget').get(name);
  if (target === undefined) return undefined;
  const sealed = (secret: string): Repository['credentials'] => {
    const delivered = deliver(node, backupUse(secret));
    return delivered && { ...delivered, name: secret };
  };
  const { spec, status } = target;
  const password = volume.startsWith('_') ? statePassword(view, node) : sealed(spec.password);
  const credentials = spec.credentials === undefined ? undefined : sealed(spec.credentials);
  if (password === undefined || credentials?.name !== spec.credentials) return undefined;
  const repository = {
    target: name,
    location: repositoryOf(target, volume),
    password,
    ...(credentials && { credentials }),
  };
  const id = identityOf(target, view);
  const row = view.table('volume').get(volume);
  const isKnown = row === undefined ? status.stateRepository === volume : hasBackupAt(row, name);
  const lineage = lineageOf(view.security.takeover?.own?.takeover);
  return {
    ...repository,
    clusterId: view.clusterId,
    ...(lineage.length > 0 && { lineage: [...lineage] }),
    ...(id !== undefined && { identity: { id, location: repositoryOf(target, identityRepository) } }),
    ...(isKnown && { isKnown }),
  };
}

function statePassword(view: View, node: string): Repository['password'] | undefined {
  const recoveryKey = view.security.cluster?.recoveryKey;
  const publicKey = view.security.credential('agent', node)?.box;
  if (recoveryKey === undefined || publicKey === undefined) return undefined;
  const { name, password } = stateRepository(recoveryKey);
  const { version, data, key } = sealSecretFor({ generation: 0, publicKey }, name, Buffer.from(password));
  return { name, version, data, key };
}
