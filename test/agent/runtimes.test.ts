// The runtimes that a workload may name: each is tested where it is installed, and seen to be skipped where it is not.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Inventory } from '../../agent/fingerprint/inventory.ts';
import type { Runtime, RuntimeOptions } from '../../agent/runtimes/runtime.ts';
import { createRuntimes } from '../../agent/runtimes/runtimes.ts';
import { until } from '../e2e/until.ts';
import { agentFor, assigned, forever, gateway, quick, script, temporaryDirectory } from './rig.ts';
import { runtimeOptions } from './runtime-options.ts';
import { handleOf, RuntimeRig } from './runtime-suite.ts';

test('an entry is run by its runtime, from the directory of the workload', async () => {
  const leader = await gateway();
  const directory = temporaryDirectory();
  await agentFor(leader);
  mkdirSync(join(directory, 'dist'));
  const source = `require('fs').writeFileSync('ran', JSON.stringify(process.argv.slice(2))); ${forever}`;
  writeFileSync(join(directory, 'dist', '-main.cjs'), source);
  const { command: _command, ...workload } = script('');
  leader.desire(
    assigned('a', { ...workload, path: directory, runtime: 'node', entry: 'dist/-main.cjs', args: ['x y'] }),
  );
  await leader.status('a', { state: 'running' });
  const ran: unknown = await until('it ran', () => JSON.parse(readFileSync(join(directory, 'ran'), 'utf8')));
  expect(ran).toEqual(['x y']);
});

/** Further runtimes for tests: a folder with one folder for each, where `npm install` put it. */
const further = process.env['ORION_TEST_PROGRAMS'];
const directories =
  further === undefined ? [] : readdirSync(further).map((name) => join(further, name, 'node_modules/.bin'));
process.env['PATH'] = [process.env['PATH'], ...directories].join(':');

const { interpreters } = runtimeOptions('').machine;
await interpreters.search();

const wanted = [['node'], ['node', '22'], ['bun'], ['deno']] as const;

/** The same program for all of them, in TypeScript. */
const source = `import process from 'node:process';
interface Told {
  readonly version: string | undefined;
}
const { bun, deno, node } = process.versions;
const told: Told = { version: bun ?? deno ?? node };
process.on('SIGTERM', () => {
  console.log(new Error('stopped' as string).stack?.split('\\n')[1]);
  process.exit(7);
});
console.log([...process.argv.slice(2), process.env.GREETING, told.version].join('|'));
setInterval(() => {}, 1000);
`;

for (const [name, runtimeVersion] of wanted) {
  const chosen = interpreters.choose(name, runtimeVersion);
  test.skipIf(chosen === undefined)(
    `${[name, runtimeVersion].join(' ').trim()} runs TypeScript: once, with its arguments, to its exit code`,
    async () => {
      const path = temporaryDirectory();
      writeFileSync(join(path, 'main.ts'), source);
      const { command: _command, ...rest } = script('', { path, args: ['x  y'], env: { GREETING: 'hi' } });
      const version = runtimeVersion === undefined ? {} : { runtimeVersion };
      const make = (options: RuntimeOptions): Runtime => createRuntimes(options)[name];
      const rig = new RuntimeRig(make, { ...rest, runtime: name, entry: 'main.ts', ...version });
      const runtime = rig.runtime();
      await rig.options.machine.interpreters.search();
      expect(await runtime.isInstalled()).toBe(true);
      const handle = handleOf((await rig.start(runtime)).started);
      await rig.hasWritten('\n');
      expect(await rig.runtime().find(rig.assigned, undefined)).toEqual({ kind: 'alive', handle });
      runtime.signal(rig.assigned, handle, 'SIGTERM');
      await rig.isGone(runtime, handle);
      const [told, place] = rig.logs.split('\n');
      expect(told).toBe(`x  y|hi|${chosen?.version}`);
      expect(place).toContain('main.ts:8:'); // The line in the source.
      expect(runtime.endOf(rig.assigned)).toMatchObject({ code: 7 });
    },
  );
}

test('a version that is not there is a failure that says how to install it', async () => {
  const make = (options: RuntimeOptions): Runtime => createRuntimes(options).node;
  const { command: _command, ...rest } = script('');
  const rig = new RuntimeRig(make, { ...rest, runtime: 'node', entry: 'main.js', runtimeVersion: '4' });
  expect((await rig.start(rig.runtime())).started).toEqual({
    kind: 'failed',
    message: 'this node has no node 4: run `nvm install 4` as the user of its agent',
  });
});

test('a leader hears of versions that are installed later', async () => {
  const folder = temporaryDirectory();
  const { PATH } = process.env;
  process.env['PATH'] = `${folder}:${PATH}`;
  onTestFinished(() => void (process.env['PATH'] = PATH));
  const leader = await gateway();
  await agentFor(leader, { timing: { ...quick, lookMs: 50 } });
  await until('a hello', () => leader.hellos.length > 0);
  writeFileSync(join(folder, 'node7'), '#!/bin/sh\necho v7.8.9\n', { mode: 0o755 });
  const hello = await until('another one', () =>
    leader.hellos.find(({ facts }) => facts?.runtimes.some(({ version }) => version === '7.8.9')),
  );
  expect(hello.runtimes).toContain('wasm');
  expect(hello.facts?.runtimes).toContainEqual({ name: 'node', version: '7.8.9' });
});

test('scans before the first hello ask for no new one, since the session may not exist yet', async () => {
  const onChange = vi.fn<() => void>();
  const look = vi.fn<() => Promise<void>>(async () => {});
  const container = { problem: 'Docker does not listen', isInstalled: async () => false };
  const options = { machine: { look, facts: {} }, runtimes: { container }, timing: { lookMs: 10 }, onChange };
  const inventory = new Inventory({ ...options, directory: temporaryDirectory() } as never);
  onTestFinished(() => inventory.close());
  await inventory.start();
  await until('further scans', () => look.mock.calls.length > 2);
  expect(onChange).not.toHaveBeenCalled();
});

test('a leader hears of an engine that starts after the agent, long before the next regular scan', async () => {
  const socket = join(temporaryDirectory(), 'docker.sock');
  vi.stubEnv('CONTAINER_HOST', `unix://${socket}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const leader = await gateway();
  await agentFor(leader, { timing: { ...quick, lookMs: 3_600_000 } });
  const first = await until('a hello', () => leader.hellos[0]);
  expect(first.facts?.engineProblem).toContain('does not listen');
  const engine = createServer((_request, response) => response.end('[]')).listen(socket);
  onTestFinished(() => void engine.close());
  await until('another one', () => leader.hellos.some(({ runtimes }) => runtimes.includes('container')));
});
