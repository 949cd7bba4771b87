// The process's own log, when it cannot be written.

import { spawnSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import { LogWriter, writeTo } from '../../src/platform/logging/log-writer.ts';

const describeLoss = (count: number, reason: string): string => `lost ${count} ${reason}\n`;

/** A file on a disk with `room` bytes left, or with an error of its own. */
class Disk {
  text = '';
  room = Infinity;
  code = 'ENOSPC';

  readonly write = (bytes: Uint8Array): number => {
    const taken = Math.min(bytes.length, this.room);
    if (taken === 0) throw Object.assign(new Error(this.code), { code: this.code });
    this.text += Buffer.from(bytes.subarray(0, taken)).toString();
    this.room -= taken;
    return taken;
  };
}

test.each(['ENOSPC', 'EPIPE', 'EAGAIN', 'EIO'])(
  'after %s lines wait, then are dropped and counted, and the count stands where they are missing',
  (code) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const disk = new Disk();
    disk.code = code;
    const writer = new LogWriter({ write: disk.write, describeLoss });
    disk.room = 10;
    writer.write('first line\n'); // torn: its end has no room
    const line = `${'x'.repeat(999)}\n`;
    const fitting = Math.floor((limits.logWaitingBytesMax - 1) / line.length);
    for (let i = 0; i < fitting + 7; i += 1) writer.write(line);
    writer.write('short\n'); // it would fit, but not in its place
    expect(disk.text).toBe('first line');
    disk.room = Infinity;
    vi.advanceTimersByTime(limits.logRetryMs);
    writer.write('last\n');
    expect(disk.text.split('\n')).toEqual([
      'first line',
      ...Array.from({ length: fitting }, () => 'x'.repeat(999)),
      `lost 8 ${code}`,
      'last',
      '',
    ]);
  },
);

test('a pipe whose reader has stopped is not waited for, and gets the rest when it reads again', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'orion-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'pipe');
  expect(spawnSync('mkfifo', [path]).status).toBe(0);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const shared = openSync(path, 'w'); // as a shell gives it: a write to it waits
  onTestFinished(() => [reader, shared].forEach(closeSync));
  const writer = new LogWriter({ write: writeTo(shared), describeLoss });
  const lines = 1_000; // more than a pipe and the writer hold
  for (let i = 0; i < lines; i += 1) writer.write(`${String(i).padStart(999)}\n`);
  let text = '';
  await expect
    .poll(
      () => {
        text += readAll(reader);
        return /lost \d+ EAGAIN\n$/.test(text);
      },
      { timeout: 20_000 },
    )
    .toBe(true);
  const kept = text.split('\n').slice(0, -2);
  expect(kept.map(Number)).toEqual(kept.map((_, i) => i));
  expect(kept.length + Number(/lost (\d+)/.exec(text)?.[1])).toBe(lines);
});

function readAll(file: number): string {
  const bytes = Buffer.alloc(1 << 20);
  try {
    return bytes.toString('utf8', 0, readSync(file, bytes));
  } catch {
    return ''; // nothing there yet
  }
}
