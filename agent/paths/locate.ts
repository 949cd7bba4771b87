// Resolves a path of this machine, without letting a file system that hangs block the agent.
//
// L1. The path is walked name by name, so the file system of each step is known before it is touched.
// L2. A file system that may hang is touched only by a child process. A call of the agent's own would occupy one of Node's four
//     I/O threads until the server returns.
// L3. Walks share the process for a step. So a dead server holds one process for each mount, however often it is asked.

import * as fs from 'node:fs/promises';
import { join } from 'node:path';
import {
  type FileSystem,
  fileSystemOf,
  isNetwork,
  mayHang,
  readMountTable,
} from '../../src/platform/fs/mount-table.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';

/** The kernel follows this many links in one path. */
const linksMax = 40;
/** After this time, a process that hangs is replaced. */
const probeMsMax = 600_000;
/** Long enough for autofs to mount a share of a server whose disks sleep. */
export const networkTimeoutMs = 30_000;

export type Location =
  /** `path` has no symbolic links. */
  | { readonly kind: 'found'; readonly path: string; readonly isOnNetwork: boolean }
  /** `missing` includes a path that this process may not see. `barred`: `mayVisit` refused a step of it. */
  | { readonly kind: 'missing' | 'unresponsive' | 'barred' };

interface LocateOptions {
  /** How long a file system may take for one step, counted from when any walk began it. */
  readonly timeoutMs: number;
  /** Default: any path. */
  readonly mayVisit?: ((path: string) => boolean) | undefined;
}

type Entry =
  | { readonly kind: 'link'; readonly target: string }
  | { readonly kind: 'present' }
  | { readonly kind: 'missing' | 'unresponsive' };

/** `path` is absolute. Triggers the mounts of autofs on its way. */
export async function locate(path: string, { timeoutMs, mayVisit }: LocateOptions): Promise<Location> {
  const names = path.split('/');
  let table = readMountTable();
  let resolved = '/';
  let links = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const next = join(resolved, name);
    if (next === resolved) continue;
    if (mayVisit?.(next) === false) return { kind: 'barred' };
    const system = fileSystemOf(next, table);
    const isSafe = system === undefined || !mayHang(system);
    const entry = await (isSafe ? readEntry(next) : probeEntry(next, system, timeoutMs));
    if (system?.type === 'autofs') table = readMountTable();
    if (entry.kind === 'present') resolved = next;
    else if (entry.kind === 'link') {
      links += 1;
      if (links > linksMax) return { kind: 'missing' };
      if (entry.target.startsWith('/')) resolved = '/';
      names.unshift(...entry.target.split('/'));
    } else return entry;
  }
  const system = fileSystemOf(resolved, table);
  return { kind: 'found', path: resolved, isOnNetwork: system !== undefined && isNetwork(system) };
}

async function readEntry(path: string): Promise<Entry> {
  try {
    const stats = await fs.lstat(path);
    return stats.isSymbolicLink() ? { kind: 'link', target: await fs.readlink(path) } : { kind: 'present' };
  } catch {
    return { kind: 'missing' };
  }
}

/** Prints the target of a link. Unlike a plain `stat`, `stat -f` is not served from a cache, and makes autofs mount. */
const probeScript = 'if [ -L "$1" ]; then exec readlink -n "$1"; else exec stat -f "$1" > /dev/null; fi';

interface Probe {
  readonly startedMs: number;
  readonly entry: Promise<Entry>;
}

/** L3. By mount and path, so that a file system that was mounted again is asked again. */
const probes = new Map<string, Probe>();

/** Examines the path in a child process, since its file system may hang (L2). */
async function probeEntry(path: string, { id }: FileSystem, timeoutMs: number): Promise<Entry> {
  const key = `${id} ${path}`;
  const probe = probes.get(key) ?? {
    startedMs: performance.now(),
    entry: runProbe(path).finally(() => probes.delete(key)),
  };
  probes.set(key, probe);
  const leftMs = probe.startedMs + timeoutMs - performance.now();
  if (leftMs <= 0) return { kind: 'unresponsive' };
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<Entry>((resolve) => {
    timer = setTimeout(() => resolve({ kind: 'unresponsive' }), leftMs);
  });
  return Promise.race([probe.entry, late]).finally(() => clearTimeout(timer));
}

async function runProbe(path: string): Promise<Entry> {
  const command = ['sh', '-c', probeScript, 'sh', path];
  const { stdout, error } = await tryRun(command, { ...quickTool, timeoutMs: probeMsMax });
  if (error !== undefined) return { kind: error.kind === 'exited' ? 'missing' : 'unresponsive' };
  return stdout === '' ? { kind: 'present' } : { kind: 'link', target: stdout };
}
