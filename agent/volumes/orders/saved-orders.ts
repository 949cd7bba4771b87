// The orders about volumes, as sent by the last accepted leader. They are saved, so that copies go on without a leader.
//
// S1. Orders are accepted only if their version is not below the highest accepted from that cluster.
// S2. They apply even if they cannot be saved, because they may free the disk. Only a change is written.

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { savedOrdersSchema, type SavedOrdersRecord } from '../../../src/protocol/agent/agent-directory.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { compareVersions } from '../../session/desired.ts';

const none: VolumeOrders = { groups: [], discard: [] };

export class SavedOrders {
  readonly #path: string;
  #record: SavedOrdersRecord | undefined;
  #saved: VolumeOrders;

  /** Throws CONFIG_INVALID if the file is damaged. */
  constructor(agentDirectory: string) {
    this.#path = join(agentDirectory, 'volume-orders.json');
    this.#record = readWhole(this.#path, savedOrdersSchema);
    this.#saved = this.current;
  }

  get current(): VolumeOrders {
    return this.#record?.orders ?? none;
  }

  get isSaved(): boolean {
    return this.#saved === this.current;
  }

  /** Returns false for orders that are older than the last ones from that cluster (S1). */
  accept(record: Omit<SavedOrdersRecord, 'format'>): boolean {
    const last = this.#record;
    if (last?.clusterId === record.clusterId && compareVersions(record.version, last.version) < 0)
      return false;
    const orders = isDeepStrictEqual(record.orders, this.#saved) ? this.#saved : record.orders;
    this.#record = { ...record, format: 1, orders };
    return true;
  }

  /** S2. Throws on I/O errors, and may be retried. */
  save(): void {
    if (this.isSaved) return;
    // Only a leader starts restic or a transfer of kept data, and earlier releases could not open a file with those orders.
    const { restic: _restic, keptTransfers: _keptTransfers, ...orders } = this.current;
    writeWhole(this.#path, { ...this.#record, orders });
    this.#saved = this.current;
  }
}
