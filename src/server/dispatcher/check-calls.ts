// Asks agents to check targets outside the cluster.

import type { CheckResult, CheckTarget } from '../../model/outside-check.ts';
import { runChecks } from '../../protocol/agent/checks.ts';
import type { Session } from './session.ts';

type SessionOf = (node: string) => Pick<Session, 'calls'> | undefined;

export interface CheckCalls {
  /** Resolves with a result for each target, or with undefined if the agent does not respond. */
  readonly ask: (node: string, targets: CheckTarget[]) => Promise<readonly CheckResult[] | undefined>;
}

export const checkCalls = (sessionOf: SessionOf): CheckCalls => ({
  ask: async (node, targets) => (await sessionOf(node)?.calls.ask(runChecks, { targets }))?.results,
});
