// The security of the cluster, and the machines that belong to it (src/model/security/security.ts).
// Y1. An invitation is consumed in the entry in which a machine joins: of two machines that present it, one
//     joins.
// Y2. Each secret is sealed for each peer: a peer that joins while a new secret is introduced has to retry.
// Y3. A CA is dropped once every machine has a certificate from the current one, or on request.
// Y4. A secret is dropped only on request, because it signed access tokens that users still have.
// Y5. It is kept as long as a service secret is sealed with it.
// Y6. An invitation leads to one other, however often its machines retry: the one that they did not receive
//     is dropped. So there are never more open invitations than were created.
// Y7. An ordinary rotation revokes no token. Dropping the old keys on request revokes
//     everything that they could vouch for.

import { limits } from '../../../lib/limits.ts';
import type { ApplyResult } from '../../../model/command.ts';
import {
  type CredentialRow,
  type IssuedCertificate,
  type JoinedMachine,
  type MachineRole,
  type NewInvite,
  recipientOf,
  type SecurityRow,
} from '../../../model/security/security.ts';
import { asReinstalled } from '../../../model/volumes/places.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { timestamp } from '../timestamp.ts';
import { dismissFormerPeer } from './former-peers.ts';
import { inheritAtLock } from './privileges.ts';
import { forgetLogins, revokeMachineTokens, revokeToken, tokensBefore } from './token.ts';
import { inheritTrust, reviewTrust } from './trust.ts';
import { type CommandOf, refused, stale } from './validate.ts';
import { towardsWitness } from './witness.ts';

const done: ApplyResult = { kind: 'done' };

/** Rotations that a token outlives. */
const rotationsMax = limits.clusterSecretsMax - 1;

export function bootstrapSecurity(overlay: Overlay, command: CommandOf<'security.found'>): ApplyResult {
  const { security } = overlay;
  if (security.cluster !== undefined) return refused('CONFLICT', ['ca-exists']);
  const { mode, domain, authority, authorityKey, secret, recoveryKey, machines, invite } = command;
  security.put({
    kind: 'Security',
    mode,
    domain,
    authorities: [authority],
    authorityKey,
    crosses: [],
    secrets: [{ generation: 1, sealed: secret }],
    recoveryKey,
  });
  for (const machine of machines) security.put(credentialOf(overlay, machine));
  inheritTrust(overlay);
  if (invite !== undefined) putInvite(overlay, invite);
  return done;
}

export function lockCluster(overlay: Overlay): ApplyResult {
  const { security } = overlay;
  if (security.cluster === undefined) return refusedAsInsecure();
  const wasLocked = security.cluster.mode === 'locked';
  if (!wasLocked) inheritAtLock(overlay);
  security.put({ ...security.cluster, mode: 'locked' });
  if (!wasLocked) inheritTrust(overlay);
  return done;
}

export function createInvite(overlay: Overlay, { invite }: CommandOf<'invite.create'>): ApplyResult {
  if (overlay.security.cluster === undefined) return refusedAsInsecure();
  deleteExpiredInvites(overlay);
  if (overlay.security.invites().length >= stateLimits.invitesMax)
    return refused('CONFLICT', ['too-many-invitations', stateLimits.invitesMax]);
  putInvite(overlay, invite);
  return done;
}

/** Consumes the invitation in the entry in which the machines join (Y1, Y2). */
export function joinMachines(overlay: Overlay, command: CommandOf<'machine.join'>): ApplyResult {
  const { security } = overlay;
  const { cluster } = security;
  if (cluster === undefined) return refusedAsInsecure();
  const { machines, sealed } = command;
  const invite = security.invite(command.invite);
  if (invite === undefined) return refused('FORBIDDEN', ['invitation-unknown']);
  if (Date.parse(invite.expires) <= overlay.timeMs) return refused('FORBIDDEN', ['invitation-expired']);
  const keys = machines.map(({ key }) => key);
  const isRepeated = machines.every(
    ({ role, name, key }) => invite.usedBy?.includes(key) && security.credential(role, name)?.key === key,
  );
  if (invite.usedBy !== undefined && !isRepeated) return refused('FORBIDDEN', ['invitation-used']);
  if (invite.role === 'agent' && machines.some(({ role }) => role !== 'agent'))
    return refused('FORBIDDEN', ['invitation-for-agent']);
  const peers = machines.filter(({ role }) => role === 'peer');
  if (invite.isWitness === true && machines.some(({ name }) => name !== peers[0]?.name))
    return refused('FORBIDDEN', ['invitation-for-witness']);
  const generations = cluster.secrets.map(({ generation }) => generation);
  if (peers.length > 0 && !generations.every((generation) => sealed[generation] !== undefined)) {
    return stale(['cluster-secret-changed']);
  }
  for (const machine of machines) {
    const before = security.credential(machine.role, machine.name);
    if (before !== undefined && before.key !== machine.key && before.key !== machine.replaces) {
      return stale(['machine-joined', machine.role, machine.name]);
    }
    const isReplaced = before !== undefined && before.key !== machine.key;
    if (isReplaced && machine.role === 'peer') revokeMachineTokens(overlay, machine.name);
    if (machine.role === 'peer') dismissFormerPeer(overlay, machine.name);
    const node = overlay.get('node', machine.name);
    if (isReplaced && machine.role === 'agent' && node !== undefined)
      overlay.put('node', asReinstalled(node));
    const isNamesake = invite.role === 'agent' && security.credential('peer', machine.name) !== undefined;
    const isWitness = machine.role === 'peer' && (invite.isWitness ?? before?.isWitness) === true;
    security.put({
      ...credentialOf(overlay, machine, before),
      ...(isNamesake && { isNamesake }),
      ...(isWitness && { isWitness }),
    });
    reviewTrust(overlay, machine.name, {
      hasNewKey: machine.role === 'agent' && before?.key !== machine.key,
    });
  }
  const former = invite.isWitness && overlay.get('node', peers[0]?.name ?? '');
  if (former !== undefined) overlay.put('node', towardsWitness(overlay, former));
  sealFor(
    overlay,
    peers.map(({ name }) => name),
    sealed,
  );
  const { next } = command;
  const unreceived = next && invite.next !== undefined ? security.invite(invite.next) : undefined;
  if (unreceived !== undefined && unreceived.usedBy === undefined) security.delete(unreceived); // Y6
  security.put({ ...invite, usedBy: keys, ...(next !== undefined && { next: next.id }) });
  deleteExpiredInvites(overlay);
  if (next !== undefined) putInvite(overlay, next);
  return done;
}

export function admitMachine(overlay: Overlay, { machine, sealed }: CommandOf<'machine.admit'>): ApplyResult {
  const { cluster } = overlay.security;
  const { role, name } = machine;
  if (cluster?.mode !== 'converting') return refused('CONFLICT', ['cluster-not-locking', role, name]);
  const before = overlay.security.credential(role, name);
  if (before !== undefined && before.isWaiting !== true)
    return stale(['machine-has-credentials', role, name]);
  const isForAll = cluster.secrets.every(({ generation }) => sealed[generation] !== undefined);
  if (role === 'peer' && !isForAll) return stale(['cluster-secret-changed']); // Y2
  overlay.security.put(credentialOf(overlay, machine));
  if (role === 'peer') sealFor(overlay, [name], sealed);
  return done;
}

export function restorePeer(
  overlay: Overlay,
  { machine, sealed }: CommandOf<'machine.restore'>,
): ApplyResult {
  if (overlay.security.cluster === undefined) return refusedAsInsecure();
  // Peers that were still joining are not members of the restored cluster, and have to join again.
  for (const { joins, ...settled } of overlay.security.credentials()) {
    if (joins !== undefined) overlay.security.put(settled);
  }
  overlay.security.put(credentialOf(overlay, machine));
  sealFor(overlay, [machine.name], sealed);
  reviewTrust(overlay, machine.name);
  return done;
}

/** `sealed`: each secret by its generation. */
function sealFor(
  { security }: Overlay,
  peers: readonly string[],
  sealed: CommandOf<'machine.join'>['sealed'],
): void {
  const { cluster } = security;
  if (cluster === undefined) return;
  const secrets = cluster.secrets.map((secret) => {
    const added = peers.map((name) => [recipientOf(name), sealed[secret.generation] ?? '']);
    const all = { ...secret.sealed, ...(Object.fromEntries(added) as Record<string, string>) };
    return { ...secret, sealed: all };
  });
  security.put({ ...cluster, secrets });
}

export function renewMachine(overlay: Overlay, command: CommandOf<'machine.renew'>): ApplyResult {
  const { role, name, key, authority, expires } = command;
  const before = overlay.security.credential(role, name);
  if (before?.key !== key) return refused('FORBIDDEN', ['machine-key-unknown', role, name]);
  const { isWaiting: _done, ...settled } = before;
  overlay.security.put({ ...settled, authority, expires });
  maybeForget(overlay);
  return done;
}

export function progressPeer(overlay: Overlay, { name, state }: CommandOf<'machine.progress'>): ApplyResult {
  const before = overlay.security.credential('peer', name);
  if (before?.joins === undefined) return stale(`peer "${name}" does not join any more`);
  const { joins, ...settled } = before;
  overlay.security.put(state === 'voter' ? settled : { ...settled, joins: { ...joins, isLearner: true } });
  reviewTrust(overlay, name);
  return done;
}

export function removeMachine(overlay: Overlay, { role, name }: CommandOf<'machine.remove'>): ApplyResult {
  if (expelMachine(overlay, role, name)) return done;
  return refused('NOT_FOUND', ['no-credentials', role, name]);
}

/** Deletes a machine's credentials. Returns false if it has none. */
export function expelMachine(overlay: Overlay, role: MachineRole, name: string): boolean {
  const { security } = overlay;
  const before = security.credential(role, name);
  if (before === undefined) return false;
  security.delete(before);
  const { cluster } = security;
  if (role === 'peer' && cluster !== undefined) {
    const secrets = cluster.secrets.map((secret) => {
      const { [recipientOf(name)]: _gone, ...others } = secret.sealed;
      return { ...secret, sealed: others };
    });
    security.put({ ...cluster, secrets });
  }
  if (role === 'peer') reviewTrust(overlay, name);
  maybeForget(overlay);
  return true;
}

export function replaceCa(overlay: Overlay, command: CommandOf<'security.rotate'>): ApplyResult {
  const { security } = overlay;
  const { cluster } = security;
  if (cluster === undefined) return refusedAsInsecure();
  const { generation, authority, authorityKey, cross, sealed } = command;
  const peers = security.credentials().filter(({ role }) => role === 'peer');
  const isForAll = peers.every(({ name }) => sealed[recipientOf(name)] !== undefined);
  if (generation !== generationOf(cluster) + 1 || !isForAll) {
    return stale(['peers-changed']); // Y2
  }
  if (!areSealedWithCurrent(overlay, cluster)) return earlierSecrets();
  const refusal = refusalForOldTokens(overlay, cluster);
  if (refusal !== undefined) return refusal;
  const secret = { generation, sealed, index: overlay.index };
  security.put({
    ...cluster,
    authorities: [...cluster.authorities, authority],
    authorityKey,
    crosses: [...cluster.crosses, cross].slice(-rotationsMax),
    secrets: [...cluster.secrets, secret].slice(-limits.clusterSecretsMax),
  });
  return done;
}

/** Y7. Refuses a rotation that would drop a secret with which a valid token is signed. */
function refusalForOldTokens(overlay: Overlay, { secrets }: SecurityRow): ApplyResult | undefined {
  if (secrets.length < limits.clusterSecretsMax) return undefined;
  const names = tokensBefore(overlay, secrets[1])
    .filter(({ spec }) => spec.expiresAt === undefined || Date.parse(spec.expiresAt) > overlay.timeMs)
    .map(({ metadata }) => metadata.name);
  if (names.length === 0) return undefined;
  return refused('CONFLICT', ['tokens-too-old', rotationsMax, names.length, ...names]);
}

/** Drops the earlier CAs and secrets on request, and revokes what they could vouch for (Y3, Y4, Y7). */
export function forgetCas(overlay: Overlay): ApplyResult {
  const { security } = overlay;
  if (security.cluster === undefined) return refusedAsInsecure();
  const { formerAuthorities: _former, ...cluster } = security.cluster;
  if (!areSealedWithCurrent(overlay, cluster)) return earlierSecrets();
  if (cluster.secrets.length > 1) {
    for (const invite of security.invites()) security.delete(invite);
    for (const token of tokensBefore(overlay, cluster.secrets.at(-1))) {
      // The API signs the caller's token again.
      if (token.metadata.name === overlay.actor) forgetLogins(overlay, token);
      else revokeToken(overlay, token);
    }
  }
  security.put({
    ...cluster,
    authorities: cluster.authorities.slice(-1),
    secrets: cluster.secrets.slice(-1),
  });
  return done;
}

/** An earlier cluster secret is kept as long as a service secret is sealed with it (Y5). */
const areSealedWithCurrent = ({ security }: Overlay, cluster: SecurityRow): boolean =>
  security.secrets().every(({ generation }) => generation === generationOf(cluster));

const earlierSecrets = (): ApplyResult => stale(['secret-set']);

/** Drops the earlier CAs once every machine has a certificate from the current one (Y3). */
function maybeForget(overlay: Overlay): void {
  const { cluster } = overlay.security;
  if (cluster === undefined || cluster.authorities.length === 1) return;
  const current = cluster.authorities.at(-1)?.fingerprint;
  if (!overlay.security.credentials().every(({ authority }) => authority === current)) return;
  const retired = cluster.authorities.slice(0, -1).map(({ certificate }) => certificate);
  const formerAuthorities = [...(cluster.formerAuthorities ?? []), ...retired].slice(-rotationsMax);
  overlay.security.put({
    ...cluster,
    authorities: cluster.authorities.slice(-1),
    formerAuthorities, // Y7
  });
}

const generationOf = ({ secrets }: SecurityRow): number => secrets.at(-1)?.generation ?? 0;

const refusedAsInsecure = (): ApplyResult => refused('CONFLICT', ['cluster-insecure']);

function credentialOf(
  overlay: Overlay,
  { role, name, key, box, joins, isWaiting, authority, expires }: JoinedMachine,
  before?: CredentialRow,
): CredentialRow {
  const since = before?.key === key ? before.since : overlay.time;
  const issued: IssuedCertificate = { authority, expires };
  return {
    kind: 'Credential',
    role,
    name,
    key,
    box,
    since,
    ...issued,
    ...(joins !== undefined && { joins }),
    ...(isWaiting === true && { isWaiting }),
  };
}

function putInvite(overlay: Overlay, { id, role, isWitness, seconds }: NewInvite): void {
  const expires = timestamp(overlay.timeMs + seconds * 1_000);
  overlay.security.put({ kind: 'Invite', id, role, ...(isWitness && { isWitness }), expires });
}

function deleteExpiredInvites({ security, timeMs }: Overlay): void {
  for (const invite of security.invites()) {
    if (Date.parse(invite.expires) <= timeMs) security.delete(invite);
  }
}
