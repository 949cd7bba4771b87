// Turns abandoned volumes and copies into kept data. Data is *abandoned* if this node wrote it on the side of
// a split cluster that has lost to a takeover; parting.ts decides that. The reconciler calls `review` until
// none is left.
//
// A1. Until its data is set aside, a volume is neither reported, started, sent, received nor removed.
//     Otherwise the leader would adopt a directory of a later epoch, and a transfer would overwrite a copy
//     with the same numbers.
// A2. A volume stays abandoned while any disk is missing, since that disk may have more of its data.
// A3. A user who deletes the volume on the winning side has never seen the abandoned data. That data
//     therefore gets another uid, and stays as the data of an earlier volume.

import { dirname } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Log } from '../../../src/lib/log.ts';
import { readImageRecord } from '../devices/record.ts';
import { keptRecordSchema, writeKeptRecord } from '../layout.ts';
import type { VolumeParts } from './parts.ts';

interface AbandonedOptions {
  readonly isDeleted: (uid: string) => boolean;
  /** Called after each step, so that the reconciler reviews the volumes again. */
  readonly onDone: () => void;
  readonly log: Log;
}

const retryMs = 2_000;

export class Abandoned {
  readonly #parts: VolumeParts;
  readonly #options: AbandonedOptions;
  /** The uids of the copies that the copier is setting aside. */
  readonly #pendingCopies = new Set<string>();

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
    if (this.#pendingCopies.has(uid)) return;
    this.#pendingCopies.add(uid);
    await this.#parts.copier.process
      .call('setAside', { uid })
      .catch((error: unknown) => log({ uid, error: messageOf(error) }, 'failed to set a copy aside'));
    onDone();
    setTimeout(() => {
      this.#pendingCopies.delete(uid);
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
