// While a cluster is upgraded, builds of two releases apply the same log: at each level, this build must make of it what the release did that
// brought the level, to the letter. Where a test here fails, what apply writes has changed without a level (src/model/level.ts, L3).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { Applicable } from '../../src/server/state/state.ts';
import { newState } from '../state/lab.ts';

interface RecordedLog {
  readonly entries: readonly Applicable[];
  /** Of the state behind each entry: the first digits of its hash. */
  readonly hashes: readonly string[];
}

test.each([
  [1, 40],
  [2, 308],
  [3, 575],
])('logs of level %i give the states that its release made of them', (level, count) => {
  const file = join(import.meta.dirname, `level-${level}.json.gz`);
  const logs = JSON.parse(gunzipSync(readFileSync(file)).toString()) as readonly RecordedLog[];
  expect(logs).toHaveLength(count);
  for (const { entries, hashes } of logs) {
    const state = newState();
    for (const [at, entry] of entries.entries()) {
      const { result } = state.apply(entry);
      if (state.hash().startsWith(hashes[at] ?? '-')) continue;
      // Entry and answer stand in the comparison, so that a failure shows them.
      expect({ entry, result, hash: state.hash().slice(0, 8) }).toEqual({ entry, result, hash: hashes[at] });
    }
  }
});
