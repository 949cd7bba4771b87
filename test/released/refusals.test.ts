// Below level 4, the text of a refusal is state. refusals.jsonl has every reason of levels 1 to 3 with the text that 0.3.0 stores for it,
// and never changes. To reword one of them, keep its former template with `reworded` (src/model/refusals/template.ts).
// From level 4 on, the reason is state. reasons-N.json has those of level N, and never changes either.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Reason } from '../../src/model/refusals/reason.ts';
import { outcomeOf } from '../../src/server/state/apply/operation.ts';
import { refused } from '../../src/server/state/apply/validate.ts';
import { countArguments } from './reasons.ts';

const released = readFileSync(join(import.meta.dirname, 'refusals.jsonl'), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as readonly [Reason, string]);

const storedText = (reason: Reason): string | undefined =>
  outcomeOf({ kind: 'security.lock' }, refused('CONFLICT', reason), 3).message;

test('below level 4, every refusal is stored in the wording of the releases', () => {
  expect(released.map(([reason]) => [reason, storedText(reason)])).toEqual(released);
});

test('below level 4, the stored text ends after 1,024 characters', () => {
  const name = 'x'.repeat(2_000);
  expect(storedText(['not-found', 'Job', name])).toBe(`There is no Job "${name}`.slice(0, 1_024));
});

test.each([4])('every reason of level %i still has its name and its number of arguments', (level) => {
  const stored = readFileSync(join(import.meta.dirname, `reasons-${level}.json`), 'utf8');
  expect(countArguments()).toMatchObject(JSON.parse(stored) as object);
});
