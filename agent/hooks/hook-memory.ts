// A durable record of the hook runs that this agent has started and their results, so that none starts twice.

import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import type { HookEnd } from '../../src/model/services/hooks.ts';
import { hookMemorySchema } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../files.ts';
import { agentLimits } from '../limits.ts';

const cutOff: HookEnd = {
  kind: 'unknown',
  words: 'the agent ended while it ran; see the log of the replica',
};

export class HookMemory {
  readonly #path: string;
  readonly #log: Log;
  /** By id; undefined while it runs. The oldest comes first. */
  readonly #runs = new Map<string, HookEnd | undefined>();

  /** Throws CONFIG_INVALID when the file is damaged. */
  constructor(agentDirectory: string, log: Log) {
    this.#path = join(agentDirectory, 'hooks.json');
    this.#log = log;
    const known = readWhole(this.#path, hookMemorySchema)?.runs ?? [];
    for (const { id, end = cutOff } of known) this.#runs.set(id, end);
  }

  has(id: string): boolean {
    return this.#runs.has(id);
  }

  /** Undefined while the run is in progress. */
  endOf(id: string): HookEnd | undefined {
    return this.#runs.get(id);
  }

  /** Durable when it returns. Throws on I/O errors, and then the run must not start. */
  begin(id: string): void {
    this.#runs.set(id, undefined);
    try {
      this.#save();
    } catch (error) {
      this.#runs.delete(id);
      throw error;
    }
  }

  end(id: string, end: HookEnd): void {
    this.#runs.set(id, end);
    for (const [old, known] of this.#runs) {
      if (this.#runs.size <= agentLimits.hookEndsMax) break;
      if (known !== undefined) this.#runs.delete(old);
    }
    try {
      this.#save();
    } catch (error) {
      this.#log({ run: id, error: messageOf(error) }, 'cannot save the result of a hook');
    }
  }

  #save(): void {
    const runs = [...this.#runs].map(([id, end]) => ({ id, end }));
    writeWhole(this.#path, { format: 1, runs });
  }
}
