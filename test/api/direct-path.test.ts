// The direct path: a client cannot tell it from Node's server, and it has the same bounds.

import * as fc from 'fast-check';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ServingLimits } from '../../src/lib/limits.ts';
import type { Token } from '../../src/model/objects.ts';
import type { ApiOptions } from '../../src/server/api/api.ts';
import type { CallerFacts } from '../../src/server/api/callers.ts';
import { plainRequestIn } from '../../src/server/api/direct/plain-request.ts';
import { settingRow } from './fake-rows.ts';
import { Client, serve, type Served } from './served.ts';

const lines = (headers: readonly string[]): string => headers.map((line) => `${line}\r\n`).join('');
const get = (path: string, ...headers: string[]): string =>
  `GET /api/${path} HTTP/1.1\r\nHost: localhost\r\n${lines(headers)}\r\n`;
function put(name: string, body: string, ...headers: string[]): string {
  const own = ['Content-Type: application/json', `Content-Length: ${Buffer.byteLength(body)}`, ...headers];
  return `PUT /api/settings/${name} HTTP/1.1\r\nHost: localhost\r\n${lines(own)}\r\n${body}`;
}
const data = '{"data":"x"}';

/** Counts the requests that reach Node's server. A pause of this machine moves no connection there. */
async function watched(bounds: Partial<ServingLimits> = {}, more: Partial<ApiOptions> = {}) {
  const counted: string[] = [];
  const metrics: ApiOptions['metrics'] = {
    contentType: '',
    text: async () => '',
    onRequest: ({ method, route, status }) => counted.push(`${method} ${route} ${status}`),
  };
  const served = await serve({ directWaitMs: 600_000, ...bounds }, { metrics, ...more });
  const seen = { byNode: 0 };
  served.api.app.server.on('request', () => (seen.byNode += 1));
  served.peer.write({ after: settingRow('motd', 'hello', 2) });
  for (const role of ['readonly', 'admin'] as const) {
    const token: Token = { ...settingRow(role, '', 1), kind: 'Token', spec: { role } };
    served.peer.view.tableOf('token').rows.set(role, token);
  }
  return { ...served, seen, counted };
}

const locked: CallerFacts = {
  isLocked: () => true,
  verifyToken: async (name) => ({ name, uid: settingRow(name, '', 1).metadata.uid }),
  machineOf: () => undefined,
  tokenSigner: () => undefined,
};

interface Case {
  readonly request: string;
  readonly status: number;
  readonly access?: CallerFacts;
  readonly prepare?: (served: Served) => unknown;
}

const direct: Record<string, Case> = {
  'a new setting': { request: put('a', data, 'User-Agent: curl/8', 'Accept: */*'), status: 201 },
  'a keyed write': { request: put('motd', data, 'Idempotency-Key: rv:1:k', 'If-Match: "2"'), status: 200 },
  'a body with a byte-order mark': { request: put('a', `\ufeff${data}`), status: 201 },
  'broken JSON': { request: put('a', '{"data":'), status: 400 },
  'an unknown key': { request: put('a', '{"data":"","more":1}'), status: 422 },
  'an invalid name': { request: put('A_', data), status: 422 },
  'an unknown query': { request: put('a?x=1', data), status: 400 },
  'a busy peer': { request: put('a', data), status: 503, prepare: ({ peer }) => peer.failures.push('BUSY') },
  'an unknown outcome': {
    request: put('a', data, 'Idempotency-Key: k'),
    status: 504,
    prepare: ({ peer }) => peer.failures.push('OUTCOME_UNKNOWN'),
  },
  'a read': { request: get('settings/motd', 'Connection: keep-alive'), status: 200 },
  'a stale read': { request: get('services/hello?consistency=stale'), status: 200 },
  'a known version': { request: get('settings/motd', 'If-None-Match: "2"'), status: 304 },
  'an absent object': { request: get('nodes/none'), status: 404 },
  'no token': { request: put('a', data), status: 401, access: locked },
  'a role that may not write': {
    request: put('a', data, 'Authorization: Bearer readonly'),
    status: 403,
    access: locked,
  },
  'a role that sees no values': {
    request: get('settings/motd', 'Authorization: Bearer readonly'),
    status: 200,
    access: locked,
  },
  'a role that may write': {
    request: put('a', data, 'Authorization: Bearer admin'),
    status: 201,
    access: locked,
  },
};

const declined: Record<string, Case> = {
  'a foreign host': { request: get('settings/motd').replace('localhost', 'example.org'), status: 403 },
  'a foreign page': { request: put('a', data, 'Origin: http://example.org'), status: 403 },
  'two hosts': { request: get('settings/motd', 'host: localhost'), status: 400 },
  'two lengths': { request: put('a', data, 'Content-Length: 3'), status: 400 },
  'a length and chunks': { request: put('a', data, 'Transfer-Encoding: chunked'), status: 400 },
  'an escape in the name': { request: get('settings/mot%64'), status: 200 },
  YAML: { request: put('a', 'data: x').replace('/json', '/yaml'), status: 201 },
  'a large body': { request: put('a', JSON.stringify({ data: 'x'.repeat(200_000) })), status: 201 },
  'another route': { request: get('nothing/here'), status: 404 },
  'a last request': { request: get('settings/motd', 'Connection: close'), status: 200 },
};

/** All that a client hears, the state is asked, and the metrics count. */
async function outcomeOf({ request, access, prepare }: Case, path: 'direct' | 'node') {
  const served = await watched({}, access === undefined ? {} : { access });
  const { port, peer, seen, counted } = served;
  prepare?.(served);
  const client = new Client(port);
  if (path === 'node') await client.get('/livez').answer();
  const { status, head, body } = await client.send(request).answer();
  const isKeyed = request.includes('Idempotency-Key');
  return {
    heard: { status, head: head.replace(/(?<=date: )\w{3}, .* gmt/, ''), body },
    proposed: peer.proposed,
    origins: peer.origins.map((origin) => (isKeyed ? origin : { ...origin, operation: 'random' })),
    barriers: peer.barriers,
    counted: counted.filter((line) => !line.includes('/livez')),
    byNode: seen.byNode,
  };
}

test.each(Object.entries(direct))('%s is answered alike on both paths', async (_name, one) => {
  const outcome = await outcomeOf(one, 'direct');
  expect(outcome).toEqual({ ...(await outcomeOf(one, 'node')), byNode: 0 });
  expect(outcome.heard.status).toBe(one.status);
});

test.each(Object.entries(declined))("%s is left to Node's server", async (_name, one) => {
  const outcome = await outcomeOf(one, 'direct');
  const ofNode = await outcomeOf(one, 'node');
  expect(outcome).toEqual({ ...ofNode, byNode: ofNode.byNode - 1 });
  expect(outcome.heard.status).toBe(one.status);
});

test("whatever byte of a plain request is changed, Node's parser reads the same as this one, or this one declines", async () => {
  const { port, api } = await watched();
  const text = put('a?x=1', data, 'Idempotency-Key: k', 'Connection: keep-alive');
  const byte = fc.oneof(fc.nat(255), fc.constantFrom(...Buffer.from('\r\n\t :0;')));
  let compared = 0;
  await fc.assert(
    fc.asyncProperty(fc.nat(text.length - data.length), byte, fc.boolean(), async (at, value, inserts) => {
      const rest = text.slice(inserts ? at : at + 1);
      const bytes = Buffer.from(text.slice(0, at) + String.fromCharCode(value) + rest, 'latin1');
      const plain = plainRequestIn(bytes, 1_000);
      if (typeof plain !== 'object') return;
      const client = new Client(port);
      await client.get('/livez').answer();
      client.socket.write(bytes);
      const [{ method, url, headers }] = await once(api.app.server, 'request');
      expect({ method, url, headers }).toEqual({
        method: plain.method,
        url: plain.url,
        headers: plain.headers,
      });
      expect(bytes.length - plain.bodyAt).toBe(Number(headers['content-length']));
      client.socket.destroy();
      compared += 1;
    }),
    { numRuns: 1_000 },
  );
  expect(compared).toBeGreaterThan(0);
});

test('requests are answered in order however they are cut into pieces, across the change of path', async () => {
  const { port, peer } = await watched();
  const requests = [put('a', data), get('settings/motd'), put('b', data), get('none'), put('c', data)];
  const text = requests.join('');
  const ends = requests.map((_, at) => requests.slice(0, at + 1).join('').length);
  const cut = fc.oneof(
    fc.nat(text.length),
    fc.constantFrom(...ends, ...ends.map((end) => end - data.length)),
  );
  await fc.assert(
    fc.asyncProperty(fc.array(cut), async (cuts) => {
      const client = new Client(port);
      await once(client.socket.setNoDelay(), 'connect');
      let from = 0;
      for (const to of [...cuts.toSorted((a, b) => a - b), text.length]) {
        client.send(text.slice(from, to));
        from = to;
        await turn();
        await turn();
      }
      const names = [];
      for (const _ of requests) names.push(JSON.parse((await client.answer()).body).metadata?.name);
      expect(names).toEqual(['a', 'motd', 'b', undefined, 'c']);
      expect(peer.proposed.splice(0)).toHaveLength(3);
      client.socket.destroy();
    }),
  );
});

/** A write that is proposed and waits for its commit. */
async function waitingWrite({ port, peer }: Served): Promise<{ client: Client; commit: () => void }> {
  let commit = (): void => {};
  peer.failures.push(new Promise<void>((resolve) => (commit = resolve)));
  const client = new Client(port).send(put('a', data));
  while (peer.proposed.length === 0) await turn();
  return { client, commit };
}

test('a request that comes while one is served waits for it, and a closed side hears both answers', async () => {
  const served = await watched();
  const { client, commit } = await waitingWrite(served);
  client.socket.end(put('b', data));
  await new Client(served.port).send(get('settings/motd')).answer();
  expect(served.peer.proposed).toHaveLength(1);
  commit();
  expect([(await client.answer()).status, (await client.answer()).status]).toEqual([201, 201]);
  await client.until(() => client.ended);
  expect(served.seen.byNode).toBe(0);
});

test('a peer that stops answers the write that it has, and refuses the next one', async () => {
  const served = await watched();
  const { client, commit } = await waitingWrite(served);
  let isDrained = false;
  const drained = served.api.drain().then(() => (isDrained = true));
  expect((await new Client(served.port).send(put('b', data)).answer()).code).toBe('NO_LEADER');
  expect(isDrained).toBe(false);
  commit();
  await drained;
  expect((await client.answer()).status).toBe(201);
  await served.api.app.close();
  await client.until(() => client.ended);
});

test('a client that asks too often hears 429', async () => {
  const { port, seen } = await watched({ requestsPerSecond: 0, requestsBurst: 1 });
  const client = new Client(port);
  expect((await client.send(get('settings/motd')).answer()).status).toBe(200);
  expect((await client.send(get('settings/motd')).answer()).code).toBe('RATE_LIMITED');
  expect(seen.byNode).toBe(0);
});

test('a client that sends nothing hears 408, and one that breaks off its body 400', async () => {
  const { port } = await watched({ directWaitMs: 10, headerReadMs: 50, requestReadMs: 50, slowLookMs: 10 });
  expect((await new Client(port).answer()).code).toBe('TIMEOUT');
  const client = new Client((await watched()).port);
  client.socket.end(put('a', data).slice(0, -1));
  expect((await client.answer()).code).toBe('MALFORMED');
});

test('an idle connection is closed', async () => {
  const client = new Client((await watched({ responseStallMs: 200, keepAliveMs: 300 })).port);
  expect((await client.send(get('settings/motd')).answer()).status).toBe(200);
  await client.until(() => client.ended);
});

test('no request is served while a reply waits for its client', async () => {
  const { port, peer } = await watched({ responseStallMs: 600_000 });
  peer.write({ after: settingRow('large', 'x'.repeat(16_000_000), 3) });
  const client = new Client(port).send(get('settings/large'));
  client.socket.removeAllListeners('data').pause();
  await once(client.socket, 'readable');
  client.send(put('a', data));
  await new Client(port).send(get('settings/motd')).answer();
  expect(peer.proposed).toEqual([]);
  client.socket.resume();
  while (peer.proposed.length === 0) await turn();
});

test('a client that takes nothing of its answer is cut off', async () => {
  const { port, peer, api, seen } = await watched({ responseStallMs: 50, keepAliveMs: 600_000 });
  peer.write({ after: settingRow('large', 'x'.repeat(32_000_000), 3) });
  const accepted = once(api.app.server, 'connection');
  new Client(port).send(get('settings/large')).socket.pause();
  await once((await accepted)[0], 'close');
  expect(seen.byNode).toBe(0);
});
