// The progress of `orion cp`, `orion exec` and downloads. The timers are fake.

import { Socket } from 'node:net';
import { PassThrough, Writable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TransferProgress } from '../../src/cli/output/transfer-progress.ts';

const erase = '\u001b[1A\u001b[J';

function start({ isTTY = true, output }: { readonly isTTY?: boolean; readonly output?: Writable } = {}) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  let screen = '';
  const stderr = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      screen += String(chunk);
      done();
    },
  });
  const progress = new TransferProgress('copying', Object.assign(stderr, { isTTY }), output);
  onTestFinished(() => {
    progress.stop();
    vi.useRealTimers();
  });
  const data = progress.count(new PassThrough());
  data.write(Buffer.alloc(500));
  data.read();
  /** What is written to the terminal in that time. */
  async function shownIn(ms: number): Promise<string> {
    vi.advanceTimersByTime(ms);
    await vi.dynamicImportSettled();
    const shown = screen;
    screen = '';
    return shown;
  }
  return { progress, shownIn };
}

test('a transfer shows its progress after two seconds, and leaves nothing behind', async () => {
  const { progress, shownIn } = start();
  progress.totalBytes = 1_000;
  expect(await shownIn(1_999)).toBe('');
  expect(await shownIn(1)).toBe('copying, 500B of 1000B (50 %)\n');
  progress.stop();
  expect(await shownIn(1_000)).toBe(erase);
});

test('it makes way for the output of a program, until that ends a line', async () => {
  const { progress, shownIn } = start();
  const output = new PassThrough();
  progress.makeWayFor(output);
  await shownIn(2_000);
  output.write('Password: ');
  output.read();
  expect(await shownIn(250)).toBe(erase);
  output.write('\n');
  output.read();
  expect(await shownIn(250)).toBe('copying, 500B\n');
});

test.each([{ isTTY: false }, { output: new Socket() }])(
  'there is none in a file, or beside a pipe (%#)',
  async (options) => {
    expect(await start(options).shownIn(10_000)).toBe('');
  },
);
