// What a suite and a stage are, and the builders that the table in suites.ts uses.

/** By the name of a variable: its usual value, and the one for `--full`. The caller's own variables come first. */
type Sizes = Readonly<Record<string, readonly [usual: number, full: number]>>;

export interface Suite {
  readonly name: string;
  /** How many of the runner's slots it occupies. A `background` suite takes none, and must not depend on time. */
  readonly slots: number | 'background';
  /** The source of its counts: the exit status, vitest's JSON report, or a printed line `N passed, N failed`. */
  readonly report: 'status' | 'vitest' | 'printed';
  /** A shell command. `$ORION_TEST_SEED` is the seed of the run. */
  readonly command: string;
  /** The files and directories of vitest's project `long` that it runs. */
  readonly files?: readonly string[];
  /** The variables from which the command or its tests take their size. */
  readonly sizes?: Sizes;
  /** The arguments of `.ci/install`, besides `base`. */
  readonly programs?: readonly string[];
  /** A shell command that starts with the stage, and must finish before the suite starts. */
  readonly prepare?: string;
  /** Replaces the runner's time limit, in the format of timeout(1). */
  readonly timeout?: string;
  /** Keeps NODE_EXTRA_CA_CERTS, which slows every start of Node (test/authorities.ts). */
  readonly usesRegistry?: true;
}

/** Suites that run side by side: a stage of the landing tier, or a group. */
export interface Stage {
  readonly name: string;
  /** The runner reports a stage that takes longer, but does not fail it. */
  readonly budgetMinutes?: number;
  /** A suite that fails runs once more, alone. Only for suites that depend on the timing of real processes. */
  readonly repeatsFailures?: boolean;
  readonly suites: readonly Suite[];
}

/** Real clusters wait for up to half of their time, so four at once keep two cores busy. */
export const slotsMax = 4;
/** The test files of one suite that run at once. */
const workersMax = 3;

export function staticCheck(name: string, script: string): Suite {
  return { name, slots: 1, report: 'status', command: `npm run -s ${script}` };
}

export function tests(name: string, files: readonly string[], slots = 1): Suite {
  // The flag --maxWorkers does not override the setting of a project.
  const workers = `env VITEST_MAX_WORKERS=${Math.min(slots, workersMax)}`;
  const vitest = `${workers} node_modules/.bin/vitest run --config test/vitest.config.ts --project long`;
  return { name, slots, report: 'vitest', command: `${vitest} ${files.join(' ')}`, files };
}

export function program(name: string, main: string, slots: Suite['slots'] = 1): Suite {
  return { name, slots, report: 'printed', command: `node dist/test/${main}` };
}

export function search(name: string, main: string): Suite {
  return program(name, main, 'background');
}

export function withSizes(sizes: Sizes, suite: Suite): Suite {
  return { ...suite, sizes };
}

/** `programs` are names for `.ci/install`, separated by spaces. */
export function needing(programs: string, suite: Suite): Suite {
  return { ...suite, programs: [...(suite.programs ?? []), ...programs.split(' ')] };
}

/** The test files of one directory, from their names separated by white space. */
export function filesIn(directory: string, names: string): string[] {
  return names.split(/\s+/).map((name) => `test/${directory}/${name}.test.ts`);
}
