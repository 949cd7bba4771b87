// Escape sequences in the lines of logs.

import { expect, test } from 'vitest';
import { lastLinesOf } from '../../agent/logs/last-lines.ts';
import { MiB } from '../../src/lib/limits.ts';
import { lineTestOf } from '../../src/platform/logging/line-filter.ts';

// In quadratic time, each of these takes hours.
test.for(['\x1b', '\x1b[', '\x1b]'])(
  'a sequence that begins with %j and never ends stalls no agent',
  (start) => {
    const line = `${start}${'?;'.repeat(MiB)}\x1b[1mdisk \x1b[31mfull`;
    expect(lineTestOf({ grep: 'disk full' })?.(line)).toBe(true);
    expect(lastLinesOf({ last: () => [line] })).toHaveLength(1);
  },
);
