// Nodes that the scheduler avoids for a service, because a replica could not start there for a local reason, such as a
// missing directory or a port in use.
//
// They are recorded in a condition of the service, one line per node, so that the next leader and `orion why` see them.
// Why not a field: conditions are text written by the leader, which every build applies identically.
//
// A1. A record applies only to its revision: a new revision tries every node again.
// A2. A record expires after `limits.nodeAvoidMs`, and at most `limits.nodesAvoidedMax` are kept. A replica that starts
//     nowhere then stays on its current node, and is reported as failed.

import { limits } from '../../lib/limits.ts';
import type { ConditionUpdate } from '../conditions.ts';
import { modelLimits } from '../limits.ts';
import type { Assignment, Service } from '../objects.ts';
import { isFaultOfNode } from '../services/replica.ts';

/** The condition that holds the records: `False` while a node is avoided. */
export const nodesUsableType = 'NodesUsable';

export interface AvoidedNode {
  readonly node: string;
  /** Milliseconds since 1970. */
  readonly untilMs: number;
  /** The failure, in one sentence. */
  readonly failure: string;
}

const line = /^(\S+) is avoided until (\S+) by revision (\d+): (.*)$/;

/** The nodes that `service` avoids at `nowMs` (milliseconds since 1970), by name. */
export function avoidedNodes(service: Service, nowMs: number): ReadonlyMap<string, AvoidedNode> {
  const said = service.status.conditions.find(({ type }) => type === nodesUsableType);
  const avoided = new Map<string, AvoidedNode>();
  if (said?.status !== 'False') return avoided;
  for (const text of said.message.split('\n')) {
    const [, node = '', until = '', revision, failure = ''] = line.exec(text) ?? [];
    const leftMs = Date.parse(until) - nowMs;
    const isValid = leftMs > 0 && leftMs <= limits.nodeAvoidMs; // the clock may have been set back
    if (!isValid || Number(revision) !== service.status.revision) continue; // A1, A2
    avoided.set(node, { node, untilMs: Date.parse(until), failure });
  }
  return avoided;
}

/** The condition that records `avoided` for the current revision of `service`. */
export function nodesUsable({ status }: Service, avoided: Iterable<AvoidedNode>): ConditionUpdate {
  const lines = [...avoided].map(
    ({ node, untilMs, failure }) =>
      `${node} is avoided until ${new Date(untilMs).toISOString()} by revision ${status.revision}: ${failure}`,
  );
  if (lines.length === 0) {
    return { type: nodesUsableType, status: 'True', reason: 'NoneAvoided', message: 'no node is avoided' };
  }
  return { type: nodesUsableType, status: 'False', reason: 'StartFailed', message: lines.join('\n') };
}

/** The node-related start failures of the service's current revision, by node. */
export function failuresOfNodes(
  { metadata, status }: Service,
  assignments: Iterable<Assignment>,
): ReadonlyMap<string, string> {
  const failures = new Map<string, string>();
  for (const one of assignments) {
    const isOwn = one.spec.serviceUid === metadata.uid && one.spec.revision === status.revision;
    if (isOwn && one.spec.desired === 'running' && isFaultOfNode(one))
      failures.set(one.spec.node, failureOf(one));
  }
  return failures;
}

/** `SPAWN_FAILED: …`, in one line of bounded length. */
export function failureOf({ status }: Assignment): string {
  const [sentence = ''] = (status.message ?? '').split('\n');
  return [status.reason, sentence].filter(Boolean).join(': ').slice(0, modelLimits.avoidedFailureChars);
}
