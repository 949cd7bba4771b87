// Whether a cluster can do without its leader for some seconds. The command line checks this before it asks the user, and the leader
// again before it pauses.

import { OrionError } from '../../lib/errors.ts';
import type { ClusterView } from './api.ts';

/** `view` is the leader's. Throws QUORUM_AT_RISK. */
export function requireSpareVoter(view: ClusterView): void {
  const risk = riskOf(view);
  if (risk !== undefined)
    throw new OrionError('QUORUM_AT_RISK', `The cluster is not fit for a rehearsal: ${risk}.`);
}

function riskOf({ self, peers, quorum, alarms }: ClusterView): string | undefined {
  if (quorum.voters <= quorum.need) return 'it has no voter to spare; add peers until it has three';
  const hint = 'see "orion cluster status"';
  const [alarm] = alarms;
  if (alarm !== undefined) return `an alert is firing (${alarm.kind}); ${hint}`;
  // A new leader does not replicate to a paused predecessor, so two pauses cannot overlap.
  const absent = peers.find(
    ({ id, voter, role, replication }) =>
      voter && id !== self && (role !== 'follower' || replication !== 'replicate'),
  );
  if (absent !== undefined) return `${absent.id} does not follow the leader; ${hint}`;
  if (quorum.have !== quorum.voters) return `only ${quorum.have} of ${quorum.voters} voters answer; ${hint}`;
  return undefined;
}
