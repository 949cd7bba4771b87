// The last run seen of each other store, in a small file of the data directory named `incarnations`.
//
// N1. The file is replaced by renaming a new one: a crash leaves either the old or the new file.
// N2. A damaged file counts as empty. The next handshakes fill it again; until then this peer does not notice a disk rollback.
// N3. Runs are ordered by epoch, then by incarnation. Format 1 had neither epochs nor ids: they are read as 0 and unknown.

import { join } from 'node:path';
import { asStoreId, type StoreId } from '../../../raft/types.ts';
import type { Log } from '../../lib/log.ts';
import { isOutOfSpace } from '../../platform/fs/reserve.ts';
import type { SeenRun, SeenRuns } from '../peer/membership/seen-runs.ts';
import { type Disk, readWhole, replaceWhole } from './disk.ts';
import { diskFailed, diskFull, formatTooNew, onDisk } from './faults.ts';
import { frame, unframe } from './frame.ts';
import { storageLimits } from './limits.ts';

const format = 2;
const magic = 'ORION-IN';
const fileName = 'incarnations';

/** Store, incarnation, epoch, id; least recently seen first. */
type Runs = readonly (readonly [StoreId, number, number?, string?])[];

interface Options {
  /** The data directory; it exists. */
  readonly directory: string;
  readonly disk: Disk;
  /** Logs a damaged file. */
  readonly logger?: Log;
}

export interface OpenSeenRuns extends SeenRuns {
  /** Waits for writes in progress. */
  close(): Promise<void>;
}

/** Throws `FORMAT_TOO_NEW` or `DISK_FAILED`. */
export async function openSeenRuns(options: Options): Promise<OpenSeenRuns> {
  const path = join(options.directory, fileName);
  const bytes = await onDisk(`reading ${path}`, () => readWhole(options.disk, path));
  if (bytes === undefined) return new SeenRunsFile(options, []);
  const found = unframe(magic, bytes) as { readonly format: number; readonly runs: Runs } | undefined;
  if (found === undefined) {
    options.logger?.({ path }, 'cannot read the recorded runs of other peers; starting with none');
    return new SeenRunsFile(options, []);
  }
  if (found.format > format) throw formatTooNew(path, found.format, format);
  return new SeenRunsFile(options, found.runs);
}

class SeenRunsFile implements OpenSeenRuns {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #runs: Map<StoreId, SeenRun>;
  /** The file lacks a change. */
  #isDirty = false;
  /** Writes, one after the other. */
  #writes: Promise<void> = Promise.resolve();

  constructor({ disk, directory }: Options, runs: Runs) {
    this.#disk = disk;
    this.#directory = directory;
    this.#runs = new Map(
      runs.map(([storeId, incarnation, epoch = 0, id = '']) => [
        asStoreId(storeId),
        { epoch, incarnation, id },
      ]),
    );
  }

  last(storeId: StoreId): SeenRun | undefined {
    return this.#runs.get(storeId);
  }

  note(storeId: StoreId, run: SeenRun): Promise<void> {
    const known = this.last(storeId);
    const isNews = known === undefined || isLater(run, known);
    if (isNews) this.#isDirty = true;
    this.#runs.delete(storeId);
    this.#runs.set(storeId, isNews ? run : known);
    for (const oldest of this.#runs.keys()) {
      if (this.#runs.size <= storageLimits.seenRunsMax) break;
      this.#runs.delete(oldest);
    }
    const written = this.#writes.then(() => this.#write());
    this.#writes = written.catch(() => undefined); // The failure is reported through `written`.
    return written;
  }

  close(): Promise<void> {
    return this.#writes;
  }

  async #write(): Promise<void> {
    if (!this.#isDirty) return;
    this.#isDirty = false;
    const path = join(this.#directory, fileName);
    try {
      const bytes = frame(magic, { format, runs: this.#asRuns() });
      await replaceWhole(this.#disk, { directory: this.#directory, name: fileName, bytes }); // N1
    } catch (error) {
      this.#isDirty = true;
      throw isOutOfSpace(error) ? diskFull(`writing ${path}`, error) : diskFailed(`writing ${path}`, error);
    }
  }

  #asRuns(): Runs {
    return [...this.#runs].map(([storeId, { epoch, incarnation, id }]) => [storeId, incarnation, epoch, id]);
  }
}

/** N3. A known run whose id was unknown until now counts as later, too. */
function isLater(run: SeenRun, known: SeenRun): boolean {
  if (run.epoch !== known.epoch) return run.epoch > known.epoch;
  if (run.incarnation !== known.incarnation) return run.incarnation > known.incarnation;
  return known.id === '' && run.id !== '';
}
