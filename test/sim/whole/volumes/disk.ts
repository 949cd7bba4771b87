// The disk on which a simulated node keeps volumes. The data of a volume is a list of rows.

import type { Doubt } from '../../../../agent/volumes/copier/succession.ts';
import type { ImageRecord } from '../../../../agent/volumes/devices/record.ts';
import { emptyLineage, type Lineage } from '../../../../src/model/volumes/lineage.ts';
import type { Generation } from '../../../../src/model/volumes/status-schema.ts';

export interface Data {
  readonly name: string;
  readonly rows: readonly number[];
  /** A byte is wrong, which only a verification finds. */
  isRotten: boolean;
}

export interface Directory extends Data {
  readonly epoch: number;
  readonly rows: number[];
  /** The last generation that was made of it. */
  captured?: Copy;
  lineage: Lineage;
  doubt?: Doubt;
  /** A copy has writes that it lacks. */
  isBehind?: true;
  /** Its owner has found that it is rotten. */
  isKnownRotten?: true;
  /** It is only the mount point of an image, and `rows` are those that were last read from that. */
  device?: 'readable' | 'unreadable' | undefined;
}

/** Of a synchronous volume. A resync leaves it without rows until it ends. */
export interface Image
  extends Data, Pick<ImageRecord, 'id' | 'epoch' | 'link' | 'isComplete' | 'isWhole' | 'isWriteThrough'> {
  rows: readonly number[];
  /** The rows that a power cut leaves. */
  flushed: readonly number[];
  /** DRBD's own mark, which is durable at once. */
  isConsistent: boolean;
}

export interface Copy extends Data {
  readonly generation: Generation;
}

interface Kept extends Data {
  readonly uid: string;
}

/** The maps are by uid. */
export interface VolumeDisk {
  /** Undefined until it is used. */
  id: string | undefined;
  readonly directories: Map<string, Directory>;
  readonly copies: Map<string, Copy>;
  readonly images: Map<string, Image>;
  readonly staged: Map<string, Data & { readonly operation: string }>;
  /** The index is the id. */
  readonly kept: Kept[];
}

export const emptyDisk = (id: string | undefined): VolumeDisk => ({
  id,
  directories: new Map(),
  copies: new Map(),
  images: new Map(),
  staged: new Map(),
  kept: [],
});

export const directoryOf = ({ name, rows, isRotten }: Data, epoch: number): Directory => ({
  name,
  epoch,
  rows: [...rows],
  isRotten,
  lineage: emptyLineage,
});

/** Whether `data` has all rows of `earlier`. */
export const continues = (data: Pick<Data, 'rows'>, earlier: Pick<Data, 'rows'>): boolean =>
  earlier.rows.length <= data.rows.length && earlier.rows.every((row, at) => data.rows[at] === row);

/** All that a user could restore the volume from. */
export const versionsOn = ({ directories, copies, images, kept }: VolumeDisk, uid: string): Data[] => [
  ...[directories.get(uid), copies.get(uid), images.get(uid)].flatMap((one) => one ?? []),
  ...kept.filter((one) => one.uid === uid),
];
