// The requests to the helper process (main.ts), which does all that touches a converted path. Its disk may
// hang, and a request may outlast the agent.

import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { limitConcurrency } from '../../../src/lib/limit-concurrency.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import type { PathOrder } from '../../../src/protocol/agent/volume-orders.ts';
import type { LeaseEnd } from './lease-end.ts';
import { recordFileOf, recordsDirectoryOf } from './record.ts';

export type Wish =
  /** `data`: the files of the volume. */
  | { readonly kind: 'show'; readonly data: string; readonly isWritable: boolean }
  /** Leaves the note. `seal` fails instead while a program could still write to the volume. */
  | { readonly kind: 'hide' | 'seal' }
  /** Makes it an ordinary path with the files of `data`. `isDeleted`: it may take them, and drops the record. */
  | { readonly kind: 'return'; readonly data: string | undefined; readonly isDeleted: boolean }
  /** Puts the original back. */
  | { readonly kind: 'undo' }
  /** Removes the original. */
  | { readonly kind: 'forget' };

export interface PathRequest {
  readonly agentDirectory: string;
  readonly uid: string;
  readonly wish: Wish;
  /** Covers the path first, unless it is covered. */
  readonly order?: PathOrder | undefined;
  /** The conversion has just ended, and nothing has used its `data` (late-writes.ts). */
  readonly lastCopy?: { readonly data: string; readonly sinceMs: number } | undefined;
  /** A process of each container that should get a view, if it can see the path. */
  readonly containers?: readonly number[];
  /** The processes of the replicas that mount the volume. Absent: none uses it, or is about to. */
  readonly replicas?: readonly number[] | undefined;
  /** From the end of a lease. The request is void unless that still holds. */
  readonly expiry?: LeaseEnd;
}

const inSlot = limitConcurrency(4);
/** A helper that copies files, or whose disk hangs, gives up its slot after this time. */
const slotMs = 5_000;

export function commandOf(request: PathRequest): string[] {
  const lock = `${recordFileOf(request.agentDirectory, request.uid)}.lock`;
  return ['flock', lock, process.execPath, helperPath('hostPaths'), JSON.stringify(request)];
}

/** Resolves with the problems of single containers. Rejects with a message for the user. */
export async function ask(request: PathRequest): Promise<string[]> {
  fs.mkdirSync(recordsDirectoryOf(request.agentDirectory), { recursive: true, mode: 0o700 });
  const { outcome } = await inSlot(async () => {
    const started = tryRun(commandOf(request), bulkTool);
    await Promise.race([started, sleep(slotMs, undefined, { ref: false })]);
    return { outcome: started };
  });
  const { stdout, error } = await outcome;
  if (error !== undefined) throw new Error(error.reason);
  return JSON.parse(stdout) as string[];
}
