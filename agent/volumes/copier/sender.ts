// The owner's side of replication. A *push* captures a group of volumes (capture.ts), sends each holder what
// it lacks (holder-link.ts), and has all of them commit one generation. replication/owning.ts decides when to
// call `push`. Between pushes, the sender keeps each volume's ledger, findings and change tracker.
//
// All holders are served by the same passes, so the slowest sets the pace. One that fails is dropped, and
// catches up in a later push.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { assert, present } from '../../../src/lib/assert.ts';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { compareGenerations, type Numbered } from '../../../src/model/volumes/generations.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import { branchStampsOf } from '../../file-systems/branch-marks.ts';
import { link } from '../../file-systems/operations.ts';
import { KeyedQueue } from '../../keyed-queue.ts';
import type { PauseLengths } from './capture-methods.ts';
import { capture, type Captured, beginScan, type Source } from './capture.ts';
import type { Keep, MessageOf, Purpose } from './channel.ts';
import { pathFrom } from './entry.ts';
import { Findings, type Provenance } from './findings.ts';
import { type Holder, HolderLink, type LinkOptions } from './holder-link.ts';
import { inheritIndex } from './inheritance.ts';
import { type Ledger, readLedger, syncLedger, updateLedger } from './ledger.ts';
import { copierLimits } from './limits.ts';
import type { LineageCheck } from './lineage.ts';
import { measure } from './local-copy.ts';
import { PageSums } from './pages.ts';
import type { RotPolicy } from './pass.ts';
import type { OpenCopy, KeyedIndex } from './records.ts';
import { removeAll } from './removal.ts';
import { compareStamps } from './scan.ts';
import { scrub } from './scrub.ts';
import type { Doubt } from './succession.ts';
import { Tracker } from './tracking/tracker.ts';
import { Tree } from './tree.ts';
import { type CopyOptions, rateLimit, Work } from './work.ts';
import type { Writers } from './writers.ts';

export interface SentVolume {
  readonly name: string;
  readonly uid: string;
  readonly epoch: number;
  readonly data: string;
  readonly exclude: readonly string[];
  readonly descent?: LineageCheck;
  /** See `Successor` in succession.ts. */
  readonly replacedEpoch?: number | undefined;
  readonly versionNow?: Source['versionNow'];
}

export interface Push extends Omit<CopyOptions, 'reserveBytes'> {
  readonly volumes: readonly SentVolume[];
  readonly holders: readonly Holder[];
  readonly writers: Writers;
  readonly pauseMs: number;
  /** For each holder. */
  readonly bytesPerSecond: number;
  readonly purpose?: Purpose | undefined;
  /** It is part of a move, so it prepares and sends patches (pages.ts). */
  readonly isMoving?: boolean;
  /** The services have ended. */
  readonly isFinal?: boolean;
  /** What the holders are asked to keep. `time`: of the capture. */
  readonly keepOf?: (uid: string, time: string) => Keep | undefined;
  /** Returns the record of a version, for a holder that lacks it. */
  readonly readVersion?: LinkOptions['readVersion'];
  /** The volumes have further holders, which may have the intact version of a rotten file (P1 of pass.ts). */
  readonly hasOtherHolders?: boolean;
  /** A holder has read its copy, for the purpose `verify`. */
  readonly onVerified?:
    | ((copy: { node: string; uid: string; damage: string | undefined }) => void)
    | undefined;
}

export interface Check extends Pick<CopyOptions, 'signal' | 'onProgress'> {
  readonly writers: Writers;
  readonly bytesPerSecond: number;
  /** Also reads the files that have changed since the index (see `ScrubOptions`). */
  readonly readsAll: boolean;
}

export interface Pushed extends Captured {
  /** Of each volume. */
  readonly generations: readonly Generation[];
  /** Of each volume, the most that one holder was sent. */
  readonly changedBytes: readonly number[];
  /** Those without an error have the generations. */
  readonly holders: readonly { readonly node: string; readonly error?: string }[];
}

export class Sender {
  readonly #directory: string;
  readonly #locate: (uid: string) => string;
  /** By uid: the directory of its ledger at the last use. */
  readonly #ledgerDirectories = new Map<string, string>();
  readonly #reserveBytes: number | undefined;
  readonly #ledgers = new Map<string, Ledger>();
  readonly #findings = new Map<string, Findings>();
  readonly #main: Sender | undefined;
  /** By the uid of a group's first volume. */
  readonly #pauseLengths = new Map<string, PauseLengths>();
  readonly #busy = new Set<string>();
  readonly #trackers = new Map<string, Tracker>();
  readonly #trackedEntriesMin: number | undefined;
  readonly #pageSums = new Map<string, PageSums>();
  /** A push and a check may need a ledger at the same time. */
  readonly #loading = new KeyedQueue();

  /** `directory` is private, and on the file system of the volumes. A sender elsewhere shares the findings of the `main` one. */
  constructor(options: {
    readonly directory: string;
    readonly reserveBytes?: number | undefined;
    readonly main?: Sender;
    /** The directory for a volume's ledger, on its disk. Default: in `directory`. */
    readonly homeOf?: (uid: string) => string;
    readonly trackedEntriesMin?: number | undefined;
  }) {
    this.#trackedEntriesMin = options.trackedEntriesMin;
    this.#main = options.main;
    this.#locate = options.homeOf ?? ((uid) => join(options.directory, uid));
    this.#directory = options.directory;
    this.#reserveBytes = options.reserveBytes;
  }

  /** Rejects if the capture fails, or if no holder has taken it. */
  async push(push: Push): Promise<Pushed> {
    const uids = push.volumes.map(({ uid }) => uid);
    assert(push.holders.length > 0, 'a push has a holder');
    if (uids.some((uid) => this.#busy.has(uid)))
      throw new OrionError('BUSY', 'a copy is already in progress');
    const homes = uids.map((uid) => this.#ledgerDirectory(uid));
    // The volumes on one disk share one.
    const scratches = homes.map((home) =>
      join(homes.find((one) => dirname(one) === dirname(home)) ?? home, 'scratch'),
    );
    const scratchOf = (uid: string): string =>
      present(scratches[uids.indexOf(uid)], 'each volume has a scratch directory');
    const removeScratches = async (): Promise<void> => {
      for (const home of homes) await removeAll(join(home, 'scratch'));
    };
    for (const home of homes) fs.mkdirSync(dirname(home), { recursive: true, mode: 0o700 });
    const ended = new AbortController();
    const abort = (): void => ended.abort(push.signal?.reason);
    const options = { ...push, signal: ended.signal, reserveBytes: this.#reserveBytes };
    const work = new Work(
      dirname(present(homes[0], 'a group has a volume')),
      options,
      copierLimits.ownerReserveBytes,
    );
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
      await removeScratches();
      return await this.#push(push, { links, work, scratchOf, signal: ended.signal });
    } catch (error) {
      // The next attempt sends whole blocks.
      if (push.signal?.aborted !== true && !isOrionError(error, 'TIMEOUT'))
        for (const uid of uids) this.#pageSums.delete(uid);
      // An index may be damaged, or may have been replaced.
      if (!(error instanceof OrionError)) for (const uid of uids) this.#ledgers.delete(uid);
      throw error;
    } finally {
      push.signal?.removeEventListener('abort', abort);
      ended.abort();
      await removeScratches().finally(() => uids.forEach((uid) => this.#busy.delete(uid)));
    }
  }

  /** The index of `data`, if all of it is still as it was when `generation` was sent. */
  async indexOf(uid: string, generation: Generation, data: string): Promise<KeyedIndex | undefined> {
    const work = new Work(this.#directory, {});
    const { key, last, index } = await this.#loadLedger(uid, data, work);
    if (index === undefined || last === undefined || compareGenerations(last, generation) !== 0)
      return undefined;
    const stamps = await Tree.with(data, (tree) =>
      compareStamps({ tree, excluded: new Set(), previous: index, scanStart: index.scanStart, work }),
    );
    return stamps === 'changed' ? undefined : { file: index.file, key, digest: index.digest };
  }

  /** Syncs the volume, so that a restart reads less (L3 of ledger.ts). Call it after a push, and not during one. */
  async sync({ uid, data }: SentVolume): Promise<void> {
    const ledger = this.#ledgers.get(uid);
    if (ledger !== undefined)
      this.#ledgers.set(uid, await syncLedger(this.#ledgerDirectory(uid), ledger, data));
  }

  findingsOf(uid: string): Findings {
    if (this.#main !== undefined) return this.#main.findingsOf(uid);
    const home = this.#ledgerDirectory(uid);
    const findings = this.#findings.get(uid) ?? new Findings(home);
    this.#findings.set(uid, findings);
    return findings;
  }

  /** Takes over the checksums of a copy that is about to become the volume. */
  async inherit(copy: OpenCopy, provenance: Provenance): Promise<void> {
    const { uid, generation, data } = copy;
    const [directory, findings] = [this.#ledgerDirectory(uid), this.findingsOf(uid)];
    findings.inherit(generation, provenance);
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    const { file: from, key, digest } = copy.index;
    return this.#loading.take([uid], async () => {
      if (fs.statSync(from).size <= copierLimits.inheritBytes) {
        await this.#stamp(uid, key, generation, { data, from });
        return;
      }
      const file = join(directory, 'index.inherited');
      fs.rmSync(file, { force: true });
      link(from, file);
      const index = { file, digest, sizeBytes: 0, entries: 0, scanStart: await beginScan(undefined) };
      const empty = { key, last: undefined, index: undefined };
      this.#ledgers.set(
        uid,
        await updateLedger(directory, empty, generation, index, { isSynced: true, isUnstamped: true }),
      );
    });
  }

  /** Reads a volume, and adds its damage to the findings. Pushes may run meanwhile. */
  async check({ uid, epoch, data, exclude }: SentVolume, check: Check): Promise<void> {
    const work = new Work(this.#directory, check);
    const scanStart = await beginScan(check.writers);
    const { key, last, index } = await this.#loadLedger(uid, data, work);
    const limit = rateLimit(check.bytesPerSecond, check.signal);
    const excluded = new Set(exclude.map(pathFrom));
    const found = await scrub({
      data,
      key,
      index,
      scanStart,
      work,
      limit,
      excluded,
      readsAll: check.readsAll,
    });
    check.signal?.throwIfAborted();
    const findings = this.findingsOf(uid);
    // A listed file differs from the index when a user has put its intact version back.
    const disguised = found.disguised.filter(({ path }) => !findings.paths.includes(path));
    findings.add(epoch, [
      ...found.rotten.map((entry) => ({ entry, isGuarded: true })),
      ...disguised.map((entry) => ({ entry, isGuarded: false })),
    ]);
    if (disguised.length > 0 && last !== undefined) findings.raiseDoubt(last);
    // A later index says nothing about the files that were written in between.
    const isInherited = index !== undefined && last !== undefined && last.epoch < epoch;
    findings.endVerification({ isComplete: isInherited && found.isComplete });
  }

  /** Removes what it keeps for a volume that was deleted or has moved away. */
  forget(uid: string): Promise<void> {
    this.#ledgers.delete(uid);
    this.#findings.delete(uid);
    this.#pauseLengths.delete(uid);
    this.#pageSums.delete(uid);
    this.#trackers.get(uid)?.close();
    this.#trackers.delete(uid);
    this.#ledgerDirectories.delete(uid);
    return removeAll(this.#locate(uid));
  }

  /** Stops tracking changes. */
  close(): void {
    for (const tracker of this.#trackers.values()) tracker.close();
  }

  async #push(
    push: Push,
    run: {
      links: readonly HolderLink[];
      work: Work;
      scratchOf: (uid: string) => string;
      signal: AbortSignal;
    },
  ): Promise<Pushed> {
    const { links, work, scratchOf, signal } = run;
    const volumes: (SentVolume & { readonly ledger: Ledger })[] = [];
    for (const volume of push.volumes)
      volumes.push({ ...volume, ledger: await this.#loadLedger(volume.uid, volume.data, work) });
    const first = present(volumes[0], 'a group has a volume').uid;
    const offersTo = ({ node }: HolderLink, position: number): Parameters<HolderLink['open']>[0] =>
      volumes.map(({ name, uid, epoch, descent, ledger: { key, index } }) => ({
        offer: { name, uid, epoch, key, digest: index?.digest, follows: descent?.follows(node) },
        own: index?.file ?? '',
        // Located late, since its disk may go while the holder responds.
        theirs: () => join(this.#ledgerDirectory(uid), 'scratch', `base.${position}.${uid}`),
      }));
    await Promise.all(links.map((link, position) => link.open(offersTo(link, position))));
    for (const { uid, descent } of volumes)
      descent?.compare(
        links.map(({ node, holdings }) => ({ node, generation: holdings.get(uid)?.generation })),
      );
    for (const { node, holdings } of links)
      for (const [uid, { verified }] of holdings)
        if (verified) push.onVerified?.({ node, uid, damage: verified.damage });
    signal.throwIfAborted();

    const sources = volumes.map(({ name, uid, epoch, data, exclude, versionNow, ledger: { key, index } }) => {
      const destinations = links.flatMap((link) => link.destinationOf(uid) ?? []);
      const rot: RotPolicy = {
        hasAllHolders: () => push.hasOtherHolders !== true && links.every(({ error }) => error === undefined),
        onRot: (entry, isAccepted) => this.findingsOf(uid).add(epoch, [{ entry, isGuarded: !isAccepted }]),
      };
      const tracker = this.#trackerOf(uid);
      if (push.purpose === 'verify') tracker.close();
      if (push.isMoving !== true) this.#pageSums.delete(uid);
      else if (!this.#pageSums.has(uid)) this.#pageSums.set(uid, new PageSums());
      return {
        data,
        scratch: scratchOf(uid),
        exclude,
        key,
        index,
        destinations,
        versionNow,
        rot,
        tracking: { tracker, openInodes: () => push.writers.openInodes(name) },
        pageSums: this.#pageSums.get(uid),
      };
    });
    // Only the first copy from this node is known to read everything.
    if (sources.some(({ index }) => index === undefined)) {
      let totalBytes = 0;
      for (const source of sources) totalBytes += (await measure(source, work)).sizeBytes;
      work.totalBytes = totalBytes;
    }
    const pauseLengths = this.#pauseLengths.get(first) ?? {};
    this.#pauseLengths.set(first, pauseLengths);
    const { captured, indexes } = await capture(sources, {
      pausing: push,
      work,
      pauseLengths,
      isAtRest: push.isFinal,
      isPatient: push.isFinal !== true && push.isMoving !== true && push.keepOf === undefined,
    });

    const commit: MessageOf<'commit'>['volumes'] = [];
    for (const [position, { uid, epoch, data, replacedEpoch, ledger, descent }] of volumes.entries()) {
      const index = present(indexes[position], 'each volume has an index');
      const findings = this.findingsOf(uid);
      if (ledger.last !== undefined && ledger.last.digest !== index.digest)
        await findings.review(index.file, ledger.last, work);
      const number = chooseGenerationNumber(
        { uid, epoch, digest: index.digest, floor: descent?.highest ?? 0, doubt: findings.doubt },
        ledger,
        links,
      );
      findings.reviewBranches(branchStampsOf(data), { epoch, number });
      const ancestors = descent?.offer(
        links.flatMap(({ node, error }) => (error === undefined ? node : [])),
        { number, digest: index.digest },
      );
      this.#ledgers.set(
        uid,
        await updateLedger(this.#ledgerDirectory(uid), ledger, { epoch, number }, index),
      );
      commit.push({
        digest: index.digest,
        generation: { epoch, number, time: captured.time },
        doubt: findings.doubt,
        replacedEpoch,
        ancestors,
        keep: push.keepOf?.(uid, captured.time),
        version: captured.versions[position],
      });
    }
    await Promise.all(links.map((link) => link.commit(commit, captured.uptimeMs)));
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

  #loadLedger(uid: string, data: string, work: Work): Promise<Ledger> {
    return this.#loading.take([uid], async () => {
      const home = this.#ledgerDirectory(uid);
      const ledger = this.#ledgers.get(uid) ?? (await readLedger(home, work));
      const { key, last, index, isUnstamped } = ledger;
      if (isUnstamped && last !== undefined && index !== undefined)
        return this.#stamp(uid, key, last, { data, from: index.file, promotedMs: index.scanStart.timeMs });
      this.#ledgers.set(uid, ledger);
      return ledger;
    });
  }

  /** Makes the index of a copy of `generation` that of the volume. */
  async #stamp(
    uid: string,
    key: string,
    generation: Numbered,
    files: Omit<Parameters<typeof inheritIndex>[0], 'to'>,
  ): Promise<Ledger> {
    const [directory, findings] = [this.#ledgerDirectory(uid), this.findingsOf(uid)];
    const work = new Work(directory, { reserveBytes: 0 });
    const { index, damaged } = await inheritIndex({ ...files, to: join(directory, 'index.stamped') }, work);
    findings.add(
      generation.epoch,
      damaged.map((entry) => ({ entry, isGuarded: false })),
    );
    if (damaged.length > 0) findings.raiseDoubt(generation);
    const empty = { key, last: undefined, index: undefined };
    const ledger = await updateLedger(directory, empty, generation, index, { isSynced: true });
    this.#ledgers.set(uid, ledger);
    return ledger;
  }

  #trackerOf(uid: string): Tracker {
    if (this.#main !== undefined) return this.#main.#trackerOf(uid);
    const tracker = this.#trackers.get(uid) ?? new Tracker(this.#trackedEntriesMin);
    this.#trackers.set(uid, tracker);
    return tracker;
  }

  /** A restore may bring a volume to another disk. It keeps its key, with which the holders have indexed their data. */
  #ledgerDirectory(uid: string): string {
    const home = this.#locate(uid);
    if ((this.#ledgerDirectories.get(uid) ?? home) !== home) {
      const ledger = this.#ledgers.get(uid);
      if (ledger !== undefined)
        this.#ledgers.set(uid, { key: ledger.key, last: ledger.last, index: undefined });
      this.#findings.delete(uid);
    }
    this.#ledgerDirectories.set(uid, home);
    return home;
  }
}

/** Holders and the lineage count too, in case the ledger was lost. A generation in doubt is not repeated: holders would keep it again. */
function chooseGenerationNumber(
  {
    uid,
    epoch,
    digest,
    floor,
    doubt,
  }: { uid: string; epoch: number; digest: string; floor: number; doubt: Doubt | undefined },
  { last }: Ledger,
  links: readonly HolderLink[],
): number {
  const numbers = [last, ...links.map(({ holdings }) => holdings.get(uid)?.generation)].map((generation) =>
    generation?.epoch === epoch ? generation.number : 0,
  );
  const highest = Math.max(floor, ...numbers);
  const isSame = last?.epoch === epoch && last.digest === digest && last.number === Math.max(1, highest);
  return isSame && (doubt === undefined || compareGenerations(last, doubt) > 0) ? highest : highest + 1;
}
