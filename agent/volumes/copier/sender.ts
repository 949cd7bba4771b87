// The owner's side of copies: captures a group, sends each holder what it lacks, and has all of them commit one generation.
//
// All holders are served by the same passes, so the slowest sets the pace. One that fails is dropped, and catches up in a later push.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { assert, present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import { removeAll } from '../directories.ts';
import { capture, type Captured } from './capture.ts';
import { type Holder, HolderLink } from './holder-link.ts';
import { type Ledger, readLedger, updateLedger } from './ledger.ts';
import { copierLimits } from './limits.ts';
import type { Descent } from './lineage.ts';
import { measure } from './local-copy.ts';
import { compareStamps } from './scan.ts';
import type { PauseLengths } from './stills.ts';
import { Tree } from './tree.ts';
import { type CopyOptions, Work } from './work.ts';
import type { Writers } from './writers.ts';

export interface SentVolume {
  readonly name: string;
  readonly uid: string;
  readonly epoch: number;
  readonly data: string;
  readonly exclude: readonly string[];
  readonly descent?: Descent;
}

export interface Push extends Omit<CopyOptions, 'reserveBytes'> {
  readonly volumes: readonly SentVolume[];
  readonly holders: readonly Holder[];
  readonly writers: Writers;
  readonly pauseMs: number;
  /** For each holder. */
  readonly bytesPerSecond: number;
}

export interface Pushed extends Captured {
  /** Of each volume. */
  readonly generations: readonly Generation[];
  /** Of each volume, the most that one holder was sent. */
  readonly changedBytes: readonly number[];
  /** Those without an error have the generations. */
  readonly holders: readonly { readonly node: string; readonly error?: string }[];
}

export interface SentIndex {
  readonly file: string;
  readonly key: string;
  readonly digest: string;
}

export class Sender {
  readonly #directory: string;
  readonly #reserveBytes: number | undefined;
  readonly #ledgers = new Map<string, Ledger>();
  /** By the uid of a group's first volume. */
  readonly #pauseLengths = new Map<string, PauseLengths>();
  readonly #busy = new Set<string>();

  /** `directory` is private, and on the file system of the volumes. */
  constructor(options: { readonly directory: string; readonly reserveBytes?: number | undefined }) {
    this.#directory = options.directory;
    this.#reserveBytes = options.reserveBytes;
  }

  /** Rejects if the capture fails, or if no holder has taken it. */
  async push(push: Push): Promise<Pushed> {
    const uids = push.volumes.map(({ uid }) => uid);
    assert(push.holders.length > 0, 'a push has a holder');
    if (uids.some((uid) => this.#busy.has(uid)))
      throw new OrionError('BUSY', 'a copy is already in progress');
    const scratch = this.#scratchOf(present(uids[0], 'a group has a volume'));
    fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    const ended = new AbortController();
    const abort = (): void => ended.abort(push.signal?.reason);
    const options = { ...push, signal: ended.signal, reserveBytes: this.#reserveBytes };
    const work = new Work(this.#directory, options, copierLimits.ownerReserveBytes);
    const onFailure = (): void => {
      if (links.some(({ error }) => error === undefined)) return;
      ended.abort(
        new OrionError('UNREACHABLE', links.map(({ node, error }) => `${node}: ${error}`).join('; ')),
      );
    };
    const links = push.holders.map((holder) => new HolderLink(holder, { ...push, work, onFailure }));
    ended.signal.addEventListener('abort', () => links.forEach((link) => link.close()));
    push.signal?.throwIfAborted();
    push.signal?.addEventListener('abort', abort);
    for (const uid of uids) this.#busy.add(uid);
    try {
      for (const uid of uids) await removeAll(this.#scratchOf(uid));
      return await this.#push(push, { links, work, scratch, signal: ended.signal });
    } catch (error) {
      // An index may be damaged, or may have been replaced.
      if (!(error instanceof OrionError)) for (const uid of uids) this.#ledgers.delete(uid);
      throw error;
    } finally {
      push.signal?.removeEventListener('abort', abort);
      ended.abort();
      await removeAll(scratch).finally(() => uids.forEach((uid) => this.#busy.delete(uid)));
    }
  }

  /** The index of `data`, if all of it is still as it was when `generation` was sent. */
  async indexOf(uid: string, generation: Generation, data: string): Promise<SentIndex | undefined> {
    const work = new Work(this.#directory, {});
    const { key, last, index } = await this.#ledgerOf(uid, work);
    if (index === undefined || last === undefined || compareGenerations(last, generation) !== 0)
      return undefined;
    const stamps = await Tree.with(data, (tree) =>
      compareStamps({ tree, excluded: new Set(), previous: index, outset: index.outset, work }),
    );
    return stamps === 'changed' ? undefined : { file: index.file, key, digest: index.digest };
  }

  /** Removes what it keeps for a volume that was deleted or has moved away. */
  forget(uid: string): Promise<void> {
    this.#ledgers.delete(uid);
    this.#pauseLengths.delete(uid);
    return removeAll(join(this.#directory, uid));
  }

  async #push(
    push: Push,
    run: { links: readonly HolderLink[]; work: Work; scratch: string; signal: AbortSignal },
  ): Promise<Pushed> {
    const { links, work, scratch, signal } = run;
    const volumes: (SentVolume & { readonly ledger: Ledger })[] = [];
    for (const volume of push.volumes)
      volumes.push({ ...volume, ledger: await this.#ledgerOf(volume.uid, work) });
    const offersTo = ({ node }: HolderLink, position: number): Parameters<HolderLink['open']>[0] =>
      volumes.map(({ name, uid, epoch, descent, ledger: { key, index } }) => ({
        offer: { name, uid, epoch, key, digest: index?.digest, follows: descent?.follows(node) },
        own: index?.file ?? '',
        theirs: join(scratch, `base.${position}.${uid}`),
      }));
    await Promise.all(links.map((link, position) => link.open(offersTo(link, position))));
    for (const { uid, descent } of volumes)
      descent?.compare(
        links.map(({ node, holdings }) => ({ node, generation: holdings.get(uid)?.generation })),
      );
    signal.throwIfAborted();

    const sources = volumes.map(({ uid, data, exclude, ledger: { key, index } }) => {
      const destinations = links.flatMap((link) => link.destinationOf(uid) ?? []);
      return { data, exclude, key, index, destinations };
    });
    // Only the first copy from this node is known to read everything.
    if (sources.some(({ index }) => index === undefined)) {
      let totalBytes = 0;
      for (const source of sources) totalBytes += (await measure(source, work)).sizeBytes;
      work.totalBytes = totalBytes;
    }
    const first = present(volumes[0], 'a group has a volume').uid;
    const pauseLengths = this.#pauseLengths.get(first) ?? {};
    this.#pauseLengths.set(first, pauseLengths);
    const { captured, indexes } = await capture(sources, { pausing: push, scratch, work, pauseLengths });

    const commit: { digest: string; generation: Generation }[] = [];
    for (const [position, { uid, epoch, ledger, descent }] of volumes.entries()) {
      const index = present(indexes[position], 'each volume has an index');
      const number = numberOf(
        { uid, epoch, digest: index.digest, floor: descent?.highest ?? 0 },
        ledger,
        links,
      );
      descent?.offer(
        links.flatMap(({ node, error }) => (error === undefined ? node : [])),
        number,
      );
      this.#ledgers.set(
        uid,
        await updateLedger(join(this.#directory, uid), ledger, { epoch, number }, index),
      );
      commit.push({ digest: index.digest, generation: { epoch, number, time: captured.time } });
    }
    await Promise.all(links.map((link) => link.commit(commit)));
    if (links.every(({ error }) => error !== undefined)) signal.throwIfAborted();
    return {
      ...captured,
      warnings: work.warnings,
      generations: commit.map(({ generation }) => generation),
      changedBytes: volumes.map(({ uid }) =>
        Math.max(...links.map(({ holdings }) => holdings.get(uid)?.sentBytes ?? 0)),
      ),
      holders: links.map(({ node, error }) => (error === undefined ? { node } : { node, error })),
    };
  }

  async #ledgerOf(uid: string, work: Work): Promise<Ledger> {
    const ledger = this.#ledgers.get(uid) ?? (await readLedger(join(this.#directory, uid), work));
    this.#ledgers.set(uid, ledger);
    return ledger;
  }

  #scratchOf(uid: string): string {
    return join(this.#directory, uid, 'scratch');
  }
}

/** Holders and the lineage count too, in case the ledger was lost. */
function numberOf(
  { uid, epoch, digest, floor }: { uid: string; epoch: number; digest: string; floor: number },
  { last }: Ledger,
  links: readonly HolderLink[],
): number {
  const numbers = [last, ...links.map(({ holdings }) => holdings.get(uid)?.generation)].map((generation) =>
    generation?.epoch === epoch ? generation.number : 0,
  );
  const highest = Math.max(floor, ...numbers);
  return last?.epoch === epoch && last.digest === digest && last.number === highest ? highest : highest + 1;
}
