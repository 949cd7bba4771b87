// A converted path with its record, for the helper process. Users and apps can change the directories around
// it, so root reaches it only through open files whose place it has verified.

import * as fs from 'node:fs';
import { basename, dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { writeWhole } from '../../files.ts';
import { type PathRecord, readRecord, recordFileOf } from './record.ts';

/** Linux's O_PATH, which Node lacks. */
export const pathOnly = 0o1000_0000 | fs.constants.O_NOFOLLOW;

/** A path that leads to this open file, also for the programs that this process starts. */
export const pathOfOpen = (file: number): string => `/proc/${process.pid}/fd/${file}`;

/** Throws if any part of `path` is a link. The file stays open until this process ends. */
export function openPlain(path: string): number {
  const file = fs.openSync(path, pathOnly);
  if (fs.fstatSync(file).isSymbolicLink() || fs.readlinkSync(pathOfOpen(file)) !== path)
    throw new Error(`${path} leads through a symbolic link`);
  return file;
}

/** `path` by way of its open parent. */
export const pinned = (path: string): string => `${pathOfOpen(openPlain(dirname(path)))}/${basename(path)}`;

export const statsOf = (path: string): fs.Stats | undefined => fs.lstatSync(path, { throwIfNoEntry: false });

export class ConvertedPath {
  record: PathRecord;
  readonly #file: string;

  constructor(agentDirectory: string, record: PathRecord) {
    this.record = record;
    this.#file = recordFileOf(agentDirectory, record.uid);
  }

  static read(agentDirectory: string, uid: string): ConvertedPath | undefined {
    const record = readRecord(agentDirectory, uid);
    return record && new ConvertedPath(agentDirectory, record);
  }

  save(): void {
    writeWhole(this.#file, this.record);
  }

  update(change: Partial<PathRecord>): void {
    const keys = Object.keys(change) as (keyof PathRecord)[];
    if (keys.every((key) => isDeepStrictEqual(change[key], this.record[key]))) return;
    this.record = { ...this.record, ...change };
    this.save();
  }

  removeRecord(): void {
    for (const file of [this.#file, `${this.#file}.lock`]) fs.rmSync(file, { force: true });
  }
}
