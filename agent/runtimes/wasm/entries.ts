// Runs WebAssembly programs with WASI in a process of the agent's own Node (main.ts). The memory limit applies to the program
// itself: allocations beyond it fail.

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Workload } from '../../../src/model/objects.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Entries } from '../entries.ts';

const pageBytes = 65_536;
/** The maximum of a 32-bit memory. */
const pagesMax = 65_536;

const main = helperPath('wasm');

const isDirectory = (path: string): boolean =>
  statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;

export const wasmEntries: Entries = {
  ownMemory: 128 * 2 ** 20,
  isInstalled: () => true,
  obstacle({ mounts = [] }: Workload): string | undefined {
    const missing = mounts.find(({ source }) => !isDirectory(source));
    return missing && `the directory ${missing.source} of its mounts does not exist on this node`;
  },
  command({ path, entry = '', mounts = [], resources }: Workload): readonly string[] {
    const { memory } = resources.limits ?? {};
    const pages = memory === undefined ? pagesMax : Math.min(pagesMax, Math.floor(memory / pageBytes));
    const options = [`--wasm-max-mem-pages=${pages}`, '--disable-warning=ExperimentalWarning'];
    return [process.execPath, ...options, main, JSON.stringify(mounts), resolve(path, entry)];
  },
};
