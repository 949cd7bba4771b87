// Callers that a locked cluster refuses, on each way in: requests, watches, sessions of agents, and renewals. The raft port is in
// test/transport/encryption.test.ts, tokens to join are in test/security/joining.test.ts.

import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Security } from '../../src/lib/endpoint.ts';
import { nodeHttp } from '../../src/platform/net/node-http.ts';
import { openWebSocket } from '../../src/platform/net/peer-sockets.ts';
import { clusterKeysOf } from '../../src/platform/pki/cluster-keys.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { AccessTokens } from '../../src/server/security/tokens.ts';
import { testCluster } from '../security/test-cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

interface Caller {
  readonly security: Security;
  readonly token?: string;
}

/** What each way in answers. */
async function answersTo(api: string, { security, token }: Caller): Promise<readonly number[]> {
  const ask = async (method: string, path: string, body?: object): Promise<number> => {
    const { status } = await nodeHttp.text(
      { target: api, security, token },
      {
        method,
        path,
        headers: { 'content-type': 'application/json', 'orion-caller': 'admin somebody' },
        ...(body !== undefined && { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(30_000),
      },
    );
    return status;
  };
  const open = (path: string): Promise<number> =>
    new Promise((resolve) => {
      const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
      const socket = openWebSocket({ target: api, security }, path, { lookup, headers });
      socket.on('unexpected-response', (_request, response) => {
        resolve(response.statusCode ?? 0);
        socket.terminate();
      });
      socket.on('error', () => {});
      socket.on('open', () => {
        resolve(101);
        socket.terminate();
      });
    });
  return Promise.all([
    ask('GET', '/api/services'),
    ask('PUT', '/api/settings/motd', { data: 'hello' }),
    ask('POST', '/api/invites', {}),
    ask('POST', '/api/certificates/renew', { addresses: [] }),
    open('/api/watch'),
    open('/ws'),
  ]);
}

test('strangers, machines of other clusters and worthless tokens are refused on every way in', async () => {
  const { cluster, signer } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  const [peer] = cluster.peers;
  const api = peer?.api ?? '';
  const [token, revoked] = await Promise.all(['ann', 'bob'].map((name) => tokenFor(cluster, name)));
  await new OrionClient({ peers: [api], ca: signer.certificate, token }).delete('tokens', 'bob');

  const authorities = [signer.certificate];
  const nobody = { authorities };
  const machineOf = async (domain?: string): Promise<Caller> => {
    const elsewhere = await testCluster(domain);
    const credentials = await elsewhere.credentialsOf({ role: 'peer', name: peer?.id ?? '' });
    return { security: { ...credentials, authorities } };
  };
  const agent = new CredentialFile(cluster.agents[0]?.dataDir ?? '').current;
  const [head = '', claims = '', signature = ''] = token?.split('.') ?? [];
  const unsigned = Buffer.from('{"alg":"none"}').toString('base64url');
  const said = Buffer.from(claims, 'base64url').toString();
  const altered = Buffer.from(said.replace('ann', 'eve')).toString('base64url');
  const { jti: uid } = JSON.parse(said) as { readonly jti: string };
  const foreign = await new AccessTokens(() => [
    { ...clusterKeysOf(randomBytes(32)).token, generation: 1 },
  ]).sign({ name: 'ann', uid, role: 'admin', expiresMs: undefined }, undefined);
  const withToken = (text = ''): Caller => ({ security: nobody, token: text });
  const callers: Readonly<Record<string, Caller>> = {
    'no certificate': { security: nobody },
    'another cluster': await machineOf(),
    'an authority of the same name': await machineOf(signer.domain),
    'an altered token': withToken(`${head}.${altered}.${signature}`),
    'an unsigned token': withToken(`${unsigned}.${claims}.`),
    'a foreign token': withToken(foreign),
    'a revoked token': withToken(revoked),
  };
  const answers = await Promise.all(
    Object.entries(callers).map(async ([name, caller]) => [name, await answersTo(api, caller)] as const),
  );
  const refused = [401, 401, 401, 403, 401, 401];
  expect(Object.fromEntries(answers)).toEqual(
    Object.fromEntries(Object.keys(callers).map((name) => [name, refused])),
  );
  // An agent has its session and its renewals, and a token does what its role may.
  expect(await answersTo(api, { security: agent ?? nobody })).toEqual([403, 403, 403, 200, 403, 101]);
  expect(await answersTo(api, withToken(token))).toEqual([200, 201, 201, 403, 101, 403]);
});
