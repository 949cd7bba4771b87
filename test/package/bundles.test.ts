// What the daemons load at their start stays in their memory (src/tooling/bundle-programs.ts).

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { builtPath, bundledHelpers, helperPath } from '../../src/platform/helper-programs.ts';

/** The text of a bundle's entry and of its static imports. Throws on a cycle, in which a file may read a constant before it is set. */
function loadedBy(name: string): string {
  const texts = new Map<string, string>();
  const visit = (file: string, importers: readonly string[]): void => {
    if (importers.includes(file)) throw new Error(`import cycle: ${[...importers, file].join(', ')}`);
    if (texts.has(file)) return;
    const text = readFileSync(builtPath(`bundle/${file}`), 'utf8');
    texts.set(file, text);
    for (const [, imported = ''] of text.matchAll(/^import .*"\.\/(.+)";$/gm))
      visit(imported, [...importers, file]);
  };
  visit(`${name}.js`, []);
  return [...texts.values()].join('\n');
}

test('the copier has no import cycle', () => {
  expect(() => loadedBy('copier')).not.toThrow();
});

test.each(bundledHelpers)('the helper %s runs from a bundle without the parser of manifests', (name) => {
  expect(helperPath(name)).toBe(builtPath(`bundle/${name}.js`));
  expect(loadedBy(name).includes('// node_modules/yaml/')).toBe(false);
});

test.each(['peer', 'agent', 'proxy'])('the %s leaves the lazy exports of node:http alone', (name) => {
  expect(loadedBy(name).match(/^import .*"(node:)?http";$/gm)).toBeNull();
});

test.each(['var alertSchema =', '// node_modules/yaml/', '// node_modules/fastify/'])(
  'only the peer loads `%s`',
  (text) => {
    expect(['peer', 'agent', 'proxy'].filter((name) => loadedBy(name).includes(text))).toEqual(['peer']);
  },
);

test.each(['peer', 'agent', 'proxy'])('the %s does not copy the root certificates at startup', (name) => {
  expect(loadedBy(name).match(/^const \{.*rootCertificates/gm)).toBeNull();
});
