// During an upgrade, this build and the previous release apply the same log, and must make the same rows of it. If this test fails,
// apply has changed without a level (src/model/level.ts, L3).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { oldestLevel } from '../../src/model/level.ts';
import { type RecordedLog, stateAt } from './recorded-log.ts';

// The state stores the reason of a refusal, so its hash must not depend on the wording.
vi.mock(import('../../src/model/refusals/reason.ts'), async (importOriginal) => {
  const original = await importOriginal();
  return { ...original, renderReason: (...given) => `${original.renderReason(...given)} Reworded.` };
});

test('the logs of the previous level give the hashes of its release', () => {
  const file = readFileSync(join(import.meta.dirname, `level-${oldestLevel}.json.br`));
  const logs = JSON.parse(brotliDecompressSync(file).toString()) as readonly RecordedLog[];
  expect(logs.length).toBeGreaterThan(1_000);
  const differences = logs.flatMap(({ start, entries, hashes }, log) => {
    const state = stateAt(start);
    for (const [at, entry] of entries.entries()) {
      const { result } = state.apply(entry);
      if (!state.hash().startsWith(hashes[at] ?? '-')) return [{ log, entry, result }];
    }
    return [];
  });
  expect(differences.slice(0, 3), `${differences.length} logs differ`).toEqual([]);
}, 120_000);
