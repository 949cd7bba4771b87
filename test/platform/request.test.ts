// The one HTTP request, against servers that misbehave. Each test also waits until the request has closed its connection.

import { lookup } from 'node:dns';
import { getEventListeners, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import {
  connect,
  getDefaultAutoSelectFamilyAttemptTimeout,
  type LookupFunction,
  type Socket,
} from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, pipeline, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { addressOfUrl } from '../../src/lib/address.ts';
import { limits, proxyLimits } from '../../src/lib/limits.ts';
import {
  type Destination,
  request,
  type RequestOptions,
  requestStream,
  ResponseTooLarge,
  UnexpectedUpgrade,
} from '../../src/platform/net/request.ts';
import { transportLimits } from '../../src/server/transport/limits.ts';
import { serveRaw, upgrade } from './raw-server.ts';

const bytesMax = 1_000;
const ok = 'HTTP/1.1 200 OK\r\n';
const late = new Error('late');
const reset = expect.objectContaining({ code: 'ECONNRESET' });
const patient = (): RequestOptions => ({ signal: new AbortController().signal, bytesMax });

function* endless(): Generator<string> {
  yield `${ok}\r\n`;
  for (;;) yield 'x'.repeat(300);
}

/** `expire` lets the deadline of the request pass. */
type Server = (socket: Socket, expire: () => void) => unknown;

const stalling =
  (start: string): Server =>
  (socket, expire) =>
    socket.write(start, () => setTimeout(expire, 20));

const servers: readonly (readonly [string, Server, unknown])[] = [
  ['silence', (_socket, expire) => expire(), late],
  ['an upgrade', (socket) => socket.write(upgrade), new UnexpectedUpgrade()],
  ['a bare 101', (socket) => socket.write('HTTP/1.1 101 OK\r\n\r\n'), new UnexpectedUpgrade()],
  ['a reset', (socket) => socket.resetAndDestroy(), reset],
  [
    'another protocol',
    (socket) => socket.write('SSH-2.0\r\n'),
    expect.objectContaining({ code: 'HPE_INVALID_CONSTANT' }),
  ],
  ['an endless body', (socket) => pipeline(endless(), socket, () => {}), new ResponseTooLarge()],
  [
    'one byte too many',
    (socket) => socket.write(`${ok}content-length: ${bytesMax + 1}\r\n\r\n${'x'.repeat(bytesMax + 1)}`),
    new ResponseTooLarge(),
  ],
  [
    'a body at the limit',
    (socket) => socket.end(`${ok}\r\n${'x'.repeat(bytesMax)}`),
    `200 ${'x'.repeat(bytesMax)}`,
  ],
  ['a redirect', (socket) => socket.end('HTTP/1.1 302 Found\r\nlocation: /other\r\n\r\nmoved'), '302 moved'],
  ['a truncated body', (socket) => socket.end(`${ok}content-length: 9\r\n\r\nhalf`), reset],
  [
    'a malformed body',
    (socket) => socket.write(`${ok}transfer-encoding: chunked\r\n\r\nhalf`),
    expect.objectContaining({ code: 'HPE_INVALID_CHUNK_SIZE' }),
  ],
  ['a stalled body', stalling(`${ok}content-length: 9\r\n\r\nhalf`), late],
  ['a stalled body without a length', stalling(`${ok}\r\nhalf`), late],
];

async function buffered(to: Destination, options: RequestOptions): Promise<string> {
  const response = await request(to, options);
  return `${response.status} ${response.text}`;
}

async function streamed(to: Destination, options: RequestOptions): Promise<string> {
  const { status, body } = await requestStream(to, options);
  return `${status} ${await text(body)}`;
}

const byUrl = (url: string): Destination => ({ url, lookup });
const byConnection = (url: string): Destination => ({ connection: connect(addressOfUrl(url)), path: '/' });

describe.each([
  ['a buffered request to a URL', buffered, byUrl],
  ['a streamed request to a URL', streamed, byUrl],
  ['a streamed request over a connection', streamed, byConnection],
])('%s', (_name, send, locate) => {
  test.each(servers)('settles after %s', async (_what, server, expected) => {
    const deadline = new AbortController();
    const { signal } = deadline;
    const url = await serveRaw((socket) => server(socket, () => deadline.abort(late)));
    expect(await send(locate(url), { signal, bytesMax }).catch((error: unknown) => error)).toEqual(expected);
    await expect.poll(() => getEventListeners(signal, 'abort')).toEqual([]);
  });
});

test('the start of a body is kept only as far as the caller asks', async () => {
  const large = byUrl(await serveRaw((socket) => pipeline(endless(), socket, () => {})));
  const broken = byUrl(await serveRaw((socket) => socket.end(`${ok}content-length: 9\r\n\r\nhalf`)));
  expect((await request(large, { ...patient(), keepsStart: 'if-too-large' })).text).toHaveLength(bytesMax);
  await expect(request(broken, { ...patient(), keepsStart: 'if-too-large' })).rejects.toEqual(reset);
  expect((await request(broken, { ...patient(), keepsStart: 'always' })).text).toBe('half');
});

test.each(['', `${ok}\r\nhalf`])('a connection that is idle after %j fails', async (start) => {
  const url = await serveRaw((socket) => socket.write(start));
  await expect(request(byUrl(url), { ...patient(), idleMs: 50 })).rejects.toThrow(
    'no response within 0.05 s',
  );
});

test('an allowed upgrade hands over the connection with the bytes that follow', async () => {
  const url = await serveRaw((socket) => socket.end(`${upgrade}first`));
  const { status, body } = await requestStream(byConnection(url), { ...patient(), allowsUpgrade: true });
  expect([status, await text(body.socket)]).toEqual([101, 'first']);
});

test('a request that is never sent closes the connection that it was given', async () => {
  for (const options of [{ signal: AbortSignal.abort() }, { headers: { name: 'a\nb' } }]) {
    const connection = new PassThrough();
    await expect(request({ connection, path: '/' }, { ...patient(), ...options })).rejects.toThrow(
      /abort|Invalid/,
    );
    expect(connection.destroyed).toBe(true);
  }
});

test('a request fails with the stream that it sends', async () => {
  const body = new PassThrough();
  body.write('a part');
  const url = await serveRaw(() => body.destroy(late));
  await expect(request(byUrl(url), { ...patient(), method: 'PUT', body })).rejects.toBe(late);
});

test('a name is resolved by the given lookup, which the signal also ends', async () => {
  const deadline = new AbortController();
  const silent = vi.fn<LookupFunction>(() => queueMicrotask(() => deadline.abort(late)));
  const sent = request({ url: 'https://slow.test/', lookup: silent }, { signal: deadline.signal, bytesMax });
  await expect(sent).rejects.toBe(late);
  expect(silent.mock.calls[0]?.[0]).toBe('slow.test');
});

test('an address gets the time for a lost packet, and leaves the next one time to connect', () => {
  const attemptMs = getDefaultAutoSelectFamilyAttemptTimeout();
  expect(attemptMs).toBeGreaterThan(1_000);
  expect(attemptMs).toBeLessThan(Math.min(transportLimits.dialMs, proxyLimits.connectMs, limits.responseMs));
});

test('a Unix socket gets the path as it is, and a body with any method', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-request-'));
  const socketPath = join(directory, 'socket');
  const server = createServer((asked, response) => {
    void text(asked).then((body) => response.end(`${asked.method} ${asked.url} ${body}`));
  });
  await once(server.listen(socketPath), 'listening');
  onTestFinished(() => {
    server.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const send = (options: Partial<RequestOptions>): Promise<string> =>
    buffered({ socketPath, path: '/a/../b' }, { ...patient(), ...options });
  expect(await send({ method: 'DELETE', body: 'größe' })).toBe('200 DELETE /a/../b größe');
  expect(await send({ method: 'PUT', body: Readable.from(['a', 'b']) })).toBe('200 PUT /a/../b ab');
});
