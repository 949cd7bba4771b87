// Translates the component `workerData` into core modules and JavaScript, which V8 can run. It is a thread so that
// the transpiler's memory is freed afterwards.

import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';
import { builtPath } from '../../../../src/platform/helper-programs.ts';

export interface Transpiled {
  /** An ES module that exports `instantiate`. */
  readonly bindings: string;
  /** Core modules by file name. */
  readonly modules: ReadonlyMap<string, Uint8Array>;
  readonly imports: readonly string[];
  /** The name of the export that handles requests. */
  readonly handler: string;
}

/** See src/tooling/copy-transpiler.ts. */
interface Transpiler {
  readonly $init: Promise<void>;
  generate(
    component: Uint8Array,
    options: object,
  ): {
    readonly files: readonly [name: string, content: Uint8Array][];
    readonly imports: readonly string[];
    readonly exports: readonly [name: string, kind: string][];
  };
}

const jco = (await import(
  pathToFileURL(builtPath('jco/js-component-bindgen-component.js')).href
)) as Transpiler;
await jco.$init;
const { files, imports, exports } = jco.generate(workerData as Uint8Array, {
  name: 'component',
  instantiation: { tag: 'sync' },
  noTypescript: true,
  perfSyncFastPath: true,
});

const [handler] = exports.find(([name]) => name.startsWith('wasi:http/incoming-handler@0.2.')) ?? [];
if (handler === undefined)
  throw new Error(
    'it does not export wasi:http/incoming-handler@0.2: build it for the world wasi:http/proxy',
  );

const modules = new Map(files.filter(([name]) => name.endsWith('.wasm')));
const bindings = new TextDecoder().decode(new Map(files).get('component.js'));
parentPort?.postMessage({ bindings, modules, imports, handler } satisfies Transpiled, []);
