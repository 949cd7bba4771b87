// The manifests for the Compose files in cases/, each of which was once imported wrongly.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { servicePorts } from '../../src/model/network/published-ports.ts';
import { readMounted } from '../compose/compare.ts';
import { Lab } from '../state/lab.ts';
import { type ComposeApp, storedApp } from './compose-app.ts';

const names = readdirSync(join(import.meta.dirname, 'cases'));
const imported = (name: string, env: Record<string, string> = {}): ComposeApp =>
  storedApp(`cases/${name}`, { env });
const portsOf = (app: ComposeApp, title: string): unknown => servicePorts(app.service(title));

function refusalsOf(...apps: readonly ComposeApp[]): unknown {
  const lab = new Lab();
  return apps.flatMap(
    ({ manifest }) => lab.refusal({ kind: 'manifest.apply', manifests: [manifest], prune: false }) ?? [],
  );
}

test.each(names.filter((name) => /^(?!16|25)[012]/.test(name)))(
  'an insecure cluster accepts the app of %s',
  (name) => {
    const app = imported(name);
    expect(refusalsOf(app)).toEqual([]);
    expect(app.manifest.services.filter(({ spec }) => spec.app !== 'app')).toEqual([]);
    expect(app.edits).toEqual([]);
  },
);

test('01: a container keeps its port and the address of another one', () => {
  const app = imported('01-fixed-port');
  expect(portsOf(app, 'blog')).toMatchObject([{ target: 8301, publish: 8101 }]);
  expect(app.service('blog').env).toEqual({ STORE_URL: 'http://blog-store:7101' });
  expect(app.service('blog-store').container).toEqual({ aliases: ['blog-store'] });
});

test('02: a name in a mounted file resolves, and the file travels with the app', () => {
  const app = imported('02-names');
  const source = join(app.directory, 'conf');
  expect(app.service('back').container?.aliases).toEqual(['back']);
  expect(app.service('front')).toMatchObject({
    dependsOn: ['app-back'],
    mountedFiles: [{ files: readMounted(source) }],
  });
  expect(app.summary).toEqual([]);
});

test('03: no variable is changed or added', () => {
  const app = imported('03-host-alone');
  expect(app.service('shop').env).toEqual({ STOCK_HOST: 'stock' });
  expect(portsOf(app, 'stock')).toMatchObject([{ target: 7103, publish: undefined }]);
});

test('04, 05, 06: a writable mount is not shared, so it binds its service, and is created if it is missing', () => {
  const [ledger, notes] = [imported('04-twice-on-one-folder'), imported('06-missing-folder')];
  expect(ledger.service('ledger').mounts).toEqual([
    { source: join(ledger.directory, 'out'), target: '/out' },
  ]);
  expect(imported('05-data-left-behind').service('recipes').mounts).toEqual([
    { source: '/srv/recipes', target: '/data' },
  ]);
  expect(notes.service('notes').mounts).toEqual([
    { source: join(notes.directory, 'notes-data'), target: '/data' },
  ]);
});

test('07: a named volume is a volume', () => {
  const { volumes, mounts } = imported('07-named-volume').service('theme');
  expect(mounts).toBeUndefined();
  expect(volumes).toEqual([{ volume: 'app-files', target: '/state' }]);
});

test('08: only a step that another service waits for runs once', () => {
  const app = imported('08-step-before');
  expect(app.service('prepare').restart).toBe('never');
  expect(app.service('forum')).toMatchObject({ restart: 'on-failure', dependsOn: ['app-prepare'] });
});

test('09, 11: a port keeps its address', () => {
  expect(portsOf(imported('09-loopback-port'), 'vault')).toMatchObject([
    { publish: 8109, address: '127.0.0.1' },
  ]);
  expect(portsOf(imported('11-one-address'), 'admin')).toMatchObject([
    { publish: 8111, address: '192.0.2.11' },
  ]);
});

test('10: a service without ports stays on the network of its app', () => {
  const { app, ports, container } = imported('10-private-service').service('search');
  expect([app, ports, container?.network]).toEqual(['app', [], undefined]);
});

test('12: a container joins the network of another one by its container name', () => {
  const app = imported('12-network-mode');
  expect(app.service('loader').container).toEqual({ network: 'service:app-tunnel' });
  expect(app.service('tunnel').container?.aliases).toEqual(['tunnel', 'home-tunnel']);
});

test('13: a health check stays a command', () => {
  expect(imported('13-health').service('forge').health).toEqual({
    ready: {
      command: ['/bin/sh', '-c', 'wget -qO- http://localhost:3000/'],
      everySeconds: 2,
      timeoutSeconds: 30,
    },
  });
});

test('14: the options of a container are kept', () => {
  expect(imported('14-container-options').service('router').container).toMatchObject({
    capAdd: ['NET_ADMIN'],
    shmSize: 256 * 2 ** 20,
  });
});

test('15: a service is built from its context', () => {
  const app = imported('15-build');
  expect(app.service('site').dockerfile).toEqual({ file: 'Dockerfile' });
  expect(app.text).toMatch(/source: \S*15-build\/site\n/);
  expect(app.edits).toEqual([]);
});

test('16: two projects both have a db', () => {
  const apps = ['photos', 'papers'].map((name) =>
    storedApp(`cases/16-two-projects/${name}`, { name: undefined }),
  );
  expect(apps.map((app) => [app.names, app.service('db').container?.aliases])).toEqual([
    [['photos-db'], ['db']],
    [['papers-db'], ['db']],
  ]);
  expect(refusalsOf(...apps)).toEqual([]);
});

test('17: labels of Traefik in a list are a route', () => {
  const app = imported('17-traefik-labels');
  expect(app.routes).toMatchObject([{ host: 'feeds.example.org', service: 'app-feeds', port: 'tcp-8080' }]);
  expect(portsOf(app, 'feeds')).toMatchObject([{ name: 'tcp-8080', target: 8080, publish: undefined }]);
});

test('18: an NFS volume becomes a share that the engine mounts', () => {
  const app = imported('18-volume-elsewhere');
  expect(app.service('films').container?.shares).toEqual([
    { type: 'nfs', device: ':/export/films', options: 'addr=192.0.2.20,ro', target: '/films' },
  ]);
});

test('19: variables are filled in within .env and env_file', () => {
  expect(imported('19-dollar-in-env-file').service('music')).toMatchObject({
    mounts: [{ source: '/mnt/pool/music' }],
    env: { SITE: 'https://music.example.org' },
  });
});

test('20: a name without a value gets that of the shell, or of .env', () => {
  expect(imported('20-name-without-value').service('tasks').env).toEqual({ TASKS_OWNER: 'family' });
  expect(imported('20-name-without-value', { TASKS_OWNER: 'me' }).service('tasks').env).toEqual({
    TASKS_OWNER: 'me',
  });
});

test('21: a variable with a dot keeps its name', () => {
  expect(imported('21-dotted-variable').service('index').env).toEqual({ 'cluster.size': '1' });
});

test('22: the override file is merged, and named in either case', () => {
  const [merged, exact] = [
    imported('22-files-beside'),
    storedApp('cases/22-files-beside', { isExact: true }),
  ];
  expect([merged, exact].map((app) => app.service('home').env)).toEqual([
    { MODE: 'ours' },
    { MODE: 'sample' },
  ]);
  for (const app of [merged, exact])
    expect(app.summary).toEqual([expect.stringContaining('compose.override.yaml')]);
});

test("23: an extended file gets the project's variables, and keeps its own directory", () => {
  const app = imported('23-extends-include');
  expect(app.service('agenda')).toMatchObject({
    image: 'registry.example.org/app:7',
    env: { SHARED: '1', OWN: '2' },
    mounts: [{ source: join(app.directory, 'common/conf') }],
  });
});

test('24: large numbers, nested defaults, and numbers from variables', () => {
  expect(imported('24-values').service('bot')).toMatchObject({
    env: { CHANNEL: '1098765432109876543', SHAPE: 'round' },
    replicas: 3,
  });
});

test('25: a required variable fails the import', () => {
  expect(() => imported('25-required-variable')).toThrow(
    /compose\.yaml:5: .*ADMIN_PASSWORD is required.*choose one/,
  );
  expect(imported('25-required-variable', { ADMIN_PASSWORD: 'x' }).service('accounts').env).toEqual({
    ADMIN_PASSWORD: 'x',
  });
});

test('26: a # without a space before it is part of a value', () => {
  expect(imported('26-env-file-refused').service('paint').env).toEqual({ COLOUR: '#336699' });
});

test('27: a variable that looks like that of a port is kept', () => {
  expect(imported('27-port-variables').service('game').env).toEqual({ PORT_RANGE: '7000-7010' });
});

test('28: no port has a name that makes the proxy read it as HTTP', () => {
  expect(portsOf(imported('28-plain-line-ends'), 'counter')).toMatchObject([
    { name: 'tcp-8128', target: 80 },
  ]);
});
