// The runner of the checks, which .ci/run starts. Its last line is `N passed, N failed`.

import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { projectRoot } from '../e2e/program.ts';
import { watchHost } from './host-watch.ts';
import { cleanCommit, lastPass, readRecord, recordAttempt, recordFile, statusLines } from './record.ts';
import { duration, overBudget, summaryLines, totals } from './report.ts';
import { type QueueRun, runQueue } from './run-queue.ts';
import { packed } from './schedule.ts';
import type { Suite } from './suite.ts';
import { groups, landingBudgetMinutes, landingTier } from './suites.ts';

const usage = `bash .ci/run                       the landing tier
npm run check -- GROUP|SUITE...    these groups and suites; records them in ${recordFile}
npm run check -- all               all groups
npm run check:full [-- SUITE...]   all groups or these suites, at their full sizes
npm run check -- --status          the last pass and the failed attempts of each suite, the oldest group first

  groups             ${groups.map(({ name }) => name).join(', ')}
  ORION_TEST_SEED    use this seed instead of a new one, to repeat a run`;

const inGroups = groups.flatMap(({ suites }) => suites);

const interruption = new AbortController();
const buildSeconds = Number(process.env['ORION_BUILD_SECONDS'] ?? 0);

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** The suites of these groups and names, in the order of the queue. */
function choose(names: readonly string[]): readonly Suite[] {
  const chosen = names.flatMap((name) => {
    const found =
      (name === 'all' ? inGroups : groups.find((group) => group.name === name)?.suites) ??
      [...inGroups, ...landingTier].find((suite) => suite.name === name);
    if (found === undefined) throw new Error(`unknown group or suite "${name}"; --status lists them`);
    return found;
  });
  const record = readRecord(projectRoot);
  return packed([...new Set(chosen)], (suite) => Number(lastPass(record, suite)?.seconds ?? Infinity));
}

function install(suites: readonly Suite[]): void {
  const names = [...new Set(['base', ...suites.flatMap(({ programs = [] }) => programs)])];
  print(`── installing ${names.join(' ')}`);
  const { status } = spawnSync('bash', ['.ci/install', ...names], { cwd: projectRoot, stdio: 'inherit' });
  if (status !== 0) throw new Error(`.ci/install exited with ${status}`);
}

function recorder(seed: string): QueueRun['onOutcome'] {
  const commit = cleanCommit(projectRoot);
  if (commit === undefined) print(`── results are not recorded: commit your changes first`);
  return (suite, { failed, seconds, cpuSeconds }) => {
    if (!inGroups.includes(suite) || commit === undefined || commit !== cleanCommit(projectRoot)) return;
    recordAttempt(projectRoot, groups, {
      suite: suite.name,
      date: `${new Date().toISOString().slice(0, 16)}Z`,
      commit,
      seed,
      seconds: seconds.toFixed(0),
      cpu: cpuSeconds.toFixed(0),
      result: failed === 0 ? 'passed' : 'failed',
    });
  };
}

async function main(): Promise<number> {
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    options: { full: flag, status: flag, help: flag },
    allowPositionals: true,
  });
  if (values.help || values.status) {
    print(values.help ? usage : statusLines(groups, readRecord(projectRoot)).join('\n'));
    return 0;
  }
  if (process.getuid?.() !== 0) throw new Error('the checks need root; `npm test` runs without');
  const isLanding = !values.full && positionals.length === 0;
  const suites = isLanding ? landingTier : choose(positionals.length > 0 ? positionals : ['all']);
  const seed = process.env['ORION_TEST_SEED'] ?? String(randomInt(1, 2 ** 31));
  if (!/^[1-9]\d*$/.test(seed)) throw new Error(`ORION_TEST_SEED is "${seed}"; set it to a positive integer`);
  const logDirectory = join(projectRoot, '.orion/checks');
  mkdirSync(logDirectory, { recursive: true });
  print(`ORION_TEST_SEED=${seed}, logs in ${logDirectory}`);

  const run: QueueRun = {
    cores: availableParallelism(),
    logDirectory,
    // Agents under test must not find the containers of this machine.
    env: { ...process.env, ORION_TEST_SEED: seed, CONTAINER_HOST: 'unix:///nonexistent/engine.sock' },
    signal: interruption.signal,
    isFull: values.full,
    wrapper: 'test/checks/isolate.sh tini -s -- node dist/test/checks/reaper-main.js',
    watchHost,
    print,
    onOutcome: isLanding ? () => undefined : recorder(seed),
  };
  install(suites);
  const setUpSeconds = buildSeconds + process.uptime();
  const attempts = await runQueue(suites, run);

  const check = `ORION_TEST_SEED=${seed} npm run ${values.full ? 'check:full' : 'check'}`;
  print(`── summary, with ORION_TEST_SEED=${seed}`);
  for (const line of summaryLines(attempts, ({ name }) => `${check} -- ${name}`)) print(line);
  const { passed, failed, cpuSeconds } = totals(attempts);
  const seconds = buildSeconds + process.uptime();
  const late = isLanding ? overBudget(seconds, landingBudgetMinutes) : '';
  print(`── total time: ${duration(seconds)}${late}`);
  print(`   ${duration(setUpSeconds)} to install and build; the suites took ${duration(cpuSeconds)} of CPU`);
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
