// Seeded choices among items.

import { present } from '../../src/lib/assert.ts';
import type { Prng } from '../../src/lib/prng.ts';

export const pick = <T>(prng: Prng, items: readonly T[]): T =>
  present(items[prng.int({ from: 0, to: items.length })], 'there is an item to pick');

export const shuffled = <T>(prng: Prng, items: readonly T[]): T[] =>
  items
    .map((item) => ({ item, rank: prng.fraction() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
