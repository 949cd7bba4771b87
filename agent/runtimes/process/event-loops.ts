// The event-loop lag of Node services. lag-recorder.cts measures it inside each program, and writes it to a file that any agent
// can read.
//
// L1. The files are in memory, never on disk. Without a memory file system, nothing is measured.
// L2. Node reloads the recorder for each thread, possibly after an upgrade has replaced orion's files or the program has dropped
//     its privileges. So the recorder is a permanent, world-readable copy.
// L3. If anything fails here, the program still starts, unmeasured.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { readBeginning } from '../../files.ts';
import { createFileFor } from '../../users/ownership.ts';
import type { SystemUser } from '../../users/users.ts';

const recorder = helperPath('lagRecorder');

/** The variable with which a service opts out. */
const optOut = 'ORION_EVENT_LOOP';

export interface NodeOptions {
  readonly options: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

export class EventLoops {
  readonly #prefix: string;
  readonly #copy: string;
  readonly #memory: string;
  #isCopied = false;

  /** `directory`: the agent's. `memory`: the directory of the files (L1). */
  constructor(agentId: string, directory: string, memory = '/dev/shm') {
    this.#memory = memory;
    this.#prefix = `orion-lag-${agentId}-`;
    // L2: a user's files in /dev/shm may be removed at logout, and only root's programs can change their user.
    this.#copy =
      process.getuid?.() === 0 ? join(memory, 'orion-lag-recorder.cjs') : join(directory, 'lag-recorder.cjs');
  }

  /** Node's options for measuring the event loop. Undefined if that is disabled or impossible. */
  begin(assigned: Assigned, user?: SystemUser): NodeOptions | undefined {
    if (!isMeasured(assigned)) return undefined;
    const file = this.#fileOf(assigned.assignmentId);
    try {
      if (!fs.existsSync(this.#memory)) return undefined;
      if (!this.#isCopied) this.#install();
      createFileFor(user, file, '');
    } catch {
      return undefined; // L3
    }
    return { options: ['--require', this.#copy], variables: { ORION_LAG_FILE: file } };
  }

  /** In milliseconds; undefined while it is not known. */
  lagOf(assignmentId: string): number | undefined {
    const lag = Number.parseInt(readBeginning(this.#fileOf(assignmentId)), 10);
    return Number.isNaN(lag) ? undefined : lag;
  }

  /** Removes the files of removed assignments, and of agents that no longer exist. */
  prune(isAssigned: (assignmentId: string) => boolean): void {
    const memory = this.#memory;
    try {
      for (const name of fs.readdirSync(memory)) {
        const isOwn = name.startsWith(this.#prefix);
        const isOver = isOwn
          ? !isAssigned(decodeURIComponent(name.slice(this.#prefix.length)))
          : /^orion-lag-[0-9a-f]{32}-/.test(name) && isAbandoned(join(memory, name));
        if (isOver) fs.rmSync(join(memory, name), { force: true });
      }
    } catch {
      // L1
    }
  }

  end(assignmentId: string): void {
    fs.rmSync(this.#fileOf(assignmentId), { force: true });
  }

  #fileOf(assignmentId: string): string {
    return join(this.#memory, `${this.#prefix}${encodeURIComponent(assignmentId)}`);
  }

  #install(): void {
    replaceFile(this.#copy, fs.readFileSync(recorder), {
      mode: 0o644,
      temporary: `${this.#copy}.${process.pid}`,
    });
    this.#isCopied = true;
  }
}

/** The recorder writes at least every ten minutes. */
const isAbandoned = (file: string): boolean => Date.now() - fs.statSync(file).mtimeMs > 3_600_000;

/** Node's permission model may forbid a program to read the recorder. */
const isMeasured = ({ workload: { runtime, entry, env } }: Assigned): boolean =>
  runtime === 'node' &&
  entry !== undefined &&
  env[optOut] !== 'off' &&
  !(env['NODE_OPTIONS'] ?? '').includes('permission');
