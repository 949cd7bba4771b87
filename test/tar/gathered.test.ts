// Small parts of a tar stream are joined.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { gathered } from '../../src/platform/tar/gathered.ts';

/** Part N is filled with N, in memory that the next part uses again. */
async function* partsOf(lengths: readonly number[]): AsyncGenerator<Buffer> {
  const memory = Buffer.alloc(Math.max(0, ...lengths));
  for (const [index, length] of lengths.entries()) yield memory.subarray(0, length).fill(index);
}

async function copiesOf(parts: AsyncIterable<Uint8Array>): Promise<Buffer[]> {
  const copies = [];
  for await (const part of parts) copies.push(Buffer.from(part));
  return copies;
}

test('the bytes stay the same, whatever the sizes of the parts', async () => {
  const length = fc.oneof(fc.nat(600), fc.nat(200_000), fc.constantFrom(65_535, 65_536));
  await fc.assert(
    fc.asyncProperty(fc.array(length), async (lengths) => {
      const output = Buffer.concat(await copiesOf(gathered(partsOf(lengths))));
      expect(output.equals(Buffer.concat(await copiesOf(partsOf(lengths))))).toBe(true);
    }),
  );
});

test('a thousand headers take a few writes', async () => {
  expect(await copiesOf(gathered(partsOf(Array.from({ length: 1_000 }, () => 512))))).toHaveLength(8);
});
