// Logs of finished job attempts, in `logs/runs/`. They are kept until the leader reports that their runs are deleted.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { makeDirectory } from '../files.ts';
import { LogFile } from './file.ts';
import { type HiddenValues, keepLog, secretFreeSuffix } from './secret-free.ts';

export class RunLogs {
  readonly #directory: string;
  readonly #fileBytesMax: number;
  /** Attempts whose runs were deleted before their processes exited. */
  readonly #unwanted = new Set<string>();

  constructor(options: { readonly directory: string; readonly fileBytesMax: number }) {
    this.#directory = join(options.directory, 'logs', 'runs');
    this.#fileBytesMax = options.fileBytesMax;
  }

  keep(file: LogFile, assignmentId: string, hidden: HiddenValues): void {
    makeDirectory(this.#directory);
    keepLog(file, join(this.#directory, nameOf(assignmentId)), hidden);
    if (this.#unwanted.delete(assignmentId)) this.remove(assignmentId);
  }

  /** Empty if the attempt wrote nothing here. */
  of(assignmentId: string): LogFile {
    return new LogFile(join(this.#directory, nameOf(assignmentId)), this.#fileBytesMax);
  }

  remove(assignmentId: string): void {
    for (const name of filesOf(assignmentId)) fs.rmSync(join(this.#directory, name), { force: true });
  }

  /** For a log that is still being written. */
  removeWhenKept(assignmentId: string): void {
    this.#unwanted.add(assignmentId);
  }

  removeAllBut(assignmentIds: readonly string[]): void {
    if (!fs.existsSync(this.#directory)) return;
    const kept = new Set(assignmentIds.flatMap(filesOf));
    for (const name of fs.readdirSync(this.#directory)) {
      if (!kept.has(name)) fs.rmSync(join(this.#directory, name), { force: true });
    }
  }
}

const nameOf = (assignmentId: string): string => `${encodeURIComponent(assignmentId)}.log`;

const filesOf = (assignmentId: string): readonly string[] => [
  nameOf(assignmentId) + secretFreeSuffix,
  nameOf(assignmentId),
  `${nameOf(assignmentId)}.times`,
];
