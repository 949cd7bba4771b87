// Keeps the logs of removed replicas for a while, so that users can see why one was replaced.
//
// P1. They are kept for `logPreviousMs` and use at most `logPreviousBytesMax` in total. The oldest are removed first.
// P2. The file name identifies the replica: END.SERVICE.INDEX.ASSIGNMENT.log, with END in milliseconds since 1970.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../src/lib/limits.ts';
import { fileSize, makeDirectory } from '../files.ts';
import { LogFile } from './file.ts';
import { type HiddenValues, keepLog, secretFreeSuffix } from './secret-free.ts';

export interface PreviousLog {
  readonly index: number;
  readonly file: LogFile;
}

interface Kept {
  readonly path: string;
  readonly endMs: number;
  readonly service: string;
  readonly index: number;
}

export interface PreviousLogsOptions {
  /** The agent's directory. */
  readonly directory: string;
  /** Default `limits.logPreviousBytesMax`. */
  readonly bytesMax?: number | undefined;
  /** The size limit of each file while it was written. */
  readonly fileBytesMax: number;
}

export class PreviousLogs {
  readonly #options: PreviousLogsOptions;
  readonly #directory: string;

  constructor(options: PreviousLogsOptions) {
    this.#options = options;
    this.#directory = join(options.directory, 'logs', 'previous');
  }

  /** Takes over the log of a replica that has ended. */
  keep(
    file: LogFile,
    of: { readonly assignmentId: string; readonly service: string; readonly index: number },
    nowMs: number,
    hidden: HiddenValues,
  ): void {
    makeDirectory(this.#directory);
    const name = `${nowMs}.${of.service}.${of.index}.${encodeURIComponent(of.assignmentId)}.log`;
    keepLog(file, join(this.#directory, name), hidden);
    this.prune(nowMs);
  }

  /** Of a service, or of one of its replicas; the oldest first. */
  of(service: string, replica: number | undefined): readonly PreviousLog[] {
    return this.#kept()
      .filter((one) => one.service === service && (replica === undefined || one.index === replica))
      .map(({ path, index }) => ({ index, file: new LogFile(path, this.#options.fileBytesMax) }));
  }

  /** Removes the logs that are too old or exceed the total size, the oldest first (P1). */
  prune(nowMs: number): void {
    let left = this.#options.bytesMax ?? limits.logPreviousBytesMax;
    for (const { path, endMs } of this.#kept().toReversed()) {
      left -= fileSize(path) + fileSize(`${path}.times`);
      if (left >= 0 && nowMs - endMs < limits.logPreviousMs) continue;
      left = Math.min(left, 0); // Once one is removed, so are all older ones.
      for (const gone of [path + secretFreeSuffix, path, `${path}.times`]) fs.rmSync(gone, { force: true });
    }
  }

  /** P2; the oldest first. */
  #kept(): readonly Kept[] {
    if (!fs.existsSync(this.#directory)) return [];
    const kept = fs.readdirSync(this.#directory).flatMap((name): Kept[] => {
      const [, end, service = '', index] = /^(\d+)\.([a-z0-9-]+)\.(\d+)\..+\.log$/.exec(name) ?? [];
      if (end === undefined) return [];
      return [{ path: join(this.#directory, name), endMs: Number(end), service, index: Number(index) }];
    });
    return kept.toSorted((a, b) => a.endMs - b.endMs || a.index - b.index);
  }
}
