// The client's core as a page in a browser runs it: bundled for browsers, with the globals of a page and none of Node's.

import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { build } from 'vite';
import { afterEach, expect, test } from 'vitest';
import type * as core from '../../src/client/client.ts';
import { answers, fakePeer, stopFakePeers } from './fake-peer.ts';

afterEach(stopFakePeers);

/** Of a page that came without TLS: `crypto.randomUUID` is missing there. */
const pageGlobals = {
  AbortController,
  AbortSignal,
  DOMException,
  Error,
  TextDecoder,
  URL,
  URLSearchParams,
  clearTimeout,
  crypto: { getRandomValues: crypto.getRandomValues.bind(crypto) },
  fetch,
  performance: { now: () => performance.now() },
  setTimeout: (callback: () => void, delayMs: number) => Number(setTimeout(callback, delayMs)),
};

async function coreInPage(): Promise<typeof core> {
  const entry = fileURLToPath(new URL('../../src/client/client.ts', import.meta.url));
  const output = await build({
    configFile: false,
    logLevel: 'silent',
    build: { write: false, minify: false, lib: { entry, formats: ['iife'], name: 'core' } },
  });
  const [bundle] = [output].flat();
  if (bundle === undefined || !('output' in bundle)) throw new Error('vite built nothing');
  const [{ code }] = bundle.output;
  return runInNewContext(`${code}; core`, { ...pageGlobals }) as typeof core;
}

test('the core of the client reads, writes and watches in a browser', async () => {
  const { OrionClient } = await coreInPage();
  const setting = { kind: 'Setting', metadata: { name: 'a' } };
  const peer = await fakePeer((seen, response) => {
    if (seen.method === 'PUT') return answers(200, setting)(seen, response);
    if (seen.url.startsWith('/api/settings')) {
      return answers(200, { items: [setting], resourceVersion: '7' })(seen, response);
    }
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    const change = { resourceVersion: '8', changes: [{ type: 'DELETED', object: setting }] };
    response.write(`event: change\ndata: ${JSON.stringify(change)}\n\n`); // the stream stays open
  });
  const client = new OrionClient({ peers: [peer.url] });

  expect(await client.putSetting('a', 'x')).toEqual(setting);
  expect(peer.seen[0]?.headers['idempotency-key']).toMatch(
    /^rv:7:[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
  );

  const updates: unknown[] = [];
  for await (const update of client.watch({ kinds: ['Setting'] })) {
    updates.push(update);
    if (update.type === 'CHANGE') break;
  }
  expect(updates).toEqual([
    { type: 'RESET', resourceVersion: '7', items: [setting] },
    { type: 'CHANGE', resourceVersion: '8', changes: [{ type: 'DELETED', object: setting }] },
  ]);
});

test('a refusal is the same error in a browser', async () => {
  const { OrionClient } = await coreInPage();
  const peer = await fakePeer(answers(404, { code: 'NOT_FOUND', status: 404, detail: 'no such service' }));
  const reading = new OrionClient({ peers: [peer.url] }).get('services', 'a');
  await expect(reading).rejects.toMatchObject({ name: 'OrionError', code: 'NOT_FOUND' });
});
