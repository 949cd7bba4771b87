// How a replica with `onIsolation: stop` ends as its node stays without a leader. Pure.
//
// A long lease stretches the short one. Most of the extra time lets the replica run on, and the rest lets it stop in order. The last
// part is a margin for slow kills and for clocks that run at different rates. A lease of 60 s stops after 45.5 s, and kills after 55.5 s.

import { limits } from '../../src/lib/limits.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { AgentTiming } from '../timing.ts';

/** `ordered`: it stops once its dependents have ended. `urgent`: it stops now. `ended`: it is killed. */
export type LeaseStage = 'valid' | 'ordered' | 'urgent' | 'ended';

/** The share of the extra time after which each stage begins. */
const shares = { ordered: 0.8, urgent: 0.9, ended: 0.96 } as const;

/** How much later than with the short lease a stage begins. */
export const stageDelayMs = ({ leaseSeconds = 0 }: Assigned, stage: keyof typeof shares): number =>
  Math.max(0, leaseSeconds * 1_000 - limits.nodeDownMs) * shares[stage];

export function leaseStageOf(
  assigned: Assigned,
  silentMs: number,
  { overMs, killMs }: AgentTiming['lease'],
): LeaseStage {
  if (assigned.onIsolation !== 'stop' || silentMs < overMs + stageDelayMs(assigned, 'ordered'))
    return 'valid';
  if (silentMs < overMs + stageDelayMs(assigned, 'urgent')) return 'ordered';
  return silentMs < killMs + stageDelayMs(assigned, 'ended') ? 'urgent' : 'ended';
}

/**
 * Whether the replica may start only while the agent is in contact with a leader. A long lease lets it go on, but not begin:
 * the leader waits for no replica that a shutdown has stopped.
 */
export const needsContact = ({ assigned, phase }: Replica): boolean =>
  assigned.leaseSeconds !== undefined && (phase.kind === 'new' || phase.kind === 'ended');
