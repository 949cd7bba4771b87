// While a cluster is upgraded, builds of two releases apply the same log: at each level, this build must make of it what the release did that
// brought the level, to the letter. Where a test here fails, what apply writes has changed without a level (src/model/level.ts, L3).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import type { Applicable } from '../../src/server/state/state.ts';
import { newState } from '../state/lab.ts';

interface RecordedLog {
  readonly entries: readonly Applicable[];
  /** Of the state behind each entry: the first digits of its hash. */
  readonly hashes: readonly string[];
}

/** Lets a test give every refusal another message. */
const wording = vi.hoisted(() => ({ suffix: '' }));

vi.mock(import('../../src/model/refusals/reason.ts'), async (importOriginal) => {
  const original = await importOriginal();
  return { ...original, renderReason: (...given) => original.renderReason(...given) + wording.suffix };
});

function readLogs(level: number): readonly RecordedLog[] {
  const file = join(import.meta.dirname, `level-${level}.json.gz`);
  return JSON.parse(gunzipSync(readFileSync(file)).toString()) as readonly RecordedLog[];
}

test.each([
  [1, 40],
  [2, 308],
  [3, 575],
  [4, 701],
])('logs of level %i give the states that its release made of them', (level, count) => {
  const logs = readLogs(level);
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

/** Applies a log of level 3 at level 4 instead, where `suffix` is added to the message of each refusal. */
function applyAtLevel4({ entries }: RecordedLog, suffix: string): { hash: string; messages: string[] } {
  const state = newState();
  const messages: string[] = [];
  for (const entry of entries) {
    const { payload } = entry;
    const command = payload.kind === 'command' ? payload.command : undefined;
    wording.suffix = state.level === 4 ? suffix : '';
    const { result } = state.apply(
      command?.kind === 'level.raise' && command.level === 3
        ? { ...entry, payload: { kind: 'command', command: { ...command, level: 4 } } }
        : entry,
    );
    if (state.level === 4 && result?.kind === 'refused') messages.push(result.message);
  }
  wording.suffix = '';
  return { hash: state.hash(), messages };
}

test('at level 4, the state does not depend on the wording of refusals', () => {
  const logs = readLogs(3);
  const reworded = logs.map((log) => applyAtLevel4(log, ' Reworded.'));
  expect(reworded.map(({ hash }) => hash)).toEqual(logs.map((log) => applyAtLevel4(log, '').hash));
  const messages = reworded.flatMap((one) => one.messages);
  expect(messages.length).toBeGreaterThan(500);
  expect(messages.filter((message) => !message.endsWith(' Reworded.'))).toEqual([]);
});
