// A thread of the built-in host: runs each request in a new instance of the component. It receives its options, and posts
// its port, and then a message after each request. A trap ends the thread.

import { parentPort } from 'node:worker_threads';
import { createImports } from './imports.ts';
import type { WorkerOptions } from './pool.ts';
import { freeResources, type Handle, serve } from './shim.ts';

type Instantiate = (
  moduleOf: (name: string) => unknown,
  imports: object,
) => Readonly<Record<string, { readonly handle: Handle }>>;

const options = await new Promise<WorkerOptions>((resolve) => parentPort?.once('message', resolve));
const imports = createImports(options);
const missing = options.imports.filter((name) => !Object.hasOwn(imports, name));
if (missing.length > 0) throw new Error(`the built-in host does not provide ${missing.join(', ')}`);

// Without a name, every line of a stack trace would contain the whole module.
const source = Buffer.from(`${options.bindings}\n//# sourceURL=component.js`).toString('base64');
const { instantiate } = (await import(`data:text/javascript;base64,${source}`)) as {
  readonly instantiate: Instantiate;
};
const newInstance = (): ReturnType<Instantiate> => instantiate((name) => options.modules.get(name), imports);

// The first instance is created early, so that a replica whose component cannot run fails to start.
let unused: ReturnType<Instantiate> | undefined = newInstance();

const port = serve((request, outparam) => {
  const instance = unused ?? newInstance();
  unused = undefined;
  instance[options.handler]?.handle(request, outparam);
  // The shim uses the response's stream until this call returns.
  setImmediate(() => {
    freeResources();
    parentPort?.postMessage('finished', []);
  });
});
parentPort?.postMessage(port, []);
