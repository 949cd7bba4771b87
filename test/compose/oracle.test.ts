// The import agrees with `docker-compose config` on the Compose files in test/importing (main.ts).

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { projectRoot } from '../e2e/program.ts';

test.skipIf(!existsSync(process.env['ORION_TEST_COMPOSE'] ?? ''))(
  'no manifest differs from what Compose reads without a comment',
  () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, ['dist/test/compose/main.js'], {
      cwd: projectRoot,
      encoding: 'utf8',
    });
    expect({ status, output: stdout + stderr }).toEqual({
      status: 0,
      output: expect.stringMatching(/^[1-9]\d* passed, 0 failed$/m),
    });
  },
  600_000,
);
