// The paths under which replicas see the parts of split models.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { filePathsOf, withFilePaths } from '../../../agent/llm/paths.ts';
import { FileStore } from '../../../agent/llm/store.ts';
import { assigned, script } from '../rig.ts';

const part = (name: string, sha256: string, path: string) => ({
  name,
  sha256: sha256.repeat(64),
  url: `https://example.org/${path}.gguf?download=true`,
});

test('a container gets the parts of each model side by side, in whatever order they are listed', () => {
  const namedFiles = [
    part('d2', 'd', 'q2/m-00002-of-00002'),
    part('w2', 'b', 'q8/m-00002-of-00002'),
    part('w', 'a', 'q8/m-00001-of-00002'),
    part('d', 'c', 'q2/m-00001-of-00002'),
  ];
  const fields = { runtime: 'container' as const, namedFiles, args: ['${files.w}', '${files.d}'] };
  const { args, mounts = [] } = withFilePaths('/agent', assigned('a', script('', fields))).workload;
  expect(args).toEqual(['/orion/files/w-00001-of-00002.gguf', '/orion/files/d-00001-of-00002.gguf']);
  const sources = Object.fromEntries(mounts.map(({ source, target }) => [target, source.at(-1)]));
  expect(sources).toMatchObject({
    '/orion/files/w-00002-of-00002.gguf': 'b',
    '/orion/files/d-00002-of-00002.gguf': 'd',
  });
});

test('the links of parts count as no files, and are removed with them', async () => {
  const store = new FileStore(mkdtempSync(join(tmpdir(), 'orion-split-')));
  onTestFinished(() => rmSync(store.directory, { recursive: true }));
  const files = [part('w', 'a', 'one'), part('w-00002-of-00002', 'b', 'two')];
  for (const { name, sha256 } of files) writeFileSync(store.pathOf(sha256), name);
  const links = filePathsOf(files).filter(({ entry, sha256 }) => entry !== sha256);
  for (const { entry, sha256 } of [...links, ...links]) store.link(entry, sha256);
  expect(links.map(({ entry }) => readFileSync(join(store.directory, entry), 'utf8'))).toEqual([
    'w',
    'w-00002-of-00002',
  ]);
  expect(store.list()).toHaveLength(2);
  for (const file of store.list()) await store.remove(file);
  expect(readdirSync(store.directory)).toEqual([]);
});
