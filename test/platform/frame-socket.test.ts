// Backpressure at the end of a tunnel.

import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { writeTo } from '../../src/platform/tunnels/frame-socket.ts';

test('the frames of many small files wait with one listener, so Node prints no warning', async () => {
  const stream = new PassThrough({ highWaterMark: 1 });
  const waits = Array.from({ length: 100 }, () => writeTo(stream, Buffer.from('frame')));
  expect(stream.listenerCount('drain')).toBe(1);
  stream.resume();
  await Promise.all(waits.flatMap((wait) => wait ?? []));
  expect(stream.listenerCount('drain')).toBe(0);
});
