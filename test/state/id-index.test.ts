// The index of operation ids, against a Map.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { IdIndex } from '../../src/server/state/id-index.ts';

test('it finds exactly the ids that it holds, while it grows and wraps around', () => {
  const steps = fc.array(fc.tuple(fc.nat(700), fc.nat(700)), { maxLength: 8 });
  fc.assert(
    fc.property(steps, (counts) => {
      const index = new IdIndex();
      let [first, next] = [1, 1];
      for (const [pushed, dropped] of counts) {
        for (const end = next + pushed; next < end; next += 1) index.push(`id-${next}`, next);
        const count = Math.min(dropped, next - first);
        index.dropOldest(count);
        first += count;
      }
      const numbers = Array.from({ length: next + 5 }, (_, i) => i);
      const found = numbers.map((i) =>
        index.find(`id-${i}`, (at, id) => (id === `id-${at}` ? at : undefined)),
      );
      expect(found).toEqual(numbers.map((i) => (i >= first && i < next ? i : undefined)));
    }),
  );
});

test('ids with the same hash are both offered, the newer one first', () => {
  const index = new IdIndex();
  index.push('costarring', 7);
  index.push('liquid', 9); // a known collision of FNV-1a
  const offered: number[] = [];
  index.find('costarring', (at) => void offered.push(at));
  expect(offered).toEqual([9, 7]);
});
