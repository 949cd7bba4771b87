// The requests to the helper process (main.ts), which does all that touches a converted path. Its disk may
// hang, and a request may outlast the agent.

import * as fs from 'node:fs';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';
import type { PathOrder } from '../../../src/protocol/agent/volume-orders.ts';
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
}

export function commandOf(request: PathRequest): string[] {
  const lock = `${recordFileOf(request.agentDirectory, request.uid)}.lock`;
  return ['flock', lock, process.execPath, helperPath('hostPaths'), JSON.stringify(request)];
}

/** Resolves with the problems of single containers. Rejects with a message for the user. */
export async function ask(request: PathRequest): Promise<string[]> {
  fs.mkdirSync(recordsDirectoryOf(request.agentDirectory), { recursive: true, mode: 0o700 });
  const { stdout, error } = await tryRun(commandOf(request), bulkTool);
  if (error !== undefined) throw new Error(error.reason);
  return JSON.parse(stdout) as string[];
}
