// What is packed of a folder, beside what git itself says.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ignoreRules } from '../../src/platform/tar/ignore-rules.ts';
import { packDirectory } from '../../src/platform/tar/tar.ts';

function folderOf(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'orion-ignore-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  return directory;
}

/** Paths of the files in `folder` that are packed. */
async function packedOf(
  directory: string,
  fileNames = ['.gitignore', '.orionignore'],
): Promise<readonly string[]> {
  const select = ignoreRules(directory, { fileNames, textOf: (file) => readFileSync(file, 'utf8') });
  const packed = await packDirectory(directory, { select, entriesMax: 1_000 });
  return [...packed.versions().keys()].map((file) => file.slice(directory.length + 1)).toSorted();
}

const names = [
  'a.log',
  'b.txt',
  'build',
  'keep.log',
  'node_modules/x/index.js',
  'logs/1.log',
  'texts/a.md',
  'Build/x',
  'we[i]rd/a.log',
];
const everywhere = (directory: string) => names.map((name) => [`${directory}${name}`, ''] as const);

test('the same files are packed as git has in its index, with rules in several folders', async () => {
  const directory = folderOf({
    ...Object.fromEntries(['', 'web/', 'web/deep/', 'we[i]rd/'].flatMap(everywhere)),
    '.gitignore':
      'node_modules/\r\n# comment\r\n*.log\r\n!keep.log\r\n/build\r\nweb/texts/*\r\n!web/texts/a.md\r\n\\#x\r\n',
    'web/.gitignore': '!a.log\nlogs\n/deep/b.txt\ntexts/**/a.md\n',
    'web/deep/.gitignore': '*\n!.gitignore\n!node_modules/\n!b.txt\n!keep.log\n',
    'we[i]rd/.gitignore': 'b.txt\n!a.log\n',
    '#x': '',
  });
  execFileSync('git', ['init', '-q', directory]);
  const listed = execFileSync(
    'git',
    ['-C', directory, 'ls-files', '-co', '--exclude-per-directory=.gitignore', '-z'],
    {
      encoding: 'utf8',
    },
  );
  const expected = listed.split('\0').filter(Boolean).toSorted();
  expect(expected.length).toBeGreaterThan(20);
  expect(await packedOf(directory)).toEqual(expected);
  const within = expected.filter((path) => path.startsWith('web/')).map((path) => path.slice('web/'.length));
  expect(await packedOf(join(directory, 'web'))).toEqual(within);
});

test('.orionignore has the last word, and a folder that git ignores can be packed by its name', async () => {
  const directory = folderOf({
    '.git/config': '',
    '.gitignore': 'dist\n*.map\n',
    '.orionignore': '!dist\ntest\n',
    'dist/a.js': '',
    'dist/a.map': '',
    'dist/.git/x': '',
    'test/a.js': '',
    'index.js': '',
  });
  expect(await packedOf(directory)).toEqual(['.gitignore', '.orionignore', 'dist/a.js', 'index.js']);
  expect(await packedOf(join(directory, 'dist'), ['.gitignore'])).toEqual(['a.js', 'a.map']);
});
