// Detects an owner whose disk was rolled back, and refuses its push, which would overwrite writes that only a
// holder still has.
//
// The *lineage* of a volume (src/model/volumes/lineage.ts) is the highest generation number that the owner
// has offered to each holder. `LineageFile` stores it as `lineage.json` in the volume's own directory, so
// that it is rolled back with the data. A copy with a higher number is *ahead*, and reveals the rollback.
//
// N1. An offer is durable before a holder may commit it. If the disk accepts no write, the offer is kept in
//     memory until the next boot. After that, the holder counts as ahead, which may be true: the last writes
//     to a failing disk may not have reached it.
// N2. The owner and the holder both check, so that one side is enough where the data of the other has no lineage yet.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { OrionError } from '../../../src/lib/errors.ts';
import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import {
  emptyLineage,
  isAhead,
  type Lineage,
  mergeLineages,
  offeredTo,
  withOffer,
} from '../../../src/model/volumes/lineage.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import { lineageSchema, type Witness } from '../../../src/protocol/agent/volume-orders.ts';
import { writeWhole } from '../../files.ts';
import { isOwnDirectory, makePrivate } from '../../private-directory.ts';
import { unlessUnreadable } from '../directories.ts';
import { writeEvenIfFull } from '../places/disk-errors.ts';
import type { Ancestry } from './ancestry.ts';
import type { Offer } from './channel.ts';
import { readSmall, writeSmall } from './small-records.ts';

const recordSchema = lineageSchema.extend({ epoch: z.int() });

/** The part of a ledger's record (ledger.ts) that others read. A release without lineages drops `hasLineage`. */
const sentSchema = z.object({
  epoch: z.int(),
  number: z.int(),
  index: z.string(),
  hasLineage: z.boolean().optional(),
});

export const readSent = (ledger: string): z.infer<typeof sentSchema> | undefined =>
  unlessUnreadable(() => readSmall(join(ledger, 'sent.json'), sentSchema));

export interface LineagePaths {
  /** The volume's own directory. */
  readonly directory: string;
  /** The directory of its ledger. */
  readonly ledger: string;
  /** A directory in memory keeps the offers that the disk does not take (N1, places/memory.ts). */
  readonly memory: string;
}

export class LineageFile {
  readonly #volume: VolumeEpoch;
  readonly #paths: LineagePaths;
  readonly #file: string;
  readonly #unsavedFile: string;

  constructor(volume: VolumeEpoch, paths: LineagePaths) {
    this.#volume = volume;
    this.#paths = paths;
    this.#file = join(paths.directory, 'lineage.json');
    this.#unsavedFile = join(paths.memory, `lineage.${volume.uid}.json`);
  }

  read(): Lineage {
    const sent = readSent(this.#paths.ledger);
    const inherited = sent?.epoch === this.#volume.epoch && sent.hasLineage !== true ? sent.number : 0;
    const unsaved = isOwnDirectory(this.#paths.memory) ? this.#readFile(this.#unsavedFile) : emptyLineage;
    return [unsaved, { offered: {}, inherited }].reduce(mergeLineages, this.#readFile(this.#file));
  }

  /** Records that `nodes` may commit generation `number` (N1). Writes only if that is new. */
  offer(nodes: readonly string[], number: number): void {
    const lineage = withOffer(this.read(), nodes, number);
    if (isDeepStrictEqual(lineage, this.#readFile(this.#file))) return;
    const record = { epoch: this.#volume.epoch, ...lineage };
    try {
      this.#write(record);
    } catch {
      makePrivate(this.#paths.memory);
      return writeWhole(this.#unsavedFile, record);
    }
    if (isOwnDirectory(this.#paths.memory)) fs.rmSync(this.#unsavedFile, { force: true });
  }

  #write(record: z.infer<typeof recordSchema>): void {
    try {
      writeSmall(this.#file, record);
    } catch {
      writeEvenIfFull(this.#file, record); // A file of release 0.4.0 has no padding to grow into.
    }
  }

  #readFile(file: string): Lineage {
    const { epoch, ...lineage } = unlessUnreadable(() => readSmall(file, recordSchema)) ?? {
      epoch: 0,
      ...emptyLineage,
    };
    return epoch === this.#volume.epoch ? lineage : emptyLineage;
  }
}

/** The owner's check of one volume during a push. The sender calls the methods in this order. */
export class LineageCheck {
  readonly #volume: VolumeEpoch;
  readonly #file: LineageFile;
  readonly #lineage: Lineage;
  readonly #options: LineageCheckOptions;

  constructor(volume: VolumeEpoch, file: LineageFile, options: LineageCheckOptions) {
    this.#volume = volume;
    this.#file = file;
    this.#lineage = file.read();
    this.#options = options;
  }

  follows(node: string): number {
    return offeredTo(this.#lineage, node);
  }

  /** Throws if a copy is ahead (N2). No holder then gets the push. */
  compare(copies: readonly { readonly node: string; readonly generation: Generation | undefined }[]): void {
    const { name, uid, epoch } = this.#volume;
    const { node, generation } =
      copies.find((copy) => isAhead(copy.generation, { epoch, follows: this.follows(copy.node) })) ?? {};
    const witness = node && generation ? { uid, node, epoch, number: generation.number } : undefined;
    this.#options.onCompared(witness);
    if (witness !== undefined)
      throw new OrionError('CONFLICT', `the copy of ${name} on ${node} has writes that its owner lacks`);
  }

  /** No new generation may have this number, or a lower one, even if the ledger is lost. */
  get highest(): number {
    return Math.max(this.#lineage.inherited, ...Object.values(this.#lineage.offered));
  }

  /**
   * Records the offer (N1), and returns the ancestors of that generation. Must precede the update of the
   * ledger, which then no longer shows an inherited generation.
   */
  offer(nodes: readonly string[], next: { readonly number: number; readonly digest: string }): string[] {
    this.#options.assertUnchanged();
    this.#file.offer(nodes, next.number);
    return this.#options.ancestry.offer(this.#volume.uid, nodes, next, (node) => this.follows(node));
  }
}

interface LineageCheckOptions {
  readonly ancestry: Ancestry;
  /** With the copy that is ahead, if there is one. */
  readonly onCompared: (witness: Witness | undefined) => void;
  /** Throws unless the capture has read the volume's own directories. */
  readonly assertUnchanged: () => void;
}

/** The holder's check (N2): throws if its copy is ahead of the owner. */
export function assertDescends({ name, epoch, follows }: Offer, copy: Generation | undefined): void {
  if (follows !== undefined && isAhead(copy, { epoch, follows }))
    throw new OrionError('CONFLICT', `its copy of ${name} has writes that the owner lacks`);
}
