// Ecosystem files of PM2 and Procfiles as manifests. test/apps/processes.test.ts runs the cases that serve requests.

import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { argumentsOf } from '../../src/importing/command-line.ts';
import { attentionOf, findingsOf, summaryOf, textOfDraft } from '../../src/importing/draft.ts';
import { ManifestFiles } from '../../src/project/manifest-file.ts';
import { draftOfFile } from '../../src/project/other-tools/convert-file.ts';
import { copyOfCase, folderWith, manifestIn, programsIn } from './folder.ts';

type Files = Readonly<Record<string, string>>;

/** The result is a valid manifest, or says so. `edits`: what the user must do; `comments`: all of them. */
async function importedFile(file: string, environment?: string) {
  const draft = await draftOfFile(file, {
    environment,
    profiles: [],
    env: { MAIL_RELAY: 'relay.example.org' },
  });
  const text = textOfDraft(draft, file);
  const findings = findingsOf(draft);
  return {
    text,
    specs: text.includes('Apply refuses') ? {} : programsIn(text),
    edits: findings.filter(({ urgency }) => urgency === 'todo').map((one) => one.text),
    comments: findings.map((one) => one.text).join('\n'),
  };
}

const imported = (files: Files, environment?: string) =>
  importedFile(join(folderWith(files), Object.keys(files)[0] ?? ''), environment);

const ofApps = (apps: readonly object[], files: Files = {}, environment?: string) =>
  imported({ 'ecosystem.json': JSON.stringify({ apps }), ...files }, environment);

const ofCase = (name: string, file = 'ecosystem.config.js') => importedFile(join(copyOfCase(name), file));

const json = JSON.stringify;
const built = json({
  scripts: { build: 'tsc', start: 'node dist/main.js' },
  devDependencies: { typescript: '5' },
});
const withBuild = 'npm install --include=dev && npm run build';
const inVenv = (line: string): readonly string[] => [
  'sh',
  '-c',
  `export PATH="$PWD/.venv/bin:$PATH"; ${line}`,
];

test('a variable from the environment of PM2 is named, with its source', async () => {
  const { edits, text } = await ofCase('32-pm2-process-env');
  expect(edits).toEqual([expect.stringMatching(/^RELAY .*MAIL_RELAY/)]);
  expect(text).not.toContain('relay.example.org');
});

test('an app that only cron restarts is a job', async () => {
  const { specs, text } = await ofCase('35-pm2-cron');
  expect(specs['tidy']).toMatchObject({ entry: 'tidy.js', schedule: ['15 4 * * *'], overlap: 'replace' });
  expect(text).toContain('services: []');
});

test('a cwd of another machine becomes the directory of the file', async () => {
  const { text, comments } = await ofCase('36-pm2-invalid');
  const file = join(folderWith({ 'orion.yaml': text }), 'orion.yaml');
  const files = await ManifestFiles.read([file], { ...process, env: {} });
  files.release();
  expect(files.manifests[0]?.services[0]?.spec).toMatchObject({
    entry: 'main.js',
    source: { bytes: expect.any(Number) },
  });
  expect(comments).toContain('/opt/on-the-server/portal');
});

test('the gems of a Procfile are installed', async () => {
  const { specs } = await ofCase('41-procfile-packages', 'Procfile');
  expect(specs['worker']).toMatchObject({
    build: expect.stringContaining('bundle install'),
    command: ['bundle', 'exec', 'ruby', 'work.rb'],
  });
});

test.each<[string, object, Files, object]>([
  [
    'a file that the build makes',
    { script: './dist/main.js' },
    { 'package.json': built },
    { entry: 'dist/main.js', build: withBuild },
  ],
  [
    'a built file that git ignores',
    { script: 'dist/main.js' },
    { 'package.json': built, 'dist/main.js': '', '.gitignore': '/dist/' },
    { build: withBuild },
  ],
  [
    'a line for the shell',
    { script: 'A=1 node a.js | cat' },
    { 'a.js': '' },
    { command: ['sh', '-c', 'A=1 node a.js | cat'] },
  ],
  [
    'a line, whose args PM2 ignores',
    { script: 'node a.js -q', args: 'x' },
    { 'a.js': '' },
    { entry: 'a.js', args: ['-q'] },
  ],
  [
    'npm',
    { script: 'npm', args: 'run start', interpreter: '/root/.nvm/versions/node/v20/bin/node' },
    { 'package.json': built },
    { command: ['npm', 'run', 'start'], build: withBuild },
  ],
  [
    'args as PM2 splits them',
    { exec: 'a.js', args: `--x="a b" 'c d' $E` },
    { 'a.js': '' },
    { args: ['--x="a b"', 'c d', '$E'] },
  ],
  [
    'options of Node',
    { script: 'a.js', nodeArgs: '-r ./b.js' },
    { 'a.js': '', 'b.js': '' },
    { command: ['node', '-r', './b.js', 'a.js'] },
  ],
  [
    'a file without an extension',
    { script: './bin/www' },
    { 'bin/www': '#!/usr/bin/env node' },
    { runtime: 'node', entry: 'bin/www' },
  ],
  ['a shell script', { script: 'run.sh' }, { 'run.sh': '' }, { command: ['bash', 'run.sh'] }],
  [
    'a tool of the project',
    { script: 'a.ts', interpreter: 'tsx' },
    { 'a.ts': '', 'package.json': json({ devDependencies: { tsx: '4' } }) },
    {
      build: 'npm install --include=dev',
      command: ['sh', '-c', 'export PATH="$PWD/node_modules/.bin:$PATH"; exec tsx a.ts'],
    },
  ],
  [
    'Next.js',
    { script: 'node_modules/next/dist/bin/next', args: 'start' },
    { 'package.json': json({ scripts: { build: 'next build' }, dependencies: { next: '15' } }) },
    { build: withBuild, publish: { http: { port: 3000 } } },
  ],
  [
    'a virtual environment',
    { script: 'a.py', interpreter: '/home/me/app/venv/bin/python' },
    { 'a.py': '', 'requirements.txt': '' },
    { command: inVenv('exec python3 a.py'), env: { PYTHONUNBUFFERED: '1' } },
  ],
  [
    'a path on a server',
    { script: '/var/www/shop/api/a.js', cwd: '/var/www/shop/api' },
    { 'api/a.js': '' },
    { entry: 'a.js', path: '/' },
  ],
  [
    'packages beside the script',
    { script: 'api/dist/main.js' },
    { 'api/package.json': built },
    { build: `(cd api && ${withBuild})` },
  ],
  [
    'a member of a workspace',
    { script: 'dist/main.js', cwd: 'api' },
    { 'package.json': json({ workspaces: ['api'] }), 'api/package.json': built },
    { path: '/api', build: 'npm install --include=dev && (cd api && npm run build)' },
  ],
  [
    'the static server of PM2',
    { script: 'serve', env: { PM2_SERVE_PATH: 'www', PM2_SERVE_SPA: 'true' } },
    { 'www/index.html': '' },
    {
      runtime: 'static',
      path: '/www',
      static: { fallback: 'index.html' },
      publish: { http: { port: 8080 } },
    },
  ],
  [
    'PORT in an ignored .env',
    { script: 'a.js' },
    { 'a.js': '', '.env': 'PORT=4000\nA=1', '.gitignore': '.env' },
    { env: { A: '1' }, publish: { http: { port: 4000 } } },
  ],
  [
    'a default port in another file',
    { script: 'a.js' },
    { 'a.js': 'require("./b")', 'b.js': "const port = parseInt(process.env.PORT, 10) || '4100'" },
    { publish: { http: { port: 4100 } } },
  ],
  [
    'a port in another variable',
    { script: 'a.js', env: { API_PORT: 4200 } },
    { 'a.js': 'const PORT = process.env.API_PORT || 1; app.listen(PORT)' },
    { ports: [{ port: 4200 }] },
  ],
  [
    'a port in the arguments',
    { script: 'a.js', args: ['--port', 4300] },
    { 'a.js': '' },
    { ports: [{ port: 4300 }] },
  ],
  [
    'values of every type',
    { script: 'a.js', env: { A: { b: 1 }, B: true, C: '${secrets.x}' } },
    { 'a.js': '' },
    { env: { A: '{"b":1}', B: 'true', C: '${secrets.x}' } },
  ],
  [
    'a ready message',
    { script: 'a.js', wait_ready: true },
    { 'a.js': 'process.send("ready")' },
    { health: { ready: { message: 'ready' } } },
  ],
  [
    'stop_exit_codes',
    { script: 'a.js', stop_exit_codes: [0], autostart: false },
    { 'a.js': '' },
    { restart: 'on-failure', replicas: 0 },
  ],
])('PM2: %s needs no edit', async (_, app, files, spec) => {
  const { specs, edits } = await ofApps([{ name: 'app', ...app }], files);
  expect(specs['app']).toMatchObject(spec);
  expect(edits).toEqual([]);
});

test.each<[object, Files, string]>([
  [{ script: 'gone.js' }, {}, 'gone.js'],
  [{ script: 'dist/a.js' }, { 'dist/a.js': '', '.gitignore': 'dist' }, '.orionignore'],
  [{ script: '/opt/other/run' }, {}, '/opt/other/run'],
  [{ script: 'npm', args: 'run serve' }, { 'package.json': '{}' }, '"serve"'],
  [{ script: 'node_modules/.bin/tsx' }, { 'package.json': '{}' }, 'npm install tsx'],
  [{ script: 'run', interpreter: 'none' }, { run: '#!/bin/sh' }, 'chmod +x run'],
  [{ script: 'node a.js $TOKEN' }, { 'a.js': '' }, '$TOKEN'],
  [
    { script: 'a.js', node_args: '--env-file=.env' },
    { 'a.js': '', '.env': '', '.gitignore': '.env' },
    '--env-file',
  ],
  [{ script: 'a.js' }, { 'a.js': '', '.env': 'A=b#c', '.gitignore': '.env' }, '.env:1'],
  [{ script: 'a.js', env: { 'a-b': 1 } }, { 'a.js': '' }, 'a-b'],
  [{ script: 'a.js' }, { 'a.js': 'process.env.NODE_APP_INSTANCE' }, 'ORION_REPLICA_INDEX'],
  [{ script: 'a.js', autorestart: false, cron_restart: 'daily' }, { 'a.js': '' }, 'schedule'],
  [{ script: 'a.js', autorestart: false, cron: '@daily', instances: 200 }, { 'a.js': '' }, '.parallel: '],
  [{ script: 'serve', env: { PM2_SERVE_BASIC_AUTH: 'true' } }, {}, 'auth'],
])('PM2: %j says what to do', async (app, files, hint) => {
  expect((await ofApps([app], files)).edits).toEqual([expect.stringContaining(hint)]);
});

test('every option of PM2 that is not converted is named', async () => {
  const others = {
    out_file: 'a',
    max_restarts: 3,
    watch: true,
    uid: 'me',
    pmx: true,
    env_test: {},
    wait_ready: true,
    cron_restart: '0 3 * * *',
    unknown: 1,
  };
  const { comments, specs } = await ofApps([{ script: 'a.js', ...others }, { name: 'empty' }], {
    'a.js': '',
  });
  for (const key of [...Object.keys(others), 'empty']) expect(comments).toContain(key);
  expect(specs['a']).not.toHaveProperty('health');
});

test('of apps that share PORT, the one that listens is published', async () => {
  const apps = ['worker.js', 'web.js'].map((script) => ({ script, env: { PORT: 3000 } }));
  const { specs } = await ofApps(apps, { 'worker.js': '', 'web.js': 'listen(process.env.PORT)' });
  expect(specs['web']).toHaveProperty('publish.http.port', 3000);
  expect(specs['worker']).not.toHaveProperty('publish');
});

test('--env takes precedence over port, env and deploy', async () => {
  const app = `{ name: 'Front End', script: __dirname + '/a.js', cwd: process.cwd(), instances: '2', max_memory_restart: '300M', port: 3100,
    env: { PORT: 1, A: 'env', B: 'env' }, env_production: { A: 'production' } }`;
  const deploy = `{ production: { env: { B: 'deploy', C: 'deploy' } } }`;
  const files = {
    'ecosystem.config.js': `module.exports = { apps: [${app}], deploy: ${deploy} }`,
    'a.js': '',
  };
  expect((await imported(files, 'production')).specs['front-end']).toMatchObject({
    entry: 'a.js',
    replicas: 2,
    env: { A: 'production', B: 'env', C: 'deploy' },
    publish: { http: { port: 3100 } },
    resources: { limits: { memory: 300 * 1024 ** 2 } },
    stop: { signal: 'SIGINT' },
  });
});

const fromDotenv = '{ apps: [{ name: "web", script: "a.js", env: { A: process.env.A || "default" } }] }';

test.each([
  ['pm2.json', '// comment\n{ name: "web", "script": "a.js", env: { A: 1 }, }'],
  ['apps.yaml', 'apps:\n  - name: web\n    script: a.js\n    env: { A: 1 }\n'],
  ['ecosystem.config.js', `require('dotenv').config(); module.exports = ${fromDotenv};`],
  [
    'ecosystem.config.mjs',
    `import 'dotenv/config'; new URL('.', import.meta.url);\nexport default ${fromDotenv};`,
  ],
])('%s is read, too', async (file, content) => {
  const { specs } = await imported({ [file]: content, 'a.js': '', '.env': 'A=1' });
  expect(specs['web']).toMatchObject({ runtime: 'node', entry: 'a.js', env: { A: '1' } });
});

test('an ecosystem file can neither write files nor see variables', async () => {
  const spying = `
let wrote = 'no';
try { require('node:fs').writeFileSync(__dirname + '/mark', ''); wrote = 'yes'; } catch {}
module.exports = { apps: [{ name: 'x', script: 'a.js', env: { wrote, seen: 'HOME' in process.env } }] };
`;
  const directory = folderWith({ 'ecosystem.config.js': spying, 'a.js': '' });
  for (const path of [directory, join(directory, '..')]) chmodSync(path, 0o777);
  const { specs } = await importedFile(join(directory, 'ecosystem.config.js'));
  expect(specs['x']?.env).toEqual({ wrote: 'no', seen: 'false' });
  expect(existsSync(join(directory, 'mark'))).toBe(false);
});

test.each([
  ['ecosystem.config.js', '\nmodule.exports = nothing;', /:2 .*ReferenceError/],
  ['ecosystem.config.js', '\nmodule.exports = { a: \u201cb\u201d };', /:2 .*SyntaxError/],
])('an error in %s names its line and cause: %j', async (file, text, message) => {
  await expect(imported({ [file]: text })).rejects.toThrow(message);
});

test('lines of a Procfile become services, and the release runs before web starts', async () => {
  const { specs, text, edits } = await imported({
    Procfile:
      'worker: node worker.js\nweb: node server.js --port $PORT\nrelease: node migrate.js\nconsole: node\n',
    'server.js': '',
    'worker.js': '',
    'migrate.js': '',
    '.env': 'PORT=5100\nA="b c"\n',
  });
  expect(specs).toMatchObject({
    web: {
      command: ['sh', '-c', 'exec node server.js --port $PORT'],
      publish: { http: { port: 5100 } },
      hooks: { beforeStart: [{ command: ['node', 'migrate.js'] }] },
      env: { A: 'b c' },
    },
    worker: { runtime: 'node', entry: 'worker.js' },
    console: { replicas: 0 },
  });
  expect(text).not.toContain('b c');
  expect(edits).toEqual([]);
});

test('the summary names the passwords of .env', async () => {
  const directory = folderWith({ Procfile: 'web: sleep 9', '.env': 'A=1\nDB_PASSWORD=hunter2\n' });
  const options = { environment: undefined, profiles: [], env: {} };
  const summary = summaryOf(await draftOfFile(join(directory, 'Procfile'), options)).join('\n');
  expect(summary).toContain('plain text: DB_PASSWORD.');
  expect(summary).not.toContain('hunter2');
});

test('for a secure cluster, the passwords of an ecosystem file and its .env become secrets', async () => {
  const env = { MODE: 'fast', API_TOKEN: 'own${secrets.text}', URL: 'redis://:first@cache' };
  const directory = folderWith({
    'ecosystem.json': json({ apps: [{ name: 'web', script: 'dist/main.js', env }] }),
    'package.json': built,
    '.gitignore': '.env',
    '.env': 'API_TOKEN=unused\nDB_PASSWORD=second\nVITE_MAP_KEY=open\nOWN_KEY=${secrets.mine}\n',
  });
  const options = { name: 'store', environment: undefined, profiles: [], env: {} };
  const draft = await draftOfFile(join(directory, 'ecosystem.json'), {
    ...options,
    cluster: { isSecure: true },
  });
  expect(Object.fromEntries(draft.stored.map(({ name, data }) => [name, data]))).toEqual({
    'store-web-api-token': 'own${secrets.text}',
    'store-web-db-password': 'second',
    'store-web-url': 'first',
  });
  const [web] = manifestIn(textOfDraft(draft, ''))?.services ?? [];
  expect(web?.spec.env).toEqual({ MODE: 'fast', VITE_MAP_KEY: 'open' });
  expect(web?.spec.secrets?.env).toEqual({
    API_TOKEN: '${secrets.store-web-api-token}',
    DB_PASSWORD: '${secrets.store-web-db-password}',
    OWN_KEY: '${secrets.mine}',
    URL: 'redis://:${secrets.store-web-url}@cache',
  });
  expect(attentionOf(draft).join('\n')).toMatch(/build does not get .*DB_PASSWORD/);
  expect(attentionOf(draft).join('\n')).toMatch(/ecosystem.json has passwords.*\.orionignore/);
});

test('the name of a directory in PATH stays text', () => {
  const bin = 'a"$b`c`\\';
  const [shell = '', ...args] = argumentsOf({ kind: 'words', words: ['printenv', 'PATH'] }, [bin]);
  expect(execFileSync(shell, args, { encoding: 'utf8' })).toContain(`/${bin}:`);
});

test('every line of a Procfile finds the packages of each list', async () => {
  const { specs } = await imported({
    Procfile: 'web: gunicorn a:b\nclock: sh run.sh && celery beat\nrelease: python manage.py migrate',
    'requirements.txt': 'gunicorn',
    Gemfile: '',
    'mix.exs': '',
  });
  expect(specs).toMatchObject({
    web: {
      build: expect.stringMatching(/pip install -r requirements.txt && .*bundle install$/),
      command: inVenv('exec gunicorn a:b'),
      hooks: { beforeStart: [{ command: inVenv('exec python manage.py migrate') }] },
    },
    clock: { command: inVenv('sh run.sh && celery beat') },
  });
});

test.each<[string, Files, string]>([
  ['web: mix phx.server', { 'mix.exs': '' }, 'mix.exs'],
  ['web: vendor/bin/heroku-php-apache2', { 'composer.json': '{}' }, 'buildpack'],
  ['web: gunicorn a:b', { 'requirements.txt': 'flask' }, 'the program gunicorn'],
  ['web: ls\nheroku ps:scale web=1', {}, 'line 2'],
  ['web: ls\nweb: pwd', {}, 'two lines'],
  ['web: ls $DATABASE_URL', {}, '$DATABASE_URL'],
  ['web: ls', { 'app.json': '{}' }, 'app.json'],
])('the Procfile %j gets a comment', async (Procfile, files, hint) => {
  expect((await imported({ Procfile, ...files })).comments).toContain(hint);
});
