// Secrets of services. Apply sees them only sealed: the object shows that one exists, and a separate record
// holds its content.
// E1. A secret that is in use cannot be deleted, or made so large that a service could not run.
// E2. Setting a secret again creates, in the same entry, a new revision of every service that uses it: apply
//     cannot tell whether the content has changed.

import type { CommandResult } from '../../../model/command.ts';
import type { Job, Secret } from '../../../model/objects.ts';
import { isOwnName } from '../../../model/security/own-secrets.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { keepsNoSecrets, type SealedSecret } from '../../../model/security/security.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { describeUser, type SecretUser, secretUsersIn } from '../secret-users.ts';
import { neededByHook } from './hook-secrets.ts';
import { repeatRevision } from './revision.ts';
import { routesNeeding } from './route.ts';
import { namesOf } from './setting.ts';
import { userIssues } from './uses.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

export function putSecret(overlay: Overlay, command: CommandOf<'secret.put'>, owner?: string): CommandResult {
  const { sealed, bytes } = command;
  const { name, version } = sealed;
  const { security } = overlay;
  const unopened = unopenable(overlay, sealed);
  if (unopened !== undefined) return unopened;
  if (overlay.level >= 4 && isOwnName(name)) return refused('INVALID', 'That is not the name of a secret.');
  const existing = overlay.get('secret', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing === undefined && overlay.sizeBefore('secret') >= stateLimits.secretsMax) {
    return refused(
      'CONFLICT',
      `There are ${stateLimits.secretsMax} secrets: delete those that no service uses.`,
    );
  }
  const secret: Secret = {
    kind: 'Secret',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {}, owner }),
    spec: { version, bytes },
    status: {},
  };
  overlay.put('secret', secret);
  const users = overlay.servicesWithSecret(name);
  const issues = userIssues(overlay, [...users, ...jobsUsing(overlay, name)]); // E1
  if (issues.length > 0) {
    return refused('INVALID', `Services use the secret "${name}", and could not run with this one.`, issues);
  }
  security.put({ kind: 'SealedSecret', ...sealed });
  for (const service of users) repeatRevision(overlay, service); // E2
  return { kind: 'object', created: existing === undefined, object: secret };
}

const jobsUsing = (overlay: Overlay, secret: string): readonly Job[] =>
  overlay.jobs().filter(({ spec }) => secretsOf(spec).has(secret));

/** Refuses a secret if the cluster does not have the key that it was sealed with. */
export function unopenable(
  { security }: Overlay,
  { generation }: Pick<SealedSecret, 'generation'>,
): Extract<CommandResult, { kind: 'refused' }> | undefined {
  if (security.cluster?.mode !== 'locked') {
    return refused('CONFLICT', keepsNoSecrets(security.cluster?.mode ?? 'open'));
  }
  if (security.cluster.secrets.some((one) => one.generation === generation)) return undefined;
  return refused('CONFLICT', 'The keys of the cluster were replaced meanwhile: set the secret again.');
}

/** Stores a sealed secret that has no Secret object. */
export function keepSecret(overlay: Overlay, { sealed }: CommandOf<'secret.keep'>): CommandResult {
  const unopened = unopenable(overlay, sealed);
  if (unopened !== undefined) return unopened;
  overlay.security.put({ kind: 'SealedSecret', ...sealed });
  return { kind: 'done' };
}

export function deleteSecret(overlay: Overlay, command: CommandOf<'secret.delete'>): CommandResult {
  const { name } = command;
  const existing = overlay.get('secret', name);
  if (existing === undefined) return notFound('Secret', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const users = secretUsersIn(overlay, ({ secret }) => secret === name);
  const refusal = refusedDeletion(overlay, name, users) ?? neededByHook(overlay, existing); // E1
  if (refusal !== undefined) return refusal;
  overlay.delete(existing);
  const sealed = overlay.security.secret(name);
  if (sealed !== undefined) overlay.security.delete(sealed);
  return { kind: 'deleted' };
}

/** Webhooks have their own rule. Below level 4, settings do not count. */
function refusedDeletion(
  overlay: Overlay,
  name: string,
  users: readonly SecretUser[],
): CommandResult | undefined {
  const rows = users.flatMap(({ row, use }) => (use.purpose === 'webhook' ? [] : row));
  const owners = [...overlay.services(), ...overlay.jobs()].filter((one) => rows.includes(one));
  const listed = owners.length > 0 ? namesOf(owners) : routesNeeding(overlay, ({ auth }) => auth === name);
  if (listed !== undefined)
    return refused('CONFLICT', `The secret "${name}" is used by ${listed}: remove it there first.`);
  const [other] = rows
    .filter(({ kind }) => kind !== 'Setting' || overlay.level >= 4)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || (a.metadata.name < b.metadata.name ? -1 : 1));
  if (other === undefined) return undefined;
  const verb = other.kind === 'Repository' ? 'remove' : 'delete';
  return refused(
    'CONFLICT',
    `T${describeUser(other).slice(1)} uses the secret "${name}": change or ${verb} it first.`,
  );
}

/** The order in which level 3 names them. */
const rankOf = ({ kind }: SecretUser['row']): number =>
  ['BackupTarget', 'Repository', 'Channel'].indexOf(kind);

export function resealSecrets(overlay: Overlay, { keys }: CommandOf<'secret.reseal'>): CommandResult {
  const { security } = overlay;
  for (const { name, version, key, generation } of keys) {
    const row = security.secret(name);
    if (row?.version === version && generation > row.generation) security.put({ ...row, key, generation });
  }
  return { kind: 'done' };
}
