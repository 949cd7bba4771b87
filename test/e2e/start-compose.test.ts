// What `orion start` stores in a cluster for a Compose file. Its nodes have no engine: test/apps runs the containers.

import { rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { folderWith } from '../importing/folder.ts';
import { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

const compose = `services:
  db:
    image: localhost/db:1
    environment:
      POSTGRES_PASSWORD: \${PASSWORD}
      POSTGRES_USER: \${SERVICE_USER_DB}
  web:
    image: localhost/web:1
    environment: { DATABASE_URL: "postgres://shop:\${PASSWORD}@db/shop" }
    configs: [motd]
configs:
  motd: { content: hello }
`;

const project = (): string =>
  folderWith({
    'compose.yaml': compose,
    '.env': 'PASSWORD=correct-horse\n',
    'package.json': '{}',
    'server.js': '',
  });
const unchanged = 'service/shop-db unchanged\nservice/shop-web unchanged\n';
const servicesIn = ({ stdout }: Outcome): string => stdout.replaceAll(/^(?!service\/).*\n/gm, '');

test('a secure cluster gets the passwords as secrets, and a second start changes nothing', async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  const client = new OrionClient({ peers: cluster.peerUrls(), ca: signer.certificate, token });
  const env = {
    HOME: folderWith({}, 'home'),
    ORION_TOKEN: token,
    ORION_CA: signer.certificate,
    ORION_PEERS: cluster.peerUrls().join(','),
  };
  const directory = project();
  const versions = async (): Promise<Record<string, string>> =>
    Object.fromEntries(
      (await client.listAll('secrets')).items.map(({ metadata, spec }) => [metadata.name, spec.version]),
    );

  expect(await orion(['start', join(directory, 'compose.yaml'), '--no-wait'], env)).toMatchObject({
    exitCode: 0,
  });
  const first = await versions();
  expect(Object.keys(first)).toEqual([
    'shop-config-motd',
    'shop-db-postgres-password',
    'shop-user-db',
    'shop-web-database-url',
  ]);
  expect(JSON.stringify(await client.listAll('services'))).not.toContain('correct-horse');

  expect(servicesIn(await orion(['start', directory, '--no-wait'], env))).toBe(unchanged);
  expect(await versions()).toEqual(first);
  expect((await client.get('services', 'shop-db')).status.revision).toBe(1);

  const override = join(directory, 'compose.override.yaml');
  writeFileSync(override, 'services: { web: { image: localhost/web:dev } }');
  expect(await orion(['start', directory, '--no-wait'], env)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('shop was started from compose.yaml, and would now run'),
  });
  rmSync(override);

  writeFileSync(join(directory, '.env'), 'PASSWORD=battery-staple\n');
  await orion(['start', directory, '--no-wait'], env);
  const changed = Object.entries(await versions()).filter(([name, version]) => first[name] !== version);
  expect(changed.map(([name]) => name)).toEqual(['shop-db-postgres-password', 'shop-web-database-url']);

  const held = await versions();
  writeFileSync(join(directory, '.env'), '');
  expect(await orion(['start', directory, '--no-wait'], env)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('POSTGRES_PASSWORD would be empty, because PASSWORD is not set'),
  });
  expect(await versions()).toEqual(held);
  writeFileSync(join(directory, '.env'), 'PASSWORD=battery-staple\n');

  const start = async (text: string, name: string): Promise<Outcome> =>
    orion(['start', folderWith({ 'compose.yaml': text }, name), '--no-wait'], env);
  const withPassword = (service: string, variable: string): string =>
    `services: { ${service}: { image: a, environment: { ${variable}: other } } }`;
  const apply = async (name: string, spec: object): Promise<unknown> =>
    client.apply(JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec }), {
      format: 'json',
    });
  await apply('blocker', {
    services: [{ name: 'blocker', image: 'a', ports: [{ name: 'http', target: 80, publish: 18_080 }] }],
    secrets: [{ name: 'blog-db-password', random: 32 }],
  });
  const before = await versions();
  expect((await start(withPassword('db', 'PASSWORD'), 'blog')).stderr).toMatch(
    /secret\/blog-db-password .*generated/,
  );
  expect((await start(withPassword('postgres', 'PASSWORD'), 'shop-db')).stderr).toContain(
    'service/shop-db uses it',
  );
  writeFileSync(join(directory, '.env'), 'PASSWORD=third\n');
  writeFileSync(join(directory, 'compose.yaml'), compose.replace('configs: [motd]', 'ports: ["18080:80"]'));
  expect((await orion(['start', directory, '--no-wait'], env)).stderr).toContain('blocker');
  expect(await versions()).toEqual(before);
});

test("a secure cluster gets the passwords of a Procfile's .env as secrets, and its program their values", async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  const client = new OrionClient({ peers: cluster.peerUrls(), ca: signer.certificate, token });
  const env = {
    HOME: folderWith({}, 'home'),
    ORION_TOKEN: token,
    ORION_CA: signer.certificate,
    ORION_PEERS: cluster.peerUrls().join(','),
  };
  const directory = folderWith({ Procfile: 'worker: sleep 600', '.env': 'DB_PASSWORD=correct-horse\n' });
  const script = 'test ! -e .env && test "$DB_PASSWORD" = correct-horse';

  expect(await orion(['start', directory], env)).toMatchObject({ exitCode: 0 });
  expect(JSON.stringify(await client.listAll('services'))).not.toContain('correct-horse');
  expect(await orion(['exec', 'worker', '--', 'sh', '-c', script], env)).toMatchObject({ exitCode: 0 });
  expect(servicesIn(await orion(['start', directory], env))).toBe('service/worker unchanged\n');
});

test('an insecure cluster keeps generated values, and start neither replaces other services nor skips an edit', async () => {
  const cluster = await Cluster.start({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const client = new OrionClient({ peers: cluster.peerUrls() });
  const start = (...args: string[]): Promise<Outcome> =>
    orion(['start', ...args, '--no-wait'], { ORION_PEERS: cluster.peerUrls().join(',') });
  const directory = project();

  expect((await start(directory)).stderr).toContain('Passwords in plain text: POSTGRES_PASSWORD');
  const user = await client.get('settings', 'shop-user-db');
  expect(user.spec.data).toMatch(/^\w{16}$/);
  await client.stop('shop-web');
  expect(await start(directory)).toMatchObject({ exitCode: 0 });
  expect(await client.get('settings', 'shop-user-db')).toEqual(user);
  expect((await client.get('services', 'shop-web')).spec.stopped).toBeUndefined();

  const deleted = await orion(['delete', 'app', 'shop', '--yes'], {
    ORION_PEERS: cluster.peerUrls().join(','),
  });
  expect(deleted.stderr).toMatch(/stay.*setting\/shop-user-db/);
  expect(await start(directory)).toMatchObject({ exitCode: 0 });
  expect(await client.get('settings', 'shop-user-db')).toEqual(user);

  const other = folderWith({ 'compose.yaml': 'services:\n  shop-db: { image: a }\n' }, 'shop-db');
  expect((await start(other)).stderr).toContain('service/shop-db exists');

  const partial = folderWith(
    { 'compose.yaml': 'services:\n  a: { image: a }\n  b: { build: . }\n' },
    'partial',
  );
  expect((await start(partial)).stderr).toMatch(/Left out: b[^]*--yes/);
  expect((await client.listAll('services')).items).toHaveLength(2);
  expect(servicesIn(await start(partial, '--yes'))).toBe('service/partial-a created\n');
});

test('start tells projects of one name apart, prunes on request, and keeps starting programs', async () => {
  const cluster = await Cluster.start({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const start = (...args: string[]): Promise<Outcome> =>
    orion(['start', ...args, '--no-wait'], { ORION_PEERS: cluster.peerUrls().join(',') });
  const withData = (name: string): string =>
    `services: { ${name}: { image: a, volumes: [data:/data] } }\nvolumes: { data: {} }`;

  const first = folderWith({ 'compose.yaml': withData('db') }, 'docker');
  expect(await start(first)).toMatchObject({ exitCode: 0 });
  for (const name of ['db', 'other']) {
    const second = folderWith({ 'compose.yaml': withData(name) }, 'docker');
    expect((await start(second)).stderr).toMatch(/service\/docker-db exists.*--name docker/);
  }
  writeFileSync(join(first, 'compose.yaml'), withData('store'));
  expect((await start(first)).stderr).toContain('--prune');
  const pruned = await start(first, '--prune');
  expect(servicesIn(pruned)).toBe('service/docker-store created\nservice/docker-db deleted\n');
  const moved = folderWith({ 'compose.yaml': 'services: { web: { image: a } }' }, 'docker');
  expect(await start(moved, '--name', 'docker')).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('service/docker-store is not in the file') as string,
  });

  const procfile = (): string => folderWith({ Procfile: 'worker: sleep 600' }, 'tasks');
  expect((await start(procfile())).exitCode).toBe(0);
  expect((await start(procfile())).stderr).toContain('--name tasks');
  expect((await start(procfile(), '--name', 'tasks')).exitCode).toBe(0);

  const built = folderWith({ 'compose.yaml': 'services: { web: { build: . } }', 'index.html': '' }, 'built');
  expect(servicesIn(await start(built))).toBe('service/built created\n');

  const beside = folderWith({ 'compose.yaml': 'services: { db: { image: a } }', 'index.html': '' }, 'beside');
  expect((await start(beside)).stderr).toContain('not a static site');
  expect(servicesIn(await start(beside, '--replicas', '1'))).toBe('service/beside created\n');
  expect(servicesIn(await start(join(beside, 'compose.yaml')))).toBe('service/beside-db unchanged\n');

  const site = folderWith({ Procfile: 'web: sleep 600', 'index.html': '' }, 'site');
  await start(site, '--replicas', '1');
  expect(servicesIn(await start(site))).toBe('service/site unchanged\n');
});

const lostProject = {
  'compose.yaml': `include: [parts/db.yaml]
services:
  web:
    image: localhost/web:\${TAG}
    env_file: web.env
    environment: { API_TOKEN: first-token, SESSION_KEY: "\${HEAD}-\${TAIL}", MODE: }
    volumes: ["./site.conf:/etc/site.conf:ro", "./data:/data"]
    secrets: [key]
  worker: { build: worker }
  cache: { image: localhost/cache:1, command: "serve --requirepass \${CACHE_PASSWORD}" }
secrets:
  key: { file: key.txt }
`,
  'parts/db.yaml':
    'services:\n  db:\n    image: localhost/db:1\n    environment:\n      PASSWORD: ${PASSWORD}\n',
  '.env': 'TAG=1.10\nPASSWORD=correct-horse\nCACHE_PASSWORD=staple\nHEAD=xyzzy\nTAIL=plugh\nMODE=dark\n',
  'web.env': 'COLOUR=blue\nMAIL_PASSWORD=hunter2\n',
  'site.conf': 'listen 80\n',
  'key.txt': 'open sesame\n',
  'worker/Dockerfile': 'FROM localhost/web:1\n',
};

test('after the loss of its directory, an exported file takes the app over as it runs', async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  const client = new OrionClient({ peers: cluster.peerUrls(), ca: signer.certificate, token });
  const access = {
    ORION_TOKEN: token,
    ORION_CA: signer.certificate,
    ORION_PEERS: cluster.peerUrls().join(','),
  };
  const onNewMachine = (...args: string[]): Promise<Outcome> =>
    orion(args, { ...access, HOME: folderWith({}, 'home') });
  const start = (directory: string): Promise<Outcome> =>
    onNewMachine('start', join(directory, 'compose.yaml'), '--no-wait');
  const specs = (): Promise<readonly ServiceSpec[]> =>
    Promise.all(
      ['web', 'db', 'worker'].map(async (name) => (await client.get('services', `shop-${name}`)).spec),
    );
  const exported = async (): Promise<string> =>
    (await onNewMachine('export', 'app/shop', '--compose')).stdout;

  const lost = folderWith(lostProject);
  expect(await start(lost)).toMatchObject({ exitCode: 0 });
  const before = await specs();
  rmSync(lost, { recursive: true });

  const stranger = folderWith({ 'compose.yaml': 'services: { web: { image: a } }' });
  expect((await start(stranger)).stderr).toContain(
    `started from ${lost} on ${hostname()}, not from ${stranger}:`,
  );

  const text = await exported();
  expect(text).not.toMatch(/correct-horse|staple|xyzzy|first-token/);
  const rescue = folderWith({ 'compose.yaml': text }, 'rescue');
  const taken = await start(rescue);
  expect(taken.stderr).toContain(`shop belongs to ${rescue} from now on`);
  expect([taken.exitCode, await specs()]).toEqual([0, before]);
  expect(JSON.stringify((await client.get('services', 'shop-cache')).spec.secrets)).toContain(
    'shop-cache-secret-cache-password',
  );
  expect(await exported()).toBe(text);

  writeFileSync(join(rescue, '.env'), 'TAG=2\n');
  expect(await start(rescue)).toMatchObject({ exitCode: 0 });
  expect((await specs())[0]).toEqual({ ...before[0], image: 'localhost/web:2' });

  writeFileSync(join(rescue, 'compose.yaml'), `${text}volumes: { more: {} }\n`);
  expect((await start(rescue)).stderr).toContain('x-exported must come last');
});

test("a start from another directory asks before it drops files of the cluster's copy", async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const env = {
    HOME: folderWith({}, 'home'),
    ORION_TOKEN: await tokenFor(cluster, 'ann'),
    ORION_CA: signer.certificate,
    ORION_PEERS: cluster.peerUrls().join(','),
  };
  const start = (directory: string, ...options: string[]): Promise<Outcome> =>
    orion(['start', join(directory, 'compose.yaml'), '--no-wait', ...options], env);
  const file = 'name: edge\nservices: { edge: { image: localhost/web:1, volumes: ["./rules:/rules:ro"] } }\n';
  const rules = { 'rules/a.yaml': 'a', 'rules/tls/b.yaml': 'b' };
  const lost = folderWith({ 'compose.yaml': file, ...rules, 'rules/old.yaml': 'old' });
  expect(await start(lost)).toMatchObject({ exitCode: 0 });
  rmSync(join(lost, 'rules/old.yaml'));
  expect(await start(lost)).toMatchObject({ exitCode: 0 });

  const text = (await orion(['export', 'app/edge', '--compose'], env)).stdout;
  const rescue = folderWith({ 'compose.yaml': text, 'rules/fire.yaml': 'fire' }, 'rescue');
  const stranger = folderWith({ 'compose.yaml': file, 'rules/c.yaml': 'c' }, 'stranger');
  for (const [directory, ...options] of [[rescue], [stranger, '--name', 'edge']] as const) {
    const { exitCode, stderr } = await start(directory, ...options);
    expect(stderr).toContain(`edge: ${directory}/rules lacks /rules/a.yaml, /rules/tls/b.yaml\n`);
    expect(stderr).toContain(`orion cp edge:/rules ${directory}/rules\n`);
    expect(exitCode).toBe(2);
  }
  const complete = folderWith({ 'compose.yaml': text, ...rules, 'rules/fire.yaml': 'fire' }, 'complete');
  expect(await start(complete)).toMatchObject({ exitCode: 0 });
  expect(await start(rescue, '--yes')).toMatchObject({ exitCode: 0 });
});
