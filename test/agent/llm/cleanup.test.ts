// Which named files a node removes when its disk is short of space.

import { utimesSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Cleanup } from '../../../agent/llm/cleanup.ts';
import type { NamedFiles } from '../../../agent/llm/named-files.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from '../../e2e/mounts.ts';
import { applying } from '../../state/lab.ts';
import { Fleet } from './fleet.ts';
import { MiB, Origin } from './origin.ts';

const digest = (digit: number): string => String(digit).repeat(64);

/** Has the files 1 to 4 of 2 MiB each, used in this order, and space for 1 MiB more. */
async function fullNode(fleet: Fleet, name: string): Promise<NamedFiles> {
  const node = await fleet.add(name);
  onTestFinished(mountTmpfs(node.store.directory, 10));
  for (const digit of [1, 2, 3, 4]) {
    writeFileSync(node.store.pathOf(digest(digit)), Buffer.alloc(2 * MiB));
    utimesSync(node.store.pathOf(digest(digit)), digit, digit);
  }
  await node.report();
  return node;
}

/** A service uses the upload 1 and the download 2. */
function fleetWithService(): Fleet {
  const fleet = new Fleet();
  const namedFiles = [
    { name: 'uploaded', sha256: digest(1) },
    { name: 'downloaded', sha256: digest(2), url: 'https://example.org/2' },
  ];
  fleet.lab.run(applying('ai', { model: { namedFiles } }));
  return fleet;
}

const left = ({ store }: NamedFiles): number[] => [1, 2, 3, 4].filter((digit) => store.has(digest(digit)));

describe.skipIf(!canMountTmpfs)('on a full disk', () => {
  test.each([
    [2, [1, 2, 4]],
    [4, [1, 2]],
    [6, [1]],
  ])('a file of %i MiB leaves %j: unused files go first, oldest first', async (mebibytes, kept) => {
    const node = await fullNode(fleetWithService(), 'a');
    await node.get(await Origin.start(mebibytes));
    expect(left(node)).toEqual(kept);
  });

  test('two nodes keep an upload that is in use, and remove nothing for a file that cannot fit', async () => {
    const fleet = fleetWithService();
    const nodes = await Promise.all(['a', 'b', 'c'].map((name) => fullNode(fleet, name)));
    const results = await Promise.all(
      nodes.map(async (node) => node.get(await Origin.start(8)).catch(String)),
    );
    const refusal = expect.stringContaining('it needs 7Mi more in');
    expect(results).toEqual([refusal, refusal, undefined]);
    expect(nodes.map(left)).toEqual([[1, 2, 3, 4], [1, 2, 3, 4], []]);
  });

  test('a download of unknown size that fills the disk is discarded', async () => {
    const node = await fullNode(fleetWithService(), 'a');
    const origin = Object.assign(await Origin.start(), { isPlain: true });
    await expect(node.get(origin)).rejects.toThrow('is full');
    expect(node.store.list()).toHaveLength(4);
  });

  test('a sweep removes only unused files, and only while space is short', async () => {
    const node = await fullNode(new Fleet(), 'a');
    const cleanup = new Cleanup({
      store: node.store,
      askLeader: async () => ({ spare: [digest(1)], unused: [2, 3, 4].map(digest) }),
      isNeededHere: (sha256) => sha256 === digest(2),
      log: () => {},
    });
    await cleanup.sweep();
    expect(left(node)).toEqual([1, 2, 3, 4]);
    fillUp(node.store.directory, 0);
    await cleanup.sweep();
    expect(left(node)).toEqual([1, 2, 4]);
  });
});
