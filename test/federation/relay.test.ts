// A hub's requests to a member, and its handling of untrusted responses.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { hashOf } from '../../src/features/federation/invitation.ts';
import { keyHeader } from '../../src/features/federation/link.ts';
import type { Cluster } from '../../src/features/federation/schema.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { buildTestApi } from '../api/rig.ts';
import { setting } from '../cli/objects.ts';
import { linkTo } from './ends.ts';

const responseOf = (status: number, headers: readonly string[] = [], body = ''): string =>
  [`HTTP/1.1 ${status} X`, ...headers, `content-length: ${body.length}`, '', body].join('\r\n');

/** A hub whose member `cabin` responds to every request with `response`, and then closes the connection. */
async function startHub(response: string) {
  const received: string[] = [];
  const link = await linkTo((connection) =>
    connection.once('data', (data) => {
      received.push(String(data));
      connection.end(response);
    }),
  );
  const controlPlane = new FakeControlPlane();
  const status = { state: 'connected', since: '', keyHash: hashOf('key') } as const;
  const cabin: Cluster = { ...setting('cabin', ''), kind: 'Cluster', spec: {}, status };
  controlPlane.view.tableOf('cluster').rows.set('cabin', cabin);
  const { app } = buildTestApi({
    controlPlane,
    federation: {
      secret: () => undefined,
      memberLinks: async () => ({
        attach: (_member, socket) => socket.close(),
        openStream: (_member, caller) => link.openStream(caller),
      }),
    },
  });
  const origin = await app.listen({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => app.close());
  return { origin, api: `${origin}/clusters/cabin/api`, received, controlPlane };
}

async function statusOf(socket: WebSocket): Promise<number | undefined> {
  const event = await Promise.race([once(socket, 'upgrade'), once(socket, 'unexpected-response')]);
  socket.on('error', () => {}).terminate();
  return (event.at(-1) as IncomingMessage).statusCode;
}

test('no credential of the hub reaches the member', async () => {
  const { api, received } = await startHub(
    responseOf(101, ['connection: upgrade', 'upgrade: websocket', 'set-cookie: a=b']),
  );
  const headers = { authorization: 'Bearer private', cookie: 'a=private', 'orion-cookie-key': 'private' };
  await fetch(`${api}/services`, { headers });
  const socket = new WebSocket(`${api}/watch`, ['orion', 'ticket.private'], { headers });
  const [[upgrade]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'close')]);
  expect((upgrade as IncomingMessage).headers['set-cookie']).toBeUndefined();
  expect(socket.protocol).toBe('orion');
  expect(received).toHaveLength(2);
  expect(received.join()).not.toContain('private');
});

test('a request that the link does not carry stays on the hub', async () => {
  const { api, received } = await startHub(responseOf(200));
  expect((await fetch(`${api}/certificates/a`, { method: 'PUT', body: 'a key' })).status).toBe(403);
  expect(await statusOf(new WebSocket(`${api}/volumes/a/export`))).toBe(403);
  expect(received).toEqual([]);
});

test.each(['text/html', 'image/svg+xml', 'text/javascript', 'text/plain; a=b, text/html', ''])(
  'a response of type "%s" is inert, and sets nothing in the browser',
  async (type) => {
    const dropped = ['set-cookie', 'clear-site-data', 'refresh', 'location', 'access-control-allow-origin'];
    const { api } = await startHub(
      responseOf(
        200,
        [`content-type: ${type}`, 'etag: "1"', ...dropped.map((name) => `${name}: x`)],
        '<script>',
      ),
    );
    const { headers } = await fetch(`${api}/services`);
    expect(dropped.filter((name) => headers.has(name))).toEqual([]);
    expect(Object.fromEntries(headers)).toMatchObject({
      etag: '"1"',
      'content-type': 'application/octet-stream',
      'x-content-type-options': 'nosniff',
      'content-security-policy': "sandbox; default-src 'none'",
    });
  },
);

const unknownProblem = JSON.stringify({
  type: '',
  title: '',
  status: 409,
  detail: '',
  code: 'constructor',
  help: '',
});

test.each([
  ['nothing', '', [503, 504, 503]],
  ['garbage', 'garbage', [503, 504, 503]],
  ['a redirect', responseOf(307, ['location: /api/tokens']), [502, 504, 502]],
  ['401', responseOf(401), [502, 504, 502]],
  ['an unknown error code', responseOf(409, [], unknownProblem), [409, 409, 502]],
])(
  'the status of a read, a write and a WebSocket if the member sends %s',
  async (_what, response, statuses) => {
    const { api } = await startHub(response);
    const read = await fetch(`${api}/services`);
    const write = await fetch(`${api}/apply`, { method: 'POST', body: '{}' });
    expect([read.status, write.status, await statusOf(new WebSocket(`${api}/watch`))]).toEqual(statuses);
  },
);

test('a truncated response does not look complete', async () => {
  const { api } = await startHub(responseOf(200, [], 'complete').slice(0, -1));
  await expect(fetch(`${api}/services`).then((response) => response.text())).rejects.toThrow(TypeError);
});

test.each([
  ['cabin', 'key', 101],
  ['cabin', hashOf('key'), 403],
  ['other', 'key', 403],
])('a link of %s with the key "%s" gets %i', async (name, key, status) => {
  const { origin } = await startHub('');
  expect(
    await statusOf(new WebSocket(`${origin}/ws/clusters/${name}`, { headers: { [keyHeader]: key } })),
  ).toBe(status);
});

test.each([
  ['clusters', { name: 'barn' }, 'needs a secure cluster'],
  ['clusters', { name: 'barn', addresses: ['localhost'] }, 'expected HOST:PORT'],
  ['hubs', { token: 'eyJodWIi' }, 'Copy the whole line'],
  ['hubs', { token: 'a', allow: 'admin' }, '"path":"allow"'],
  [
    'clusters/cabin/enrol',
    { secret: 'a', keyHash: hashOf('a'), allow: 'readonly' },
    'The invitation was used',
  ],
])('POST /api/%s refuses %j without a log entry', async (path, body, reason) => {
  const { origin, controlPlane } = await startHub('');
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${origin}/api/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  expect(await response.text()).toContain(reason);
  expect(controlPlane.proposed).toEqual([]);
});

test('a check whose response is lost has no unknown outcome', async () => {
  const { api } = await startHub('');
  expect((await fetch(`${api}/updates/check`, { method: 'POST' })).status).toBe(503);
});
