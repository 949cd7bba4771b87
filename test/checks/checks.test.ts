// The runner of the checks: counting, skip rules, selection, scheduling and the table of suites.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { projectRoot } from '../e2e/program.ts';
import { countPrinted, countVitest, resultOf } from './counting.ts';
import { runSuite } from './run-suite.ts';
import { schedule } from './schedule.ts';
import { chooseForLanding, cleanCommit, covers, findChanges, recordFullPass } from './selection.ts';
import { sharedPaths, type Suite, suites } from './suites.ts';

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
      const suite: Suite = { name: 'a', landing: 'always', slots: 1, report, command: `sh -c '${script}'` };
      const run = {
        logDirectory: temporaryDirectory(),
        env: process.env,
        signal: new AbortController().signal,
      };
      expect(await runSuite(suite, run)).toMatchObject({ passed, failed, problems });
    },
  );
});

describe('selection', () => {
  const chosenBy = (changed: readonly string[] | undefined): string[] =>
    suites
      .filter((suite) => suite.landing !== 'always' && chooseForLanding(suite, changed).isChosen)
      .map(({ name }) => name);

  test('paths select their suites, and a test file selects its own', () => {
    expect(chosenBy(['README.md', '.ci/last-full'])).toEqual([]);
    expect(chosenBy(['web/main.tsx'])).toEqual(['dashboard', 'clusters', 'dashboard-tasks']);
    expect(chosenBy(['test/e2e/lock.test.ts'])).toEqual(['security']);
    expect(chosenBy(['raft/log.ts'])).toEqual(expect.arrayContaining(['chaos', 'sim', 'simulators']));
  });

  test('without a base, or after a shared change, every suite with paths runs', () => {
    const withPaths = suites.filter(({ landing }) => typeof landing !== 'string').map(({ name }) => name);
    expect(chosenBy(undefined)).toEqual(withPaths);
    expect(chosenBy(['package-lock.json'])).toEqual(withPaths);
  });

  test('the base is the variable, else the merge base, else the record, and never the tip of a fresh clone', () => {
    const root = temporaryDirectory();
    const git = (...args: string[]): string =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...args], {
        cwd: root,
        encoding: 'utf8',
      }).trim();
    const commit = (file: string): string => {
      writeFileSync(join(root, file), file);
      git('add', '--all');
      git('commit', '-qm', file);
      return present(cleanCommit(root), 'everything is committed');
    };
    const changed = (base?: string): readonly string[] | undefined => findChanges(root, base)?.paths;
    expect(changed()).toBeUndefined();
    git('init', '-q');
    const first = commit('a');
    const second = commit('b');
    git('update-ref', 'refs/remotes/origin/main', second);
    expect(changed()).toBeUndefined();

    mkdirSync(join(root, '.ci'));
    recordFullPass(root, first);
    expect(cleanCommit(root)).toBeUndefined();
    expect(changed()).toEqual(['b', '.ci/last-full']);

    git('mv', 'a', 'moved');
    const third = commit('c');
    expect(changed()).toEqual(['.ci/last-full', 'a', 'c', 'moved']);
    expect(changed(third)).toEqual([]);
    expect(changed('0'.repeat(40))).toBeUndefined();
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
  test('has unique names and only paths that exist', () => {
    expect(new Set(suites.map(({ name }) => name)).size).toBe(suites.length);
    const paths = suites.flatMap(({ landing, files = [] }) => [
      ...files,
      ...(typeof landing === 'string' ? [] : landing),
    ]);
    expect([...paths, ...sharedPaths].filter((path) => !existsSync(join(projectRoot, path)))).toEqual([]);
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
