// Backpressure at the end of a tunnel.

import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { FrameSocket, writeTo } from '../../src/platform/tunnels/frame-socket.ts';

test('the frames of many small files wait with one listener, so Node prints no warning', async () => {
  const stream = new PassThrough({ highWaterMark: 1 });
  const waits = Array.from({ length: 100 }, () => writeTo(stream, Buffer.from('frame')));
  expect(stream.listenerCount('drain')).toBe(1);
  stream.resume();
  await Promise.all(waits.flatMap((wait) => wait ?? []));
  expect(stream.listenerCount('drain')).toBe(0);
});

test('what a source has delivered before its reset is still sent', async () => {
  const source = new PassThrough();
  const sent: Buffer[] = [];
  const unsent: (() => void)[] = [];
  const send = (frame: Buffer, done: () => void) => (sent.push(frame.subarray(1)), unsent.push(done));
  const socket = Object.assign(new EventEmitter(), { send });
  onTestFinished(() => void socket.emit('close'));
  const sending = new FrameSocket(socket as never, { onFrame() {}, onClose() {} }).sendAll('output', source);
  for (const text of ['first, ', 'last']) {
    source.write(text);
    await setImmediate();
  }
  source.destroy(new Error('ECONNRESET'));
  do await setImmediate();
  while (unsent.splice(0).map((done) => done()).length > 0);
  await sending;
  expect(Buffer.concat(sent).toString()).toBe('first, last');
});
