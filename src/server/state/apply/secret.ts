// Secrets of services. Apply sees them only sealed: the object shows that one exists, and a separate record
// holds its content.
// E1. A secret that is in use cannot be deleted, or made so large that a service could not run.
// E2. Setting a secret again creates, in the same entry, a new revision of every service that uses it: apply
//     cannot tell whether the content has changed. An imported secret waits for the service's manifest.

import type { ApplyResult, Refusal } from '../../../model/command.ts';
import type { Job, Secret } from '../../../model/objects.ts';
import { isOwnName } from '../../../model/security/own-secrets.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import type { SealedSecret } from '../../../model/security/security.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { type SecretUser, secretUsersIn } from '../secret-users.ts';
import { neededByHook } from './hook-secrets.ts';
import { awaitsApply, forgetSecretVersions, type Import, keepSecretVersion } from './kept-values.ts';
import { repeatRevision, rollOutValue } from './revision.ts';
import { userIssues } from './uses.ts';
import { type CommandOf, notFound, refused, refusedInUse, unmetPrecondition } from './validate.ts';

export function putSecret(overlay: Overlay, command: CommandOf<'secret.put'>, from?: Import): ApplyResult {
  const { sealed, bytes, staged } = command;
  const { name, version } = sealed;
  const { security } = overlay;
  const unopened = unopenable(overlay, sealed);
  if (unopened !== undefined) return unopened;
  if (isOwnName(name)) return refused('INVALID', ['secret-name-reserved']);
  const existing = overlay.get('secret', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing === undefined && overlay.sizeBefore('secret') >= stateLimits.secretsMax)
    return refused('CONFLICT', ['too-many-secrets', stateLimits.secretsMax]);
  const secret: Secret = {
    kind: 'Secret',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {}, owner: from?.owner }),
    spec: { version, bytes },
    status: {},
  };
  overlay.put('secret', secret);
  const users = overlay.servicesWithSecret(name);
  const issues = userIssues(overlay, [...users, ...jobsUsing(overlay, name)]); // E1
  if (issues.length > 0) return refused('INVALID', ['value-unusable', 'Secret', name], issues);
  const isImported = existing !== undefined && (staged ?? from) !== undefined;
  const isKept = isImported && keepSecretVersion(overlay, existing);
  if (!isKept) forgetSecretVersions(overlay, name);
  security.put({ kind: 'SealedSecret', ...sealed });
  // E2
  for (const service of users) {
    if (!isKept) repeatRevision(overlay, service);
    else if (!awaitsApply(service, staged, from)) rollOutValue(overlay, service, 'secrets', name);
  }
  return { kind: 'object', created: existing === undefined, object: secret };
}

const jobsUsing = (overlay: Overlay, secret: string): readonly Job[] =>
  overlay.jobs().filter(({ spec }) => secretsOf(spec).has(secret));

/** Refuses a secret if the cluster does not have the key that it was sealed with. */
export function unopenable(
  { security }: Overlay,
  { generation }: Pick<SealedSecret, 'generation'>,
): Refusal | undefined {
  if (security.cluster?.mode !== 'locked')
    return refused('CONFLICT', ['secrets-need-lock', security.cluster?.mode ?? 'open']);
  if (security.cluster.secrets.some((one) => one.generation === generation)) return undefined;
  return refused('CONFLICT', ['keys-replaced']);
}

/** Stores a sealed secret that has no Secret object. */
export function keepSecret(overlay: Overlay, { sealed }: CommandOf<'secret.keep'>): ApplyResult {
  const unopened = unopenable(overlay, sealed);
  if (unopened !== undefined) return unopened;
  overlay.security.put({ kind: 'SealedSecret', ...sealed });
  return { kind: 'done' };
}

export function deleteSecret(overlay: Overlay, command: CommandOf<'secret.delete'>): ApplyResult {
  const { name } = command;
  const existing = overlay.get('secret', name);
  if (existing === undefined) return notFound('Secret', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const refusal = refusedDeletion(overlay, existing) ?? neededByHook(overlay, existing); // E1
  if (refusal !== undefined) return refusal;
  overlay.delete(existing);
  forgetSecretVersions(overlay, name);
  const sealed = overlay.security.secret(name);
  if (sealed !== undefined) overlay.security.delete(sealed);
  return { kind: 'deleted' };
}

/** Webhooks have their own rule. */
function refusedDeletion(overlay: Overlay, secret: Secret): ApplyResult | undefined {
  const { name } = secret.metadata;
  const users = secretUsersIn(overlay, (use) => use.secret === name);
  const rows = users.flatMap(({ row, use }) => (use.purpose === 'webhook' ? [] : row));
  const owners = [...overlay.services(), ...overlay.jobs()].filter((one) => rows.includes(one));
  const routes = overlay.routes().filter(({ spec }) => spec.auth === name);
  const inUse = refusedInUse(secret, owners.length > 0 ? owners : routes);
  if (inUse !== undefined) return inUse;
  const [other] = rows.toSorted(
    (a, b) => rankOf(a) - rankOf(b) || (a.metadata.name < b.metadata.name ? -1 : 1),
  );
  if (other === undefined) return undefined;
  return refused('CONFLICT', ['secret-needed', name, other.kind, other.metadata.name]);
}

/** The order in which a refusal names them. */
const rankOf = ({ kind }: SecretUser['row']): number =>
  ['BackupTarget', 'Repository', 'Channel'].indexOf(kind);

export function resealSecrets(overlay: Overlay, { keys }: CommandOf<'secret.reseal'>): ApplyResult {
  const { security } = overlay;
  for (const { name, version, key, generation } of keys) {
    const row = security.secret(name);
    if (row?.version === version && generation > row.generation) security.put({ ...row, key, generation });
  }
  return { kind: 'done' };
}
