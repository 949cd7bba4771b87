// A file that the disk cannot read.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { newKey } from '../../../agent/volumes/copier/blocks.ts';
import { passInputFrom, runPass } from '../../../agent/volumes/copier/pass.ts';
import { Tree } from '../../../agent/volumes/copier/tree.ts';
import { Work } from '../../../agent/volumes/copier/work.ts';
import { isDiskError } from '../../../agent/volumes/places/disk-errors.ts';
import { temporaryDirectory } from '../rig.ts';

test('a block that cannot be read fails the pass with an error that makes the agent test its disk', async () => {
  const data = temporaryDirectory();
  fs.writeFileSync(join(data, 'photo'), 'lake');
  const work = new Work(data, {});
  const scanStart = { timeMs: 0, mapped: new Set<bigint>() };
  const pass = Tree.with(data, (tree) => {
    const input = passInputFrom({ tree, excluded: new Set(), previous: undefined, scanStart, work });
    // Nothing is mapped at the address 0, so a read there returns EIO.
    const open = (): number => fs.openSync('/proc/self/mem', 'r');
    return runPass({ ...input, open }, { key: newKey(), targets: [], file: undefined, work });
  });
  await expect(pass).rejects.toThrow('the disk cannot read');
  await expect(pass).rejects.toSatisfy(isDiskError);
});
