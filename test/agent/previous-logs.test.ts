// Logs of replicas that are gone: kept for a time and within a size.

import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeDirectory } from '../../agent/files.ts';
import { Logs } from '../../agent/logs/logs.ts';
import { PreviousLogs } from '../../agent/logs/previous.ts';
import { limits } from '../../src/lib/limits.ts';
import { temporaryDirectory } from './rig.ts';

function made(bytesMax: number): {
  previous: PreviousLogs;
  keep: (id: string, bytes: number, nowMs: number) => void;
} {
  const directory = temporaryDirectory();
  makeDirectory(join(directory, 'logs'));
  const logs = new Logs({ directory, fileBytesMax: 1_000_000, pollMs: 1, log: () => undefined });
  const previous = new PreviousLogs({ directory, bytesMax, fileBytesMax: 1_000_000 });
  return {
    previous,
    keep: (assignmentId, bytes, nowMs) => {
      const file = logs.open(assignmentId);
      appendFileSync(file.path, `${'x'.repeat(bytes - 1)}\n`);
      file.poll(nowMs);
      previous.keep(
        file,
        { assignmentId, service: 'web', index: Number(assignmentId.split('-')[1]) },
        nowMs,
        [],
      );
    },
  };
}

const indexes = (previous: PreviousLogs): number[] => previous.of('web', undefined).map(({ index }) => index);

test('they are kept for a week', () => {
  const { previous, keep } = made(1_000_000);
  keep('web-0-1', 100, 1_000);
  keep('web-1-1', 100, 5_000);
  previous.prune(999 + limits.logPreviousMs);
  expect(indexes(previous)).toEqual([0, 1]);
  previous.prune(1_000 + limits.logPreviousMs);
  expect(indexes(previous)).toEqual([1]);
});

test('together they stay within their size: the oldest go, whole', () => {
  const { previous, keep } = made(10_000);
  for (let i = 0; i < 20; i += 1) keep(`web-${i}-1`, 3_000, i + 1);
  expect(indexes(previous)).toEqual([17, 18, 19]);
  keep('web-20-1', 9_900, 21);
  expect(indexes(previous)).toEqual([20]);
  keep('web-21-1', 11_000, 22);
  expect(indexes(previous)).toEqual([]);
});

test('a name that is not theirs is left alone', () => {
  const { previous, keep } = made(10_000);
  keep('web-0-1', 10, 1);
  const file = previous.of('web', 0)[0]!.file.path;
  appendFileSync(join(file, '..', 'notes.txt'), 'x'.repeat(20_000));
  previous.prune(Date.now());
  expect(readdirSync(join(file, '..'))).toEqual(['notes.txt']);
});
