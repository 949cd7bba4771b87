import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PathIndex } from '../../src/lib/path-index.ts';
import { isWithin } from '../../src/lib/posix-path.ts';

const path = fc
  .array(fc.constantFrom('a', 'b', 'ab', '.', ''), { maxLength: 4 })
  .map((all) => `/${all.join('/')}`);

test('it finds what a comparison with each path finds, in the same order', () => {
  fc.assert(
    fc.property(fc.array(path, { maxLength: 30 }), path, (all, asked) => {
      const expected = all.filter((one) => isWithin(one, [asked]) || isWithin(asked, [one]));
      expect(new PathIndex(all, String).around(asked)).toEqual(expected);
    }),
  );
});
