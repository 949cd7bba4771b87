// The copies and mirrors of privileged data prefer trusted nodes.

import { expect, test } from 'vitest';
import { CopyWorld, mounting } from './copy-world.ts';
import { ableAgent, addMirrors, synchronous } from './mirror-world.ts';

const privileged = { container: { privileged: true } };

const trust = (world: CopyWorld, ...trusted: readonly string[]): void => {
  for (const name of world.control.liveNodes)
    world.run({ kind: 'node.trust', name, trusted: trusted.includes(name) });
};

/** A secure cluster without services, in which n2 is not trusted. */
async function secureWorld(): Promise<CopyWorld> {
  const world = await CopyWorld.with({ services: {} });
  const authority = { certificate: '', fingerprint: '', expires: '2040-01-01T00:00:00.000Z' };
  const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
  world.run({ kind: 'security.found', mode: 'locked', ...keys, machines: [] });
  trust(world, 'n1', 'n3');
  return world;
}

/** The service runs on n1. */
async function deploy(world: CopyWorld, fields: object, volume: object = {}): Promise<void> {
  const services = { db: { ...mounting('data'), ...fields } };
  expect(world.applyApp({ services, volumes: [{ name: 'data', ...volume }] }).kind).toBe('applied');
  await world.pass(15);
}

test.each([
  ['a privileged service', 'n3', privileged],
  ['an ordinary service', 'n2', {}],
])('the data of %s is copied to %s', async (_, holder, fields) => {
  const world = await secureWorld();
  await deploy(world, fields);
  expect(world.copies()).toEqual([holder]);
});

test('the mirror of privileged data goes to a trusted node, and stays when that loses trust', async () => {
  const world = await secureWorld();
  addMirrors(world);
  world.connect('n4', ableAgent);
  trust(world, 'n1', 'n3', 'n4');
  await deploy(world, privileged, synchronous);
  const roles = { holders: ['n4'], mirror: { node: 'n3', state: 'current' } };
  expect(world.status()).toMatchObject(roles);
  trust(world, 'n1', 'n2');
  await world.pass(10);
  expect(world.status()).toMatchObject(roles);
});

test.each<[string, (world: CopyWorld) => unknown]>([
  ['is full', (world) => world.spareBytes.set('n3', 0)],
  ['cannot run the service', (world) => world.connect('n3', { runtimes: ['node'] })],
])('an untrusted node gets the copy if the trusted one %s', async (_, change) => {
  const world = await secureWorld();
  change(world);
  await deploy(world, privileged);
  expect(world.copies()).toEqual(['n2']);
});

test('a holder keeps its copy when it loses trust, and an untrusted node takes a further one', async () => {
  const world = await secureWorld();
  await deploy(world, privileged);
  trust(world, 'n1', 'n2');
  await world.pass(10);
  expect(world.copies()).toEqual(['n3']);
  trust(world, 'n1');
  await deploy(world, privileged, { copies: 2 });
  expect(world.copies()).toEqual(['n2', 'n3']);
});
