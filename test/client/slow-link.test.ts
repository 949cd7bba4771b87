// The client on a slow link, in virtual time.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { OrionClient } from '../../src/client/client.ts';
import { Latency } from '../../src/client/latency.ts';
import { pause } from '../../src/client/pause.ts';
import type { WatchUpdate } from '../../src/client/watch.ts';
import type { Http } from '../../src/lib/http.ts';
import { objectKinds } from '../../src/model/kinds.ts';

const peers = ['http://peer.test'];
const snapshot = JSON.stringify({ items: [], resourceVersion: '7' });
const bookmark = 'event: bookmark\ndata: {"resourceVersion":"8"}\n\n';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

async function delay(ms: number, signal: AbortSignal): Promise<void> {
  await pause(ms, signal);
  signal.throwIfAborted();
}

/** `byteMs` returns how long the next byte of a snapshot takes. */
function link(roundTripMs: number, byteMs = (): number => 0): Http {
  async function* bodyOf(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for (const piece of path.startsWith('/api/watch') ? [bookmark] : snapshot) {
      await delay(byteMs(), signal);
      yield Buffer.from(piece);
    }
  }
  return {
    async text(_peer, { signal }) {
      await delay(roundTripMs, signal);
      return { status: 200, body: JSON.stringify({ clusterId: 'c', appliedIndex: 7, peers: [] }) };
    },
    async stream(_peer, { path, signal }) {
      await delay(roundTripMs, signal);
      return { status: 200, body: bodyOf(path, signal) };
    },
  };
}

async function firstUpdates(http: Http): Promise<readonly (WatchUpdate['type'] | undefined)[]> {
  const watch = new OrionClient({ peers }, http).watch({ kinds: objectKinds, stats: true });
  const types: (WatchUpdate['type'] | undefined)[] = [];
  for (const next of [watch.next(), watch.next()]) void next.then(({ value }) => types.push(value?.type));
  await vi.advanceTimersByTimeAsync(120_000);
  return types;
}

test.each([1_200, 3_500, 6_000])('a watch starts although each response takes %i ms', async (ms) => {
  expect(await firstUpdates(link(ms))).toEqual(['RESET', 'BOOKMARK']);
});

test('a snapshot takes as long as it needs, and is requested again if it stalls', async () => {
  const stalls = [3_600_000];
  expect(await firstUpdates(link(0, () => stalls.pop() ?? 1_000))).toEqual(['RESET', 'BOOKMARK']);
});

test('a timeout of the caller is not extended', async () => {
  const request = new OrionClient({ peers, timeoutMs: 1_000 }, link(1_200)).cluster();
  const [result] = await Promise.allSettled([request, vi.runAllTimersAsync()]);
  expect(result).toMatchObject({ reason: { code: 'UNREACHABLE' } });
});

test('timeouts are bounded, and shrink again when the link is fast', () => {
  const latency = new Latency();
  latency.record(performance.now() - 3_600_000);
  expect(latency.slackMs).toBe(7_000);
  for (let i = 0; i < 20; i += 1) latency.record(performance.now());
  expect(latency.slackMs).toBeLessThan(50);
});
