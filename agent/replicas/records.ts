// Stores one record file per replica, so that the next agent can adopt it.
// An unreadable record is logged and skipped. Its process, if alive, is found by its mark.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { replicaRecordSchema, type ReplicaRecord } from '../../src/protocol/agent/agent-directory.ts';
import { readWhole, writeWhole } from '../files.ts';

const suffix = '.json';

export class Records {
  readonly #directory: string;
  readonly #log: Log;

  constructor(agentDirectory: string, log: Log) {
    this.#directory = join(agentDirectory, 'replicas');
    this.#log = log;
  }

  load(): ReplicaRecord[] {
    const records: ReplicaRecord[] = [];
    for (const name of fs.readdirSync(this.#directory)) {
      if (!name.endsWith(suffix)) continue;
      try {
        const record = readWhole(join(this.#directory, name), replicaRecordSchema);
        if (record !== undefined) records.push(record);
      } catch (error) {
        this.#log({ record: name, error: messageOf(error) }, 'replica record cannot be read');
      }
    }
    return records;
  }

  /** Durable when it returns. Throws on I/O errors. */
  save(record: ReplicaRecord): void {
    writeWhole(this.#path(record.replica.assigned.assignmentId), record);
  }

  remove(assignmentId: string): void {
    fs.rmSync(this.#path(assignmentId), { force: true });
  }

  /** Removes the image records that have neither a run file nor one of `assignmentIds`. A hook that outlasts its replica writes one again. */
  pruneImageRecords(assignmentIds: Iterable<string>): void {
    const known = new Set([...assignmentIds].map((id) => this.runFileOf(id)));
    for (const name of fs.readdirSync(this.#directory)) {
      if (!name.endsWith('.run.image')) continue;
      const runFile = join(this.#directory, name.slice(0, -'.image'.length));
      if (!known.has(runFile) && !fs.existsSync(runFile)) fs.rmSync(`${runFile}.image`, { force: true });
    }
  }

  /** Whether a process was ever started, or was about to be. The runtime's `prepare` creates the run file. */
  hasStarted(assignmentId: string): boolean {
    return fs.existsSync(this.runFileOf(assignmentId));
  }

  /** When the runtime last wrote the run file. This dates an exit that the agent may notice much later. */
  lastRecordedMs(assignmentId: string): number | undefined {
    return fs.statSync(this.runFileOf(assignmentId), { throwIfNoEntry: false })?.mtimeMs;
  }

  /** The file in which the runtime records the replica's state (runtime.ts). */
  runFileOf(assignmentId: string): string {
    return join(this.#directory, `${encodeURIComponent(assignmentId)}.run`);
  }

  #path(assignmentId: string): string {
    return join(this.#directory, `${encodeURIComponent(assignmentId)}${suffix}`);
  }
}
