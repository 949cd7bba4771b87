// Bundles the dashboard into dist/web, as a step of `npm run build`. The step is skipped, without loading vite, while every input of the
// last bundle is unchanged.

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const root = join(import.meta.dirname, '../../..');
const sources = join(root, 'web');
const outDir = join(root, 'dist', 'web');
/** The digest of the last bundle's inputs, then their paths, one per line. */
const recordFile = join(root, 'dist', 'web-inputs');

function digestOf(modules: readonly string[]): string {
  const own = readdirSync(sources, { recursive: true, encoding: 'utf8' }).map((name) => join('web', name));
  const hash = createHash('sha256');
  for (const path of ['package-lock.json', 'src/tooling/bundle-web.ts', ...own.toSorted(), ...modules]) {
    const file = join(root, path);
    if (statSync(file, { throwIfNoEntry: false })?.isFile()) hash.update(path).update(readFileSync(file));
  }
  return hash.digest('hex');
}

function isCurrent(): boolean {
  if (!existsSync(recordFile) || !existsSync(join(outDir, 'index.html'))) return false;
  const [digest, ...modules] = readFileSync(recordFile, 'utf8').split('\n');
  return digest === digestOf(modules);
}

/** Resolves with the paths of the modules that the dashboard shares with the rest of orion. */
async function bundle(): Promise<readonly string[]> {
  const { build } = await import('vite');
  const modules: string[] = [];
  await build({
    root: sources,
    configFile: false,
    logLevel: 'warn',
    plugins: [{ name: 'inputs', moduleParsed: ({ id }) => void modules.push(relative(root, id)) }],
    build: {
      outDir,
      emptyOutDir: true,
      // Each file costs a round trip, but the Content-Security-Policy permits `data:` URLs only for images.
      assetsInlineLimit: (file) => file.endsWith('.svg'),
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      license: { fileName: 'licenses.txt' },
      // One file for the first view compresses better than the dozen that it would share with later views.
      rolldownOptions: {
        output: { codeSplitting: { groups: [{ name: 'first-view', tags: ['$initial'] }] } },
      },
      target: ['chrome123', 'firefox124', 'safari17.5'],
    },
  });
  return modules.filter((path) => /^(src|tui)\//.test(path));
}

if (!isCurrent()) {
  rmSync(recordFile, { force: true });
  const modules = await bundle();
  writeFileSync(recordFile, [digestOf(modules), ...modules].join('\n'));
}
