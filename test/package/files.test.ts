// What users download: the program, its documentation and examples, and nothing that only developers need.

import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';

interface Packed {
  readonly files: readonly { readonly path: string }[];
}

test('the package holds the program and its documentation, but no tests and no benchmarks', () => {
  const root = resolve(import.meta.dirname, '../..');
  const args = ['pack', '--dry-run', '--json', '--ignore-scripts', '--loglevel=error'];
  const output = execFileSync('npm', args, { cwd: root, encoding: 'utf8' });
  const [packed] = JSON.parse(output) as Packed[];
  const paths = packed?.files.map(({ path }) => path) ?? [];
  expect(paths).toEqual(
    expect.arrayContaining([
      'README.md',
      'docs/operations/runbook.md',
      'dist/agent/main.js',
      'dist/bundle/programs.cjs',
      'dist/bundle/help.txt',
      'dist/bundle/licenses.txt',
      'dist/bundle/orion.vsix',
      'dist/jco/js-component-bindgen-component.core.wasm',
      'dist/jco/LICENSE',
      'dist/src/main.js',
      'dist/src/client/index.d.ts',
      'dist/src/client/index.js',
      'dist/tui/main.js',
    ]),
  );
  const developers = /(^|\/)(test|tests|bench|node_modules)\/|\.test\.|\.tsbuildinfo$|^dist\/.*(?<!\.d)\.ts$/;
  expect(paths.filter((path) => developers.test(path))).toEqual([]);
});
