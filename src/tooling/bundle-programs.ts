// Bundles the compiled CLI and daemons, and all that they import, into dist/bundle, as a step of `npm run build`. Node spends time and memory
// on every module, and a peer has a thousand of them. The step is skipped, without loading vite, while its inputs are unchanged.
//
// P1. A bundled module keeps its original path in dist/ as `import.meta`, so it finds the unbundled workers and programs next to
//     it.
// P2. Code is not minified, and a comment names the file of each part: stack traces stay readable.
// P3. Each daemon is a bundle of its own, so that it holds only the code and schemas that it uses. It shares no module with the CLI that
//     starts it, except `sharedModules`.
// P4. The CLI's own bundle is CommonJS, for src/platform/bundle/loader.ts.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import type { Plugin } from 'vite';
import { stampFile } from '../platform/build.ts';
import { sharedModules } from '../platform/bundle/loader.ts';
import { bundledHelpers, helperPrograms } from '../platform/helper-programs.ts';
import { deferPackages, slimSchemas } from './slim-packages.ts';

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

/** P3. The entry of each bundle, by its name. */
const entries = {
  programs: join(dist, 'src/programs.js'),
  peer: join(dist, 'src/server/main.js'),
  agent: join(dist, 'agent/main.js'),
  proxy: join(dist, 'src/proxy/program.js'),
  copier: join(dist, 'agent/volumes/replication/program.js'),
  ...Object.fromEntries(bundledHelpers.map((name) => [name, join(dist, helperPrograms[name])])),
};

/**
 * Each group is one file, with all imports that no earlier group has. By default there is a file for each set of commands that share a
 * module: `orion get` would load 70, at about a millisecond each.
 */
const commandGroups = [
  { name: 'run', test: /\/src\/cli\/run\.js$/ },
  { name: 'command', test: /\/src\/cli\/orion-(cli|command)\.js$/ },
  { name: 'get', test: /\/src\/cli\/commands\/inspect\/get\.js$/ },
];

/** Gives each bundled module its original path in dist/ as `import.meta` (P1). */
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

/** Modules whose constants are computed without side effects. */
const declarative = /^src\/(model\/|protocol\/|features\/[^/]+\/schema\.js$)/;

/** Lets the bundler drop unused schemas, which it cannot tell from calls with side effects. */
const markSchemasPure: Plugin = {
  name: 'pure-schemas',
  transform(code, id) {
    if (!declarative.test(relative(dist, id))) return undefined;
    const values = this.parse(code)
      .body.map((node) => (node.type === 'ExportNamedDeclaration' ? node.declaration : node))
      .flatMap((node) => (node?.type === 'VariableDeclaration' ? node.declarations : []))
      .flatMap(({ init }) =>
        init && /^(Call|Object|Array|Member|New)Expression$/.test(init.type) ? [init] : [],
      );
    const marked = values.reduceRight(
      (text, { start, end }) =>
        `${text.slice(0, start)}/* @__PURE__ */ (() => (${text.slice(start, end)}))()${text.slice(end)}`,
      code,
    );
    return { code: marked, moduleSideEffects: false };
  },
};

/**
 * Splits a daemon into files of a few hundred kB. V8 parses a file with four times its size in memory, which malloc never returns. A
 * group includes the imports that no earlier group has, so the files have no cycles.
 */
const daemonGroups = [
  'node_modules/zod',
  'node_modules/yaml',
  'node_modules/find-my-way',
  'node_modules/fastify',
  'node_modules',
  'dist/src/model/services',
  'dist/src/model',
  'dist/src/platform',
  'dist/src/server/state',
  'dist/src/server/peer',
  'dist/src/server/control',
  'dist/src/server/dispatcher',
  'dist/src/features/volumes',
  'dist/src/features/alerts',
  'dist/src/features',
  'dist/agent/runtimes',
  'dist/agent/volumes',
].map((directory) => ({
  name: basename(directory),
  test: (id: string) => id.startsWith(join(root, directory, '/')),
  tags: ['$initial' as const],
}));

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

/** The loader provides the function that stands in for `import()` (P4). */
const importThroughLoader: Plugin = {
  name: 'loader-imports',
  renderChunk: (code) => code.replaceAll(/(?<![\w$.#])import\((?="[\w./:@-]+"\))/g, 'importModule('),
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

async function bundle(name: string, entry: string): Promise<void> {
  const others = Object.entries(entries).filter(([other]) => other !== name);
  const paths: Record<string, string> = Object.fromEntries([
    ...[...sharedModules.keys()].map((path) => [join(outDir, path), path]),
    ...others.map(([other, file]) => [file, `./${other}.js`]),
  ]);
  const isCli = name === 'programs';
  const extension = isCli ? 'cjs' : 'js';
  const { build } = await import('vite');
  await build({
    root,
    configFile: false,
    logLevel: 'warn',
    publicDir: false,
    plugins: [
      keepPlaces,
      markSchemasPure,
      isCli ? importThroughLoader : keepBuiltinsLazy,
      escapeWideCharacters,
      slimSchemas,
      ...(name === 'peer' ? [deferPackages] : []),
    ],
    resolve: { preserveSymlinks: true }, // the bundle is the same wherever node_modules is
    ssr: { noExternal: true, external: unbundled },
    build: {
      ssr: entry,
      outDir,
      emptyOutDir: false,
      minify: false,
      target: 'es2023',
      reportCompressedSize: false,
      license: { fileName: isCli ? 'licenses.txt' : `licenses-${name}.txt` },
      rolldownOptions: {
        external: Object.keys(paths),
        makeAbsoluteExternalsRelative: false,
        output: {
          format: isCli ? 'cjs' : 'es',
          strict: true,
          entryFileNames: `${name}.${extension}`,
          chunkFileNames: `[name]-[hash].${extension}`,
          codeSplitting: { groups: isCli ? commandGroups : daemonGroups },
          comments: false,
          paths,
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
  for (const [name, entry] of Object.entries(entries)) await bundle(name, entry);
  writeFileSync(recordFile, digest);
}
