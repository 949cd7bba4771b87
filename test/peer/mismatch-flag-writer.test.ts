// That a state differs is written down, also when the disk has no room at first.

import { expect, test } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { MismatchFlagWriter } from '../../src/server/peer/mismatch-flag-writer.ts';
import { FakeClock } from '../lib/fake-clock.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function setUp() {
  const clock = new FakeClock();
  const asked: boolean[] = [];
  const fatal: unknown[] = [];
  const reported: string[] = [];
  const disk = {
    failure: undefined as OrionError | undefined,
    isSlow: undefined as Promise<void> | undefined,
  };
  const writer = new MismatchFlagWriter({
    clock,
    mismatchFlag: {
      set: async (isSet) => {
        asked.push(isSet);
        await disk.isSlow;
        if (disk.failure !== undefined) throw disk.failure;
      },
    },
    logger: (_fields, message) => reported.push(message),
    onFatal: (error) => fatal.push(error),
  });
  return { clock, writer, asked, fatal, reported, disk };
}

test('a full disk is tried again until it has room', async () => {
  const { clock, writer, asked, fatal, reported, disk } = setUp();
  disk.failure = new OrionError('DISK_FULL', 'no room');
  writer.write(true);
  await turn();
  clock.advance(limits.flushRetryMs);
  await turn();
  expect([asked, reported.length]).toEqual([[true, true], 2]);
  disk.failure = undefined;
  clock.advance(limits.flushRetryMs);
  await turn();
  clock.advance(limits.flushRetryMs * 5);
  await turn();
  expect([asked, reported.length, fatal]).toEqual([[true, true, true], 2, []]);
});

test('what is over meanwhile is not written, and only the newest of several is', async () => {
  const { clock, writer, asked, disk } = setUp();
  disk.failure = new OrionError('DISK_FULL', 'no room');
  writer.write(true);
  await turn();
  disk.failure = undefined;
  writer.write(false);
  await turn();
  clock.advance(limits.flushRetryMs * 2);
  await turn();
  expect(asked).toEqual([true, false]);
  let goOn = (): void => {};
  disk.isSlow = new Promise((resolve) => (goOn = resolve));
  for (const differs of [true, false, true]) writer.write(differs);
  goOn();
  await turn();
  expect(asked).toEqual([true, false, true, true]);
});

test('any other failure of the disk ends the peer, and a peer that stops tries no more', async () => {
  const failing = setUp();
  failing.disk.failure = new OrionError('DISK_FAILED', 'gone');
  failing.writer.write(true);
  await turn();
  expect(failing.fatal).toMatchObject([{ code: 'DISK_FAILED' }]);
  const stopping = setUp();
  stopping.disk.failure = new OrionError('DISK_FULL', 'no room');
  stopping.writer.write(true);
  await turn();
  stopping.writer.stop();
  stopping.clock.advance(limits.flushRetryMs * 2);
  await turn();
  expect(stopping.asked).toEqual([true]);
});
