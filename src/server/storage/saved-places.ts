// A peer's address book on disk, in a small file of the data directory named `addresses`.
// N1. A file that cannot be read or written costs only time: the peer learns the addresses again
//     (src/server/peer/membership/address-book.ts).
// N2. At most one write is in flight. The next one has the latest value.

import { join } from 'node:path';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { HeardPlace, SavedPlaces } from '../peer/membership/saved-places.ts';
import { type Disk, readWhole, replaceWhole } from './disk.ts';
import { frame, unframe } from './frame.ts';
import { storageLimits } from './limits.ts';

const format = 1;
const magic = 'ORION-AD';
const fileName = 'addresses';

interface Options {
  /** The data directory; it exists. */
  readonly directory: string;
  readonly disk: Disk;
  readonly logger?: Log;
}

export interface OpenSavedPlaces extends SavedPlaces {
  /** Waits for the write in progress. */
  close(): Promise<void>;
}

export async function openSavedPlaces(options: Options): Promise<OpenSavedPlaces> {
  const path = join(options.directory, fileName);
  try {
    const bytes = await readWhole(options.disk, path);
    return new SavedPlacesFile(options, bytes === undefined ? [] : placesIn(bytes));
  } catch (error) {
    options.logger?.({ path, error: messageOf(error) }, 'the last addresses of other peers cannot be read'); // N1
    return new SavedPlacesFile(options, []);
  }
}

class SavedPlacesFile implements OpenSavedPlaces {
  readonly places: readonly HeardPlace[];
  readonly #options: Options;
  /** To be written after the write in progress. */
  #next: readonly HeardPlace[] | undefined;
  #isWriting = false;
  #written: Promise<void> = Promise.resolve();

  constructor(options: Options, places: readonly HeardPlace[]) {
    this.#options = options;
    this.places = places;
  }

  save(places: readonly HeardPlace[]): void {
    this.#next = places.slice(-storageLimits.seenRunsMax);
    if (!this.#isWriting) this.#written = this.#write();
  }

  close(): Promise<void> {
    return this.#written;
  }

  async #write(): Promise<void> {
    const { directory, disk, logger } = this.#options;
    this.#isWriting = true;
    while (this.#next !== undefined) {
      const places = this.#next;
      this.#next = undefined; // N2
      try {
        await replaceWhole(disk, { directory, name: fileName, bytes: frame(magic, { format, places }) });
      } catch (error) {
        logger?.({ directory, error: messageOf(error) }, 'the addresses of other peers cannot be saved'); // N1
      }
    }
    this.#isWriting = false;
  }
}

/** None if the file is of a later format. Throws for a damaged one. */
function placesIn(bytes: Buffer): readonly HeardPlace[] {
  const found = unframe(magic, bytes) as
    | { readonly format: number; readonly places: readonly HeardPlace[] }
    | undefined;
  if (found === undefined) throw new Error('it is damaged');
  return found.format === format ? found.places : [];
}
