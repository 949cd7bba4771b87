// `orion cert …` and `orion cluster invite`: what is sent, and what people read.

import { expect, test } from 'vitest';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import type { SecurityResponse } from '../../src/protocol/api/machines.ts';
import { FakeApi } from './fake-api.ts';
import { orion } from './terminal.ts';

async function apiWith(answers: Parameters<typeof FakeApi.start>[0]): Promise<FakeApi> {
  const api = await FakeApi.start(answers);
  return api;
}

const day = (date: string): string => `${date}T00:00:00.000Z`;

const locked: SecurityResponse = {
  mode: 'locked',
  authorities: [
    { certificate: 'PEM', fingerprint: 'aa'.repeat(32), expires: day('2035-01-01') },
    { certificate: 'PEM', fingerprint: 'bb'.repeat(32), expires: day('2036-01-01') },
  ],
  machines: [
    { role: 'agent', name: 'pi-2', since: day('2026-01-01'), expires: day('2026-04-01'), renewed: false },
    { role: 'peer', name: 'pi-1', since: day('2026-01-01'), expires: day('2026-05-01'), renewed: true },
  ],
  plain: [],
  localAuthorities: [],
};

test('cert status names each certificate, its end, and who has not renewed', async () => {
  const shop = {
    metadata: { name: 'shop', createdAt: day('2026-01-01') },
    spec: { hosts: ['shop.example.org'], issuer: 'file' },
    status: { notAfter: day('2036-02-01'), conditions: [] },
  };
  const api = await apiWith({
    'GET /api/security': { body: locked },
    'GET /api/certificates': { body: { items: [shop], resourceVersion: '9' } },
  });
  const { stdout, exitCode } = await orion(['cert', 'status', '--peers', api.url]);
  expect(exitCode).toBe(0);
  expect(stdout).toMatch(/^agent\/pi-2 +2026-01-01 +2026-04-01 +earlier$/m);
  expect(stdout).toMatch(/^peer\/pi-1 +2026-01-01 +2026-05-01 +current$/m);
  expect(stdout).toContain('authority bbbbbbbbbbbbbbbb, valid until 2036-01-01');
  expect(stdout).toContain('waits for 1 of 2 machines');
  expect(stdout).toMatch(/^shop +shop.example.org +file +2036-02-01 /m);
});

test('cert status of an open cluster says that nothing is encrypted', async () => {
  const api = await apiWith({
    'GET /api/security': { body: { mode: 'open', authorities: [], machines: [] } },
  });
  const { stdout } = await orion(['cert', 'status', '--peers', api.url]);
  expect(stdout).toContain('This cluster is insecure');
});

test('cert rotate --finish forgets earlier keys, and tells the new text of the own token', async () => {
  const api = await apiWith({ 'POST /api/security/rotate': { body: { ...locked, token: 'abc.def' } } });
  const { stdout } = await orion(['cert', 'rotate', '--finish', '--peers', api.url]);
  expect(api.asked.at(-1)?.body).toBe('{"finish":true}');
  expect(stdout).toContain('yours is now abc.def');
});

test('cluster invite prints the token alone, and beside it what to do with it', async () => {
  const api = await apiWith({ 'POST /api/invites': { status: 201, body: { token: 'T0KEN', expires: '' } } });
  const { stdout, stderr } = await orion(['cluster', 'invite', '--agent', '--peers', api.url]);
  expect(stdout).toBe('T0KEN\n');
  expect(stderr).toContain('orion cluster join T0KEN');
  expect(api.asked.at(-1)?.body).toBe('{"role":"agent"}');
});

test.each([
  ['', []],
  ['/clusters/cabin', ['--cluster', 'cabin']],
])('secret set sends only the encrypted value to %s/api', async (base, flags) => {
  const keys = newBoxKeys();
  const secretKey = { generation: 1, publicKey: keys.publicKey };
  const api = await apiWith({
    'GET /api/cluster': { body: { name: 'home' } },
    'GET /api/clusters?consistency=stale': { body: { items: [{ metadata: { name: 'cabin' }, status: {} }] } },
    'GET /clusters/cabin/api/cluster': { body: { clusterId: 'm', appliedIndex: 7, peers: [] } },
    [`GET ${base}/api/security`]: { body: { ...locked, secretKey } },
    [`PUT ${base}/api/secrets/db`]: { body: {} },
  });
  await orion(['secret', 'set', 'db', '-f', '-', ...flags, '--peers', api.url], {}, {}, { input: 'hunter2' });
  const body = api.asked.at(-1)?.body ?? '';
  expect(body).not.toContain('hunter2');
  expect(openSecret('db', JSON.parse(body).sealed, keys).toString()).toBe('hunter2');
});

test.each([
  ['git.lan', 0, 'the CA\n'],
  ['git.example.org', 1, ''],
])(
  'cert authority waits for the CA only if the new route %s is about to get one',
  async (host, exitCode, stdout) => {
    const list = (...items: object[]) => ({ body: { items, resourceVersion: '9' } });
    const issued = { spec: { hosts: [host], issuer: 'local' }, status: { notAfter: day('2036-01-01') } };
    let looks = 0;
    const api = await apiWith({
      'GET /api/routes': list({ spec: { host, tls: 'auto' } }),
      get 'GET /api/certificates'() {
        looks += 1;
        return looks > 1 ? list(issued) : list();
      },
      get 'GET /api/security'() {
        return { body: { ...locked, localAuthorities: looks > 1 ? ['the CA'] : [] } };
      },
    });
    expect(await orion(['cert', 'authority', '--peers', api.url])).toMatchObject({ exitCode, stdout });
  },
);
