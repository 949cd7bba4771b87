// The run file of a container: what this agent and the next ones know of the last start of a replica.

import * as fs from 'node:fs';
import { replaceFile } from '../../src/lib/durable-file.ts';
import type { Handle } from '../runtime.ts';

export interface ContainerRun {
  readonly format: 1;
  /** Of the kernel that ran it. */
  readonly boot: string;
  /** Id of its container, from before its start on. */
  readonly container?: string;
  /** See log-copy.ts. */
  readonly logPath?: string;
  readonly process?: Handle;
  /** Processes that the kernel has killed for memory on this machine, before the container was started. */
  readonly memoryKills?: number;
  readonly end?: ContainerEnd;
}

export interface ContainerEnd {
  readonly code: number;
  readonly wasOutOfMemory: boolean;
}

export function readRun(path: string): ContainerRun | undefined {
  try {
    return JSON.parse(fs.readFileSync(path, 'utf8')) as ContainerRun;
  } catch {
    return undefined; // There is none, or the machine lost its power while it was written.
  }
}

export function writeRun(path: string, run: ContainerRun): void {
  replaceFile(path, `${JSON.stringify(run)}\n`);
}
