// The client's transport in Node.

import { getEventListeners, once } from 'node:events';
import { afterEach, expect, test } from 'vitest';
import { nodeHttp } from '../../src/platform/net/node-http.ts';
import { fakePeer, stopFakePeers } from './fake-peer.ts';

afterEach(stopFakePeers);

const get = (target: string, signal = new AbortController().signal): ReturnType<typeof nodeHttp.text> =>
  nodeHttp.text({ target, token: 'secret' }, { path: '/', signal });

test('plain requests share a connection, carry no token, and leave no listener on their signal', async () => {
  const { url, seen } = await fakePeer((_, response) => response.end(String(response.socket?.remotePort)));
  const { signal } = new AbortController();
  expect(await get(url, signal)).toEqual(await get(url, signal));
  expect(seen[0]?.headers).not.toHaveProperty('authorization');
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('a character may span chunks', async () => {
  const { url } = await fakePeer((_, response) => {
    for (const byte of Buffer.from('größe')) response.write(Buffer.of(byte));
    response.end();
  });
  expect(await get(url)).toEqual({ status: 200, body: 'größe' });
});

test('an address without a scheme is an error', async () => {
  await expect(get('pi-1:6060')).rejects.toThrow('must start with http://');
});

test('a truncated response is an error', async () => {
  const { url } = await fakePeer((_, response) => response.write('half', () => response.destroy()));
  await expect(get(url)).rejects.toMatchObject({ code: 'ECONNRESET' });
});

test('an abort closes the connection, and rejects with its reason', async () => {
  const stop = new AbortController();
  let closed: Promise<unknown> | undefined;
  const { url, seen } = await fakePeer((_, response) => {
    closed = once(response, 'close');
    response.write('half', () => stop.abort(new Error('enough')));
  });
  await expect(get(url, stop.signal)).rejects.toThrow('enough');
  await closed;
  await expect(get(url, stop.signal)).rejects.toThrow('enough');
  expect(seen).toHaveLength(1);
});
