// The runner of the checks: counting, skip rules, stages, the record, scheduling and the table of suites.

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findProgram } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { canHost } from '../hosts/hosts.ts';
import { countPrinted, countVitest, resultOf } from './counting.ts';
import { cleanCommit, type Pass, readPasses, recordFile, recordPass, statusLines } from './record.ts';
import { suiteLines, timeLine, totals } from './report.ts';
import { runStage, type StageOutcome, type StageRun } from './run-stage.ts';
import { runSuite } from './run-suite.ts';
import { schedule } from './schedule.ts';
import { type Suite, withSizes } from './suite.ts';
import { groups, landingTier } from './suites.ts';

const builtPath = (path: string): string => join(projectRoot, 'dist', path);

const shellSuite = (name: string, script: string, report: Suite['report'] = 'status'): Suite => ({
  name,
  slots: 1,
  report,
  command: `sh -c '${script}'`,
});

const runIn = (logDirectory: string): StageRun => ({
  logDirectory,
  env: process.env,
  signal: new AbortController().signal,
  isFull: false,
  reaper: 'env',
  watchHost: () => () => [],
  print: () => undefined,
  onOutcome: () => undefined,
});

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'orion-checks-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe('counting', () => {
  test('a vitest test that neither passed nor failed is a skip', () => {
    const assertionResults = ['passed', 'failed', 'skipped', 'todo'].map((status) => ({
      status,
      fullName: status,
    }));
    const json = JSON.stringify({
      testResults: [{ name: join(projectRoot, 'test/a.ts'), assertionResults }],
    });
    expect(countVitest(json)).toEqual({
      passed: 1,
      failed: 1,
      skipped: ['test/a.ts: skipped', 'test/a.ts: todo'],
    });
    expect(countVitest(json.slice(0, 20))).toBeUndefined();
  });

  test('the last totals of a program count', () => {
    const output = '1 passed, 0 failed\nskipped: containers\n7 passed, 2 failed\n9 crash points\n';
    expect(countPrinted(output)).toEqual({ passed: 7, failed: 2, skipped: ['containers'] });
  });

  test('only the listed skips are allowed', () => {
    const title = 'a program may ignore the signal to stop, but not the one to kill';
    const allowed = `test/agent/wasm.test.ts: wasm: ${title}`;
    const other = `test/agent/containers/container-runtime.test.ts: containers: ${title}`;
    expect(resultOf({ passed: 1, failed: 0, skipped: [allowed, other] }, 0)).toMatchObject({
      failed: 1,
      problems: [`unexpected skip: ${other}`],
    });
  });

  test.each([
    ['printed', 'echo 3 passed, 0 failed', 3, 0, []],
    ['printed', 'echo 3 passed, 2 failed; exit 1', 3, 2, []],
    ['printed', 'echo 3 passed, 0 failed; exit 2', 3, 1, ['exited with 2']],
    ['printed', 'echo 3 passed, 0 failed; exit 124', 3, 1, ['timed out']],
    ['printed', 'echo skipped: x; echo 3 passed, 0 failed', 3, 1, ['unexpected skip: x']],
    ['printed', 'echo 0 passed, 0 failed', 0, 1, ['ran no tests']],
    ['printed', 'true', 0, 1, ['ran no tests']],
    ['vitest', 'true', 0, 1, ['ran no tests']],
    ['status', 'true', 1, 0, []],
    ['status', 'false', 0, 1, ['exited with 1']],
  ] as const)(
    'a suite with the report "%s" that runs `%s`',
    async (report, script, passed, failed, problems) => {
      const outcome = await runSuite(shellSuite('a', script, report), runIn(temporaryDirectory()));
      expect(outcome).toMatchObject({ passed, failed, problems });
    },
  );
});

test.each([
  [false, {}, 2],
  [true, {}, 9],
  [true, { SIZE: '4' }, 4],
])('with full sizes %s and the variables %j, a suite has the size %i', async (isFull, variables, passed) => {
  const suite = withSizes({ SIZE: [2, 9] }, shellSuite('a', 'echo $SIZE passed, 0 failed', 'printed'));
  const run = { ...runIn(temporaryDirectory()), isFull, env: { ...process.env, ...variables } };
  expect(await runSuite(suite, run)).toMatchObject({ passed });
});

describe('what a suite leaves on the machine', () => {
  test.skipIf(findProgram('tini') === undefined)('a daemon fails the suite, and is killed', async () => {
    const run = runIn(temporaryDirectory());
    const pidFile = join(run.logDirectory, 'pid');
    const daemon = `env -i setsid sh -c "echo \\$\\$ > ${pidFile}; exec sleep 600" &`;
    const started = `until grep -qs sleep /proc/$(cat ${pidFile})/comm; do sleep 0.01; done 2>/dev/null`;
    const outcome = await runSuite(shellSuite('a', `${daemon} ${started}`), {
      ...run,
      env: { ...process.env, ORION_CHECK_GRACE_MS: '0' },
      reaper: `tini -s -- node ${builtPath('test/checks/reaper-main.js')}`,
    });
    expect(outcome).toMatchObject({ failed: 1, problems: [`left behind: sleep 600 (in ${projectRoot})`] });
    await until('it is gone', () => !existsSync(`/proc/${readFileSync(pidFile, 'utf8').trim()}`));
  });

  test('a change of the machine fails the suite', async () => {
    const run = { ...runIn(temporaryDirectory()), watchHost: () => () => ['a route'] };
    expect(await runSuite(shellSuite('a', 'true'), run)).toMatchObject({
      failed: 1,
      problems: [expect.stringContaining('a route')],
    });
  });

  test.skipIf(!canHost)(
    'a route, a firewall table and a line of hosts are seen, though they are undone',
    () => {
      const hostsFile = join(temporaryDirectory(), 'hosts');
      writeFileSync(hostsFile, '');
      // The monitors subscribe some time after they start, so the changes repeat until they are seen.
      const script = `
      import { execSync } from 'node:child_process';
      import { setTimeout as sleep } from 'node:timers/promises';
      import { watchHost } from '${builtPath('test/checks/host-watch.js')}';
      for (const change of process.argv.slice(1)) {
        let changes = [];
        for (let ms = 10; changes.length === 0 && ms < 20_000; ms *= 2) {
          const stop = watchHost('${hostsFile}');
          await sleep(ms);
          execSync(change);
          await sleep(ms);
          changes = stop();
        }
        console.log(changes[0]);
      }`;
      const changes = [
        'ip route add blackhole 10.1.0.0/16 && ip route del 10.1.0.0/16',
        'nft add table ip t && nft delete table ip t',
        `echo a > ${hostsFile} && : > ${hostsFile}`,
      ];
      const args = ['--net', process.execPath, '--input-type=module', '-e', script, ...changes];
      expect(execFileSync('unshare', args, { encoding: 'utf8' }).trim().split('\n')).toEqual([
        expect.stringContaining('10.1.0.0/16'),
        expect.stringContaining('table ip t'),
        expect.stringContaining(hostsFile),
      ]);
    },
  );
});

describe('a stage', () => {
  /** `once` fails only in its first run. */
  async function runFailing(repeatsFailures: boolean): Promise<StageOutcome> {
    const run = runIn(temporaryDirectory());
    const mark = join(run.logDirectory, 'mark');
    const suites = [
      shellSuite('once', `test -e ${mark} || { touch ${mark}; echo first log; exit 1; }`),
      shellSuite('always', 'false'),
      shellSuite('never', 'true'),
    ];
    return runStage({ name: 'a', budgetMinutes: 0, repeatsFailures, suites }, run);
  }

  test('of journeys passes a suite that fails once, and reports it with the first log', async () => {
    const outcome = await runFailing(true);
    expect(totals([outcome])).toEqual({ passed: 2, failed: 1 });
    expect(suiteLines(outcome).filter((line) => line.startsWith('flaky'))).toEqual(['flaky: once']);
    expect(suiteLines(outcome)).toContain('   first log');
    expect(timeLine(outcome)).toContain('over its budget');
  });

  test('of deterministic suites repeats nothing', async () => {
    expect(totals([await runFailing(false)])).toEqual({ passed: 1, failed: 2 });
  });

  test('that is interrupted fails the suites that did not start', async () => {
    const run = { ...runIn(temporaryDirectory()), signal: AbortSignal.abort() };
    const outcome = await runStage({ name: 'a', suites: [shellSuite('a', 'true')] }, run);
    expect(totals([outcome])).toEqual({ passed: 0, failed: 1 });
  });
});

describe('the record', () => {
  const stages = [['a', 'b'], ['c'], ['d']].map((names) => ({
    name: `group-${names.join('')}`,
    suites: names.map((name) => shellSuite(name, 'true')),
  }));
  const pass = (suite: string, day: string): Pass => ({
    suite,
    date: `2026-01-${day}T00:00Z`,
    commit: 'abc',
    seed: '1',
    seconds: '2',
  });
  function project(): string {
    const root = temporaryDirectory();
    mkdirSync(join(root, '.ci'));
    return root;
  }

  test('keeps the last pass of each suite, and lists the oldest group first', () => {
    const root = project();
    for (const one of [
      pass('c', '02'),
      pass('a', '01'),
      pass('b', '04'),
      pass('a', '03'),
      pass('gone', '05'),
    ])
      recordPass(root, stages, one);
    const passes = readPasses(root);
    expect([...passes.values()]).toEqual([pass('a', '03'), pass('b', '04'), pass('c', '02')]);
    expect(statusLines(stages, passes).flatMap((line) => /^group-\w+/.exec(line) ?? [])).toEqual([
      'group-d',
      'group-c',
      'group-ab',
    ]);
  });

  test('is read after a merge that kept both lines, and with lines that are no passes', () => {
    const root = project();
    const lines = [pass('a', '03'), pass('a', '01')].map((one) => Object.values(one).join('\t'));
    writeFileSync(join(root, recordFile), ['=======', ...lines].join('\r\n'));
    expect([...readPasses(root).values()]).toEqual([pass('a', '03')]);
  });

  test('names a commit only if nothing else has changed', () => {
    const root = project();
    const git = (...args: string[]): string =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...args], {
        cwd: root,
        encoding: 'utf8',
      });
    git('init', '-q');
    git('commit', '-qm', 'empty', '--allow-empty');
    recordPass(root, stages, pass('a', '01'));
    expect(cleanCommit(root)).toBe(git('rev-parse', 'HEAD').slice(0, 8));
    writeFileSync(join(root, 'new'), '');
    expect(cleanCommit(root)).toBeUndefined();
  });
});

test('jobs start in order and share the slots', async () => {
  const loads: number[] = [];
  let load = 0;
  await schedule([1, 1, 3, 1, 1, 1], 3, Number, async (slots) => {
    loads.push((load += slots));
    await setImmediate();
    load -= slots;
  });
  expect(loads).toEqual([1, 2, 3, 1, 2, 3]);
  expect(load).toBe(0);
});

describe('the table of suites', () => {
  const inGroups = groups.flatMap((group) => group.suites);
  const suites = [...landingTier.flatMap((stage) => stage.suites), ...inGroups];
  const covers = (pattern: string, path: string): boolean =>
    pattern.endsWith('/') ? path.startsWith(pattern) : path === pattern;

  test('has unique names, and only files and programs that exist', () => {
    const names = [...groups, ...inGroups].map(({ name }) => name);
    expect(names).toEqual([...new Set(names)]);
    const paths = suites.flatMap(({ files = [] }) => files);
    expect(paths.filter((path) => !existsSync(join(projectRoot, path)))).toEqual([]);
    const installer = readFileSync(join(projectRoot, '.ci/install'), 'utf8');
    const needed = suites.flatMap(({ programs = [] }) => programs);
    expect(needed.filter((name) => !installer.includes(`\nneed_${name}()`))).toEqual([]);
  });

  test('assigns every test file to exactly one suite', () => {
    const args = ['list', '--config', 'test/vitest.config.ts', '--filesOnly', '--json'];
    const json = execFileSync('node_modules/.bin/vitest', args, { cwd: projectRoot, encoding: 'utf8' });
    const listed = JSON.parse(json) as readonly { readonly file: string; readonly projectName: string }[];
    const suitesOf = (path: string): string[] =>
      listed
        .filter(({ file }) => relative(projectRoot, file) === path)
        .flatMap(({ projectName }) =>
          projectName === 'long'
            ? suites
                .filter(({ files }) => files?.some((pattern) => covers(pattern, path)))
                .map(({ name }) => name)
            : ['short'],
        );
    const testFiles = readdirSync(join(projectRoot, 'test'), { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.test\.\w+$/.test(file))
      .map((file) => `test/${file}`);
    expect(testFiles).toContain('test/checks/checks.test.ts');
    expect(
      testFiles.filter((file) => suitesOf(file).length !== 1),
      'list each in one suite of test/checks/suites.ts',
    ).toEqual([]);
  });
});
