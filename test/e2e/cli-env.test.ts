// `orion env set` and `orion env unset`, against a secure cluster.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Service } from '../../src/model/objects.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

let cluster: Cluster;
let run: (...args: string[]) => Promise<Outcome>;

const services = [
  {
    name: 'web',
    labels: { tier: 'front' },
    path: '/',
    command: ['sh', '-c', 'echo "has $A"; exec sleep 600'],
    replicas: 2,
    env: { A: 'one', KEPT: '$${secrets.text}', OLD: '${secrets.key}' },
  },
  {
    name: 'db',
    image: 'postgres',
    mounts: [{ volume: 'db', target: '/data' }],
    container: { aliases: ['sql'] },
    replicas: 0,
  },
  { name: 'side', image: 'busybox', container: { network: 'service:db' }, dependsOn: ['db'], replicas: 0 },
];

beforeAll(async () => {
  ({ cluster } = await startLocked({ peers: 1, agents: 1 }));
  await cluster.atHighestLevel();
  const env = { ORION_PEERS: cluster.peerUrls().join(','), ORION_TOKEN: await tokenFor(cluster, 'ann') };
  run = (...args) => orion(args, env);
  const file = join(cluster.directory, 'shop.json');
  const documents = [
    { name: 'shop', spec: { services: services.slice(0, 1), secrets: [{ name: 'key', random: 8 }] } },
    { name: 'app', spec: { together: true, services: services.slice(1) } },
  ].map(({ name, spec }) => ({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec }));
  writeFileSync(file, JSON.stringify(documents));
  const { exitCode, stderr } = await run('apply', '-f', file, '--wait');
  if (exitCode !== 0) throw new Error(stderr);
});
afterAll(() => cluster.stop());

const serviceOf = async (name: string): Promise<Service> =>
  JSON.parse((await run('get', 'service', name, '-o', 'json')).stdout) as Service;

test('set rolls the service out, and says that its manifest overrides the change', async () => {
  const { exitCode, stdout, stderr } = await run('env', 'set', 'web', 'A=two=2', '--wait');
  expect([exitCode, stdout]).toEqual([0, 'service/web updated\n']);
  expect(stderr).toContain('"shop"');
  await cluster.until('a replica has it', async () =>
    (await run('logs', 'web')).stdout.includes('has two=2'),
  );
  expect((await run('env', 'set', 'web', 'A=two=2')).stdout).toBe('service/web unchanged\n');
});

test.each(['web', 'db', 'side'])('set and unset leave everything else of %s as it was', async (name) => {
  const before = await serviceOf(name);
  expect(await run('env', 'set', name, 'X=1', 'Y=${secrets.key}')).toMatchObject({ exitCode: 0 });
  expect((await serviceOf(name)).spec).toMatchObject({
    env: { X: '1' },
    secrets: { env: { Y: '${secrets.key}' } },
  });
  const { exitCode, stderr } = await run('env', 'unset', name, 'X', 'Y', 'Z');
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining('Z was not set')]);
  const { spec, metadata } = await serviceOf(name);
  expect([spec, metadata.owner, metadata.labels]).toEqual([
    before.spec,
    before.metadata.owner,
    before.metadata.labels,
  ]);
});

test('changes at the same time are all kept', async () => {
  const names = ['C1', 'C2', 'C3', 'C4', 'C5'];
  const outcomes = await Promise.all([
    run('scale', 'web', '1'),
    ...names.map((name) => run('env', 'set', 'web', `${name}=x`)),
  ]);
  expect(outcomes.filter(({ exitCode }) => exitCode !== 0)).toEqual([]);
  expect((await serviceOf('web')).spec).toMatchObject({
    replicas: 1,
    env: Object.fromEntries(names.map((name) => [name, 'x'])),
  });
});

test('a password in clear text gets a warning that does not repeat it', async () => {
  const { stderr } = await run(
    'env',
    'set',
    'db',
    'DB_PASSWORD=hunter2',
    'URL=sql://me:hunter2@db',
    'TOKEN=${secrets.key}',
  );
  expect(stderr.match(/\w+(?= looks like a password)/g)).toEqual(['DB_PASSWORD', 'URL']);
  expect(stderr).not.toContain('hunter2');
});

test.each([
  [['set', 'web', 'A'], '"A"'],
  [['set', 'web', 'A=1', 'B=${secrets.none}'], 'B: '],
  [['set', 'web', 'ORION_NODE_ID=1'], 'ORION_NODE_ID: '],
  [['unset', 'web', 'A=1'], 'names'],
  [['set', 'none', 'A=1'], 'none'],
])('env %j is refused, and changes nothing', async (args, hint) => {
  const before = await serviceOf('web');
  const { exitCode, stderr } = await run('env', ...args);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain(hint);
  expect((await serviceOf('web')).spec).toEqual(before.spec);
});
