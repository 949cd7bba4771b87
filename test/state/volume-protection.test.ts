// Data keeps its role when its privileged service leaves it.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { protectionOf } from '../../src/server/state/authorization.ts';
import { Privileges } from '../../src/server/state/privileged.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

function manifest(owner: string, spec: object): CommandBody {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: true };
}

const raised = { container: { capAdd: ['NET_ADMIN'] } };
const keys = { volume: 'keys', target: '/keys' };
const plain = { name: 'vpn', image: 'app', mounts: [keys] };
const vpn = { ...plain, ...raised };
const helper = { ...plain, name: 'helper' };

function applied(lab: Lab, ...steps: readonly (readonly object[])[]): Lab {
  for (const services of steps) expect(lab.refusal(manifest('ops', { services }))).toBeUndefined();
  return lab;
}

const needsAdmin = (lab: Lab, volume = 'keys'): boolean =>
  Privileges.in(lab.state).protectionOfVolumes([volume]) !== undefined;

test.each([
  ['is deleted', [[vpn], []], true],
  ['loses the mount', [[vpn], [{ ...vpn, mounts: [] }]], true],
  ['leaves it to another service', [[vpn, helper], [helper]], true],
  ['returns, and is deleted again', [[vpn], [], [vpn], []], true],
  ['was never privileged', [[plain], []], false],
  ['gives up its privilege first', [[vpn], [plain], []], false],
  ['outlasts another user, and gives up its privilege', [[vpn, helper], [vpn], [plain]], false],
  ['is deleted, and an admin mounts it in an ordinary service', [[vpn], [], [helper]], false],
])('if its service %s, a volume needs an admin: %j', (_name, steps, expected) => {
  expect(needsAdmin(applied(secure(), ...steps))).toBe(expected);
});

test('the mark is set before a cluster is secured', () => {
  const lab = new Lab();
  expect(needsAdmin(applied(lab, [vpn], []))).toBe(false);
  expect(needsAdmin(secure('locked', lab))).toBe(true);
});

test.each<[string, CommandBody]>([
  ['delete it', { kind: 'volume.delete', name: 'keys' }],
  ['mount it under the former names', manifest('ops', { services: [plain] })],
  [
    'mount it read-only',
    manifest('mine', { services: [{ ...helper, mounts: [{ ...keys, readOnly: true }] }] }),
  ],
  ['mount it in a job', manifest('ops', { jobs: [helper] })],
  ['change its settings', manifest('ops', { volumes: [{ name: 'keys', copies: 0 }] })],
])('a developer cannot %s', (_name, command) => {
  const codes = [vpn, plain].map((service) => asDeveloper(applied(secure(), [service], []), command));
  expect(codes).toEqual(['FORBIDDEN', 'OK']);
});

test('a service that still mounts it stays privileged', () => {
  const lab = applied(secure(), [vpn, helper], [helper]);
  expect(protectionOf(lab.state, lab.service('helper'))).toContain('mounts the volume "keys"');
});

test.each([
  [raised, {}, true],
  [{}, {}, false],
  [{}, { isOfEarlier: true }, true],
] as const)(
  'a copy from a service with %j and a restore with %j needs an admin: %j',
  async (fields, origin, expected) => {
    const world = await CopyWorld.with({ services: { db: { ...mounting('data'), ...fields } } });
    secure('locked', world.lab);
    const sources = { old: { kind: 'kept', volume: 'data', id: 'kept' } } as const;
    const restore = {
      kind: 'volume.begin',
      operation: 'restore',
      id: 'a',
      name: 'old',
      to: 'n1',
      sources,
    } as const;
    expect([world.run({ ...restore, ...origin }).kind, needsAdmin(world.lab, 'old')]).toEqual([
      'done',
      expected,
    ]);
  },
);

test('a return to the last good revision does not open a volume', async () => {
  const world = await CopyWorld.with({ services: {} });
  secure('locked', world.lab);
  const db = mounting('data');
  world.applyApp({ services: { db, vpn: { ...db, ...raised } } });
  await world.pass(6);
  expect(world.run({ kind: 'service.delete', name: 'vpn' }).kind).toBe('deleted');
  for (const spec of [{}, db]) expect(world.applyApp({ services: { db: spec } }).kind).toBe('applied');
  expect(world.status()).toMatchObject({ usedBy: ['db'], needsAdmin: true });
});
