// A damaged record of an adoption.

import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { type Begun, Journal } from '../../src/cli/commands/adopt/journal.ts';
import { withUnfinished } from '../../src/cli/commands/inspect/unfinished.ts';
import { contextFileOf } from '../../src/cli/connection/context-file.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

test.for(['', '{"input":', 'null', '{}', '{"originals":[null]}'])(
  'the record %j is a problem in the status, and stops an adoption',
  async (text) => {
    const env = { XDG_CONFIG_HOME: await tempDirectory() };
    const journal = new Journal(env);
    journal.write('shop', {} as Begun);
    const file = join(dirname(contextFileOf(env)), 'adopting/shop.json');
    writeFileSync(file, text);
    const healthy = { ok: true, leader: 'pi-1', problems: [], inProgress: [] };
    expect(await withUnfinished(healthy as never, [], env)).toMatchObject({
      ok: false,
      problems: [{ object: 'app/shop', detail: expect.stringContaining(file) }],
    });
    expect(() => journal.read()).toThrow(file);
  },
);
