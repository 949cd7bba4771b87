// Opens a LevelDB for reading while its disk is full.
//
// LevelDB writes several files to open, and would lose the race for each freed block to the program that fills the disk. So it is
// opened in a directory in memory instead, which has links to the real files. It creates its new files there.
//
// L1. Such a database refuses every write, as the full disk would. The next `open` tries the real directory first.
// L2. What it returns is durable, as after a regular open.

import type { Snapshot } from 'classic-level';
import { Level } from 'level';
import { mkdtemp, open, readdir, readFile, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { present } from '../../lib/assert.ts';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import { isOutOfSpace } from '../../platform/fs/reserve.ts';
import type { LevelAt, LevelBatch, LevelDatabase, LevelIterator } from './state-database.ts';
import { causeOf } from './state-faults.ts';

const levelIn = (path: string): LevelDatabase => new Level<string, Buffer>(path, { valueEncoding: 'buffer' });

export const levelEvenIfFull: LevelAt = (path) => new LevelOnDisk(path);

class LevelOnDisk implements LevelDatabase {
  readonly #path: string;
  #level: LevelDatabase | undefined;
  /** The directory in memory, and the error that has led there. */
  #standIn: { readonly path: string; readonly cause: unknown } | undefined;

  constructor(path: string) {
    this.#path = resolve(path);
  }

  async open(): Promise<void> {
    try {
      await (this.#level = levelIn(this.#path)).open();
    } catch (error) {
      if (!isOutOfSpace(causeOf(error))) throw error;
      await this.#openInMemory(error).catch(async () => {
        await this.close();
        throw error;
      });
    }
  }

  async #openInMemory(cause: unknown): Promise<void> {
    const path = await mkdtemp('/dev/shm/orion-level-');
    this.#standIn = { path, cause };
    const manifest = (await readFile(join(this.#path, 'CURRENT'), 'latin1')).trim();
    for (const name of await readdir(this.#path)) {
      if (name !== manifest && !/^(CURRENT|LOCK|\d+\.(log|ldb))$/.test(name)) continue;
      await symlink(join(this.#path, name), join(path, name));
      if (name.endsWith('.log')) await sync(join(this.#path, name)); // L2
    }
    await (this.#level = levelIn(path)).open();
  }

  async close(): Promise<void> {
    await this.#level?.close();
    if (this.#standIn !== undefined) removeTreeSync(this.#standIn.path);
    this.#standIn = undefined;
  }

  get(...args: Parameters<LevelDatabase['get']>): Promise<Buffer | undefined> {
    return this.#opened.get(...args);
  }

  batch(): LevelBatch {
    if (this.#standIn !== undefined) throw this.#standIn.cause; // L1
    return this.#opened.batch();
  }

  iterator(...args: Parameters<LevelDatabase['iterator']>): LevelIterator {
    return this.#opened.iterator(...args);
  }

  snapshot(): Snapshot {
    return this.#opened.snapshot();
  }

  get #opened(): LevelDatabase {
    return present(this.#level, 'a database is opened before it is used');
  }
}

async function sync(path: string): Promise<void> {
  const file = await open(path, 'r');
  try {
    await file.datasync();
  } finally {
    await file.close();
  }
}
