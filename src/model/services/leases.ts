// Long leases: a replica of an app with automatic failover runs on for a while after its node is marked down. Loads without zod.
//
// The short lease of `onIsolation: stop` has ended by the time its node is down, so a lost replica may be replaced at once. One with
// `leaseSeconds` may still run then. Its lease is therefore recorded in the row of its node, which outlives the replica, its service
// and its volumes. No successor starts on another node until the leader has removed that record (src/server/control/lease-expiry.ts).
//
// If a user shortens the lease, the former length counts until the node has acknowledged the change.
// A replica that writes to a share has a lease of its own (src/features/share-leases/schema.ts), which may have no end.

import { hasLan } from '../network/lan.ts';
import type { Assignment, Node, Service, Volume } from '../objects.ts';
import { isEnded, isHeld } from './replica.ts';
import { volumeNamesOf } from './volumes.ts';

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
    ...(!isEndless && { seconds }),
    since,
  };
}

/** Describes the lease that keeps `service` from starting on the node `target`, if there is one. An agent orders its own replicas. */
export function awaitedLease(
  { metadata, spec }: Service,
  target: string | undefined,
  nodes: Iterable<Node>,
): string | undefined {
  const isPredecessor = ({ service, app, volumes }: OpenLease): boolean =>
    service === metadata.name ||
    (app !== undefined && app === spec.app) ||
    volumeNamesOf(spec).some((name) => volumes.includes(name));
  for (const node of nodes) {
    const { name } = node.metadata;
    const lease = name === target ? undefined : node.status.leases?.find(isPredecessor);
    if (lease === undefined) continue;
    return lease.seconds === undefined
      ? `${name}, on which ${lease.service} may still ${hasLan(spec) ? 'have its address' : 'write to its share'}: if that machine is off, run \`orion unbind ${lease.service}\``
      : `the end of the lease of ${name}, which may run ${lease.service} for ${lease.seconds} s after it lost contact`;
  }
  return undefined;
}
