// Asks agents to check targets outside the cluster.

import { type CheckResult, type CheckTarget, outsideCheckLimits } from '../../model/outside-check.ts';
import type { Session } from './session.ts';

type SessionOf = (node: string) => Pick<Session, 'capabilities' | 'calls'> | undefined;

export interface CheckCalls {
  /** Resolves with a result for each target, or with undefined if the agent does not respond. */
  readonly ask: (node: string, targets: CheckTarget[]) => Promise<readonly CheckResult[] | undefined>;
}

const timeoutMs = outsideCheckLimits.timeoutMs + 3_000;

export const checkCalls = (sessionOf: SessionOf): CheckCalls => ({
  async ask(node, targets) {
    const session = sessionOf(node);
    if (session?.capabilities.has('level3') !== true) return undefined;
    return (await session.calls.ask('checks.run', { targets }, { timeoutMs }))?.results;
  },
});
