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

/** Packages that stay out of the bundle: they load files next to their own, or are large and rarely needed. */
const unbundled = [
  '@fastify/ajv-compiler',
  '@fastify/fast-json-stringify-compiler',
  '@modelcontextprotocol/server',
  'blessed',
  'bufferutil',
  'classic-level',
  'light-my-request',
  'msgpackr',
  'nodemailer',
  'prom-client',
  'tinypool',
  'undici',
  'utf-8-validate',
];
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

/** An `import` of a built-in module evaluates all of its lazy exports. For node:http on Node 24, that loads undici: 5 MiB and 50 ms. */
const keepBuiltinsLazy: Plugin = {
  name: 'lazy-builtins',
  renderChunk: (code) =>
    code.replaceAll(
      /^import (?:\* as )?([\w$]+|\{[^}]*\}) from ("node:[\w/]+");$/gm,
      (_line, names: string, id: string) =>
        `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule(${id});`,
    ),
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

async function bundle(name: string, entry: string, licenses: string): Promise<void> {
  const { build } = await import('vite');
  await build({
    root,
    configFile: false,
    logLevel: 'warn',
    publicDir: false,
    plugins: [keepPlaces, keepBuiltinsLazy, escapeWideCharacters],
    resolve: { preserveSymlinks: true }, // the bundle is the same wherever node_modules is
    ssr: { noExternal: true, external: unbundled },
    build: {
      ssr: join(dist, entry),
      outDir,
      emptyOutDir: false,
      minify: false,
      target: 'es2023',
      reportCompressedSize: false,
      license: { fileName: licenses },
      rolldownOptions: {
        external: [limitsFile],
        makeAbsoluteExternalsRelative: false,
        output: {
          entryFileNames: name,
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
  rmSync(outDir, { recursive: true, force: true });
  await bundle('programs.js', 'src/programs.js', 'licenses.txt');
  // On its own, so that it has only the code that the proxy uses.
  await bundle('proxy.js', 'src/proxy/program.js', 'licenses-proxy.txt');
  writeFileSync(recordFile, digest);
}
