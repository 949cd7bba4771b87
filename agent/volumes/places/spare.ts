// Chooses where the copier keeps the index and spool of an outgoing copy. That is normally next to the
// volume. While that disk is full or read-only, it is a *spare* directory elsewhere, so that the data can
// still leave the node.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { isOwnDirectory, makePrivate } from '../../private-directory.ts';
import { copierLimits } from '../copier/limits.ts';
import { readSent } from '../copier/lineage.ts';
import { removeAll } from '../copier/removal.ts';
import { Sender } from '../copier/sender.ts';
import { unlessUnreadable } from '../directories.ts';
import type { VolumeLayout } from '../layout.ts';
import { findFailure } from './disk-errors.ts';
import { identityFileOf } from './identity.ts';
import { memoryDirectoryOf } from './memory.ts';

export class Senders {
  readonly #own: Sender;
  readonly #layout: VolumeLayout;
  /** The agent's directory may be on another disk. Memory is the last resort. */
  readonly #spares: readonly string[];
  /** By uid: its sender in a spare directory. */
  readonly #displaced = new Map<string, { readonly sender: Sender; readonly directory: string }>();

  constructor(own: Sender, layout: VolumeLayout, agentDirectory: string) {
    this.#own = own;
    this.#layout = layout;
    this.#spares = [agentDirectory, memoryDirectoryOf(agentDirectory)].map((one) => join(one, 'spare'));
  }

  /** Returns the sender for the next push of a group. */
  async choose(uids: readonly string[]): Promise<Sender> {
    const roots = new Set(uids.map((uid) => this.#layout.sites.ofVolume(uid).root));
    const isOwnUsable = [...roots].every((root) => isUsable(root, identityFileOf(root)));
    const directory = isOwnUsable ? undefined : this.#prepareSpare();
    const [first = ''] = uids;
    const last = this.#displaced.get(first);
    if (
      last !== undefined &&
      last.directory === directory &&
      uids.every((uid) => this.#displaced.get(uid) === last)
    )
      return last.sender;
    for (const uid of uids) await this.#dropSpare(uid);
    if (directory === undefined) return this.#own;
    const displaced = { sender: new Sender({ directory, main: this.#own }), directory };
    for (const uid of uids) {
      copyLedger(this.#layout.pathOf('sending', uid), join(directory, uid));
      this.#displaced.set(uid, displaced);
    }
    return displaced.sender;
  }

  async forget(uid: string): Promise<void> {
    await this.#dropSpare(uid);
    await this.#own.forget(uid);
    for (const area of this.#layout.areasOf('sending')) await removeAll(join(area, uid));
  }

  #prepareSpare(): string | undefined {
    return this.#spares.find((spare) =>
      unlessUnreadable(() => {
        if (spare === this.#spares.at(-1)) makePrivate(dirname(spare));
        makePrivate(spare);
        fs.writeFileSync(join(spare, 'probe'), '');
        return isUsable(spare);
      }),
    );
  }

  /** Removes the spare files of a volume, including those of an earlier copier. */
  async #dropSpare(uid: string): Promise<void> {
    this.#displaced.delete(uid);
    for (const spare of this.#spares.filter((one) => isOwnDirectory(dirname(one))))
      await removeAll(join(spare, uid)).catch(() => {});
  }
}

/**
 * Whether the disk is writable, and has more space than an owner's reserve, so that a copy that begins there
 * can end.
 */
function isUsable(directory: string, file?: string): boolean {
  const { ownerReserveBytes, reserveShare } = copierLimits;
  const { freeBytes, sizeBytes, inodes, freeInodes } = readDiskSpaceSync(directory);
  const hasSpace = freeBytes >= 1.5 * Math.min(ownerReserveBytes, sizeBytes * reserveShare);
  const hasInodes =
    inodes === 0 || freeInodes >= 1.5 * Math.min(copierLimits.reserveFiles, inodes * reserveShare);
  return hasSpace && hasInodes && findFailure(directory, file) === undefined;
}

/** Gives a spare directory the last index, so that only the changed files are read. */
function copyLedger(from: string, to: string): void {
  const index = readSent(from)?.index;
  if (index === undefined) return;
  fs.mkdirSync(to, { recursive: true, mode: 0o700 });
  fs.symlinkSync(join(from, index), join(to, index));
  fs.writeFileSync(join(to, 'sent.json'), fs.readFileSync(join(from, 'sent.json')));
}
