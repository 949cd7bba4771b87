import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { paintFor } from '../../src/cli/output/colour.ts';
import { renderTable } from '../../src/cli/output/table.ts';
import { version as ownVersion } from '../../src/model/version.ts';
import { buildOf } from '../../src/platform/build.ts';
import { like } from '../wording.ts';
import { FakeApi, type Canned } from './fake-api.ts';
import { service, setting } from './objects.ts';
import { orion, type Outcome } from './terminal.ts';

async function against(
  answers: Readonly<Record<string, Canned>>,
  ...args: string[]
): Promise<Outcome & { api: FakeApi }> {
  const api = await FakeApi.start(answers);
  return { api, ...(await orion([...args, '--peers', api.url])) };
}

const peers = (...versions: (string | null)[]): Canned => ({
  body: { peers: versions.map((version, i) => ({ id: `pi-${i}`, api: '', version })) },
});

const own = buildOf(ownVersion);

test.each([
  [[own, own, null], ''],
  [['0.2.0', '0.1.0', null], like('warning: peers … different versions (0.2.0, 0.1.0) … newest\n')],
  [['0.2.0', null], like(`warning: this program is ${own} … peers are 0.2.0 … same version\n`)],
])('version warns of what does not go together: %j', async (versions, warning) => {
  const { stdout, stderr, exitCode } = await against({ 'GET /api/cluster': peers(...versions) }, 'version');
  expect({ stderr, exitCode }).toEqual({ stderr: warning, exitCode: 0 });
  expect(stdout).toContain(`pi-0  ${versions[0]}`);
  if (versions.includes(null)) expect(stdout).toContain('unknown');
});

test('version shows the build of each proxy, and warns of one that was not replaced', async () => {
  const agent = { cpu: 0, memory: 0, atMs: 0, version: own, level: 3 };
  const nodes = { new: { ...agent, proxy: own }, old: { ...agent, proxy: null }, idle: agent };
  const canned = { 'GET /api/cluster': peers(own), 'GET /api/cluster/stats': { body: { nodes } } };
  const { stdout, stderr } = await against(canned, 'version');
  expect(stdout).toContain(`PROXY  VERSION\nnew    ${own}\nold    unknown\n`);
  expect(stderr).toMatch(/proxy .*version.* on old:/);
});

test('version names the peers that hold the level back, those that are off among them', async () => {
  const levels = [2, 1, null];
  const peers = levels.map((level, i) => ({ id: `pi-${i}`, api: '', version: own, level }));
  const told = async (active: number): Promise<string> => {
    const body = { peers, level: { active, supported: 2 } };
    return (await against({ 'GET /api/cluster': { body } }, 'version')).stderr;
  };
  expect(await told(1)).toEqual(
    like('warning: level 2 waits for pi-1, pi-2 (not connected): upgrade … remove …\n'),
  );
  expect(await told(2)).toBe('');
});

test('a setting is read from a file, as it is', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-setting-'));
  const file = join(directory, 'text');
  writeFileSync(file, 'two\nlines\n');
  const answers = { 'PUT /api/settings/conf': { body: setting('conf', 'x') } };
  const { api, stdout } = await against(answers, 'setting', 'set', 'conf', '-f', file);
  rmSync(directory, { recursive: true });
  expect(JSON.parse(api.asked[0]?.body ?? '')).toEqual({ data: 'two\nlines\n' });
  expect(stdout).toBe('setting/conf set\n');
});

test.each([
  [['setting', 'set', 'conf', 'x', '-f', 'file']],
  [['setting', 'set', 'conf']],
  [['get', 'services/web', 'web']],
  [['get', 'peers', '-w']],
  [['describe', 'unicorn', 'x']],
])('%j is a wrong command line', async (args) => {
  const { exitCode, api } = await against({}, ...args);
  expect(exitCode).toBe(2);
  expect(api.asked).toEqual([]);
});

test('a list of names has nothing else on its lines', async () => {
  const list = { body: { items: [service('a'), service('b')], resourceVersion: '7' } };
  const { stdout } = await against({ 'GET /api/services': list }, 'get', 'services', '-o', 'name');
  expect(stdout).toBe('service/a\nservice/b\n');
});

test('colour is for terminals that have it, and for people who want it', () => {
  const terminal = Object.assign(new PassThrough(), { isTTY: true });
  expect(paintFor(terminal, {})('x', 'bad')).toBe('\u001b[31mx\u001b[0m');
  expect(paintFor(terminal, {})('x', undefined)).toBe('x');
  for (const env of [{ NO_COLOR: '1' }, { TERM: 'dumb' }])
    expect(paintFor(terminal, env)('x', 'bad')).toBe('x');
  expect(paintFor(terminal, { NO_COLOR: '' })('x', 'bad')).not.toBe('x');
  expect(paintFor(new PassThrough(), {})('x', 'bad')).toBe('x');
});

test('columns line up whatever their colour, and nothing is no warning', () => {
  const columns = [
    { title: 'A', cell: (row: string) => row, tone: () => 'bad' as const },
    { title: 'B', cell: () => 'x' },
  ];
  const paint = (text: string, tone: string | undefined): string =>
    tone === undefined ? text : `<${tone}>${text}`;
  const style = { isWide: false, hasTitles: false, paint };
  expect(renderTable(columns, ['long', ''], style)).toBe('<bad>long  x\n<faint>-     x\n');
});
