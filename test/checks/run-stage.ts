// Runs the suites of one stage or group side by side.

import { headline } from './report.ts';
import { execute, type Outcome, type Run, runSuite, withTimeLimit } from './run-suite.ts';
import { schedule } from './schedule.ts';
import { slotsMax, type Stage, type Suite } from './suite.ts';

export interface StageRun extends Run {
  readonly print: (line: string) => void;
  /** Called as each suite ends, so that its result outlives an interrupted run. */
  readonly onOutcome: (suite: Suite, outcome: Outcome) => void;
}

export interface StageOutcome {
  readonly stage: Stage;
  readonly seconds: number;
  /** By the suite's name. A suite is missing if the run was interrupted before it started. */
  readonly outcomes: ReadonlyMap<string, Outcome>;
  /** The first, failed outcome of each suite that passed when it ran again. */
  readonly flaky: ReadonlyMap<string, Outcome>;
}

/** One for each core, so that both stay busy once the other suites have finished. */
const backgroundSuitesMax = 2;

export async function runStage(stage: Stage, run: StageRun): Promise<StageOutcome> {
  const startedMs = performance.now();
  const outcomes = new Map<string, Outcome>();
  const flaky = new Map<string, Outcome>();
  // The result is not checked: a suite repeats a preparation that failed, and reports the error.
  const prepared = new Map<string | undefined, Promise<unknown>>();
  for (const suite of stage.suites) {
    const { name, prepare } = suite;
    if (prepare === undefined || prepared.has(prepare)) continue;
    prepared.set(prepare, execute(withTimeLimit(prepare, suite), `${name}-prepare`, run));
  }

  const runOne = async (suite: Suite, logName = suite.name): Promise<void> => {
    await prepared.get(suite.prepare);
    if (run.signal.aborted) return;
    run.print(`── ${suite.name} started: ${suite.command}`);
    const outcome = await runSuite(suite, run, logName);
    outcomes.set(suite.name, outcome);
    run.print(`── output of ${suite.name}\n${outcome.output}${headline(suite.name, outcome)}`);
    run.onOutcome(suite, outcome);
  };
  const background = stage.suites.filter(({ slots }) => slots === 'background');
  const foreground = stage.suites.filter(({ slots }) => slots !== 'background');
  await Promise.all([
    schedule(foreground, slotsMax, ({ slots }) => Number(slots), runOne),
    schedule(background, backgroundSuitesMax, () => 1, runOne),
  ]);

  for (const suite of stage.repeatsFailures ? stage.suites : []) {
    const first = outcomes.get(suite.name);
    if (first === undefined || first.failed === 0) continue;
    await runOne(suite, `${suite.name}-again`);
    if (outcomes.get(suite.name)?.failed === 0) flaky.set(suite.name, first);
  }
  return { stage, seconds: (performance.now() - startedMs) / 1_000, outcomes, flaky };
}
