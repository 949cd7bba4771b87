// All crossings of holds and actions, in every circumstance. test/control/holds.test.ts runs a part of them.

import { describe, test } from 'vitest';
import { circumstances, crossings, expectCrossing } from '../control/hold-crossing.ts';

describe.each(circumstances)('%s', (circumstance) => {
  test.each(crossings.map((one) => [one.title, one] as const))('%s', (_title, one) =>
    expectCrossing(one, circumstance),
  );
});
