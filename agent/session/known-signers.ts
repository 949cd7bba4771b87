// The agent's record of the peers that may sign a takeover for its side (src/model/takeover-signers.ts).

import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { type Signers, type SignerStatus, signerStatusOf } from '../../src/model/takeover-signers.ts';
import { type SignedTakeover, takeoverListMax } from '../../src/model/takeover.ts';
import { signerOf } from '../../src/platform/pki/takeovers.ts';
import { readSigners, type SavedSigners, writeSigners } from './signers-file.ts';

const latest = (items: readonly string[]): string[] => [...new Set(items)].slice(-takeoverListMax);

export class KnownSigners {
  readonly #directory: string;
  readonly #log: Log;
  /** After a failed write. It counts until the file changes, so that a user can still delete that. */
  #unsaved: { readonly signers: SavedSigners; readonly stored: SavedSigners | undefined } | undefined;

  constructor(directory: string, log: Log) {
    this.#directory = directory;
    this.#log = log;
  }

  /** Any signer is `known` until a peer has reported the signers. */
  statusOf(signed: SignedTakeover): SignerStatus {
    const saved = this.#read(signed.takeover.clusterId);
    if (saved === undefined || saved.side === signed.takeover.id) return 'known';
    const signer = signerOf(signed);
    return saved.revokedKeys.includes(signer.key) ? 'removed' : signerStatusOf(signer, saved);
  }

  /** From the leader. */
  replace(clusterId: string, { keys, removedDisks, side }: Signers & Pick<SavedSigners, 'side'>): void {
    const before = this.#read(clusterId);
    const earlier = [...(before?.revokedKeys ?? []), ...(before?.keys ?? [])];
    const revokedKeys = latest(earlier.filter((key) => !keys.includes(key)));
    this.#write({ keys, removedDisks, clusterId, side, revokedKeys });
  }

  /** From any peer of this side. That may lag, so it only adds. */
  addRemoved(clusterId: string, disks: readonly string[]): void {
    if (disks.length === 0) return;
    const saved = this.#read(clusterId) ?? { keys: [], removedDisks: [], clusterId, revokedKeys: [] };
    this.#write({ ...saved, removedDisks: latest([...saved.removedDisks, ...disks]) });
  }

  #read(clusterId: string): SavedSigners | undefined {
    const stored = this.#stored();
    if (!isDeepStrictEqual(stored, this.#unsaved?.stored)) this.#unsaved = undefined;
    const saved = this.#unsaved?.signers ?? stored;
    return saved?.clusterId === clusterId ? saved : undefined;
  }

  /** A damaged file counts as none, so that it keeps no app from starting. The leader replaces it. */
  #stored(): SavedSigners | undefined {
    try {
      return readSigners(this.#directory);
    } catch (error) {
      this.#log({ error: messageOf(error) }, 'cannot read which peers may take over');
      return undefined;
    }
  }

  #write(signers: SavedSigners): void {
    const stored = this.#stored();
    this.#unsaved = undefined;
    try {
      if (JSON.stringify(signers) !== JSON.stringify(stored)) writeSigners(this.#directory, signers);
    } catch (error) {
      this.#unsaved = { signers, stored };
      this.#log({ error: messageOf(error) }, 'cannot save which peers may take over');
    }
  }
}
