// The runtimes, by their names in a manifest.

import type { Runtime as RuntimeName } from '../../src/model/objects.ts';
import { engineSockets } from '../../src/platform/engine/engine-socket.ts';
import { ContainerRuntime } from './containers/container-runtime.ts';
import { InterpretedEntries } from './entries.ts';
import { ProcessRuntime } from './process/process-runtime.ts';
import type { Runtime, RuntimeOptions } from './runtime.ts';
import { StaticRuntime } from './static/static-runtime.ts';
import { wasmEntries } from './wasm/entries.ts';

export type Runtimes = Readonly<Record<RuntimeName, Runtime>>;

export function createRuntimes(options: RuntimeOptions): Runtimes & { readonly container: ContainerRuntime } {
  const { interpreters, user } = options.machine;
  return {
    node: new ProcessRuntime(options, new InterpretedEntries(interpreters, 'node')),
    bun: new ProcessRuntime(options, new InterpretedEntries(interpreters, 'bun')),
    deno: new ProcessRuntime(options, new InterpretedEntries(interpreters, 'deno', ['run', '-A'])),
    command: new ProcessRuntime(options),
    static: new StaticRuntime(options),
    container: new ContainerRuntime(options, engineSockets),
    wasm: new ProcessRuntime(options, wasmEntries(user?.home ?? process.env['HOME'])),
  };
}

/** The runtimes that work on this node. */
export async function findInstalled(runtimes: Runtimes): Promise<RuntimeName[]> {
  const names = Object.keys(runtimes) as RuntimeName[];
  const installed = await Promise.all(names.map((name) => runtimes[name].isInstalled()));
  return names.filter((_, i) => installed[i]);
}
