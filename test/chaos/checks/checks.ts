// The verdict on a history. Each check is a pure function that lists violations.

import { type Entry, type History, only } from '../history.ts';
import { durability, idempotency, linearizability, queues, states } from './data.ts';
import { availability, type Bounds, recovery } from './liveness.ts';
import { crashes, once, spec } from './programs.ts';
import { watches } from './watches.ts';

interface Check {
  readonly violations: (history: History, bounds: Bounds) => Iterable<string>;
  /** Without such an entry, the check had nothing to judge and does not count as passed. */
  readonly evidence: Entry['kind'];
}

export const checks = {
  linearizability: { violations: linearizability, evidence: 'register' },
  durability: { violations: durability, evidence: 'settings' },
  idempotency: { violations: idempotency, evidence: 'repeat' },
  watches: { violations: watches, evidence: 'change' },
  queues: { violations: queues, evidence: 'ack' },
  spec: { violations: spec, evidence: 'services' },
  once: { violations: once, evidence: 'execution' },
  states: { violations: states, evidence: 'state' },
  answers: { violations: (history) => only(history, 'surprise').map(({ text }) => text), evidence: 'add' },
  crashes: { violations: crashes, evidence: 'role' },
  availability: { violations: availability, evidence: 'fault' },
  recovery: { violations: recovery, evidence: 'recovery' },
} satisfies Record<string, Check>;

export type CheckName = keyof typeof checks;

export interface Verdict {
  readonly check: CheckName;
  readonly violations: readonly string[];
}

export function judge(history: History, bounds: Bounds): Verdict[] {
  return (Object.entries(checks) as [CheckName, Check][]).flatMap(([check, { violations, evidence }]) => {
    const found = [...violations(history, bounds)];
    return found.length > 0 || history.some(({ kind }) => kind === evidence)
      ? [{ check, violations: found }]
      : [];
  });
}
