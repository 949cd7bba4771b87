// Records the members of a hub, and the hub of a member.

import type { ApplyResult } from '../../model/command.ts';
import { linkKeySecret } from '../../model/security/own-secrets.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { unopenable } from '../../server/state/apply/secret.ts';
import {
  type CommandOf,
  notFound,
  refused,
  stale,
  unmetPrecondition,
} from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { federationLimits } from './limits.ts';
import type { FederationCommand, Hub } from './schema.ts';

export const federationState = {
  appliers: {
    'cluster.invite': inviteCluster,
    'cluster.enrol': enrolCluster,
    'cluster.report': reportCluster,
    'cluster.delete': deleteCluster,
    'hub.join': joinHub,
    'hub.report': reportHub,
    'hub.delete': deleteHub,
  },
  roles: {
    'cluster.invite': 'admin',
    'cluster.enrol': 'peer',
    'cluster.delete': 'admin',
    'hub.join': 'admin',
    'hub.delete': 'admin',
  },
} satisfies FeatureState<FederationCommand>;

function inviteCluster(
  overlay: Overlay,
  { name, spec, invitation }: CommandOf<'cluster.invite'>,
): ApplyResult {
  const existing = overlay.get('cluster', name);
  if (existing !== undefined && existing.status.state !== 'invited')
    return refused('CONFLICT', ['member-exists', name]);
  if (existing === undefined && overlay.sizeBefore('cluster') >= federationLimits.membersMax)
    return refused('CONFLICT', ['too-many-members', federationLimits.membersMax]);
  overlay.put('cluster', {
    kind: 'Cluster',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {} }),
    spec,
    status: { state: 'invited', since: overlay.time, invitation },
  });
  return { kind: 'done' };
}

/** The first key consumes the invitation. Its owner may retry, because the response may have been lost. */
function enrolCluster(overlay: Overlay, command: CommandOf<'cluster.enrol'>): ApplyResult {
  const { name, invitationId, keyHash, allow } = command;
  const cluster = overlay.get('cluster', name);
  if (cluster?.status.invitation?.id !== invitationId)
    return refused('FORBIDDEN', ['hub-invitation-invalid']);
  const { expires, generation } = cluster.status.invitation;
  const isRevoked = overlay.security.cluster?.secrets.some((one) => one.generation === generation) !== true;
  const isUsed = (cluster.status.keyHash ?? keyHash) !== keyHash;
  if (isRevoked || isUsed || Date.parse(expires) <= overlay.timeMs)
    return refused('FORBIDDEN', ['hub-invitation-invalid']);
  overlay.put('cluster', { ...cluster, status: { ...cluster.status, keyHash, allow } });
  return { kind: 'done' };
}

const events = {
  connected: { type: 'Normal', reason: 'ClusterConnected', message: 'the link is up' },
  away: { type: 'Warning', reason: 'ClusterAway', message: 'the link is down' },
  left: { type: 'Normal', reason: 'ClusterLeft', message: 'the member left this hub' },
} as const;

function reportCluster(overlay: Overlay, { name, uid, state }: CommandOf<'cluster.report'>): ApplyResult {
  const cluster = overlay.get('cluster', name);
  if (cluster?.metadata.uid !== uid) return stale('the member was removed');
  const { invitation: _used, ...status } = cluster.status;
  if (state === 'left') overlay.delete(cluster);
  else overlay.put('cluster', { ...cluster, status: { ...status, state, since: overlay.time } });
  recordEvent(overlay, { regarding: { kind: 'Cluster', name, uid }, ...events[state], source: 'peer' });
  return { kind: 'done' };
}

function deleteCluster(overlay: Overlay, command: CommandOf<'cluster.delete'>): ApplyResult {
  const cluster = overlay.get('cluster', command.name);
  if (cluster === undefined) return notFound('Cluster', command.name);
  const unmet = unmetPrecondition(command, cluster);
  if (unmet !== undefined) return unmet;
  overlay.delete(cluster);
  return { kind: 'deleted' };
}

function joinHub(overlay: Overlay, { name, spec, contact, key }: CommandOf<'hub.join'>): ApplyResult {
  const [existing] = overlay.all('hub');
  if (existing !== undefined) return refused('CONFLICT', ['hub-joined', existing.metadata.name]);
  const unopened = unopenable(overlay, key);
  if (unopened !== undefined) return unopened;
  const hub: Hub = {
    kind: 'Hub',
    metadata: overlay.metadata({ name, labels: {} }),
    spec,
    status: { state: 'connecting', since: overlay.time, ...contact },
  };
  overlay.put('hub', hub);
  overlay.security.put({ kind: 'SealedSecret', ...key });
  return { kind: 'object', created: true, object: hub };
}

function reportHub(overlay: Overlay, { name, uid, status }: CommandOf<'hub.report'>): ApplyResult {
  const hub = overlay.get('hub', name);
  if (hub?.metadata.uid !== uid) return stale('this cluster has left the hub');
  const since = status.state === hub.status.state ? hub.status.since : overlay.time;
  overlay.put('hub', { ...hub, status: { ...status, since } });
  return { kind: 'done' };
}

function deleteHub(overlay: Overlay, command: CommandOf<'hub.delete'>): ApplyResult {
  const hub = overlay.get('hub', command.name);
  if (hub === undefined) return notFound('Hub', command.name);
  const unmet = unmetPrecondition(command, hub);
  if (unmet !== undefined) return unmet;
  overlay.delete(hub);
  const key = overlay.security.secret(linkKeySecret);
  if (key !== undefined) overlay.security.delete(key);
  return { kind: 'deleted' };
}
