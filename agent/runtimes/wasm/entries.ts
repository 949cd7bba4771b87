// Runs WebAssembly in a process of the agent's own Node: programs (main.ts), and components that serve HTTP (http/main.ts).
// The memory limit applies to the instance itself: allocations beyond it fail.

import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Workload } from '../../../src/model/objects.ts';
import { isComponent } from '../../../src/model/services/runtime-names.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { isOnShare } from '../../shares/shares.ts';
import type { Entries } from '../entries.ts';
import { cacheKeyVariable, type HostOptions } from './http/host.ts';

const pageBytes = 65_536;
/** The maximum of a 32-bit memory. */
const pagesMax = 65_536;
const defaultTimeoutSeconds = 30;

const main = helperPath('wasm');

/** It is not kept across restarts, because a service could mount its file. */
const cacheKey = randomBytes(32).toString('hex');

const isDirectory = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;

/** `home`: that of the services' user. A manifest can set HOME, also to a directory that the component may write to. */
export const wasmEntries = (home: string | undefined): Entries => ({
  ownMemory: (workload) => (isComponent(workload) ? 512 : 128) * 2 ** 20,
  variables: (workload) => (isComponent(workload) ? { [cacheKeyVariable]: cacheKey } : {}),
  isInstalled: () => true,
  obstacle({ mounts = [] }: Workload): string | undefined {
    const missing = mounts.find(({ source }) => !isOnShare(source) && !isDirectory(source));
    return missing && `the directory ${missing.source} of its mounts does not exist on this node`;
  },
  command(workload: Workload): readonly string[] {
    const { path, entry = '', mounts = [], resources, wasm } = workload;
    const { memory } = resources.limits ?? {};
    const pages = memory === undefined ? pagesMax : Math.min(pagesMax, Math.floor(memory / pageBytes));
    if (isComponent(workload)) {
      const host: HostOptions = {
        file: resolve(path, entry),
        mounts,
        cache: home === undefined ? undefined : resolve(home, '.cache/orion-wasm'),
        allowHosts: wasm?.allowHosts ?? [],
        timeoutSeconds: wasm?.timeoutSeconds ?? defaultTimeoutSeconds,
        memoryBytesMax: pages * pageBytes,
      };
      return [process.execPath, helperPath('wasmServer'), JSON.stringify(host)];
    }
    const options = [`--wasm-max-mem-pages=${pages}`, '--disable-warning=ExperimentalWarning'];
    return [process.execPath, ...options, main, JSON.stringify(mounts), resolve(path, entry)];
  },
});
