// What a suite and a group are, and the builders that the table in suites.ts uses.

/** By the name of a variable: its usual value, and the one for `--full`. The caller's own variables come first. */
type Sizes = Readonly<Record<string, readonly [usual: number, full: number]>>;

export interface Suite {
  readonly name: string;
  /** The cores that it keeps busy, on average. The record has its CPU seconds and its duration, to check this against. */
  readonly cores: number;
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
  /** Suites that name the same lock run one at a time. */
  readonly lock?: string;
  /** Replaces the runner's time limit, in the format of timeout(1). */
  readonly timeout?: string;
  /** The runner reports a suite that takes longer, but does not fail it. */
  readonly budgetMinutes?: number;
  /** Replaces the seed of the run. */
  readonly seed?: number;
  /** If it fails, it runs once more, alone. Only for suites that depend on the timing of real processes. */
  readonly repeatsFailure?: true;
  /** Keeps NODE_EXTRA_CA_CERTS, which slows every start of Node (test/authorities.ts). */
  readonly usesRegistry?: true;
}

export interface Group {
  readonly name: string;
  readonly suites: readonly Suite[];
}

/** A real cluster waits for a third of its time, so three of them keep two cores busy. */
const clusterCores = 0.65;
/** For a suite that needs the whole machine, however large that is. */
export const allCores = Infinity;

export function staticCheck(name: string, command: string): Suite {
  return { name, cores: 1, report: 'status', command };
}

/** `workers` of its files run at once. */
export function tests(name: string, files: readonly string[], workers = 1): Suite {
  // The flag --maxWorkers does not override the setting of a project.
  const vitest = `env VITEST_MAX_WORKERS=${workers} node_modules/.bin/vitest run --config test/vitest.config.ts`;
  const command = `${vitest} --project long ${files.join(' ')}`;
  return { name, cores: workers * clusterCores, report: 'vitest', command, files };
}

export function program(name: string, main: string, cores = clusterCores): Suite {
  return { name, cores, report: 'printed', command: `node dist/test/${main}` };
}

/** A program that never waits, such as a simulator. */
export function search(name: string, main: string): Suite {
  return program(name, main, 1);
}

export function withCores(cores: number, suite: Suite): Suite {
  return { ...suite, cores };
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
