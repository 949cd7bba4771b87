import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { Lab } from './lab.ts';
import { lockedLab } from './locked-lab.ts';

const rotating = (generation: number): CommandBody => ({
  kind: 'security.rotate',
  generation,
  authority: { certificate: 'PEM', fingerprint: `a${generation}`, expires: '2036-01-01T00:00:00.000Z' },
  authorityKey: 'sealed',
  cross: 'cross',
  sealed: { recovery: 'r' },
});

const setting = (name: string, version: string, generation = 1, bytes = 7): CommandBody => ({
  kind: 'secret.put',
  sealed: { name, version, data: `data of ${version}`, key: `key ${generation}`, generation },
  bytes,
});

const using = (service: object): CommandBody => ({
  kind: 'manifest.apply',
  prune: false,
  manifests: parseManifests(
    JSON.stringify({
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: 'app' },
      spec: { services: [{ name: 'web', path: '/srv', runtime: 'node', entry: 'a.js', ...service }] },
    }),
    'json',
  ),
});

test('a secret is known by its name; what it says is in no object', () => {
  const lab = lockedLab();
  const created = lab.entry(setting('db', 'v1'));
  expect(created.result).toMatchObject({ kind: 'object', created: true });
  expect(JSON.stringify(created)).not.toContain('data of');
  expect(lab.state.table('secret').get('db')?.spec).toEqual({ version: 'v1', bytes: 7 });
  expect(lab.state.security.secret('db')).toMatchObject({ data: 'data of v1' });
  lab.run({ kind: 'secret.delete', name: 'db' });
  expect(lab.state.security.secrets()).toEqual([]);
});

test('an open cluster keeps no secrets', () => {
  const lab = new Lab();
  const answer = lab.run(setting('db', 'v1'));
  expect(answer).toMatchObject({ code: 'CONFLICT', message: expect.stringContaining('orion cluster lock') });
});

test('a service needs its secrets: a missing one is told with its place, and one in use stays', () => {
  const lab = lockedLab();
  const files = [{ secret: 'key', path: 'key' }];
  const service = using({ env: { DB: 'pg://${secrets.db}@h' }, files });
  expect(lab.run(service)).toMatchObject({
    code: 'INVALID',
    issues: [
      { path: 'spec.services[0].env.DB', message: expect.stringContaining('no secret "db"') },
      { path: 'spec.services[0].files[0].secret', message: expect.stringContaining('no secret "key"') },
    ],
  });
  lab.run(setting('db', 'v1'));
  lab.run(setting('key', 'v1'));
  expect(lab.run(service)).toMatchObject({ kind: 'applied' });
  expect(lab.refusal({ kind: 'secret.delete', name: 'key' })).toBe('CONFLICT');
  expect(lab.state.services.get('web')?.status.revision).toBe(1);
  lab.run(setting('db', 'v2'));
  expect(lab.state.services.get('web')?.status.revision).toBe(2);
});

test('secrets in use do not grow beyond what a replica may be told', () => {
  const lab = lockedLab();
  const names = ['a', 'b', 'c', 'd', 'e'];
  for (const name of names) lab.run(setting(name, 'v1'));
  lab.run(using({ files: names.map((name) => ({ secret: name, path: name })) }));
  const enlarging = (name: string): CommandBody => setting(name, 'v2', 1, limits.secretBytesMax);
  for (const name of names.slice(0, 4)) expect(lab.refusal(enlarging(name))).toBeUndefined();
  expect(lab.run(enlarging('e'))).toMatchObject({
    code: 'INVALID',
    issues: [{ path: 'data', message: expect.stringMatching(/^service "web": its secrets take/) }],
  });
  expect(lab.state.security.secret('e')?.version).toBe('v1');
  expect(lab.state.services.get('web')?.status.revision).toBe(5);
});

test('an earlier key of the cluster stays until every secret is sealed with the current one', () => {
  const lab = lockedLab();
  lab.run(setting('db', 'v1'));
  lab.run(rotating(2));
  expect(lab.refusal({ kind: 'security.forget' })).toBe('STALE');
  expect(lab.refusal(rotating(3))).toBe('STALE');
  const resealed = { name: 'db', key: 'key 2', generation: 2 };
  lab.run({ kind: 'secret.reseal', keys: [{ ...resealed, version: 'before' }] });
  expect(lab.state.security.secret('db')?.generation).toBe(1);
  lab.run({ kind: 'secret.reseal', keys: [{ ...resealed, version: 'v1' }] });
  expect(lab.state.security.secret('db')).toMatchObject({ key: 'key 2', data: 'data of v1' });
  expect(lab.run({ kind: 'security.forget' })).toEqual({ kind: 'done' });
  expect(lab.refusal(setting('db', 'v2', 1))).toBe('CONFLICT');
});
