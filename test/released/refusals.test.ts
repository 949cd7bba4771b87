// The state stores the reason of a refusal,. reasons-N.json has the reasons of level N, and never changes.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { countArguments } from './reasons.ts';

test.each([4, 5])('every reason of level %i still has its name and its number of arguments', (level) => {
  const stored = readFileSync(join(import.meta.dirname, `reasons-${level}.json`), 'utf8');
  expect(countArguments()).toMatchObject(JSON.parse(stored) as object);
});
