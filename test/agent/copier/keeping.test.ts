// The decisions about which generations a holder keeps. test/copier/keeping.test.ts has them on real files.

import { expect, test } from 'vitest';
import {
  type TreeSize,
  hasExpired,
  detectCollapse,
  type Peak,
} from '../../../agent/volumes/copier/collapse.ts';
import { causeToKeep, causeToKeepDiscarded } from '../../../agent/volumes/copier/succession.ts';
import { MiB } from '../../../src/lib/limits.ts';
import type { Origin } from '../../../src/model/volumes/status-schema.ts';

/** The steps, one every `minutes`, after which a holder keeps an earlier generation. */
function collapsesIn(extents: readonly TreeSize[], minutes: number): number[] {
  let peaks: readonly Peak[] = [];
  return extents.slice(1).flatMap((next, at) => {
    peaks = peaks
      .map((peak) => ({ ...peak, ageMs: peak.ageMs + minutes * 60_000 }))
      .filter((peak) => !hasExpired(peak));
    const { collapsed, isSudden, rising, staying } = detectCollapse(peaks, {
      current: extents[at] ?? next,
      next,
    });
    peaks = rising === undefined ? staying : [...staying, { ...rising, ageMs: 0 }];
    return isSudden || collapsed.length > 0 ? at + 1 : [];
  });
}

const inFiles = (...counts: number[]): TreeSize[] => counts.map((files) => ({ files, bytes: 0 }));
const inMiB = (...sizes: number[]): TreeSize[] => sizes.map((size) => ({ files: 3, bytes: size * MiB }));

test.each<[string, TreeSize[], number, number[]]>([
  ['more than half of the files', inFiles(100, 49), 1, [1]],
  ['exactly half', inFiles(100, 50), 1, []],
  ['all of a small volume', [{ files: 99, bytes: 9 * MiB }, ...inFiles(0)], 1, []],
  ['more than half of the bytes', inMiB(10, 4), 1, [1]],
  ['small steps', inMiB(100, 99, 80, 60, 49), 10, [4]],
  ['small steps over hours', inMiB(100, 80, 65, 50, 40), 80, []],
  ['steps that begin an hour after a first loss', inMiB(100, 99, 99, 99, 70, 70, 49), 20, [6]],
  ['steps from a later peak', inMiB(20, 19, 100, 70, 45), 1, [4]],
])('a loss of %s', (_, extents, minutes, expected) => {
  expect(collapsesIn(extents, minutes)).toEqual(expected);
});

const from = (epoch: number, number: number): Origin => ({ kind: 'copy', generation: { epoch, number } });
const staged: Origin = { kind: 'staged', operation: 'restore-1' };
const fifth = { epoch: 1, generation: { epoch: 1, number: 5 } };

test.each<[string, Parameters<typeof causeToKeep>[1], string | undefined]>([
  ['the same epoch', { epoch: 1 }, undefined],
  ['a move', { epoch: 2, origin: from(1, 6) }, undefined],
  ['a failover to an older copy', { epoch: 2, origin: from(1, 4) }, 'superseded'],
  ['an epoch whose ancestors are unknown', { epoch: 3, origin: from(2, 9) }, 'superseded'],
  ['an accepted directory', { epoch: 2, origin: { kind: 'directory', epoch: 1 } }, 'superseded'],
  ['a restore without the owner', { epoch: 2, origin: staged }, 'superseded'],
  ['a restore on the owner', { epoch: 2, origin: staged, replacedEpoch: 1 }, 'replaced'],
  [
    'an unverified failover',
    { epoch: 2, origin: from(1, 5), doubt: { ...fifth.generation, cause: 'spare' } },
    'spare',
  ],
  ['an earlier doubt', { epoch: 1, doubt: { epoch: 1, number: 4, cause: 'damage' } }, undefined],
])('a copy that is followed by %s', (_, next, cause) => {
  expect(causeToKeep(fifth, next)).toBe(cause);
});

test('a discarded copy is removed only if the leader knows an equal one, and the volume continues it', () => {
  const orders = [
    { fate: 'remove' },
    {},
    { fate: 'keep' },
    { fate: 'remove', epoch: 2, origin: staged },
    { fate: 'remove', epoch: 2, origin: from(1, 6) },
  ] as const;
  const causes = orders.map((order) => causeToKeepDiscarded(fifth, { epoch: 1, ...order }));
  expect(causes).toEqual([undefined, 'spare', 'damage', 'superseded', 'superseded']);
});

test.each<[string, Parameters<typeof causeToKeep>[1], string | undefined]>([
  ['the same epoch', { epoch: 1 }, undefined],
  [
    'an unverified failover',
    { epoch: 2, origin: from(1, 6), doubt: { epoch: 1, number: 6, cause: 'spare' } },
    'superseded',
  ],
  ['a current mirror', { epoch: 2, origin: { kind: 'mirror', device: 'd', since: 1 } }, 'spare'],
])('a copy that is no known ancestor, and is followed by %s', (_, next, cause) => {
  expect(causeToKeep({ ...fifth, isUnknown: true }, next)).toBe(cause);
});
