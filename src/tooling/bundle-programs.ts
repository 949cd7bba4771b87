// Bundles the compiled programs.ts, and all that it imports, into dist/bundle, as a step of `npm run build`. Node spends time and memory
// on every module, and a peer has a thousand of them. The step is skipped, without loading vite, while its inputs are unchanged.
//
// P1. A bundled module keeps its original path in dist/ as `import.meta`, so it finds the unbundled workers and programs next to
//     it.
// P2. Code is not minified, and a comment names the file of each part: stack traces stay readable.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Plugin } from 'vite';
import { stampFile } from '../platform/build.ts';

const dist = join(import.meta.dirname, '../..');
const root = join(dist, '..');
const outDir = join(dist, 'bundle');
/** The digest of the last bundle's inputs. */
const recordFile = join(dist, 'bundle-inputs');

/** Packages in the bundle. Bundling fastify, pino, prom-client and ws, too, saved no memory. */
const packages = ['clipanion', 'jose', 'yaml', 'zod'];
/** Tests change the limits before the program starts, so both must get the same module. */
const limitsFile = join(dist, 'src/lib/limits.js');

/** P1. */
const keepPlaces: Plugin = {
  name: 'places',
  enforce: 'pre',
  transform(code, id) {
    if (!id.startsWith(`${dist}/`) || !code.includes('import.meta')) return undefined;
    const places: Readonly<Record<string, string>> = {
      url: `new URL('${relative(outDir, id)}', import.meta.url).href`,
      dirname: `(import.meta.dirname + '/${relative(outDir, dirname(id))}')`,
    };
    return code.replaceAll(
      /import\.meta(?:\.(\w+))?/g,
      (found, name: string) => places[name] ?? this.error(`${found} has no place: use import.meta.url`),
    );
  },
};

/** V8 keeps the text of a module, and needs two bytes for each character of it if a single one is not Latin-1. */
const escapeWideCharacters: Plugin = {
  name: 'one-byte',
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type !== 'chunk') continue;
      file.code = file.code.replaceAll(
        /[\u0100-\uffff]/g,
        (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
      );
    }
  },
};

async function bundle(): Promise<void> {
  const { build } = await import('vite');
  await build({
    root,
    configFile: false,
    logLevel: 'warn',
    publicDir: false,
    plugins: [keepPlaces, escapeWideCharacters],
    resolve: { preserveSymlinks: true }, // the bundle is the same wherever node_modules is
    ssr: { noExternal: packages },
    build: {
      ssr: join(dist, 'src/programs.js'),
      outDir,
      emptyOutDir: true,
      minify: false,
      target: 'es2023',
      reportCompressedSize: false,
      license: { fileName: 'licenses.txt' },
      rolldownOptions: {
        external: [limitsFile],
        makeAbsoluteExternalsRelative: false,
        output: {
          chunkFileNames: '[name]-[hash].js',
          comments: false,
          paths: { [limitsFile]: relative(outDir, limitsFile) },
        },
      },
    },
  });
}

const digest = createHash('sha256')
  .update(readFileSync(stampFile))
  .update(readFileSync(join(root, 'package-lock.json')))
  .digest('hex');
const isCurrent = existsSync(outDir) && existsSync(recordFile) && readFileSync(recordFile, 'utf8') === digest;
if (!isCurrent) {
  rmSync(recordFile, { force: true });
  await bundle();
  writeFileSync(recordFile, digest);
}
