// Plans of commits, from directories that stand for their checkouts.

import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { parseRemoteUrl } from '../../src/cli/deploy/push-arguments.ts';
import { clusterFactsOf, commitPlanSchema } from '../../src/model/commit-plan.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { planCommit, type PlannedCommit, type PlanRequest } from '../../src/project/plan.ts';
import { folderWith } from '../importing/folder.ts';
import { Lab } from '../state/lab.ts';
import { asked, service as written } from '../state/written.ts';

type Files = Readonly<Record<string, string>>;

const commit = { id: 'a'.repeat(40), author: 'Ada', message: 'Begin' };
const cluster = { isSecure: true, settings: [], volumes: [], mountSources: [] };

const planIn = (root: string, more: Partial<PlanRequest> = {}): Promise<PlannedCommit> =>
  planCommit({ root, path: '.', app: 'shop', commit, cluster, ...more });

const manifest = (spec: string): Files => ({
  'orion.yaml': `apiVersion: orion/v1\nkind: Config\nmetadata: { name: other }\nspec: { ${spec} }`,
});
const service = (fields: string): Files => manifest(`services: [{ name: web, command: [run], ${fields} }]`);
const compose = (fields: string, more = ''): Files => ({
  'compose.yaml': `services: { web: { image: web, ${fields} } }\n${more}`,
});
const node = { 'package.json': '{}', 'server.js': 'server.listen(process.env.PORT)' };
const dockerfile = { Dockerfile: 'FROM scratch\nEXPOSE 80\n' };

test.each<[string, Files, object]>([
  ['orion.yaml, before Compose', { ...compose(''), ...service('source: .') }, { command: ['run'] }],
  ['a relative path', { ...service('path: api'), 'api/run': '' }, { path: '/api', source: {} }],
  ['a path on the node', service('path: /srv/web'), { path: '/srv/web' }],
  ['nothing but a manifest', service(''), { path: '/' }],
  ['an app', manifest('together: true, services: [{ name: web, image: web }]'), { app: 'shop' }],
  ['Compose, before a package', { ...node, ...compose('') }, { image: 'web' }],
  ['a Compose build', { ...dockerfile, ...compose('build: .') }, { dockerfile: {}, source: {} }],
  ['a data directory', compose('volumes: [./data/db:/db]'), { volumes: [{ target: '/db', subPath: 'db' }] }],
  ['a mounted file', { ...compose('volumes: [./a:/etc/a]'), a: 'x' }, { secrets: {} }],
  ['a package', node, { entry: 'server.js', ports: [{ name: 'http' }] }],
  ['a site', { 'index.html': '' }, { runtime: 'static' }],
  ['a Dockerfile', dockerfile, { dockerfile: {}, ports: [{ target: 80 }] }],
  ['a Procfile', { Procfile: 'web: python3 a.py $PORT', 'a.py': '' }, { source: {} }],
  [
    'an ecosystem file',
    { 'ecosystem.config.js': 'exports.apps = [{ script: "a.js", cwd: __dirname }]', 'a.js': '' },
    { entry: 'a.js' },
  ],
])('the plan for %s is the same in every checkout', async (_, files, spec) => {
  const { plan } = await planIn(folderWith(files, 'one'));
  expect((await planIn(folderWith(files, 'two'))).plan).toEqual(commitPlanSchema.parse(plan));
  expect(parseManifests(plan.manifests, 'json')).toMatchObject([
    { owner: 'shop', commit, services: [{ spec }] },
  ]);
});

test('the passwords of a Procfile become secrets, if the cluster keeps secrets', async () => {
  const root = folderWith({ Procfile: 'web: sleep 9', '.env': 'DB_PASSWORD=hunter2' });
  const { plan } = await planIn(root);
  expect(plan.values).toEqual([{ kind: 'secret', name: 'shop-web-db-password', data: 'hunter2' }]);
  expect(plan.manifests).not.toContain('hunter2');
  const { plan: insecure } = await planIn(root, { cluster: { ...cluster, isSecure: false } });
  expect(insecure.values).toEqual([]);
  expect(insecure.notes.join()).toMatch(/DB_PASSWORD.*orion cluster lock/);
});

test.each<[string, (directory: string) => Files]>([
  ['source', (at) => service(`source: ${at}`)],
  ['envFile', (at) => service(`path: /, envFile: ${at}/private`)],
  ['a local repository', (at) => service(`source: "${at}#main"`)],
  ['a page', (at) => manifest(`routes: [{ name: r, service: web, errorPage: ${at}/private }]`)],
  ['include', (at) => compose('', `include: [${at}/private]`)],
  ['extends', (at) => compose(`extends: { file: ${at}/private, service: a }`)],
  ['env_file', (at) => compose(`env_file: ${at}/private`)],
  ['COMPOSE_FILE', (at) => ({ ...compose(''), '.env': `COMPOSE_FILE=${at}/private` })],
  ['a secret', (at) => compose('secrets: [a]', `secrets: { a: { file: ${at}/private } }`)],
  ['a config', (at) => compose('configs: [a]', `configs: { a: { file: ${at}/private } }`)],
  ['a mount', (at) => compose(`volumes: ["${at}/private:/a:ro"]`)],
  ['a build context', (at) => compose(`build: ${at}`)],
  [
    'an ecosystem file',
    (at) => ({ 'ecosystem.config.js': `require('fs').readFileSync(__dirname + '/${at}/private')` }),
  ],
])('%s stays inside the checkout', async (_, filesFor) => {
  for (const way of ['..', './link']) {
    const root = folderWith(filesFor(way));
    for (const name of ['private', 'Dockerfile']) writeFileSync(join(root, '..', name), '');
    if (way === './link') symlinkSync('..', join(root, 'link'));
    await expect(planIn(root)).rejects.toThrow(
      /out of the repository|local repository|outside the directory|restricted/,
    );
  }
});

test.each<[Files, string, string]>([
  [{}, '.', 'the commit has no files'],
  [{ 'README.md': '' }, '.', 'does not know how to run'],
  [node, 'gone', 'the commit has no directory gone'],
  [node, '..', 'leads out of the repository'],
  [manifest('services: []'), '.', 'nothing to deploy'],
  [{ 'compose.yaml': 'services: {}' }, '.', 'compose.yaml'],
  [service('replicas: many'), '.', '\norion.yaml:4: spec.services[0].replicas'],
  [{ ...service('envFile: .git/config'), '.git/config': '' }, '.', 'leads out of the repository'],
  [{ ...compose('volumes: [./data:/data]'), 'data/seed': '' }, '.', 'data has committed files'],
  [compose('secrets: [a]', 'secrets: { a: { external: true } }'), '.', 'needs an edit'],
])('%j in %s is refused: %s', async (files, path, reason) => {
  await expect(planIn(folderWith(files), { path })).rejects.toThrow(reason);
});

test('committed files are sent whatever .gitignore says, also from above the directory of the app', async () => {
  const { 'orion.yaml': written = '' } = service('source: ..');
  const root = folderWith({ 'deploy/orion.yaml': written, '.gitignore': 'dist', 'dist/a': 'forced' });
  const { files } = await planIn(root, { path: 'deploy' });
  expect(await Promise.all(files.archives.map(({ read }) => text(read(0))))).toEqual([
    expect.stringContaining('forced'),
  ]);
});

test('a generated password stays the setting that it was', async () => {
  const root = folderWith(compose('environment: [P=$SERVICE_PASSWORD_DB]'));
  const { plan } = await planIn(root, { cluster: { ...cluster, settings: ['shop-password-db'] } });
  expect(plan.values).toMatchObject([{ kind: 'setting', name: 'shop-password-db', isGenerated: true }]);
});

test('a volume does not silently replace the directory that orion start had mounted', async () => {
  const started = { ...cluster, mountSources: ['/home/ada/shop/data'] };
  await expect(planIn(folderWith(compose('volumes: [./data:/data]')), { cluster: started })).rejects.toThrow(
    'keeps data in /home/ada/shop/data',
  );
});

test('a Dockerfile is published at a free port, unless it is not a web server', async () => {
  const publishedFor = async (port: number, takenPorts: number[]): Promise<number | undefined> => {
    const root = folderWith({ Dockerfile: `FROM scratch\nEXPOSE ${port}` });
    const { files } = await planIn(root, { cluster: { ...cluster, takenPorts } });
    return Object.values(files.manifests[0]?.services[0]?.spec.publish ?? {})[0]?.port;
  };
  const first = (await publishedFor(80, [])) ?? 0;
  expect(await publishedFor(80, [first])).toBe(first + 1);
  expect(await publishedFor(5432, [])).toBeUndefined();
});

test('a URL names an app, and perhaps a context', () => {
  expect(parseRemoteUrl('orion://home/shop')).toEqual({ context: 'home', app: 'shop' });
  expect(parseRemoteUrl('orion:///shop.git')).toEqual({ context: undefined, app: 'shop' });
  expect(() => parseRemoteUrl('orion://shop')).toThrow('names no app');
});

const override = { 'compose.override.yaml': 'services: { web: { image: dev } }' };

test.each<[Files, Files, string[]]>([
  [node, compose(''), ['package.json']],
  [node, dockerfile, ['package.json']],
  [{ 'index.html': '' }, node, ['index.html']],
  [dockerfile, service(''), ['Dockerfile']],
  [compose(''), override, ['compose.yaml']],
  [{ ...compose(''), ...override }, service(''), ['compose.yaml', 'compose.override.yaml']],
  [{ Procfile: 'web: python3 a.py $PORT', 'a.py': '' }, compose(''), ['Procfile']],
])('%j stays what is deployed when a commit adds %j', async (first, added, files) => {
  const withoutSource = ({ plan }: PlannedCommit): object[] =>
    parseManifests(plan.manifests, 'json')[0]!.services.map(
      ({ name, spec: { source: _source, ...rest } }) => ({ name, rest }),
    );
  const before = await planIn(folderWith(first), { files: [] });
  expect(before.plan.files).toEqual(files);
  const after = await planIn(folderWith({ ...first, ...added }), { files });
  expect(withoutSource(after)).toEqual(withoutSource(before));
  expect(after.plan.notes.at(-1)).toContain('orion git follow shop --file');
});

test.each([['compose.yaml'], ['Dockerfile'], ['package.json'], ['orion.yaml']])(
  'a commit without %s, from which the app is deployed, is rejected',
  async (file) => {
    const root = folderWith({ 'docker-compose.yml': 'services: { db: { image: db } }' });
    await expect(planIn(root, { files: [file] })).rejects.toThrow(/the commit has no .* --file FILE/);
  },
);

test('a commit without a manifest keeps the routes of its service, which it would otherwise delete', async () => {
  const lab = new Lab();
  lab.run(
    asked(
      'shop',
      `{ services: [${written('shop', '[{ name: http }]')}], routes: [{ host: shop.lan, service: shop }] }`,
    ),
  );
  const stacks = { isAdmin: true, routes: [...lab.state.table('route').values()] };
  const facts = clusterFactsOf('shop', { ...cluster, voters: 1, services: [lab.service('shop')], stacks });
  const { plan } = await planIn(folderWith(node), { cluster: facts });
  expect(parseManifests(plan.manifests, 'json')[0]?.routes).toMatchObject([{ name: 'shop-lan' }]);
});
