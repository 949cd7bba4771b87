// Saves each replica's health for the next agent. These are separate files because released agents read the replica records,
// which therefore cannot gain fields.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { healthRecordSchema, type HealthRecord } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole } from '../files.ts';

const suffix = '.health';

export class HealthFiles {
  readonly #directory: string;
  readonly #log: Log;

  constructor(agentDirectory: string, log: Log) {
    this.#directory = join(agentDirectory, 'replicas');
    this.#log = log;
  }

  load(assignmentId: string): HealthRecord | undefined {
    try {
      return readWhole(this.#path(assignmentId), healthRecordSchema);
    } catch (error) {
      this.#log({ assignment: assignmentId, error: messageOf(error) }, 'health of a replica cannot be read');
      return undefined;
    }
  }

  /** Not synced: the process that it describes does not survive a power cut either. */
  save(assignmentId: string, known: HealthRecord): void {
    const path = this.#path(assignmentId);
    try {
      replaceFile(path, `${JSON.stringify(known)}\n`);
    } catch (error) {
      this.#log({ assignment: assignmentId, error: messageOf(error) }, 'health of a replica cannot be saved');
    }
  }

  remove(assignmentId: string): void {
    fs.rmSync(this.#path(assignmentId), { force: true });
  }

  /** Removes the files of replicas that an older agent, unaware of these files, has removed. */
  prune(assignmentIds: ReadonlySet<string>): void {
    const known = new Set([...assignmentIds].map((id) => this.#path(id)));
    for (const name of fs.readdirSync(this.#directory)) {
      const path = join(this.#directory, name);
      if (name.endsWith(suffix) && !known.has(path)) fs.rmSync(path, { force: true });
    }
  }

  #path(assignmentId: string): string {
    return join(this.#directory, `${encodeURIComponent(assignmentId)}${suffix}`);
  }
}
