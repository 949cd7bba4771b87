import { parse } from '@bytecodealliance/jco-transpile/wasm-tools';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readOutput } from '../../agent/replicas/output.ts';
import { ProcessRuntime } from '../../agent/runtimes/process/process-runtime.ts';
import { createRuntimes } from '../../agent/runtimes/runtimes.ts';
import { wasmEntries } from '../../agent/runtimes/wasm/entries.ts';
import type { Workload } from '../../src/model/objects.ts';
import { script, temporaryDirectory } from './rig.ts';
import { handleOf, RuntimeRig, runtimeSuite } from './runtime-suite.ts';
import { VolumeRig } from './volume-rig.ts';

const directory = mkdtempSync(join(tmpdir(), 'orion-wasm-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** What program.wat does is chosen by the name of its file. */
function program(name: string, overrides: Partial<Workload> = {}, path = directory): Workload {
  copyFileSync(join(import.meta.dirname, 'wasm/program.wasm'), join(path, `${name}.wasm`));
  const { command: _command, ...workload } = script('', { restart: 'never' });
  return { ...workload, path, runtime: 'wasm', entry: `${name}.wasm`, ...overrides };
}

const make = (options: Parameters<typeof createRuntimes>[0]): ReturnType<typeof createRuntimes>['wasm'] =>
  createRuntimes(options).wasm;

/** The suite gives ports to its programs, which would make them components (test/wasm/). */
const makeForPrograms: typeof make = (options) =>
  new ProcessRuntime(options, {
    ...wasmEntries(undefined),
    command: (workload) => wasmEntries(undefined).command({ ...workload, ports: [] }, []),
  });

runtimeSuite('wasm', makeForPrograms, {
  orderly: program('waiter'),
  writer: program('liner'),
  teller: program('teller'),
  missing: { ...program('waiter'), entry: 'no-such-program' },
});

async function outputOf(workload: Workload): Promise<string> {
  const rig = new RuntimeRig(make, workload);
  const runtime = rig.runtime();
  const { started, exited } = await rig.start(runtime);
  await exited;
  await rig.isGone(runtime, handleOf(started));
  return rig.logs;
}

test('a WebAssembly program changes only the folders that are mounted for it to write', async () => {
  const root = temporaryDirectory();
  const directories = ['own', 'data', 'fixed'].map((name) => join(root, name));
  for (const path of directories) {
    mkdirSync(path);
    writeFileSync(join(path, 'old'), '');
  }
  const [own = '', data = '', fixed = ''] = directories;
  const mounts = [
    { source: data, target: '/data' },
    { source: fixed, target: '/fixed', readOnly: true as const },
  ];
  // 76: it may not.
  expect(await outputOf(program('files', { mounts }, own))).toBe('76\n0\n0\n0\n76\n0\n');
  expect(directories.map((path) => readdirSync(path))).toEqual([
    ['files.wasm', 'old'],
    ['new', 'old'],
    ['old'],
  ]);
});

test('a WebAssembly program mounts volumes', async () => {
  const rig = await VolumeRig.start();
  const volumes = [
    { volume: 'db', target: '/data' },
    { volume: 'db', target: '/fixed', subPath: 'fixed', readOnly: true as const },
  ];
  await rig.create('files', program('files', { volumes }, temporaryDirectory()));
  expect(readdirSync(rig.data, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual(['fixed', 'new']);
});

test('a WebAssembly program gets no more memory than its limit', async () => {
  const resources = { cpu: 0, memory: 0, limits: { memory: 100 * 65_536 } };
  expect(await outputOf(program('grower', { resources }))).toBe('96\n');
});

test('a WebAssembly job writes its output, but no link next to it', async () => {
  const workload = program('copier', { level: 3, run: { name: 'a-1', input: { data: 'text' } } });
  const source = readFileSync(join(import.meta.dirname, 'wasm/output.wat'), 'utf8');
  writeFileSync(join(directory, 'copier.wasm'), await parse(source));
  const rig = new RuntimeRig(make, workload);
  const runtime = rig.runtime();
  const { exited } = await rig.start(runtime);
  await exited;
  expect(runtime.endOf(rig.assigned)).toMatchObject({ code: 76 });
  expect(readOutput(rig.options.runFileOf(rig.assigned.assignmentId))).toEqual({ output: btoa('text') });
});
