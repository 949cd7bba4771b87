// The runner of both tiers of checks, which .ci/run starts. Its last line is `N passed, N failed`.

import { randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { withoutAuthorities } from '../authorities.ts';
import { projectRoot } from '../e2e/program.ts';
import { execute, type Outcome, type Run, runSuite } from './run-suite.ts';
import { schedule } from './schedule.ts';
import {
  type Choice,
  chooseForLanding,
  cleanCommit,
  findChanges,
  recordFile,
  recordFullPass,
} from './selection.ts';
import { skipReason } from './skips.ts';
import { slotsMax, type Suite, suites } from './suites.ts';

const usage = `bash .ci/run [--list] [SUITE...]            the landing tier, with a fixed seed
npm run check:full -- [--list] [SUITE...]   every suite, with a fresh seed

  SUITE...           run only these suites
  --list             show which suites would run and why, without running them
  ORION_TEST_SEED    use this seed, to repeat a run
  ORION_CHECK_BASE   select the suites of the landing tier by the changes since this commit`;

/** Arbitrary, but the same in every run: a change must not fail to land because a search found an unrelated bug. */
const landingSeed = 2_830_216_581;
/** One for each core, so that both stay busy once the other suites have finished. */
const backgroundSuitesMax = 2;
const excerptLinesMax = 30;

const interruption = new AbortController();

const print = (line: string): void => void process.stdout.write(`${line}\n`);

function duration(seconds: number): string {
  const whole = Math.round(seconds);
  return whole < 60 ? `${whole} s` : `${Math.floor(whole / 60)} min ${whole % 60} s`;
}

function choose(isFull: boolean, names: readonly string[]): readonly Choice[] {
  const unknown = names.find((name) => !suites.some((suite) => suite.name === name));
  if (unknown !== undefined) throw new Error(`unknown suite "${unknown}"; --list shows the suites`);
  if (isFull || names.length > 0) {
    const reason = names.length > 0 ? 'requested' : 'full tier';
    const chosen = suites.filter(({ name }) => names.length === 0 || names.includes(name));
    return chosen.map((suite) => ({ suite, isChosen: true, reason }));
  }
  const changes = findChanges(projectRoot, process.env['ORION_CHECK_BASE']);
  print(
    changes === undefined
      ? 'no base commit found'
      : `${changes.paths.length} paths changed since ${changes.base}`,
  );
  return suites.map((suite) => chooseForLanding(suite, changes?.paths));
}

function headline(name: string, { passed, failed, skipped, seconds }: Outcome): string {
  return `── ${name}: ${passed} passed, ${failed} failed, ${skipped.length} skipped in ${duration(seconds)}`;
}

/** Repeats the cause of a failure in the summary, because CI systems often keep only the end of a log. */
function excerpt(output: string): readonly string[] {
  const failures = output.match(/^(?: FAIL |.*(?:Unhandled|Uncaught)).*\n.*/gm)?.join('\n');
  const lines =
    failures?.split('\n').slice(0, excerptLinesMax) ?? output.trimEnd().split('\n').slice(-excerptLinesMax);
  return lines.map((line) => line.slice(0, 700));
}

function printSummary(name: string, outcome: Outcome): void {
  print(headline(name, outcome));
  for (const test of outcome.skipped) {
    const reason = skipReason(test);
    if (reason !== undefined) print(`   allowed skip: ${test} (${reason})`);
  }
  if (outcome.failed === 0) return;
  for (const line of [...outcome.problems, ...excerpt(outcome.output)]) print(`   ${line}`);
}

async function runAll(chosen: readonly Suite[], run: Run): Promise<ReadonlyMap<string, Outcome>> {
  const outcomes = new Map<string, Outcome>();
  // The result is not checked: a suite repeats a preparation that failed, and reports the error.
  const prepared = new Map(
    chosen.map(({ name, prepare }) => [name, prepare && execute(prepare, `${name}-prepare`, false, run)]),
  );
  const runOne = async (suite: Suite): Promise<void> => {
    await prepared.get(suite.name);
    if (run.signal.aborted) return;
    print(`── ${suite.name} started: ${suite.command}`);
    const env = { ...run.env, ...(suite.usesRegistry ? {} : withoutAuthorities) };
    const outcome = await runSuite(suite, { ...run, env });
    outcomes.set(suite.name, outcome);
    print(`── output of ${suite.name}\n${outcome.output}${headline(suite.name, outcome)}`);
  };
  const background = chosen.filter(({ slots }) => slots === 'background');
  const foreground = chosen.filter(({ slots }) => slots !== 'background');
  await Promise.all([
    schedule(foreground, slotsMax, ({ slots }) => Number(slots), runOne),
    schedule(background, backgroundSuitesMax, () => 1, runOne),
  ]);
  return outcomes;
}

async function main(): Promise<number> {
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    options: { full: flag, list: flag, help: flag },
    allowPositionals: true,
  });
  if (values.help) {
    print(usage);
    return 0;
  }
  const choices = choose(values.full, positionals);
  for (const { suite, isChosen, reason } of choices)
    print(`${isChosen ? 'run ' : 'omit'}  ${suite.name.padEnd(16)} ${reason}`);
  if (values.list) return 0;

  const seed = process.env['ORION_TEST_SEED'] ?? String(values.full ? randomInt(1, 2 ** 31) : landingSeed);
  if (!/^[1-9]\d*$/.test(seed)) throw new Error(`ORION_TEST_SEED is "${seed}"; set it to a positive integer`);
  const logDirectory = join(projectRoot, '.orion/checks');
  mkdirSync(logDirectory, { recursive: true });
  print(`ORION_TEST_SEED=${seed}, logs in ${logDirectory}`);
  // Agents under test must not find the containers of this machine.
  const env = { ...process.env, ORION_TEST_SEED: seed, CONTAINER_HOST: 'unix:///nonexistent/engine.sock' };
  const commit = cleanCommit(projectRoot);
  const chosen = choices.filter(({ isChosen }) => isChosen).map(({ suite }) => suite);
  const outcomes = await runAll(chosen, { logDirectory, env, signal: interruption.signal });

  print(`── summary, with ORION_TEST_SEED=${seed}`);
  let [passed, failed] = [0, 0];
  for (const { name } of chosen) {
    const outcome = outcomes.get(name);
    if (outcome === undefined) print(`── ${name}: interrupted before it started`);
    else printSummary(name, outcome);
    passed += outcome?.passed ?? 0;
    failed += outcome?.failed ?? 1;
  }
  const isFullPass = values.full && positionals.length === 0 && failed === 0;
  if (isFullPass && commit !== undefined && commit === cleanCommit(projectRoot)) {
    recordFullPass(projectRoot, commit);
    print(`── wrote ${recordFile}; commit it to make ${commit} the base of the landing tier`);
  }
  print(`── total time: ${duration(process.uptime())}`);
  print(`${passed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());
process.stdout.on('error', () => interruption.abort());
try {
  process.exitCode = await main();
} catch (error) {
  print(`${messageOf(error)}\n0 passed, 1 failed`);
  process.exitCode = 1;
}
