// The runner of the checks, which .ci/run starts. Its last line is `N passed, N failed`.

import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { projectRoot } from '../e2e/program.ts';
import { watchHost } from './host-watch.ts';
import { cleanCommit, readPasses, recordFile, recordPass, statusLines } from './record.ts';
import { duration, suiteLines, timeLine, totals } from './report.ts';
import { runStage, type StageOutcome, type StageRun } from './run-stage.ts';
import type { Stage } from './suite.ts';
import { groups, installBudgetMinutes, landingTier } from './suites.ts';

const usage = `bash .ci/run                       the landing tier, with a fixed seed
npm run check -- GROUP|SUITE...    these groups and suites, with a fresh seed; records passes in ${recordFile}
npm run check:full [-- SUITE...]   all groups or these suites, at the full sizes that a release needs
npm run check -- --status          the last pass of each suite, the oldest group first

  groups             ${groups.map(({ name }) => name).join(', ')}
  ORION_TEST_SEED    use this seed, to repeat a run`;

/** Arbitrary, but the same in every run: a change must not fail to land because a search found an unrelated bug. */
const landingSeed = 2_830_216_581;

const interruption = new AbortController();
const buildSeconds = Number(process.env['ORION_BUILD_SECONDS'] ?? 0);

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Named groups run one after another, and then the named suites side by side. A search has the size of its group. */
function choose(names: readonly string[]): readonly Stage[] {
  const known = [...groups, ...landingTier].flatMap(({ suites }) => suites);
  const suites = [...new Set(names)]
    .filter((name) => !groups.some((group) => group.name === name))
    .map((name) => {
      const suite = known.find((one) => one.name === name);
      if (suite === undefined) throw new Error(`unknown group or suite "${name}"; --status lists them`);
      return suite;
    });
  const chosen = groups.filter(({ name }) => names.includes(name));
  return suites.length === 0 ? chosen : [...chosen, { name: 'named suites', suites }];
}

/** Its time includes `npm ci` and the build, which came before the runner. */
function install(stages: readonly Stage[]): StageOutcome {
  const needed = stages.flatMap(({ suites }) => suites.flatMap(({ programs = [] }) => programs));
  const names = [...new Set(['base', ...needed])];
  print(`── installing ${names.join(' ')}`);
  const { status } = spawnSync('bash', ['.ci/install', ...names], { cwd: projectRoot, stdio: 'inherit' });
  if (status !== 0) throw new Error(`.ci/install exited with ${status}`);
  const stage = { name: 'install, build', budgetMinutes: installBudgetMinutes, suites: [] };
  return { stage, seconds: buildSeconds + process.uptime(), outcomes: new Map(), flaky: new Map() };
}

function recorder(seed: string): StageRun['onOutcome'] {
  const commit = cleanCommit(projectRoot);
  if (commit === undefined) print(`── passes are not recorded: commit your changes first`);
  return (suite, { failed, seconds }) => {
    const isInGroup = groups.some(({ suites }) => suites.includes(suite));
    if (failed > 0 || !isInGroup || commit === undefined || commit !== cleanCommit(projectRoot)) return;
    const date = `${new Date().toISOString().slice(0, 16)}Z`;
    recordPass(projectRoot, groups, { suite: suite.name, date, commit, seed, seconds: seconds.toFixed(0) });
  };
}

async function main(): Promise<number> {
  const flag = { type: 'boolean', default: false } as const;
  const { values, positionals } = parseArgs({
    options: { full: flag, status: flag, help: flag },
    allowPositionals: true,
  });
  if (values.help || values.status) {
    print(values.help ? usage : statusLines(groups, readPasses(projectRoot)).join('\n'));
    return 0;
  }
  const isLanding = !values.full && positionals.length === 0;
  const stages = positionals.length > 0 ? choose(positionals) : isLanding ? landingTier : groups;
  const seed = process.env['ORION_TEST_SEED'] ?? String(isLanding ? landingSeed : randomInt(1, 2 ** 31));
  if (!/^[1-9]\d*$/.test(seed)) throw new Error(`ORION_TEST_SEED is "${seed}"; set it to a positive integer`);
  const logDirectory = join(projectRoot, '.orion/checks');
  mkdirSync(logDirectory, { recursive: true });
  print(`ORION_TEST_SEED=${seed}, logs in ${logDirectory}`);

  const run: StageRun = {
    logDirectory,
    // Agents under test must not find the containers of this machine.
    env: { ...process.env, ORION_TEST_SEED: seed, CONTAINER_HOST: 'unix:///nonexistent/engine.sock' },
    signal: interruption.signal,
    isFull: values.full,
    reaper: 'tini -s -- node dist/test/checks/reaper-main.js',
    watchHost,
    print,
    onOutcome: isLanding ? () => undefined : recorder(seed),
  };
  const outcomes = [install(stages)];
  for (const stage of stages) outcomes.push(await runStage(stage, run));

  print(`── summary, with ORION_TEST_SEED=${seed}`);
  for (const line of outcomes.flatMap(suiteLines)) print(line);
  print(`── total time: ${duration(buildSeconds + process.uptime())}`);
  for (const line of outcomes.map(timeLine)) print(line);
  const { passed, failed } = totals(outcomes);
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
