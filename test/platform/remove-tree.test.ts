// The removal of trees. test/copier/mounts.test.ts has the mounts, which need root.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removalSteps, removeTree, removeTreeSync } from '../../src/platform/fs/remove-tree.ts';

/** `tree/inner/file`, and next to it `outside/file`. */
function prepare(): Record<'root' | 'tree' | 'outside', string> {
  const root = fs.mkdtempSync(join(tmpdir(), 'orion-removal-'));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  const [tree, outside] = [join(root, 'tree'), join(root, 'outside')];
  for (const directory of [join(tree, 'inner'), outside]) {
    fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(join(directory, 'file'), '');
  }
  return { root, tree, outside };
}

test.each([removeTree, removeTreeSync])(
  '%o removes links, read-only directories and names that are not UTF-8',
  async (remove) => {
    const { root, tree, outside } = prepare();
    fs.symlinkSync(outside, join(tree, 'link'));
    fs.symlinkSync(outside, join(root, 'link'));
    fs.mkdirSync(Buffer.from(`${tree}/inner/\xff\n`, 'latin1'), 0);
    fs.chmodSync(join(tree, 'inner'), 0o500);
    for (const name of ['tree', 'link', 'absent', 'absent/child', 'outside/file/child'])
      expect(await remove(join(root, name))).toEqual([]);
    expect(fs.readdirSync(root, { recursive: true })).toEqual(['outside', 'outside/file']);
  },
);

test.runIf(process.getuid?.() === 0)('a user removes an empty directory that only root may list', () => {
  const { root, tree } = prepare();
  const nobody = 65_534;
  fs.mkdirSync(join(tree, 'private'), 0o700);
  for (const path of [root, tree, join(tree, 'inner')]) fs.chownSync(path, nobody, nobody);
  process.seteuid?.(nobody);
  try {
    removeTreeSync(tree);
  } finally {
    process.seteuid?.(0);
  }
  expect(fs.readdirSync(root)).toEqual(['outside']);
});

test('a tree may be deeper than the longest path', () => {
  const { root, tree } = prepare();
  for (let depth = 0; depth < 1_500; depth++) {
    fs.mkdirSync(join(root, 'next'));
    fs.renameSync(tree, join(root, 'next/deeper'));
    fs.renameSync(join(root, 'next'), tree);
  }
  removeTreeSync(tree);
  expect(fs.readdirSync(root)).toEqual(['outside']);
});

test.each([1, 2, 3])('a link that replaces a directory after step %i is not followed', (steps) => {
  const { root, tree, outside } = prepare();
  let done = 0;
  for (const _ of removalSteps(Buffer.from(tree))) {
    if (++done !== steps) continue;
    fs.renameSync(join(tree, 'inner'), join(tree, 'moved'));
    fs.symlinkSync(outside, join(tree, 'inner'));
  }
  expect(fs.readdirSync(root, { recursive: true })).toEqual(['outside', 'outside/file']);
});

test.each([0, 200])(
  'a directory that is moved away at depth %i does not lead into its new parent',
  (depth) => {
    const { tree, outside } = prepare();
    const parent = join(tree, 'inner', 'd/'.repeat(depth));
    fs.mkdirSync(join(parent, 'moved'), { recursive: true });
    for (const directory of [parent, join(parent, 'moved')]) fs.writeFileSync(join(directory, 'file'), '');
    const removal = (): void => {
      for (const _ of removalSteps(Buffer.from(tree)))
        if (fs.existsSync(join(parent, 'moved')) && !fs.existsSync(join(parent, 'moved/file')))
          fs.renameSync(join(parent, 'moved'), join(outside, 'moved'));
    };
    if (depth === 0) removal();
    else expect(removal).toThrow(/moved was moved during its removal/);
    expect(fs.readdirSync(outside)).toEqual(['file', 'moved']);
  },
);
