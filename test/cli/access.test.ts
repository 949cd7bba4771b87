// Access tokens at the command line: what a user types, and what is kept.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { credentialsFor, keepCredentials } from '../../src/cli/connection/credentials.ts';
import type { Token } from '../../src/model/objects.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { FakeApi } from './fake-api.ts';
import { setting } from './objects.ts';
import { orion } from './terminal.ts';

const object: Token = {
  ...setting('ci', ''),
  status: {},
  kind: 'Token',
  spec: { role: 'developer', expiresAt: '2020-01-01T00:00:00.000Z' },
};

test('`token create` prints the token alone, so that a script can keep it', async () => {
  const api = await FakeApi.start({ 'POST /api/tokens': { status: 201, body: { token: 'a.b.c', object } } });
  const args = ['token', 'create', '--role', 'developer', '--name', 'ci', '--ttl', '30d'];
  const outcome = await orion(args, { ORION_PEERS: api.url });
  expect(outcome).toEqual({ exitCode: 0, stdout: 'a.b.c\n', stderr: '' });
  expect(api.asked.map(({ body }) => JSON.parse(body))).toEqual([
    { name: 'ci', role: 'developer', ttlSeconds: 2_592_000 },
  ]);
});

test.each([
  [['--role', 'root'], /--role .*of readonly, developer, admin, model, not "root"/],
  [['--role', 'admin', '--models', 'a'], 'need --role model'],
  [['--role', 'model', '--tokens-per-day', '0'], '--tokens-per-day is a whole number of 1 or more'],
  [['--role', 'admin', '--ttl', '3 weeks'], /--ttl .*duration.* 12h/],
  [['--role', 'admin', '--ttl', '999y'], 'up to 100y'],
])('`token create` refuses %j before it asks the cluster', async (options, message) => {
  const api = await FakeApi.start({});
  const outcome = await orion(['token', 'create', ...options], { ORION_PEERS: api.url });
  expect(outcome).toMatchObject({ exitCode: 2, stdout: '' });
  expect(outcome.stderr).toMatch(message);
  expect(api.asked).toEqual([]);
});

test('tokens are listed with role and end, and revoked by name', async () => {
  const api = await FakeApi.start({
    'GET /api/tokens': { body: { items: [object], resourceVersion: '7' } },
    'DELETE /api/tokens/ci': { status: 204, body: '' },
    'GET /api/whoami': { body: { name: 'ci', role: 'developer' } },
  });
  const env = { ORION_PEERS: api.url };
  const { stdout } = await orion(['token', 'ls'], env);
  expect(stdout).toMatch(/^NAME +ROLE +EXPIRES +AGE +MACHINE\nci +developer +2020-01-01 /);
  expect((await orion(['token', 'revoke', 'ci'], env)).stdout).toBe('token/ci revoked\n');
  expect((await orion(['whoami'], env)).stdout).toBe('ci (developer)\n');
});

test('credentials are kept by context, for their owner alone, and the environment takes precedence', async () => {
  const directory = await tempDirectory();
  const env = { XDG_CONFIG_HOME: directory };
  keepCredentials('home', { token: 't', ca: 'aa' }, env);
  keepCredentials('work', { token: 'w' }, env);
  keepCredentials('work', undefined, env);
  expect(statSync(join(directory, 'orion', 'credentials.json')).mode & 0o777).toBe(0o600);
  expect(credentialsFor('home', env)).toEqual({ token: 't', ca: 'aa' });
  expect(credentialsFor('work', env)).toEqual({});
  const claims = Buffer.from(JSON.stringify({ ca: 'bb' })).toString('base64url');
  expect(credentialsFor(undefined, { ...env, ORION_TOKEN: `h.${claims}.s` })).toEqual({
    token: `h.${claims}.s`,
    ca: 'bb',
  });
  const fingerprint = 'AB'.repeat(32);
  expect(credentialsFor('home', { ...env, ORION_CA: fingerprint }).ca).toBe(fingerprint.toLowerCase());
});

test('`login` wants a token of orion', async () => {
  const env = { XDG_CONFIG_HOME: await tempDirectory() };
  const outcome = await orion(['login', 'pi-1:6060'], env, {}, { input: 'hunter2\n' });
  expect(outcome).toMatchObject({ exitCode: 2, stdout: '' });
  expect(outcome.stderr).toContain('this is not an orion token');
});
