// Long leases: a replica of an app with automatic failover runs on for a while after its node is marked down. Loads without zod.
//
// The short lease of `onIsolation: stop` has ended by the time its node is down, so a lost replica may be replaced at once. One with
// `leaseSeconds` may still run then. Its lease is therefore recorded in the row of its node, which outlives the replica, its service
// and its volumes. No successor starts on another node until the leader has removed that record (src/server/control/lease-expiry.ts).
//
// If a user shortens the lease, the former length counts until the node has acknowledged the change.
// A replica that writes to a share has a lease of its own (src/features/share-leases/schema.ts), which may have no end.

import type { Assignment, Node, Volume } from '../objects.ts';
import { isEnded, isHeld } from './replica.ts';
import { volumeNamesOf } from './volumes.ts';
import { leasedBy } from './written-data.ts';

export type OpenLease = NonNullable<Node['status']['leases']>[number];
export type Fence = NonNullable<Volume['status']['fence']>;

/** The node has yet to acknowledge the fence itself, or a shorter lease. */
export const awaitsAcknowledgement = ({ acknowledged, formerLeaseSeconds }: Fence): boolean =>
  !acknowledged || formerLeaseSeconds !== undefined;

/** As long as that of a volume with `failover: auto`. */
const shareLeaseSeconds = 60;

/** What the agent of a replica does when it loses contact. */
export function isolationOfReplica({
  spec: { onIsolation, leaseSeconds, shareLease = 'none' },
}: Assignment): Pick<Assignment['spec'], 'onIsolation' | 'leaseSeconds'> {
  if (onIsolation === undefined && shareLease !== 'none')
    return { onIsolation: 'stop', leaseSeconds: shareLeaseSeconds };
  return {
    ...(onIsolation !== undefined && { onIsolation }),
    ...(leaseSeconds !== undefined && { leaseSeconds }),
  };
}

/** Whether it may go on writing to its share for as long as its node is away. */
export const hasEndlessLease = ({ spec: { onIsolation, shareLease = 'held' } }: Assignment): boolean =>
  onIsolation === undefined && shareLease !== 'held';

/** The lease on which `replica` may still run, now that the log entry `since` marks `node` down. */
export function openLeaseOf(replica: Assignment, node: Node, since: number): OpenLease | undefined {
  const { metadata, spec, status } = replica;
  const { service, index, workload } = spec;
  const seconds = Math.max(isolationOfReplica(replica).leaseSeconds ?? 0, spec.formerLeaseSeconds ?? 0);
  const isEndless = hasEndlessLease(replica);
  const hasShutDown = node.status.leaving === true && status.reason === 'STOPPED';
  if (seconds === 0 && !isEndless) return undefined;
  if (status.state === 'lost' || isHeld(replica) || isEnded(replica) || hasShutDown) return undefined;
  return {
    replica: metadata.name,
    service,
    index,
    ...(workload.app !== undefined && { app: workload.app }),
    volumes: [...volumeNamesOf(workload)],
    ...(spec.shareLease !== undefined && { shares: [...leasedBy(workload)] }),
    ...(!isEndless && { seconds }),
    since,
  };
}
