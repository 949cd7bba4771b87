import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import { LargeWrites } from '../../src/server/api/large-writes.ts';
import { servingLimits } from '../../src/server/api/limits.ts';

const half = servingLimits.largeWritesBytesMax / 2;

/** Writes that end when they are told to. */
function rig(): {
  begin: (name: string, bytes: number, leftMs?: number) => Promise<string>;
  begun: string[];
  end: (name: string) => Promise<void>;
} {
  const writes = new LargeWrites();
  const begun: string[] = [];
  const ends = new Map<string, () => void>();
  return {
    begun,
    begin: (name, bytes, leftMs = 30_000) =>
      writes.run({ bytes, leftMs }, () => {
        begun.push(name);
        return new Promise((resolve) => ends.set(name, () => resolve(name)));
      }),
    end: async (name) => {
      ends.get(name)?.();
      await new Promise(setImmediate);
    },
  };
}

test('large writes go to the log a few at a time, in the order in which they came', async () => {
  const { begin, begun, end } = rig();
  const all = [begin('a', half), begin('b', half), begin('huge', half * 4), begin('c', 1), begin('d', 1)];
  await new Promise(setImmediate);
  expect(begun).toEqual(['a', 'b']);
  await end('b');
  expect(begun).toEqual(['a', 'b']); // the huge one goes alone, and is not overtaken
  await end('a');
  expect(begun).toEqual(['a', 'b', 'huge']);
  await end('huge');
  expect(begun).toEqual(['a', 'b', 'huge', 'c', 'd']);
  await end('c');
  await end('d');
  expect(await Promise.all(all)).toEqual(['a', 'b', 'huge', 'c', 'd']);
});

test('one that could not be committed in time is BUSY, was never sent, and holds up nothing behind it', async () => {
  const { begin, begun, end } = rig();
  const first = begin('a', half);
  const late = begin('late', half * 2, limits.commitReserveMs + 50);
  const next = begin('next', half);
  await expect(late).rejects.toMatchObject({ code: 'BUSY' });
  await expect(begin('too late', 1, limits.commitReserveMs - 1)).rejects.toMatchObject({ code: 'BUSY' });
  expect(begun).toEqual(['a', 'next']);
  await end('a');
  await end('next');
  expect(await Promise.all([first, next])).toEqual(['a', 'next']);
});
