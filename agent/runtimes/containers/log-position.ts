// Saves how much of a container's output is in the replica's log, so that the next agent resumes without gaps or duplicates.
//
// P1. Engines seek by whole seconds at best, so a position is a second and the number of its entries already taken. `total`
//     counts all entries, so none is appended twice.
// P2. The position is saved before entries are appended (with the log's `size` at that time) and again afterwards. An agent that
//     finds the first version derives from the size how many bytes were written before the crash.

import * as fs from 'node:fs';
import { fileSize } from '../../files.ts';
import type { FilePlace } from './log-entries.ts';

export interface LogPosition {
  /** Since 1970; 0 before the first entry. */
  readonly second: number;
  readonly entries: number;
  readonly total: number;
  /** A more exact position, for entries that come from a file. */
  readonly place?: FilePlace | undefined;
}

const logStart: LogPosition = { second: 0, entries: 0, total: 0 };

interface Note extends LogPosition {
  /** P2; absent when everything up to the position has arrived, and nothing else. */
  readonly size?: number;
}

/** Of one container. */
export class LogPositionFile {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** Before a start. `position`: the end of the container's earlier output. */
  begin(position = logStart): void {
    fs.writeFileSync(this.#path, textOf(position), { mode: 0o600 });
  }

  /** `arrived` is the number of bytes after the position that are already in `logFile`. */
  read(logFile: string): { readonly position: LogPosition; readonly arrived: number } {
    try {
      const { size, ...position } = JSON.parse(fs.readFileSync(this.#path, 'utf8')) as Note;
      // The log may have been shortened since.
      return { position, arrived: size === undefined ? 0 : Math.max(0, fileSize(logFile) - size) };
    } catch {
      return { position: logStart, arrived: 0 };
    }
  }

  /** Appends `data`, the output between two positions, to `logFile`. */
  append(logFile: string, data: Buffer, from: LogPosition, to: LogPosition): void {
    this.#write({ ...from, size: fileSize(logFile) });
    fs.appendFileSync(logFile, data, { mode: 0o600 });
    this.#write(to);
  }

  #write(note: Note): void {
    fs.writeFileSync(this.#path, textOf(note), { flag: 'r+' });
  }
}

/** All notes have the same length, so that one write replaces the last one. */
const textOf = (note: Note): string => `${JSON.stringify(note).padEnd(200)}\n`;
