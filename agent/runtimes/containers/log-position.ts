// How much of a container's output stands in the log of its replica, on disk, so that the next agent goes on without a gap or a repetition.
//
// P1. Engines find entries again by whole seconds at best: a position is a second, and how many entries of it were taken. `total` counts all
//     entries: one that stands in the log already is not appended again.
// P2. The position is noted before entries are appended (`size`: of the log at this moment), and again afterwards. An agent that finds the
//     first note knows by the size how many of their bytes arrived before the last one died.

import * as fs from 'node:fs';
import type { FilePlace } from './log-entries.ts';

export interface LogPosition {
  /** Since 1970; 0 before the first entry. */
  readonly second: number;
  readonly entries: number;
  readonly total: number;
  /** Where they come from a file, it tells more exactly which ones were taken. */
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

  /** For a new container. */
  begin(): void {
    fs.writeFileSync(this.#path, textOf(logStart), { mode: 0o600 });
  }

  /** `arrived`: bytes of what follows the position that are in `logFile` already. */
  read(logFile: string): { readonly position: LogPosition; readonly arrived: number } {
    try {
      const { size, ...position } = JSON.parse(fs.readFileSync(this.#path, 'utf8')) as Note;
      // The log may have been shortened since.
      return { position, arrived: size === undefined ? 0 : Math.max(0, sizeOf(logFile) - size) };
    } catch {
      return { position: logStart, arrived: 0 };
    }
  }

  /** Appends `data` to `logFile`: what stands between two positions. */
  append(logFile: string, data: Buffer, from: LogPosition, to: LogPosition): void {
    this.#write({ ...from, size: sizeOf(logFile) });
    fs.appendFileSync(logFile, data, { mode: 0o600 });
    this.#write(to);
  }

  #write(note: Note): void {
    fs.writeFileSync(this.#path, textOf(note), { flag: 'r+' });
  }
}

/** All notes have the same length, so that one write replaces the last one. */
const textOf = (note: Note): string => `${JSON.stringify(note).padEnd(200)}\n`;

const sizeOf = (path: string): number => fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
