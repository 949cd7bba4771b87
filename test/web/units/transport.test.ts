// When the page leaves a peer, in virtual time.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { textOf } from '../../../src/lib/http.ts';
import { Transport } from '../../../web/session/transport.ts';

const [own, other] = ['https://own.test', 'https://other.test'] as const;

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('location', new URL(own));
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Opens a watch at a peer whose pings hang, while another peer responds at once. */
async function openWatch(): Promise<{ readonly send: () => void; readonly isLeft: () => boolean }> {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  let watch: AbortSignal | undefined;
  vi.stubGlobal('fetch', async (url: string, { signal }: { readonly signal: AbortSignal }) => {
    if (url === `${own}/livez`) return new Promise(() => {});
    if (url === `${other}/livez`) return new Response();
    watch = signal;
    return new Response(readable);
  });
  const transport = new Transport({
    peers: () => [own, other],
    ticket: () => undefined,
    onRefused: () => {},
  });
  const request = { path: '/api/watch', signal: new AbortController().signal };
  void textOf((await transport.stream({ target: own }, request)).body);
  const writer = writable.getWriter();
  return { send: () => void writer.write(new Uint8Array(1)), isLeft: () => watch?.aborted === true };
}

test('the page stays with a peer that sends data, and leaves a silent one before its data is stale', async () => {
  const { send, isLeft } = await openWatch();
  for (const gapMs of [1_000, 1_000, 1_600, 1_000]) {
    await vi.advanceTimersByTimeAsync(gapMs);
    send();
  }
  expect(isLeft()).toBe(false);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(isLeft()).toBe(true);
});
