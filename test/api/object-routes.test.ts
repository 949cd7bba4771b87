// The busiest routes (reading one object, putting a setting) over real connections: guards, limits, draining and metrics.

import * as fc from 'fast-check';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Token } from '../../src/model/objects.ts';
import type { ApiOptions } from '../../src/server/api/api.ts';
import type { CallerFacts } from '../../src/server/api/callers.ts';
import type { ServingLimits } from '../../src/server/api/limits.ts';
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

/** A server with one setting and two tokens, which records the requests that its metrics count. */
async function watched(bounds: Partial<ServingLimits> = {}, more: Partial<ApiOptions> = {}) {
  const counted: string[] = [];
  const metrics: ApiOptions['metrics'] = {
    contentType: '',
    text: async () => '',
    onRequest: ({ method, route, status }) => counted.push(`${method} ${route} ${status}`),
  };
  const served = await serve(bounds, { metrics, ...more });
  served.peer.write({ after: settingRow('motd', 'hello', 2) });
  for (const role of ['readonly', 'admin'] as const) {
    const token: Token = { ...settingRow(role, '', 1), kind: 'Token', spec: { role }, status: {} };
    served.peer.view.tableOf('token').rows.set(role, token);
  }
  return { ...served, counted };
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

const cases: Record<string, Case> = {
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

test.each(Object.entries(cases))(
  '%s gets its status, and is proposed only if accepted',
  async (_name, one) => {
    const served = await watched({}, one.access === undefined ? {} : { access: one.access });
    one.prepare?.(served);
    expect((await new Client(served.port).send(one.request).answer()).status).toBe(one.status);
    const isRefused = one.status >= 400 && one.status < 500;
    expect(served.peer.proposed).toHaveLength(one.request.startsWith('PUT') && !isRefused ? 1 : 0);
  },
);

test('metrics count accepted and refused requests under their route', async () => {
  const { port, counted } = await watched({}, { access: locked });
  const client = new Client(port);
  await client.send(put('a', data, 'Authorization: Bearer admin')).answer();
  await client.send(get('settings/motd', 'Authorization: Bearer readonly')).answer();
  await client.send(put('a', data)).answer();
  await expect
    .poll(() => counted)
    .toEqual(['PUT /api/settings/:name 201', 'GET /api/settings/:name 200', 'PUT /api/settings/:name 401']);
});

test('writes with the same Idempotency-Key are one operation, on any connection', async () => {
  const { port, peer } = await watched();
  for (const key of ['k', 'k', 'other'])
    await new Client(port).send(put('a', data, `Idempotency-Key: ${key}`)).answer();
  const [first, repeated, other] = peer.origins.map(({ operation }) => operation);
  expect(repeated).toBe(first);
  expect(other).not.toBe(first);
});

test('pipelined requests are answered in order, however they are split into packets', async () => {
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

test('responses keep their order when a later write commits first', async () => {
  const served = await watched();
  const { client, commit } = await waitingWrite(served);
  client.send(put('b', data));
  while (served.peer.proposed.length < 2) await turn();
  commit();
  const names = [await client.answer(), await client.answer()].map(
    ({ body }) => JSON.parse(body).metadata.name,
  );
  expect(names).toEqual(['a', 'b']);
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
  const { port } = await watched({ requestsPerSecond: 0, requestsBurst: 1 });
  const client = new Client(port);
  expect((await client.send(get('settings/motd')).answer()).status).toBe(200);
  expect((await client.send(get('settings/motd')).answer()).code).toBe('RATE_LIMITED');
});

test('a client that sends nothing hears 408, and one that breaks off its body 400', async () => {
  const { port } = await watched({ headerReadMs: 50, requestReadMs: 50, slowLookMs: 10 });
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

test('a client that pipelines requests without reading the responses is not read from', async () => {
  const { port, peer, api } = await watched({ responseStallMs: 600_000 });
  peer.write({ after: settingRow('large', 'x'.repeat(16_000_000), 3) });
  const client = new Client(port).send(get('settings/large'));
  client.socket.removeAllListeners('data').pause();
  await once(client.socket, 'readable');
  client.send(get('settings/large')); // Node stops reading once a queued response exceeds the socket's buffer
  await once(api.app.server, 'request');
  client.send(put('a', data));
  await new Client(port).send(get('settings/motd')).answer();
  expect(peer.proposed).toEqual([]);
  client.socket.resume();
  while (peer.proposed.length === 0) await turn();
});

test('a client that takes nothing of its answer is cut off', async () => {
  const { port, peer, api } = await watched({ responseStallMs: 50, keepAliveMs: 600_000 });
  peer.write({ after: settingRow('large', 'x'.repeat(32_000_000), 3) });
  const accepted = once(api.app.server, 'connection');
  new Client(port).send(get('settings/large')).socket.pause();
  const [socket] = await accepted;
  await once(socket, 'close');
  expect(socket.destroyed).toBe(true);
});
