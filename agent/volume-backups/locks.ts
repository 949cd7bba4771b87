// Removes the locks that a killed restic has left in a repository (R3 of repository.ts).
//
// `restic unlock` also removes each lock that has this machine's host name and no process here. That may be the live lock of another
// machine with the same name. So it runs only if every lock has expired, or is that of this agent's last writer.

import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../src/lib/json.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Restic } from './restic.ts';

/** As in restic, which renews a lock every 5 minutes. */
const expiryMs = 30 * 60_000;

const lockSchema = z.object({ time: z.string(), hostname: z.string(), pid: z.int() });

/** The file with the pid of the agent's last writer of a repository, unless that has succeeded. `directory`: the agent's. */
export const writerFileOf = (directory: string, location: string): string =>
  join(directory, 'restic-writers', createHash('sha256').update(location).digest('hex').slice(0, 32));

export async function removeStaleLocks(
  restic: Restic,
  writerFile: string,
  signal: AbortSignal,
): Promise<void> {
  const read = async (args: readonly string[], failsFast = false): Promise<string[]> => {
    const lines: string[] = [];
    await restic([...args, '--quiet', '--no-lock'], { signal, failsFast, onLine: (one) => lines.push(one) });
    return lines;
  };
  const ids = await read(['list', 'locks']);
  if (ids.length === 0) return;
  const hasNewLock = async (): Promise<boolean> =>
    (await read(['list', 'locks'])).some((id) => !ids.includes(id));
  for (const id of ids) {
    const readLock = (): Promise<string[] | undefined> =>
      read(['cat', 'lock', id], true).catch(() => undefined);
    let lines = await readLock();
    // restic leaves a lock that cannot be read, but retries first. So only a failure that repeats while the target responds counts.
    if (lines === undefined && (await hasNewLock())) return;
    lines ??= (await readLock()) ?? [];
    const lock = lockSchema.safeParse(parseJson(lines.join(''))).data;
    if (lock === undefined || Date.now() - Date.parse(lock.time) > expiryMs) continue;
    if (lock.hostname !== hostname() || String(lock.pid) !== readOr(writerFile)) return;
  }
  if (!(await hasNewLock())) await restic(['unlock'], { signal }); // A lock that was renewed meanwhile has another id.
}
