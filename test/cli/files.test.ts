import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Writable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { manifestFor, sampleProgram } from '../../src/cli/project/starters/project-manifest.ts';
import type { Manifest } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { mistakesIn, mistakeText } from '../../src/model/manifest/mistakes.ts';
import type { Service } from '../../src/model/objects.ts';
import { ManifestFiles } from '../../src/project/manifest-file.ts';
import { isSent } from '../../src/project/sent-files.ts';
import { like } from '../wording.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { assignment, service } from './objects.ts';
import { orion, type Outcome } from './terminal.ts';

let directory = '';
const home = process.cwd();
beforeEach(() => {
  directory = realpathSync(mkdtempSync(join(tmpdir(), 'orion-cli-')));
  process.chdir(directory);
});
afterEach(() => {
  process.chdir(home);
  rmSync(directory, { recursive: true });
});

const manifest = (services: string): string =>
  `apiVersion: orion/v1\nkind: Config\nmetadata:\n  name: app\nspec:\n  services:\n${services}`;

const readManifest = async (): Promise<Manifest | undefined> =>
  (await ManifestFiles.read(['orion.yaml'], { ...process, env: {} })).manifests[0];

test('dev --watch without a manifest starts nothing, and says how to write one', async () => {
  const { exitCode, stderr } = await orion(['dev', '--watch']);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining('there is no orion.yaml here: orion init')]);
  expect(existsSync('.orion')).toBe(false);
});

test('init writes a manifest and a server that runs and ends in order', async () => {
  const { exitCode, stdout } = await orion(['init']);
  expect([exitCode, stdout]).toEqual([
    0,
    like('orion.yaml and server.mjs written; … runs server.mjs … orion apply -f orion.yaml\n'),
  ]);
  const [service] = (await readManifest())?.services ?? [];
  expect([service?.name, service?.spec.entry, service?.spec.replicas]).toEqual(['web', 'server.mjs', 2]);
  const server = spawn(process.execPath, ['server.mjs'], {
    env: { PORT: '0' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exit = once(server, 'exit');
  expect(String((await once(server.stdout, 'data'))[0])).toMatch(/^listening on /);
  server.kill('SIGTERM');
  expect(await exit).toEqual([0, null]);
});

test.each([
  [
    'a start script',
    { 'package.json': '{"name": "@me/My_Shop", "scripts": {"start": "next start"}}' },
    'my-shop',
    { runtime: 'command', command: ['npm', 'start'], ports: [{ name: 'http' }] },
  ],
  [
    'the file of a start script',
    {
      'package.json': '{"name": "null", "scripts": {"start": "node ./src/a.js"}}',
      'src/a.js': 'listen(process.env.PORT ?? 3000)',
    },
    'null',
    { runtime: 'node', entry: 'src/a.js', ports: [{ name: 'http' }] },
  ],
  [
    'the main file of a package',
    { 'package.json': '\ufeff{"name": "1", "main": "b.cjs"}', 'b.cjs': 'app.listen(3000)' },
    '1',
    { runtime: 'node', entry: 'b.cjs', ports: [{ name: 'http', port: 3000 }] },
  ],
  [
    'a package with dependencies',
    { 'package.json': '{"name": "shop", "main": "b.js", "dependencies": {"express": "5"}}', 'b.js': '' },
    'shop',
    { runtime: 'node', entry: 'b.js', build: 'npm install --omit=dev' },
  ],
  [
    'a site that Vite builds',
    {
      'package.json':
        '{"name": "album", "scripts": {"build": "vite build"}, "devDependencies": {"vite": "6"}}',
      'index.html': '',
    },
    'album',
    { runtime: 'static', path: '/dist' },
  ],
  [
    'the server of Astro',
    {
      'package.json':
        '{"name": "a", "scripts": {"build": "astro build"}, "dependencies": {"astro": "5", "@astrojs/node": "9"}}',
    },
    'a',
    { entry: 'dist/server/entry.mjs', env: { HOST: '127.0.0.1' } },
  ],
  ['a Procfile', { Procfile: 'web: sleep 9' }, undefined, { command: ['sleep', '9'] }],
  [
    'a server.js',
    { 'package.json': '{"name": "a",', 'server.js': '', 'index.js': '' },
    undefined,
    { runtime: 'node', entry: 'server.js', ports: [{ name: 'http' }] },
  ],
])('init takes %s for what shall run', async (_, files, owner, spec) => {
  mkdirSync('src');
  for (const [file, text] of Object.entries(files)) writeFileSync(file, text);
  expect((await orion(['init'])).exitCode).toBe(0);
  const manifest = await readManifest();
  expect(manifest?.owner).toBe(owner ?? basename(directory).toLowerCase());
  expect(manifest?.services).toMatchObject([{ name: 'web', spec: { replicas: 1, ...spec } }]);
  expect(existsSync('server.mjs')).toBe(false);
});

test('every key that the written manifest shows in a comment is a key that exists', () => {
  const uncommented = manifestFor(sampleProgram('my-app'), 2)
    .split('\n')
    .map((line) => line.replace(/^( +)# ( *(?:env|LOG_LEVEL|placement|labels|strategy): ?.*)$/, '$1$2'))
    .join('\n');
  expect(uncommented).toContain('\n      placement:');
  const readSource = () => ({ digest: `sha256:${'0'.repeat(64)}`, bytes: 0 });
  expect(() => parseManifests(uncommented, 'yaml', { readSource })).not.toThrow();
  expect(uncommented).toMatch(
    /\n {6}env:\n {8}LOG_LEVEL: \$\{settings\.log-level\}\n[ #]+DATABASE: .*\$\{secrets\./,
  );
});

test('init writes nothing into a project that it does not know, and says what to type', async () => {
  writeFileSync('go.mod', '');
  const { exitCode, stderr } = await orion(['init']);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining("orion init --build 'go build")]);
  expect(readdirSync('.')).toEqual(['go.mod']);
  expect((await orion(['init', '--build', 'go build -o "a: b"', '--command', './a -v'])).exitCode).toBe(0);
  expect((await readManifest())?.services[0]?.spec).toMatchObject({
    build: 'go build -o "a: b"',
    command: ['./a', '-v'],
  });
});

async function initTemplate(name: string, mode: string, ...flags: readonly string[]): Promise<number> {
  const api = await FakeApi.start({ 'GET /api/security': { body: { mode } } });
  return (await orion(['init', '--template', name, ...flags], { ORION_PEERS: api.url })).exitCode;
}

test.each(['postgres', 'redis', 'gitea', 'node'])(
  'the template %s has secrets in a secure cluster, and no warnings',
  async (name) => {
    expect(await initTemplate(name, 'locked')).toBe(0);
    const files = await ManifestFiles.read(['orion.yaml'], { ...process, env: {} });
    files.release();
    expect(files.manifests[0]?.services.filter(({ spec }) => spec.secrets === undefined)).toEqual([]);
    expect([files.mistakes, existsSync('passwords.env')]).toEqual([[], false]);
  },
);

test.each(['postgres', 'redis', 'gitea', 'node'])(
  '--failover auto applies to every volume of the template %s',
  async (name) => {
    expect(await initTemplate(name, 'locked', '--failover', 'auto')).toBe(0);
    const mounted = readFileSync('orion.yaml', 'utf8').match(/(?<=\{ volume: )[^,]+/g) ?? [];
    expect(mounted).not.toEqual([]);
    expect((await readManifest())?.sections).toMatchObject({
      volumes: mounted.map((volume) => ({ name: volume, failover: { afterSeconds: 60 } })),
    });
  },
);

test.each(['gitea', 'node'])('--host replaces the plain port of the template %s by HTTPS', async (name) => {
  expect(await initTemplate(name, 'locked', '--host', 'App.home.arpa')).toBe(0);
  const { services = [], routes } = (await readManifest()) ?? {};
  expect(routes).toMatchObject([
    { spec: { host: 'app.home.arpa', service: services[0]?.name, tls: 'auto' } },
  ]);
  expect(readFileSync('orion.yaml', 'utf8')).not.toContain('publish: 3000');
});

test.each([
  ['--host app.lan', 'need --template'],
  ['--template redis --host app.lan', 'redis.orion'],
  ['--template gitea --host https://app.lan/', 'write app.lan'],
  ['--template gitea --host *.lan', 'without *'],
  ['--template gitea --host app.lan', 'needs a secure cluster'],
  ['--template gitea --failover yes', 'manual or auto'],
])('init %s is refused in an insecure cluster, and writes nothing', async (flags, hint) => {
  const api = await FakeApi.start({ 'GET /api/security': { body: { mode: 'open' } } });
  const { stderr } = await orion(['init', ...flags.split(' ')], { ORION_PEERS: api.url });
  expect(stderr).toContain(hint);
  expect(readdirSync('.')).toEqual([]);
});

test('the template node runs the project that is there, and keeps its password in a private file', async () => {
  writeFileSync('app.js', '');
  expect(await initTemplate('node', 'open')).toBe(0);
  expect(readdirSync('.')).toEqual([
    '.orion.schema.json',
    '.orionignore',
    'app.js',
    'orion.yaml',
    'passwords.env',
  ]);
  expect(statSync('passwords.env').mode & 0o077).toBe(0);
  const [app, database] = (await readManifest())?.services ?? [];
  expect(app?.spec).toMatchObject({
    entry: 'app.js',
    env: { PGPASSWORD: expect.stringMatching(/^\w{32}$/) },
  });
  expect(database?.spec.env['POSTGRES_PASSWORD']).toBe(app?.spec.env['PGPASSWORD']);
});

test('a template writes nothing if one of its files exists, or if it is unknown', async () => {
  writeFileSync('passwords.env', 'mine');
  expect([await initTemplate('redis', 'open'), await initTemplate('mysql', 'open')]).toEqual([5, 2]);
  expect(readdirSync('.')).toEqual(['passwords.env']);
});

test('no source has the passwords of a template', async () => {
  writeFileSync('index.html', '');
  writeFileSync('.orionignore', 'drafts');
  expect(await initTemplate('node', 'open')).toBe(0);
  expect(readFileSync('.orionignore', 'utf8')).toMatch(/^drafts\n/);
  expect(['index.html', 'passwords.env'].map((file) => isSent(directory, join(directory, file)))).toEqual([
    true,
    false,
  ]);
});

test.each(['echo "the first of two long lines"\necho "the second"', `echo ${'a'.repeat(40)}\necho b`])(
  'init keeps the lines of --build %j',
  async (build) => {
    writeFileSync('a', '');
    expect((await orion(['init', '--build', build, '--command', './a'])).exitCode).toBe(0);
    expect((await readManifest())?.services[0]?.spec.build).toBe(build);
  },
);

test('a manifest with the passwords of a Compose file is private', async () => {
  writeFileSync('compose.yaml', 'services: { db: { image: db, environment: [DB_PASSWORD] } }');
  writeFileSync('.env', 'DB_PASSWORD=hunter2');
  expect((await orion(['init'])).stderr).toContain('out of git');
  expect(statSync('orion.yaml').mode & 0o077).toBe(0);
});

test('init takes the program if the Compose file only builds it', async () => {
  writeFileSync('compose.yaml', 'services: { web: { build: . } }');
  writeFileSync('server.js', '');
  expect((await orion(['init'])).exitCode).toBe(0);
  expect((await readManifest())?.services).toMatchObject([{ spec: { entry: 'server.js' } }]);
});

test('init imports a Compose file, as start does', async () => {
  writeFileSync('compose.yaml', 'name: shop\nservices: { web: { image: nginx } }');
  writeFileSync('server.js', '');
  expect((await orion(['init'])).exitCode).toBe(0);
  expect((await readManifest())?.services).toMatchObject([{ name: 'shop-web', spec: { image: 'nginx' } }]);
});

test('init never overwrites a file', async () => {
  writeFileSync('orion.yaml', 'mine');
  const { exitCode, stderr } = await orion(['init']);
  expect(exitCode).toBe(5);
  expect(stderr).toContain('orion.yaml already exists');
  expect([readFileSync('orion.yaml', 'utf8'), existsSync('server.mjs')]).toEqual(['mine', false]);
});

test('apply resolves paths against the file, not the working directory', async () => {
  mkdirSync('app');
  writeFileSync(
    'app/orion.yaml',
    manifest(
      '    - { name: here, runtime: node, entry: a.js }\n' +
        '    - { name: below, runtime: node, entry: a.js, path: ./sub/../dir }\n' +
        '    - { name: fixed, runtime: node, entry: a.js, path: /srv/fixed }\n',
    ),
  );
  const api = await FakeApi.start({
    'POST /api/apply': {
      status: 202,
      body: {
        status: 'accepted',
        resourceVersion: '9',
        changes: [{ kind: 'Service', name: 'here', action: 'created' }],
      },
    },
  });
  const { stdout, exitCode } = await orion(['apply', '-f', 'app/orion.yaml', '--peers', api.url]);
  const sent = JSON.parse(api.asked[0]?.body ?? '') as { spec: { services: { path: string }[] } };
  expect(sent.spec.services.map((service) => service.path)).toEqual([
    join(directory, 'app'),
    join(directory, 'app/dir'),
    '/srv/fixed',
  ]);
  expect({ stdout, exitCode }).toEqual({ stdout: 'service/here created\n', exitCode: 0 });
});

test('apply passes --dry-run and --prune on, and says that nothing was changed', async () => {
  writeFileSync('orion.yaml', manifest('    - { name: web, runtime: node, entry: a.js }\n'));
  const changes = [{ kind: 'Service', name: 'old', action: 'deleted' }];
  const api = await FakeApi.start({
    'POST /api/apply?dryRun=true&prune=true': { body: { status: 'dryRun', resourceVersion: '9', changes } },
  });
  const { stdout } = await orion(['apply', '-f', 'orion.yaml', '--dry-run', '--prune', '--peers', api.url]);
  expect(stdout).toBe('service/old deleted (dry run)\n');
});

test('apply tells every problem of a file with its line, and sends nothing', async () => {
  writeFileSync(
    'orion.yaml',
    manifest('    - name: Web\n      runtime: perl\n      entry: a.js\n      color: red\n'),
  );
  const { exitCode, stderr } = await orion(['apply', '-f', 'orion.yaml']);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/orion\.yaml:7: spec\.services\[0\]\.name: /);
  expect(stderr).toMatch(/orion\.yaml:8: spec\.services\[0\]\.runtime: /);
  expect(stderr).toMatch(/orion\.yaml:10: spec\.services\[0\]\.color: unknown key/);
});

const owned = (owner: string, service: string): string =>
  manifest(`    - { name: ${service}, runtime: node, entry: a.js }\n`).replace('name: app', `name: ${owner}`);
const applied = (name: string): Canned => ({
  status: 202,
  body: { status: 'accepted', resourceVersion: '9', changes: [{ kind: 'Service', name, action: 'created' }] },
});

test('apply sends the files of a folder, by name, and standard input as one request', async () => {
  mkdirSync('services');
  writeFileSync('services/b.yml', `${owned('b', 'b1')}---\n${owned('b', 'b2')}`);
  writeFileSync('services/a.json', JSON.stringify(parse(owned('a', 'a1'))));
  writeFileSync('services/README.md', 'no manifest');
  const api = await FakeApi.start({ 'POST /api/apply': applied('a1') });
  const args = ['apply', '-f', 'services', '-f', '-', '--peers', api.url];
  const { exitCode } = await orion(args, {}, {}, { input: owned('c', 'c1') });
  expect(exitCode).toBe(0);
  const sent = JSON.parse(api.asked[0]?.body ?? '') as {
    metadata: { name: string };
    spec: { services: { name: string; path: string }[] };
  }[];
  expect(
    sent.map(({ metadata, spec }) => [metadata.name, spec.services[0]?.name, spec.services[0]?.path]),
  ).toEqual([
    ['a', 'a1', join(directory, 'services')],
    ['b', 'b1', join(directory, 'services')],
    ['b', 'b2', join(directory, 'services')],
    ['c', 'c1', directory],
  ]);
});

/** The manifests that `-f PATH` stands for, and what is said about it. */
async function readFiles(
  path: string,
): Promise<{ readonly stderr: string; readonly manifests: ManifestFiles['manifests'] }> {
  let told = '';
  const stderr = new Writable({
    write: (chunk, _encoding, done) => {
      told += String(chunk);
      done();
    },
  });
  const { manifests } = await ManifestFiles.read([path], { stdin: process.stdin, stderr, env: {} });
  return { stderr: told, manifests };
}

const complete = (name: string): Service => {
  const one = service(name);
  const condition = {
    type: 'Progressing',
    status: 'True',
    reason: 'Complete',
    message: 'every replica is of revision 4',
    lastTransitionTime: '2026-01-01T00:00:00.000Z',
  } as const;
  return { ...one, status: { ...one.status, conditions: [condition] } };
};

test.each([
  ['on a terminal it does', [], true, true],
  ['on a terminal with --no-wait it does not', ['--no-wait'], true, false],
  ['elsewhere it does not', [], false, false],
  ['elsewhere with --wait it does', ['--wait'], false, true],
] as const)('apply follows the rollout: %s', async (_, flags, isTerminal, follows) => {
  writeFileSync('orion.yaml', owned('a', 'web'));
  const api = await FakeApi.start({
    'POST /api/apply': applied('web'),
    'GET /api/services': { body: { items: [complete('web')], resourceVersion: '9' } },
    'GET /api/assignments': { body: { items: [], resourceVersion: '9' } },
    'GET /api/nodes': { body: { items: [], resourceVersion: '9' } },
  });
  const args = ['apply', '-f', 'orion.yaml', ...flags, '--peers', api.url];
  const { exitCode, stdout, stderr } = await orion(args, { NO_COLOR: '1' }, {}, { isTerminal });
  expect([exitCode, stdout]).toEqual([0, 'service/web created\n']);
  expect(stderr).toMatch(follows ? /^service\/web revision 4: complete: 0\/3 updated, 1 ready/ : /^$/);
});

test.each([
  ['a file that is not there', ['-f', 'nowhere.yaml'], 'cannot read nowhere.yaml'],
  ['a folder without manifests', ['-f', '.'], '. holds no *.yaml or *.yml'],
  ['standard input twice', ['-f', '-', '-f', '-'], 'only once'],
])('apply of %s is a wrong command line, and sends nothing', async (_, args, message) => {
  const { exitCode, stderr } = await orion(['apply', '--prune', ...args]);
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining(message)]);
});

test('what is wrong in a *.json is told as JSON, with line and column', async () => {
  const manifest = (name: string, end: string): string =>
    `{"apiVersion": "orion/v1", "kind": "Config",\n "metadata": {"name": "${name}"},\n "spec": {"services": []${end}\n`;
  writeFileSync('a.json', manifest('a', ',}}'));
  const broken = await orion(['apply', '-f', 'a.json']);
  expect([broken.exitCode, broken.stderr]).toEqual([
    1,
    like('error: a.json: … not valid JSON.\na.json:3: column 26: property name expected\n'),
  ]);
  writeFileSync('a.json', manifest('A', '}}'));
  expect((await orion(['apply', '-f', 'a.json'])).stderr).toContain('a.json:2: metadata.name: ');
  writeFileSync('a.json', manifest('a', '}, "kind": "Config"}'));
  expect((await orion(['apply', '-f', 'a.json'])).stderr).toBe(
    'error: a.json: A key may stand once.\na.json:3: kind: this key stands twice\n',
  );
});

test('of a folder, a *.json without an apiVersion is none of ours; one that is broken is told', async () => {
  mkdirSync('app');
  writeFileSync('app/orion.yaml', owned('a', 'web'));
  writeFileSync('app/package.json', '{"type": "module"}');
  const api = await FakeApi.start({ 'POST /api/apply': applied('web') });
  const apply = (...args: string[]): Promise<Outcome> => orion(['apply', ...args, '--peers', api.url]);
  expect((await apply('-f', 'app')).exitCode).toBe(0);
  expect(JSON.parse(api.asked[0]?.body ?? '')).toMatchObject({ metadata: { name: 'a' } });
  expect((await apply('-f', 'app/package.json')).stderr).toContain('apiVersion: it is required: "orion/v1"');
  writeFileSync('app/other.json', '{');
  expect((await apply('-f', 'app')).stderr).toContain('app/other.json: The text is not valid JSON.');
});

test('what is empty is told as that, and standard input by its name', async () => {
  const { exitCode, stderr } = await orion(['apply', '-f', '-']);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/^standard input: it is empty$/m);
});

test('apply tells the problems of all files at once', async () => {
  writeFileSync('a.yaml', owned('a', 'A'));
  writeFileSync('b.yaml', `${owned('b', 'b')}---\n${owned('b', 'B')}`);
  const { exitCode, stderr } = await orion(['apply', '-f', 'a.yaml', '-f', 'b.yaml']);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/^ *a\.yaml:7: spec\.services\[0\]\.name: /m);
  expect(stderr).toMatch(/^ *b\.yaml:15: \[1\]\.spec\.services\[0\]\.name: /m);
});

test('what a peer finds wrong is told with the file and line where it stands', async () => {
  writeFileSync('a.yaml', owned('a', 'web'));
  writeFileSync('b.yaml', `# one comment\n${owned('b', 'web')}`);
  const errors = [{ path: '[1].spec.services[0].name', message: '"b" lists "web" again' }];
  const api = await FakeApi.start({ 'POST /api/apply': problem(409, 'CONFLICT', 'No.', { errors }) });
  const { exitCode, stderr } = await orion(['apply', '-f', 'a.yaml', '-f', 'b.yaml', '--peers', api.url]);
  expect(exitCode).toBe(5);
  expect(stderr).toBe('error: No.\nb.yaml:8: [1].spec.services[0].name: "b" lists "web" again\n');
});

test('yaml that get prints is what the API gave', async () => {
  const list = { items: [], resourceVersion: '3' };
  const api = await FakeApi.start({ 'GET /api/nodes': { body: list } });
  const { stdout } = await orion(['get', 'nodes', '-o', 'yaml', '--peers', api.url]);
  expect(parse(stdout)).toEqual(list);
});

test('a folder is read whatever the case of its extensions, and leftovers of editors are none of its files', async () => {
  writeFileSync('orion.yaml', owned('a', 'web'));
  writeFileSync('API.YAML', owned('b', 'api'));
  writeFileSync('Jobs.Yml', owned('c', 'jobs'));
  writeFileSync('More.JSON', `\ufeff${JSON.stringify(parse(owned('d', 'more')))}`);
  for (const name of ['._orion.yaml', 'orion.yaml~', '#orion.yaml#', '.orion.yaml.swp', 'orion.yaml.bak']) {
    writeFileSync(name, owned('x', 'x'));
  }
  symlinkSync('somebody@somewhere.1234', '.#orion.yaml'); // as Emacs marks a file that is being edited
  mkdirSync('folder.yaml');
  const { stderr, manifests } = await readFiles('.');
  expect([stderr, manifests.map(({ owner }) => owner)]).toEqual(['', ['b', 'c', 'd', 'a']]);
});

test('files of other programs are passed over, with a word where somebody may miss one', async () => {
  writeFileSync('orion.yaml', owned('a', 'web'));
  writeFileSync('package.json', '{"name": "app"}');
  writeFileSync(
    'tsconfig.json',
    '{\n  // Visit https://aka.ms/tsconfig\n  "compilerOptions": { /* "x": 1, */ "strict": true, },\n}',
  );
  writeFileSync('compose.yaml', 'services:\n  db:\n    image: postgres\n');
  writeFileSync('pnpm-lock.yaml', 'lockfileVersion: "9.0"\n');
  writeFileSync('api.yaml.txt', owned('b', 'api')); // as Notepad saves it
  writeFileSync('nearly.json', JSON.stringify({ kind: 'Config', spec: { services: [] } }));
  writeFileSync('README.md', 'no manifest');
  const { stderr, manifests } = await readFiles('.');
  expect(manifests.map(({ owner }) => owner)).toEqual(['a']);
  expect(stderr.split('\n')).toEqual(
    [
      'note: api.yaml.txt is skipped: rename … .yaml, .yml or .json …',
      'note: compose.yaml is skipped: it is a Compose file',
      'note: nearly.json is skipped: … no apiVersion',
      'note: pnpm-lock.yaml is skipped: … no apiVersion',
      '',
    ].map(like),
  );
  rmSync('orion.yaml');
  const { exitCode, stderr: none } = await orion(['apply', '--prune', '-f', '.']);
  expect([exitCode, none]).toEqual([
    2,
    expect.stringContaining('compose.yaml is skipped: it is a Compose file'),
  ]);
});

test('apply warns of likely mistakes with their places, dry run or not, whatever the version of the peer', async () => {
  writeFileSync(
    'orion.yaml',
    manifest('    - name: web\n      runtime: command\n      command: node a.js --port $PORT\n'),
  );
  const [warning] = (await readFiles('orion.yaml')).manifests.flatMap(mistakesIn).map(mistakeText);
  expect(warning).toEqual(like('service "web", command[3]: $PORT … [sh, -c, "node a.js --port $PORT"]'));
  const changes = [{ kind: 'Service', name: 'web', action: 'created' }];
  const answer = { resourceVersion: '9', changes };
  const api = await FakeApi.start({
    'POST /api/apply': { status: 202, body: { ...answer, status: 'accepted' } },
    'POST /api/apply?dryRun=true': {
      body: { ...answer, status: 'dryRun', warnings: ['no node fits', warning] },
    },
  });
  const apply = (...args: string[]): Promise<Outcome> =>
    orion(['apply', '-f', 'orion.yaml', ...args, '--peers', api.url]);
  expect(await apply('--no-wait')).toEqual({
    exitCode: 0,
    stdout: 'service/web created\n',
    stderr: `warning: orion.yaml:9: ${warning}\n`,
  });
  expect((await apply('--dry-run')).stdout).toBe(
    `service/web created (dry run)\nwarning: no node fits\nwarning: orion.yaml:9: ${warning}\n`,
  );
});

test('apply in a script exits with status 1 if it sees a rollout fail', async () => {
  writeFileSync('orion.yaml', manifest('    - { name: hello, runtime: node, entry: a.js }\n'));
  const one = service('hello');
  const lastTransitionTime = '2026-01-01T00:00:00.000Z';
  const failed = { type: 'Progressing', status: 'False', reason: 'ReplicaFailed', lastTransitionTime };
  const conditions = [{ ...failed, message: 'replica 2 failed on pi-1' }];
  const replica = assignment('hello-2');
  const status = {
    ...replica.status,
    state: 'failed',
    reason: 'CRASH_LOOP',
    message: 'it exited\nno database',
  };
  const api = await FakeApi.start({
    'POST /api/apply': { status: 202, body: { status: 'accepted', resourceVersion: '9', changes: [] } },
    'GET /api/services': {
      body: { items: [{ ...one, status: { ...one.status, conditions } }], resourceVersion: '9' },
    },
    'GET /api/assignments': { body: { items: [{ ...replica, status }], resourceVersion: '9' } },
    'GET /api/nodes': { body: { items: [], resourceVersion: '9' } },
  });
  const { stderr, exitCode } = await orion(['apply', '-f', 'orion.yaml', '--peers', api.url]);
  expect(exitCode).toBe(1);
  expect(stderr).toContain('service/hello: replica 2 failed on pi-1: CRASH_LOOP');
  expect(stderr).toContain('\n    no database\n');
  expect(stderr).toMatch(/^warning: service\/hello .*\(1 of 3\): replica 2 failed/m);
  expect(stderr).toContain('error: not rolled out: hello\n  logs: orion logs hello; why: orion why hello');
});

test('a path leads through the links by which the shell came here', async () => {
  mkdirSync('releases/7/sub', { recursive: true });
  mkdirSync('shared');
  symlinkSync('releases/7', 'current');
  const services = ['here', 'sub', '../shared', '/srv'].map(
    (path, at) => `    - { name: s${at}, runtime: node, entry: a.js, path: ${path} }\n`,
  );
  writeFileSync('releases/7/orion.yaml', manifest(services.join('').replace('path: here', 'path: .')));
  process.chdir('current');
  const pathsWith = async (env: Record<string, string>, file = 'orion.yaml'): Promise<readonly string[]> => {
    const { manifests } = await ManifestFiles.read([file], { ...process, env });
    return manifests.flatMap(({ services }) => services.map(({ spec }) => spec.path));
  };
  const [current, release] = [join(directory, 'current'), join(directory, 'releases/7')];
  // The kernel goes from the release to its neighbour, and so does whatever opens ../shared here.
  const neighbour = join(directory, 'releases/shared');
  expect(await pathsWith({ PWD: current })).toEqual([current, join(current, 'sub'), neighbour, '/srv']);
  expect(await pathsWith({ PWD: current }, './sub/../orion.yaml')).toEqual([
    current,
    join(current, 'sub'),
    neighbour,
    '/srv',
  ]);
  expect(await pathsWith({})).toEqual([release, join(release, 'sub'), neighbour, '/srv']);
  expect(await pathsWith({ PWD: directory })).toEqual([release, join(release, 'sub'), neighbour, '/srv']);
});

test('services that share a large anchor are sent with it: written out, they would outgrow a request', async () => {
  const text = 'x'.repeat(60_000);
  const services = Array.from(
    { length: 20 },
    (_, at) =>
      `    - { name: s${at}, runtime: node, entry: a.js, env: ${at === 0 ? `&env { A: ${text} }` : '*env'} }\n`,
  );
  writeFileSync('orion.yaml', manifest(services.join('')));
  const api = await FakeApi.start({ 'POST /api/apply': applied('s0') });
  const { exitCode } = await orion(['apply', '-f', 'orion.yaml', '--peers', api.url]);
  const body = api.asked[0]?.body ?? '';
  expect([exitCode, body.length < 100_000]).toEqual([0, true]);
  expect(parseManifests(body, 'yaml')[0]?.services.at(-1)?.spec.env).toEqual({ A: text });
});

test('in a folder, only orion.toml and *.orion.toml count; another TOML file is read when it is named', async () => {
  const toml = (name: string): string =>
    `apiVersion = "orion/v1"\nkind = "Config"\nmetadata.name = "${name}"\nspec.services = []\n`;
  writeFileSync('orion.toml', toml('a'));
  writeFileSync('web.orion.toml', Buffer.from(`\ufeff${toml('b')}`, 'utf16le'));
  writeFileSync('myorion.toml', toml('c'));
  writeFileSync('Cargo.toml', '[package');
  const { manifests, stderr } = await readFiles('.');
  expect(manifests.map(({ owner }) => owner)).toEqual(['a', 'b']);
  expect(stderr).toEqual(like('note: myorion.toml is skipped: rename … .orion.toml …\n'));
  expect((await readFiles('myorion.toml')).manifests).toMatchObject([{ owner: 'c' }]);
  expect((await orion(['init'])).stderr).toContain('orion.toml already exists');
});

test('init refers to the schema that orion schema prints, and a folder with both can be applied', async () => {
  await orion(['init']);
  const [, file = ''] =
    /^# yaml-language-server: \$schema=(.+)/.exec(readFileSync('orion.yaml', 'utf8')) ?? [];
  expect(readFileSync(file, 'utf8')).toBe((await orion(['schema'])).stdout);
  expect((await readFiles('.')).manifests).toHaveLength(1);
});
