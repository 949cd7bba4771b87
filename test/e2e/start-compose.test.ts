// What `orion start` stores in a cluster for a Compose file. Its nodes have no engine: test/apps runs the containers.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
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
  expect(Object.keys(first)).toEqual(['shop-db-postgres-password', 'shop-user-db', 'shop-web-database-url']);
  expect(JSON.stringify(await client.listAll('services'))).not.toContain('correct-horse');

  expect(servicesIn(await orion(['start', directory, '--no-wait'], env))).toBe(unchanged);
  expect(await versions()).toEqual(first);
  expect((await client.get('services', 'shop-db')).status.revision).toBe(1);

  writeFileSync(join(directory, '.env'), 'PASSWORD=battery-staple\n');
  await orion(['start', directory, '--no-wait'], env);
  const changed = Object.entries(await versions()).filter(([name, version]) => first[name] !== version);
  expect(changed.map(([name]) => name)).toEqual(['shop-db-postgres-password', 'shop-web-database-url']);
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
