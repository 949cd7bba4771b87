// The damage that an owner has found in one of its volumes, stored as UID/findings.json next to its ledger.
// sender.ts adds the damaged files that a check or a push finds, and replication/scrubber.ts reports them.
//
// The record also has the current *doubt* (succession.ts), which each commit passes on. It makes holders keep
// their older copy, which may be the last intact one.
//
// F1. A damaged file is listed until a requested verification finds that it was replaced or removed.
// F2. A file is *guarded* while holders may have its intact content. The generation that first has other
//     content, as after a write to another part of the file, carries a doubt (succession.ts). That is
//     recorded before any holder may commit it.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Numbered } from '../../../src/model/volumes/generations.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { unlessUnreadable } from '../directories.ts';
import { doubtSchema } from './channel.ts';
import type { Entry } from './entry.ts';
import { IndexReader } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { Doubt } from './succession.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

const recordSchema = z.object({
  /** Of the data in which the last damage was found. */
  epoch: z.int(),
  /** In the order of their paths. `stamp` is empty for a missing file, and `guarded` is a hash of the intact content. */
  files: z.array(z.object({ path: z.string(), stamp: z.string(), guarded: z.string().optional() })),
  doubt: doubtSchema.optional(),
  /** On a pool: the stamps of its branches at the last generation. */
  branches: z.array(z.string()).optional(),
  /** The data came from a copy that was not read. */
  isUnverified: z.literal(true).optional(),
  /** The doubt outlasts the verification (detaching.ts). */
  isShared: z.literal(true).optional(),
});

type FindingsRecord = z.infer<typeof recordSchema>;

export interface DamagedFile {
  readonly entry: Pick<Entry, 'path' | 'inode' | 'ctimeNs' | 'hashes'>;
  /** Holders may have the intact content, whose hashes are in `entry` (F2). */
  readonly isGuarded: boolean;
}

/** What is known about a copy that becomes the volume. */
export interface Provenance {
  /** It was read for the move that ends now. */
  readonly isVerified: boolean;
  /** Kept data on this node needs some of its files. */
  readonly isShared?: boolean;
}

const none: FindingsRecord = { epoch: 0, files: [] };

const stampOf = ({ inode, ctimeNs }: Pick<Entry, 'inode' | 'ctimeNs'>): string =>
  ctimeNs < 0n ? '' : `${inode}.${ctimeNs}`;

const contentOf = ({ hashes }: Pick<Entry, 'hashes'>): string =>
  createHash('sha256').update(hashes).digest('hex');

export class Findings {
  readonly #directory: string;
  #record: FindingsRecord;

  constructor(directory: string) {
    this.#directory = directory;
    this.#record = unlessUnreadable(() => readWhole(join(directory, 'findings.json'), recordSchema)) ?? none;
  }

  get paths(): string[] {
    return this.#record.files.map(({ path }) => path);
  }

  /** Differs for each occurrence of damage. */
  get id(): string {
    const stamps = this.#record.files.map(({ path, stamp }) => [path, stamp]);
    return createHash('sha256')
      .update(JSON.stringify([this.#record.epoch, stamps]))
      .digest('hex')
      .slice(0, 16);
  }

  get doubt(): Doubt | undefined {
    return this.#record.doubt;
  }

  get isUnverified(): boolean {
    return this.#record.isUnverified === true;
  }

  /** The volume continues from a copy of `generation`. */
  inherit({ epoch, number }: Numbered, { isVerified, isShared = false }: Provenance): void {
    if (isVerified && !isShared) return this.#save(none);
    const doubt = { epoch, number, cause: 'spare' } as const;
    this.#save({
      ...none,
      epoch,
      doubt,
      ...(!isVerified && { isUnverified: true }),
      ...(isShared && { isShared }),
    });
  }

  /** The volume has got other data in `epoch`. */
  dropBefore(epoch: number): void {
    if (this.#record.epoch < epoch) this.#save(none);
  }

  add(epoch: number, damaged: readonly DamagedFile[]): void {
    if (damaged.length === 0) return;
    const files = new Map(this.#record.files.map((file) => [file.path, file]));
    for (const { entry, isGuarded } of damaged) {
      if (files.size >= copierLimits.damagedFilesMax && !files.has(entry.path)) continue;
      const { path } = entry;
      files.set(path, { path, stamp: stampOf(entry), ...(isGuarded && { guarded: contentOf(entry) }) });
    }
    this.#save({
      ...this.#record,
      epoch,
      files: [...files.values()].sort((a, b) => (a.path < b.path ? -1 : 1)),
    });
  }

  /** Holders keep `last` and earlier generations. */
  raiseDoubt({ epoch, number }: Numbered): void {
    this.#save({ ...this.#record, doubt: { epoch, number, cause: 'damage' } });
  }

  /**
   * Holders keep what precedes this generation if a branch was replaced since the last one (B5 of branch-marks.ts). If the branches
   * of that are unknown, as after release 0.4.0, they keep it only for a while.
   */
  reviewBranches(branches: string[], { epoch, number }: Numbered): void {
    const { branches: known, doubt: earlier } = this.#record;
    if (branches.length === 0) return;
    const isTrusted = number === 1 || known?.every((stamp) => branches.includes(stamp)) === true;
    const cause = known === undefined ? (earlier?.cause ?? 'spare') : 'damage';
    const doubt = { epoch, number: number - 1, cause };
    this.#save({ ...this.#record, epoch, branches, ...(!isTrusted && { doubt }) });
  }

  /** `isComplete`: all of the inherited data was compared, so the other copies of it are not needed. */
  endVerification({ isComplete }: { readonly isComplete: boolean }): void {
    const { isUnverified: _isUnverified, doubt, ...rest } = this.#record;
    const stays = doubt !== undefined && (doubt.cause === 'damage' || rest.isShared === true || !isComplete);
    this.#save({ ...rest, ...(stays && { doubt }) });
  }

  /** Raises a doubt if a guarded file has other content in `index`, the generation after `last` (F2). */
  async review(index: string, last: Numbered, work: Work): Promise<void> {
    const changed = new Set<string>();
    const reader = new IndexReader(index);
    try {
      for (const { path, guarded } of this.#record.files) {
        if (guarded === undefined) continue;
        const entry = await reader.seek(path, work);
        if (entry === undefined || contentOf(entry) !== guarded) changed.add(path);
      }
    } finally {
      reader.close();
    }
    if (changed.size === 0) return;
    this.raiseDoubt(last);
    const files = this.#record.files.map((file) =>
      changed.has(file.path) ? { path: file.path, stamp: file.stamp } : file,
    );
    this.#save({ ...this.#record, files });
  }

  /** Forgets the damaged files that were replaced or removed (F1). */
  dropReplaced(data: string): Promise<void> {
    return Tree.with(data, async (tree) => {
      const files = this.#record.files.filter(({ path, stamp }) => {
        const stats = unlessUnreadable(() => fs.lstatSync(tree.at(path), { bigint: true }));
        return stats && stamp === stampOf({ inode: BigInt.asUintN(64, stats.ino), ctimeNs: stats.ctimeNs });
      });
      this.#save({ ...this.#record, files });
    });
  }

  #save(record: FindingsRecord): void {
    if (isDeepStrictEqual(record, this.#record)) return;
    this.#record = record;
    try {
      fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      writeWhole(join(this.#directory, 'findings.json'), record);
    } catch {
      // The disk is full or fails, and the volume must still be able to leave it.
    }
  }
}
