// Runs the chosen suites from one queue, as many at a time as the cores can carry.

import { headline } from './report.ts';
import { type Outcome, type Run, runSuite } from './run-suite.ts';
import { schedule } from './schedule.ts';
import type { Suite } from './suite.ts';

export interface QueueRun extends Run {
  readonly cores: number;
  readonly print: (line: string) => void;
  /** Called as each attempt ends, so that its result outlives an interrupted run. */
  readonly onOutcome: (suite: Suite, outcome: Outcome) => void;
}

/** The outcomes of each suite, the last of which counts. A suite has none if the run was interrupted before it started. */
export type Attempts = ReadonlyMap<Suite, readonly Outcome[]>;

export async function runQueue(suites: readonly Suite[], run: QueueRun): Promise<Attempts> {
  const attempts = new Map<Suite, Outcome[]>(suites.map((suite) => [suite, []]));
  const attempt = async (suite: Suite, logName = suite.name): Promise<void> => {
    if (run.signal.aborted) return;
    run.print(`── ${suite.name} started: ${suite.command}`);
    const outcome = await runSuite(suite, run, logName);
    attempts.get(suite)?.push(outcome);
    run.print(`── output of ${suite.name}\n${outcome.output}${headline(suite, outcome)}`);
    if (!run.signal.aborted) run.onOutcome(suite, outcome);
  };
  await schedule(suites, run.cores, attempt);
  for (const [suite, [first]] of attempts) {
    if (suite.repeatsFailure && first?.failed !== 0) await attempt(suite, `${suite.name}-again`);
  }
  return attempts;
}
