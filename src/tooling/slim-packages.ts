// Bundler plugins that reduce the memory and the start-up time that third-party packages take (bundle-programs.ts).

import type { Plugin } from 'vite';
import { builtPath } from '../platform/helper-programs.ts';

/** By file: texts that occur once in it, and their replacements. */
const zodPatches: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'zod/v4/core/core.js': {
    // Splits the constructor. Only errors have a `Parent`.
    'function _(def) {': 'const buildLazily = lazily(build); $&',
    'const inst = params?.Parent ? newError(Definition) : this;': `
      return params?.Parent ? build(newError(Definition), def) : buildLazily(this, def);
    }
    function build(inst, def) {`,
  },
  'zod/v4/core/util.js': {
    'new inst._zod.constr(def ?? inst._zod.def)': 'new inst.constructor(def ?? inst.def ?? inst._zod.def)',
    'cl._zod.parent = inst': 'setParent(cl, inst)',
    // A schema keeps a bound copy of each method that was called on it. Most are called once, to derive another schema.
    'own(this, key, fn.bind(this))': "key === 'parse' || key === 'safeParse' ? $& : fn.bind(this)",
  },
};

/** Connects zod to lazy-schemas.ts. The build fails if a patch does not fit a new version of zod. */
export const slimSchemas: Plugin = {
  name: 'slim-schemas',
  transform(code, id) {
    const patches = zodPatches[id.split('/node_modules/').at(-1) ?? ''];
    if (patches === undefined) return undefined;
    const patched = Object.entries(patches).reduce((all, [text, replacement]) => {
      if (all.split(text).length !== 2) this.error(`expected \`${text}\` once in ${id}: update zodPatches`);
      return all.replace(text, replacement);
    }, code);
    const runtime = JSON.stringify(builtPath('src/tooling/lazy-schemas.js'));
    return `import { lazily, setParent } from ${runtime};\n${patched}`;
  },
};

/** CommonJS and built-in modules that an idle peer does not use. */
const deferred = new Set(['node:http2', 'yaml']);
const deferredPrefix = '\0deferred:';

/** Evaluates these modules on first use. They stay in the bundle, because loading their files would block the event loop for longer. */
export const deferPackages: Plugin = {
  name: 'defer-packages',
  enforce: 'pre',
  resolveId(source, importer, { kind }) {
    if (!deferred.has(source) || importer?.startsWith(deferredPrefix) === true) return undefined;
    if (kind === 'dynamic-import') return undefined;
    return `${deferredPrefix}${source}`;
  },
  load(id) {
    if (!id.startsWith(deferredPrefix)) return undefined;
    const source = JSON.stringify(id.slice(deferredPrefix.length));
    return `module.exports = new Proxy({}, { get: (_target, name) => require(${source})[name] });`;
  },
  renderChunk(code) {
    // For a default or namespace import, the bundler copies the exports, and would find none.
    if (/__deferred_\w+(\$\d+)? = .*__toESM\(/.test(code))
      this.error('a deferred module allows only named imports');
  },
};
