// The runner of the checks: counting, skip rules, isolation, the record, scheduling and the table of suites.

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
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { findProgram } from '../agent/containers/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { canHost } from '../hosts/hosts.ts';
import { countPrinted, countVitest, resultOf } from './counting.ts';
import { cleanCommit, type Entry, readRecord, recordAttempt, recordFile, statusLines } from './record.ts';
import { summaryLines, totals } from './report.ts';
import { type QueueRun, runQueue } from './run-queue.ts';
import { runSuite } from './run-suite.ts';
import { packed, schedule } from './schedule.ts';
import { allCores, type Suite, withSizes } from './suite.ts';
import { groups, landingTier } from './suites.ts';

const builtPath = (path: string): string => join(projectRoot, 'dist', path);

const reaper = `tini -s -- node ${builtPath('test/checks/reaper-main.js')}`;

const shellSuite = (name: string, script: string, report: Suite['report'] = 'status'): Suite => ({
  name,
  cores: 1,
  report,
  command: `sh -c '${script}'`,
});

const runIn = (logDirectory: string): QueueRun => ({
  cores: 2,
  logDirectory,
  env: process.env,
  signal: new AbortController().signal,
  isFull: false,
  wrapper: 'env',
  watchHost: () => () => [],
  print: () => undefined,
  onOutcome: () => undefined,
});

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'orion-checks-'));
  vi.stubEnv('TMPDIR', directory); // A failed suite keeps its temporary files.
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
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
    expect(resultOf('integration', { passed: 1, failed: 0, skipped: [allowed, other] }, 0)).toMatchObject({
      failed: 1,
      problems: [`unexpected skip: ${other}`],
    });
    const counts = { passed: 1, failed: 0, skipped: ['test/apps/adopt.test.ts: on Docker, it is undone'] };
    expect(['apps-podman-5', 'apps-docker'].map((suite) => resultOf(suite, counts, 0).failed)).toEqual([
      0, 1,
    ]);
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
      wrapper: reaper,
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

describe.skipIf(!canHost)('an isolated suite', () => {
  const wrapper = `test/checks/isolate.sh ${reaper}`;

  test('shares neither mounts, temporary files nor engine state with one that runs beside it', async () => {
    const run = { ...runIn(temporaryDirectory()), wrapper };
    const [first, second, point] = ['first', 'second', 'point'].map((name) => join(run.logDirectory, name));
    const files = ['/tmp', '/run', '/dev/shm', '/var/lib/containers', point].map(
      (one) => `${one}/orion-mark`,
    );
    const waitFor = (path = ''): string => `until test -e ${path}; do sleep 0.01; done`;
    const writes = `mkdir ${point} && mount -t tmpfs none ${point} && touch ${files.join(' ')}; status=$?`;
    const attempts = await runQueue(
      [
        shellSuite('writer', `${writes}; touch ${first}; ${waitFor(second)}; exit $status`),
        shellSuite('reader', `${waitFor(first)}; ls ${files.join(' ')} 2>/dev/null; touch ${second}`),
      ],
      run,
    );
    expect(totals(attempts)).toMatchObject({ passed: 2, failed: 0 });
    expect([...attempts.values()].flat().map(({ output }) => output.includes('orion-mark'))).toEqual([
      false,
      false,
    ]);
    expect(files.filter((file) => existsSync(file))).toEqual([]);
  });

  test.each([
    ['true', false],
    ['false', true],
  ])('that ends with `%s` keeps its /tmp: %s', async (command, isKept) => {
    const suite = shellSuite('a', `touch /tmp/evidence; ${command}`);
    const { scratch } = await runSuite(suite, { ...runIn(temporaryDirectory()), wrapper });
    expect(existsSync(join(scratch, 'evidence'))).toBe(isKept);
  });

  test('is charged the CPU time of a daemon, as the daemon itself counts it', async () => {
    const run = { ...runIn(temporaryDirectory()), wrapper };
    const spin = 'while (Object.values(process.cpuUsage()).reduce((a, b) => a + b) < 1e6);';
    const { cpuSeconds } = await runSuite(shellSuite('a', `setsid -f node -e "${spin}"`), run);
    expect(cpuSeconds).toBeGreaterThanOrEqual(0.95);
  });
});

describe('the queue', () => {
  /** `once` fails only in its first attempt. */
  async function runFailing(more: Partial<Suite>) {
    const run = runIn(temporaryDirectory());
    const mark = join(run.logDirectory, 'mark');
    const suites = [
      shellSuite('once', `test -e ${mark} || { touch ${mark}; echo first log; exit 1; }`),
      shellSuite('always', 'false'),
      shellSuite('never', 'true'),
    ].map((suite) => Object.assign(suite, more));
    const recorded: string[] = [];
    const onOutcome: QueueRun['onOutcome'] = ({ name }, { failed }) =>
      void recorded.push(`${name} ${failed}`);
    const attempts = await runQueue(suites, { ...run, onOutcome });
    return { ...totals(attempts), recorded, lines: summaryLines(attempts, ({ name }) => `check ${name}`) };
  }

  test('passes a journey that fails once, and reports and records both attempts', async () => {
    const { passed, failed, recorded, lines } = await runFailing({ repeatsFailure: true, budgetMinutes: 0 });
    expect({ passed, failed }).toEqual({ passed: 2, failed: 1 });
    expect(recorded.toSorted()).toEqual(['always 1', 'always 1', 'never 0', 'once 0', 'once 1']);
    expect(lines.filter((line) => line.startsWith('flaky'))).toEqual(['flaky: once']);
    expect(lines).toContain('   first log');
    expect(lines[0]).toContain('over its budget');
  });

  test('repeats no other suite, and says how to repeat each failure', async () => {
    const { passed, failed, lines } = await runFailing({});
    expect({ passed, failed }).toEqual({ passed: 1, failed: 2 });
    expect(lines.flatMap((line) => /check \w+$/.exec(line) ?? [])).toEqual(['check once', 'check always']);
  });

  test('that is interrupted fails the suites that did not start', async () => {
    const run = { ...runIn(temporaryDirectory()), signal: AbortSignal.abort() };
    expect(totals(await runQueue([shellSuite('a', 'true')], run))).toMatchObject({ passed: 0, failed: 1 });
  });

  test('gives a suite the seed of the run, unless it has its own', async () => {
    const run = { ...runIn(temporaryDirectory()), env: { ...process.env, ORION_TEST_SEED: '3' } };
    const suite = shellSuite('a', 'echo $ORION_TEST_SEED passed, 0 failed', 'printed');
    expect(await runSuite(suite, run)).toMatchObject({ passed: 3 });
    expect(await runSuite({ ...suite, seed: 7 }, run)).toMatchObject({ passed: 7 });
  });

  /** The names of the running jobs, as each one starts. Jobs end in the order in which they have started. */
  async function startsOf(jobs: readonly Pick<Suite, 'name' | 'cores' | 'lock'>[]): Promise<string[]> {
    const [running, starts] = [new Set<string>(), [] as string[]];
    await schedule(jobs, 2, async ({ name }) => {
      starts.push([...running.add(name)].join(''));
      await setImmediate();
      running.delete(name);
    });
    return starts;
  }

  test('starts no more than the cores can carry, and fills a gap with a later suite', async () => {
    const jobs = Object.entries({ a: allCores, b: 1.3, c: 1, d: 0.65, e: 1 }).map(([name, cores]) => ({
      name,
      cores,
    }));
    expect(await startsOf(jobs)).toEqual(['a', 'b', 'bd', 'dc', 'ce']);
  });

  test('runs suites with the same lock one at a time', async () => {
    const [a, b] = ['a', 'b'].map((name) => ({ name, cores: 0.5, lock: 'machines' }));
    expect(await startsOf([a!, b!, { name: 'c', cores: 0.5 }])).toEqual(['a', 'ac', 'cb']);
  });

  test('begins with the largest suites, those with a lock, and the longest', () => {
    const sizes = { short: 1, long: 1, locked: 1, small: 0.5, alone: allCores, lonelier: allCores };
    const suites = Object.entries(sizes).map(([name, cores]) =>
      Object.assign(shellSuite(name, 'true'), { cores }, name === 'locked' ? { lock: 'machines' } : {}),
    );
    const order = packed(suites, ({ name }) => (name.startsWith('lon') ? Infinity : 1));
    expect(order.map(({ name }) => name).join(' ')).toBe('lonelier alone locked long short small');
  });
});

describe('the record', () => {
  const someGroups = [['a', 'b'], ['c'], ['d']].map((names) => ({
    name: `group-${names.join('')}`,
    suites: names.map((name) => shellSuite(name, 'true')),
  }));
  const entry = (suite: string, day: number, result = 'passed'): Entry => ({
    suite,
    date: `2026-01-0${day}T00:00Z`,
    commit: 'abc',
    seed: `10${day}`,
    seconds: '2',
    cpu: '1',
    result,
  });
  function project(...entries: readonly Entry[]): string {
    const root = temporaryDirectory();
    mkdirSync(join(root, '.ci'));
    for (const one of entries) recordAttempt(root, someGroups, one);
    return root;
  }

  test('keeps the last pass of each suite, and lists the oldest group first', () => {
    const record = readRecord(
      project(entry('c', 2), entry('a', 1), entry('b', 4), entry('a', 3), entry('gone', 5)),
    );
    expect(record).toEqual([entry('c', 2), entry('a', 3), entry('b', 4)]);
    expect(statusLines(someGroups, record).flatMap((line) => /^group-\w+/.exec(line) ?? [])).toEqual([
      'group-d',
      'group-c',
      'group-ab',
    ]);
  });

  test('keeps the last five failed attempts with their seeds, also after a pass', () => {
    const failures = [1, 2, 3, 4, 5, 6].map((day) => entry('a', day, 'failed'));
    const record = readRecord(project(...failures, entry('a', 7), entry('c', 8, 'failed')));
    expect(record).toEqual([...failures.slice(1), entry('a', 7), entry('c', 8, 'failed')]);
    const lines = statusLines(someGroups, record);
    expect(lines).toContainEqual(expect.stringMatching(/^ {2}a .*01-07.* 1 s of CPU .*failed: 5.*seed 106$/));
    expect(lines).toContainEqual(expect.stringMatching(/^ {2}c .*never passed/));
  });

  test('is read after a merge that kept the lines of both sides, and with lines that are no entries', () => {
    const root = project();
    const lines = [entry('a', 3), entry('a', 1), entry('a', 3)].map((one) => Object.values(one).join('\t'));
    writeFileSync(join(root, recordFile), ['=======', ...lines].join('\r\n'));
    expect(readRecord(root)).toEqual([entry('a', 1), entry('a', 3)]);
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
    recordAttempt(root, someGroups, entry('a', 1));
    expect(cleanCommit(root)).toBe(git('rev-parse', 'HEAD').slice(0, 8));
    writeFileSync(join(root, 'new'), '');
    expect(cleanCommit(root)).toBeUndefined();
  });
});

describe('the table of suites', () => {
  const inGroups = groups.flatMap((group) => group.suites);
  const suites = [...landingTier, ...inGroups];
  const covers = (pattern: string, path: string): boolean =>
    pattern.endsWith('/') ? path.startsWith(pattern) : path === pattern;

  test('has unique names, and only files and programs that exist', () => {
    const names = ['all', ...[...groups, ...suites].map(({ name }) => name)];
    expect(names).toEqual([...new Set(names)]);
    const paths = suites.flatMap(({ files = [] }) => files);
    expect(paths.filter((path) => !existsSync(join(projectRoot, path)))).toEqual([]);
    const installer = readFileSync(join(projectRoot, '.ci/install'), 'utf8');
    const needed = suites.flatMap(({ programs = [] }) => programs);
    expect(needed.filter((name) => !installer.includes(`\nneed_${name}()`))).toEqual([]);
  });

  test('has the groups that the workflow runs at night', () => {
    const workflow = readFileSync(join(projectRoot, '.github/workflows/checks.yml'), 'utf8');
    expect(workflow).toContain(`'[${groups.map(({ name }) => `"${name}"`).join(', ')}]'`);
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
            : [projectName],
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
