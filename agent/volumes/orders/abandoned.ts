// Sets the data aside that belongs to a side which has given way (parting.ts).
//
// A1. Until then, the volume is neither reported, started, sent, received nor removed. The leader would adopt a directory of a later
//     epoch, and a transfer would overwrite a copy with the same numbers.
// A2. That also holds while a disk is missing, which may have such data.
// A3. The deletion of a volume on the new side knows nothing of the other side's data. That stays, as of an earlier volume.

import { dirname } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Log } from '../../../src/lib/log.ts';
import { readImageRecord } from '../devices/record.ts';
import { keptRecordSchema, writeKeptRecord } from '../layout.ts';
import type { VolumeParts } from './parts.ts';

interface AbandonedOptions {
  readonly isDeleted: (uid: string) => boolean;
  /** A volume is done. */
  readonly onDone: () => void;
  readonly log: Log;
}

const retryMs = 2_000;

export class Abandoned {
  readonly #parts: VolumeParts;
  readonly #options: AbandonedOptions;
  /** The uids of the copies that the copier is setting aside. */
  readonly #asked = new Set<string>();

  constructor(parts: VolumeParts, options: AbandonedOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  review(): void {
    const { orders, ownership, directories, layout, place, disks } = this.#parts;
    if (orders.abandoned.length === 0) return;
    const areDisksHere = [place, ...disks.places].every((one) => one.obstacle() === undefined); // A2
    for (const uid of orders.abandoned) {
      const directory = directories.list().find((one) => one.uid === uid);
      if (directory !== undefined && !ownership.setAside(directory)) continue;
      if (readImageRecord(layout.pathOf('devices', uid)) !== undefined) continue; // D6 of devices/device.ts
      if (layout.entriesOf('copies').includes(uid)) void this.#setCopyAside(uid);
      else if (areDisksHere) this.#finish(uid);
    }
  }

  async #setCopyAside(uid: string): Promise<void> {
    const { onDone, log } = this.#options;
    if (this.#asked.has(uid)) return;
    this.#asked.add(uid);
    await this.#parts.copier.process
      .call('setAside', { uid })
      .catch((error: unknown) => log({ uid, error: messageOf(error) }, 'failed to set a copy aside'));
    onDone();
    setTimeout(() => {
      this.#asked.delete(uid);
      onDone();
    }, retryMs).unref();
  }

  #finish(uid: string): void {
    const { orders, layout } = this.#parts;
    const { isDeleted, onDone } = this.#options;
    // A3
    for (const entry of isDeleted(uid) ? layout.kept() : [])
      if (entry.uid === uid && entry.reason === 'failover' && !entry.isThin)
        writeKeptRecord(dirname(entry.path), { ...keptRecordSchema.parse(entry), uid: hash128(uid) });
    orders.endAbandoned(uid);
    onDone();
  }
}
