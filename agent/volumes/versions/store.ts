// Stores which version of an app has run on which data. A *record* describes a version
// (src/model/volumes/version-schema.ts), and is stored once under its hash. A *label* next to the data has
// that hash.
//
//   .versions/ID     a record; only in the default place
//   */version        next to `data` of a volume, of staged data or of a local copy: the id of its record
//
// A copy has the id in its own record (../copier/records.ts), and so has kept data (../layout.ts). The agent
// and the copier share these files. A version is never worth a failed start, copy or backup, so what cannot
// be read or written is unknown.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { versionIdSchema } from '../../../src/model/volumes/version-schema.ts';
import { parseRecord, versionIdOf } from '../../../src/model/volumes/versions.ts';
import { syncDirectory, writeFile } from '../../file-systems/operations.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { versionLabelName } from '../paths.ts';
import type { Site } from '../places/sites.ts';

/** The newest unused records that stay, since work in progress or data on a missing disk may name them. */
const sparedMax = 256;

export class VersionStore {
  readonly #site: Site;

  /** `site`: the default place. */
  constructor(site: Site) {
    this.#site = site;
  }

  /** Undefined if the record is missing or damaged. */
  read(id: string | undefined): string | undefined {
    if (id === undefined || !versionIdSchema.safeParse(id).success) return undefined;
    const text = unlessUnreadable(() => fs.readFileSync(join(this.#directory, id), 'utf8'));
    return text !== undefined && versionIdOf(text) === id ? text : undefined;
  }

  /** Returns the id of the durable record, or undefined if it is invalid or cannot be stored. */
  add(text: string | undefined): string | undefined {
    if (text === undefined || parseRecord(text) === undefined) return undefined;
    const id = versionIdOf(text);
    if (this.read(id) !== undefined) return id;
    return unlessUnreadable(() => {
      this.#site.use();
      const directory = this.#directory;
      if (fs.mkdirSync(directory, { recursive: true, mode: 0o700 }) !== undefined)
        syncDirectory(dirname(directory));
      writeFile(join(directory, id), text);
      return id;
    });
  }

  /** Removes old records, apart from those that `usedIds` returns. */
  prune(usedIds: () => readonly (string | undefined)[]): void {
    const directory = this.#directory;
    const names = entriesIn(directory);
    if (names.length <= sparedMax) return;
    const used = new Set(usedIds());
    const unused = names
      .filter((name) => !used.has(name))
      .map((name) => ({ path: join(directory, name), timeMs: fs.statSync(join(directory, name)).mtimeMs }))
      .sort((a, b) => b.timeMs - a.timeMs);
    for (const { path } of unused.slice(sparedMax)) fs.rmSync(path, { force: true });
  }

  /**
   * Removes the records of the services and jobs that `releasedIds` name, unless one of `usedIds` names them,
   * too.
   */
  removeReleased(
    releasedIds: readonly (string | undefined)[],
    usedIds: readonly (string | undefined)[],
  ): void {
    const membersOf = (id: string | undefined): string[] =>
      parseRecord(this.read(id) ?? '')?.members.map(({ name }) => name) ?? [];
    const [released, used] = [new Set(releasedIds.flatMap(membersOf)), new Set(usedIds.flatMap(membersOf))];
    for (const id of entriesIn(this.#directory)) {
      const members = membersOf(id);
      if (members.some((name) => released.has(name)) && !members.some((name) => used.has(name)))
        fs.rmSync(join(this.#directory, id), { force: true });
    }
  }

  /**
   * Throws if the place is missing. Reading gives it no identity, so that a disk can still be mounted on an
   * unused node.
   */
  get #directory(): string {
    const obstacle = this.#site.obstacle();
    if (obstacle !== undefined) throw new Error(obstacle);
    return join(this.#site.root, '.versions');
  }
}

/** The id of the version of `directory/data`. */
export const versionLabelIn = (directory: string): string | undefined =>
  versionIdSchema.safeParse(
    unlessUnreadable(() => fs.readFileSync(join(directory, versionLabelName), 'utf8')),
  ).data;

/** Durable when it returns. Without `id`, or if the disk is full, it removes the label. */
export function labelVersion(directory: string, id: string | undefined): void {
  const earlier = versionLabelIn(directory);
  if (earlier === id) return;
  const path = join(directory, versionLabelName);
  try {
    if (id !== undefined) return writeFile(path, id);
  } catch {
    // An outdated label would be worse than none.
  }
  if (earlier === undefined) return;
  unlessUnreadable(() => {
    fs.rmSync(path);
    syncDirectory(directory);
  });
}
