// Holds the last accepted orders about volumes, and persists them, so that copies continue without a leader.
// The reconciler calls `accept` for each message, and `save` in each review.
//
// S1. Orders are accepted only if their version is not below the highest accepted from that cluster.
// S2. Orders apply even if they cannot be saved, because they may free the disk. Only a change is written.
// S3. The first orders after a takeover need no later version, and decide which data is abandoned
//     (parting.ts).

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Takeover } from '../../../src/model/takeover.ts';
import { savedOrdersSchema, type SavedOrdersRecord } from '../../../src/protocol/agent/agent-directory.ts';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { compareVersions } from '../../session/desired.ts';
import { abandonedVolumes } from './parting.ts';

const none: VolumeOrders = { groups: [], discard: [] };

export class SavedOrders {
  readonly #path: string;
  #record: SavedOrdersRecord | undefined;
  #saved: VolumeOrders;
  #hasUnsavedTakeover = false;

  /** Throws CONFIG_INVALID if the file is damaged. */
  constructor(agentDirectory: string) {
    this.#path = join(agentDirectory, 'volume-orders.json');
    this.#record = readWhole(this.#path, savedOrdersSchema);
    this.#saved = this.current;
  }

  get current(): VolumeOrders {
    return this.#record?.orders ?? none;
  }

  /** The id of the takeover whose leader has sent the orders, if any. */
  get side(): string | undefined {
    return this.#record?.side;
  }

  /** The uids of the volumes whose data has yet to be set aside (abandoned.ts). */
  get abandoned(): readonly string[] {
    return this.#record?.abandoned ?? [];
  }

  get isSaved(): boolean {
    return this.#saved === this.current && !this.#hasUnsavedTakeover;
  }

  /** Returns false for orders that are older than the last ones from that cluster (S1). */
  accept(
    record: Pick<SavedOrdersRecord, 'clusterId' | 'version' | 'orders'>,
    { nodeId, takeover }: { readonly nodeId: string; readonly takeover: Takeover | undefined },
  ): boolean {
    const last = this.#record?.clusterId === record.clusterId ? this.#record : undefined;
    const abandoned = new Set(this.abandoned);
    if (last !== undefined && takeover !== undefined && takeover.id !== last.side) {
      // S3
      for (const uid of abandonedVolumes({ nodeId, before: last, after: record.orders, takeover }))
        abandoned.add(uid);
    } else if (last !== undefined && compareVersions(record.version, last.version) < 0) return false;
    this.#hasUnsavedTakeover ||= takeover?.id !== this.side;
    const orders = isDeepStrictEqual(record.orders, this.#saved) ? this.#saved : record.orders;
    const parting = takeover && { side: takeover.id, abandoned: [...abandoned] };
    this.#record = { ...record, format: 1, orders, ...parting };
    return true;
  }

  endAbandoned(uid: string): void {
    this.#record &&= { ...this.#record, abandoned: this.abandoned.filter((one) => one !== uid) };
    this.#hasUnsavedTakeover = true;
  }

  /** Writes the orders if they have changed (S2). Throws on I/O errors, and may be retried. */
  save(): void {
    if (this.isSaved) return;
    // Only a leader starts restic or a transfer of kept data, and earlier releases could not open a file with those orders.
    const { restic: _restic, keptTransfers: _keptTransfers, ...orders } = this.current;
    writeWhole(this.#path, { ...this.#record, orders });
    this.#saved = this.current;
    this.#hasUnsavedTakeover = false;
  }
}
