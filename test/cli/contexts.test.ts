import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { keepCredentials } from '../../src/cli/connection/credentials.ts';
import { findPeers } from '../../src/cli/connection/find-peers.ts';
import { type Contexts, parseContexts, withContexts } from '../../src/platform/config/contexts.ts';
import { closedUrl } from '../client/fake-peer.ts';
import { like } from '../wording.ts';
import { FakeApi } from './fake-api.ts';
import { orion, type Outcome } from './terminal.ts';

let directory = '';
const cwd = process.cwd();

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'orion-contexts-'));
  process.chdir(directory);
});

afterEach(() => {
  process.chdir(cwd);
  rmSync(directory, { recursive: true });
});

const env = (): Record<string, string> => ({ XDG_CONFIG_HOME: join(directory, 'config') });
const file = (): string => join(directory, 'config/orion/config.toml');
const context = (...args: string[]): Promise<Outcome> => orion(['context', ...args], env());

function runDev(api = 'http://127.0.0.1:6071'): void {
  mkdirSync('.orion/dev', { recursive: true });
  const peer = { id: 'peer-1', pid: 1, dataDir: '/d', api, raft: '127.0.0.1:7071' };
  const state = { dev: { pid: 1, started: '' }, config: 'cluster.toml', peers: [peer], agents: [] };
  writeFileSync('.orion/dev/dev.json', JSON.stringify(state));
}

test('the first context is in use at once, and the file is its owner’s alone', async () => {
  expect(await context('add', 'home', 'http://pi-1:6060/,http://pi-2:6060')).toEqual({
    exitCode: 0,
    stdout: 'context/home added\n',
    stderr: '',
  });
  await context('add', 'work', 'http://10.0.0.1:6060');
  expect(statSync(file()).mode & 0o777).toBe(0o600);
  expect((await context('ls')).stdout).toMatch(
    /^CURRENT +NAME +PEERS\n\* +home +http:\/\/pi-1:6060,http:\/\/pi-2:6060\n +work +http:\/\/10\.0\.0\.1:6060\n$/,
  );
  expect((await context('use', 'work')).stdout).toBe('context/work in use\n');
  const { items } = JSON.parse((await context('ls', '-o', 'json')).stdout) as { items: unknown[] };
  expect(items).toEqual([
    { name: 'home', isCurrent: false, peers: ['http://pi-1:6060', 'http://pi-2:6060'] },
    { name: 'work', isCurrent: true, peers: ['http://10.0.0.1:6060'] },
  ]);
  expect((await context('ls', '-o', 'name')).stdout).toBe('context/home\ncontext/work\n');
});

test('a context that goes takes its being current along', async () => {
  await context('add', 'home', 'http://pi-1:6060');
  await context('add', 'work', 'http://10.0.0.1:6060');
  expect((await context('rm', 'home')).stdout).toBe('context/home removed\n');
  expect(readFileSync(file(), 'utf8')).not.toContain('current');
});

test('a context whose peers are replaced keeps its token', async () => {
  await context('add', 'home', 'http://pi-1:6060');
  keepCredentials('home', { token: 'T0KEN' }, env());
  expect((await context('add', 'home', 'http://10.0.0.7:6060', '--replace')).exitCode).toBe(0);
  expect(findPeers({ peers: undefined, context: 'home', env: env() })).toEqual({
    peers: ['http://10.0.0.7:6060'],
    context: 'home',
    credentials: { token: 'T0KEN' },
  });
});

test('what cannot be done is told, and changes nothing', async () => {
  await context('add', 'home', 'http://pi-1:6060');
  const before = readFileSync(file(), 'utf8');
  expect(await context('add', 'home', 'http://x:1')).toMatchObject({ exitCode: 5 });
  expect(await context('add', 'work', 'x')).toMatchObject({ exitCode: 2 });
  expect(await context('use', 'hoem')).toMatchObject({
    exitCode: 2,
    stderr: like('error: "hoem" … context … "home"?\n'),
  });
  expect((await context('rm', 'office')).stderr).toContain('there are home');
  expect(await context('ls', '-o', 'xml')).toMatchObject({ exitCode: 2 });
  expect(readFileSync(file(), 'utf8')).toBe(before);
});

test('a home in which nothing can be made is told as that', async () => {
  const refused = await orion(['context', 'add', 'home', 'http://pi-1:6060'], { HOME: '/proc' });
  expect(refused.exitCode).toBe(1);
  expect(refused.stderr).toMatch(/^error: cannot write the contexts: ENOENT/);
});

test('a file that cannot be read or written is told as that', async () => {
  writeFileSync(join(directory, 'config'), ''); // where the folder should be
  const refused = await context('add', 'home', 'http://pi-1:6060');
  expect(refused).toMatchObject({ exitCode: 1, stdout: '' });
  expect(refused.stderr).toMatch(/^error: cannot write the contexts: ENOTDIR/);
  rmSync(join(directory, 'config'));
  mkdirSync(file(), { recursive: true });
  expect((await context('ls')).stderr).toMatch(/^error: cannot read the contexts: EISDIR/);
});

test('the cluster is the one that is named, else the dev of this folder, else the current context, else port 6060', async () => {
  const find = (wanted: Partial<Parameters<typeof findPeers>[0]>): readonly string[] =>
    findPeers({ peers: undefined, context: undefined, env: env(), ...wanted }).peers;
  expect(find({})).toEqual(['http://127.0.0.1:6060']);
  await context('add', 'home', 'http://pi-1:6060');
  expect(find({})).toEqual(['http://pi-1:6060']);
  runDev();
  expect(find({})).toEqual(['http://127.0.0.1:6071']);
  expect(find({ env: { ...env(), ORION_PEERS: 'http://b:2' } })).toEqual(['http://b:2']);
  expect(find({ context: 'home', env: { ...env(), ORION_PEERS: 'http://b:2' } })).toEqual([
    'http://pi-1:6060',
  ]);
  expect(find({ peers: 'http://a:1/, http://b:2' })).toEqual(['http://a:1', 'http://b:2']);
  expect(() => find({ peers: 'http://a:1', context: 'home' })).toThrow('not both');
});

test('ORION_PEERS that is set to nothing names no peers', () => {
  const found = findPeers({ peers: undefined, context: undefined, env: { ...env(), ORION_PEERS: '' } });
  expect(found).toMatchObject({ peers: ['http://127.0.0.1:6060'] });
});

test('a damaged dev.json is an error that says what to do', () => {
  mkdirSync('.orion/dev', { recursive: true });
  writeFileSync('.orion/dev/dev.json', '{"peers": [');
  expect(() => findPeers({ peers: undefined, context: undefined, env: {} })).toThrow(
    /dev\.json is damaged: remove it/,
  );
});

test('if no peer of a context answers, the message tells how to name a new address', async () => {
  await context('add', 'home', await closedUrl());
  const { exitCode, stderr } = await orion(['get', 'nodes'], env());
  expect(exitCode).toBe(3);
  expect(stderr).toContain('orion context add home http://ADDRESS:6060 --replace');
  expect((await orion(['get', 'nodes', '--peers', await closedUrl()], env())).stderr).not.toContain(
    'context',
  );
});

test('if the dev of this folder has ended, the message tells how to reach another cluster', async () => {
  await context('add', 'home', 'http://pi-1:6060');
  runDev(await closedUrl());
  const { exitCode, stderr } = await orion(['get', 'nodes'], env());
  expect(exitCode).toBe(3);
  expect(stderr).toMatch(/orion dev in \.orion\/dev\b.*start it.* --context/);
});

test('whoever uses a context brings its peers up to date', async () => {
  const [left, ...others] = await Promise.all([closedUrl(), closedUrl(), closedUrl()]);
  const api = await FakeApi.start({
    'GET /api/cluster': { body: { peers: others.map((url) => ({ api: url })) } },
    'GET /api/nodes': { body: { items: [], resourceVersion: '7' } },
  });
  await context('add', 'home', `${api.url},${left}`);
  const { exitCode, stderr } = await orion(['get', 'nodes', '-o', 'name', '--context', 'home'], env());
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' });
  const { peers } = parseContexts(readFileSync(file(), 'utf8'), 'file');
  expect(peers.get('home')).toEqual([api.url, ...others]);
});

test.each([
  ['no = toml = file', /Invalid TOML/],
  ['other = 1', /unknown key "other"/],
  ['context = 1', /must be a table/],
  ['[context.a]\npeers = []', /\[context\.a\] needs peers/],
  ['[context.a]\npeers = ["ftp://x"]', /\[context\.a\] needs peers/],
  ['current = "b"\n[context.a]\npeers = ["http://x:1"]', /"current" must name one/],
])('a file that holds %j is refused, with its name', async (text, why) => {
  mkdirSync(join(directory, 'config/orion'), { recursive: true });
  writeFileSync(file(), text);
  const { exitCode, stderr } = await orion(['get', 'nodes'], env());
  expect(exitCode).toBe(1);
  expect(stderr).toContain(`error: ${file()}: `);
  expect(stderr).toMatch(why);
});

test.each([
  ['[context.home]\npeers = ["http://x:1"]\ncurrent = "home"\n', 'unknown key "current" in [context.home]'],
  ['[context.home]\npeers = ["http://x:1"]\ncolour = 1\n', 'unknown key "colour" in [context.home]'],
  ['[context]\ncurrent = "home"\n', 'unknown key "current" in [context]: write it above'],
])('a key that TOML counts to a table above it is told, not passed over: %j', (text, why) => {
  expect(() => parseContexts(text, 'config.toml')).toThrow(`config.toml: ${why}`);
});

test('a text that is no TOML is told with its place', () => {
  expect(() => parseContexts('[context.a]\n\u00a0peers = []', 'f')).toThrow(/^f: line 2, column 1: /);
  expect(() => parseContexts('current = home', 'f')).toThrow(/^f: line 1, column 11: Invalid TOML/);
});

test('the file may be in UTF-16, and another encoding is refused', async () => {
  mkdirSync(join(directory, 'config/orion'), { recursive: true });
  writeFileSync(
    file(),
    '\ufeff[context.b\u00fcro]\npeers = ["http://x:1"]\n'.replace('b\u00fcro', '"b\u00fcro"'),
    'utf16le',
  );
  expect((await context('ls', '-o', 'name')).stdout).toBe('context/b\u00fcro\n');
  writeFileSync(file(), '# B\u00fcro\n', 'latin1');
  const { exitCode, stderr } = await context('ls');
  expect([exitCode, stderr]).toEqual([2, like(`error: cannot read ${file()}: … save it as UTF-8\n`)]);
});

const written = `# My clusters.

current = "home" # the default

# In the cellar.
[context.home]
peers = [
  "http://pi-1:6060", # the one with the disk
  "http://pi-2:6060",
]

# Rented.
[context."work.eu"]
peers = ['http://10.0.0.1:6060']
`;

test('comments and formatting stay as they are where something is added, changed or removed', async () => {
  mkdirSync(join(directory, 'config/orion'), { recursive: true });
  const dotfile = join(directory, 'dotfile.toml');
  writeFileSync(dotfile, written);
  symlinkSync(dotfile, file());
  const now = (): string => readFileSync(dotfile, 'utf8');
  expect((await context('use', 'work.eu')).exitCode).toBe(0);
  expect(now()).toBe(written.replace('"home" #', '"work.eu" #'));
  await context('use', 'home');
  expect(now()).toBe(written);
  await context('add', 'test', 'http://127.0.0.1:1');
  expect(now()).toBe(`${written}\n[context.test]\npeers = ["http://127.0.0.1:1"]\n`);
  await context('rm', 'test');
  expect(now()).toBe(written);
  await context('rm', 'home');
  expect(now()).toBe(`# My clusters.

# In the cellar.

# Rented.
[context."work.eu"]
peers = ['http://10.0.0.1:6060']
`);
  await context('use', 'work.eu');
  expect(now()).toContain('# My clusters.\n\ncurrent = "work.eu"\n\n# In the cellar.');
});

test('each spelling of TOML is changed to what is wanted, and to nothing else', () => {
  const all: Contexts = {
    current: 'a.b',
    peers: new Map([
      ['a.b', ['http://x:1', 'http://y:2']],
      ['c', ['http://z:3']],
    ]),
  };
  const spellings = [
    '',
    '# nothing yet',
    withContexts('', all),
    'current="c"\ncontext={c={peers=["http://z:3"]},d={peers=["http://d:1"]}}',
    '[context]\r\n"a.b".peers = ["http://q:1/]"]\r\nc = { peers = ["http://z:3"] }\r\n',
    'context.c.peers = ["http://z:3"]\ncontext.d.peers = [\n"http://d:1" # ]\n]\n',
    '[ context . \'a.b\' ]\npeers = ["""http://x:1"""]\n[context.c]\npeers = [\'http://z:3\']'.replace(
      '[context.c]',
      '[context.c] # c',
    ),
  ];
  const wanted: Contexts[] = [
    all,
    { current: undefined, peers: new Map() },
    { current: 'c', peers: new Map([['c', ['http://new:1']]]) },
    { current: undefined, peers: new Map([['e', ['http://e:1']]]) },
  ];
  for (const text of spellings) {
    for (const one of wanted) {
      const changed = withContexts(text, one);
      expect([changed, parseContexts(changed, 'file')]).toEqual([changed, one]);
      expect(withContexts(changed, one)).toBe(changed);
    }
  }
});

test('only their owner can read the tokens of contexts', () => {
  keepCredentials('home', { token: 'a.b.c' }, env());
  expect(statSync(join(directory, 'config/orion/credentials.json')).mode & 0o777).toBe(0o600);
});
