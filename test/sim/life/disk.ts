// What a simulated machine stores of volumes, and what the backup target has.

import type { KeptRecord } from '../../../agent/volumes/layout.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { Lineage } from '../../../src/model/volumes/lineage.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import type { Snapshot } from '../../../src/protocol/agent/backup-orders.ts';
import type { Data } from '../../life/app.ts';

export interface Contents extends Data {
  /** The record of the version that has run on it, as the agent knows it. */
  readonly record?: string | undefined;
}

export interface Copy extends VolumeId {
  readonly generation: Generation;
  readonly data: Contents;
}

export interface Directory extends VolumeEpoch {
  data: Contents;
  /** No program has started on it. */
  isNew: boolean;
  /** The last generation that was made of it. */
  captured?: Copy;
  /** Without it, the leader would take each copy for a later one, and never have it discarded. */
  lineage?: Lineage;
  /** The move that has taken its final data. */
  handedOver?: string | undefined;
}

/** Any place to which a program writes. */
export type Place = Pick<Directory, 'data'> & Partial<Pick<Directory, 'isNew'>>;

export interface Kept extends KeptRecord {
  readonly id: string;
  readonly data: Contents;
}

/** The maps are by the name of the volume. */
export class Disk {
  readonly directories = new Map<string, Directory>();
  readonly copies = new Map<string, Copy>();
  readonly staged = new Map<string, { readonly operation: string; readonly data: Contents }>();
  kept: readonly Kept[] = [];
  #keptEver = 0;

  keep(node: string, record: KeptRecord, data: Contents): void {
    this.#keptEver += 1;
    const id = `${record.name}-${record.cause ?? record.reason}-${node}-${this.#keptEver}`;
    this.kept = [{ ...record, id, data }, ...this.kept];
  }

  /** Of all directories, copies and kept data. */
  get contents(): readonly Contents[] {
    return [...this.directories.values(), ...this.copies.values(), ...this.kept].map(({ data }) => data);
  }

  remove(entries: readonly Kept[]): void {
    this.kept = this.kept.filter((one) => !entries.includes(one));
  }

  hasKept(uid: string, rollout: string | undefined): boolean {
    return this.kept.some((one) => one.uid === uid && one.rollout === rollout);
  }

  has({ name, uid, epoch }: VolumeEpoch): boolean {
    const directory = this.directories.get(name);
    return directory?.uid === uid && directory.epoch === epoch;
  }
}

/** Newest first. */
export type Target = { readonly location: string; readonly snapshot: Snapshot; readonly data: Contents }[];
