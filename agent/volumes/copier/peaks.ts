// Stores the *peaks* of one copy: earlier generations that the holder can still rebuild if the volume turns
// out to collapse (collapse.ts). keeper.ts opens one before a transfer that shrinks the volume, and calls
// `retain` to drop those that no longer matter.
//
//   UID/peaks/N/peak.json, index     a peak; both are removed once it no longer matters
//   UID/peaks/N/saved/               what transfers have removed or overwritten from then until the next peak (salvage.ts)
//
// A peak needs the saved blocks of its own directory and of all later ones.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { randomHex } from '../../../src/lib/hash.ts';
import { link, syncDirectory } from '../../file-systems/operations.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import type { TreeSize, Peak } from './collapse.ts';
import { type DatedIndex, keySchema } from './records.ts';
import { removeAll } from './removal.ts';

export const peaksName = 'peaks';
const recordName = 'peak.json';

const recordSchema = z.object({
  key: keySchema,
  digest: z.string(),
  time: z.iso.datetime(),
  version: z.string().optional(),
  bytes: z.number(),
  files: z.number(),
  /** The monotonic clock of one process. For a later process, the peak is as old as that process. */
  opened: z.object({ process: z.string(), atMs: z.number() }),
});

const thisProcess = randomHex(8);

export interface StoredPeak extends Peak, DatedIndex {
  readonly savedBlockDirectory: string;
}

export class Peaks {
  readonly #directory: string;

  /** `home`: the directory of the copy. */
  constructor(home: string) {
    this.#directory = join(home, peaksName);
  }

  /** Oldest first. */
  savedBlockDirectories(): string[] {
    return entriesIn(this.#directory)
      .toSorted((a, b) => Number(a) - Number(b))
      .map((name) => join(this.#directory, name));
  }

  /** Oldest first. */
  list(): StoredPeak[] {
    return this.savedBlockDirectories().flatMap((savedBlockDirectory) => peakIn(savedBlockDirectory) ?? []);
  }

  /** Makes the current generation a peak, durably. It may be one already, after a transfer that has failed. */
  open(generation: DatedIndex, treeSize: TreeSize): StoredPeak {
    const { file, key, digest, time, version } = generation;
    const last = this.savedBlockDirectories().at(-1);
    const same = this.list().find((peak) => peak.savedBlockDirectory === last && peak.digest === digest);
    const savedBlockDirectory =
      same?.savedBlockDirectory ?? join(this.#directory, String(Number(basename(last ?? '0')) + 1));
    if (same === undefined) {
      fs.mkdirSync(join(savedBlockDirectory, 'saved'), { recursive: true, mode: 0o700 });
      link(file, join(savedBlockDirectory, 'index'));
      for (const path of [savedBlockDirectory, this.#directory, join(this.#directory, '..')])
        syncDirectory(path);
    }
    const [bytes, files] = [
      Math.max(treeSize.bytes, same?.bytes ?? 0),
      Math.max(treeSize.files, same?.files ?? 0),
    ];
    const opened = { process: thisProcess, atMs: performance.now() };
    writeWhole(join(savedBlockDirectory, recordName), { key, digest, time, version, bytes, files, opened });
    return {
      savedBlockDirectory,
      file: join(savedBlockDirectory, 'index'),
      key,
      digest,
      time,
      version,
      bytes,
      files,
      ageMs: 0,
    };
  }

  /** Closes all other peaks, and removes the directories that none needs. */
  async retain(peaks: readonly Pick<StoredPeak, 'savedBlockDirectory'>[]): Promise<void> {
    const savedBlockDirectories = this.savedBlockDirectories();
    const isOpen = (savedBlockDirectory: string): boolean =>
      peaks.some((peak) => peak.savedBlockDirectory === savedBlockDirectory);
    for (const { savedBlockDirectory, file } of this.list()) {
      if (isOpen(savedBlockDirectory)) continue;
      fs.rmSync(join(savedBlockDirectory, recordName));
      fs.rmSync(file, { force: true });
      syncDirectory(savedBlockDirectory);
    }
    const first = savedBlockDirectories.findIndex(isOpen);
    for (const path of first === -1 ? [this.#directory] : savedBlockDirectories.slice(0, first))
      await removeAll(path);
  }
}

function peakIn(savedBlockDirectory: string): StoredPeak | undefined {
  const record = unlessUnreadable(() => readWhole(join(savedBlockDirectory, recordName), recordSchema));
  if (record === undefined) return undefined;
  const { opened, ...peak } = record;
  const ageMs = performance.now() - (opened.process === thisProcess ? opened.atMs : 0);
  return { ...peak, savedBlockDirectory, file: join(savedBlockDirectory, 'index'), ageMs };
}
