// The copier's role as a holder. It applies the leader's orders to the copies on this node
// (copier/copies.ts): it admits pushes, and lends, verifies and removes copies. program.ts passes it each
// configuration, each connection and the agent's calls.
//
// A *loan* lets a reader, such as a backup, use a copy. It comes with a signal that aborts when the copy is
// needed for something else.
//
// L1. A push is admitted only from the owner and in the epoch that the orders name.
// L2. A failover, a move to this node, a deletion and the last copy of a shutdown do not wait for a reader:
//     they end its loan.
// L3. The leader knows only of whole copies. One that never was whole, as after a failed move, is removed
//     once nothing will complete it. A damaged one stays until its volume is deleted, because it may be all
//     that is left.
// L4. A copy that the orders discard becomes kept data if it may be the last of its generation
//     (copier/succession.ts). So does the copy of a node that a restore or an import has made the owner, at
//     once: as a copy, it could not be restored.
// L5. A backup or a download that holds up a copy has a grace period to finish, and so has a download that
//     holds up a backup. The first retry after that ends its loan. Its repeat is left to finish, or a library
//     might never get a backup or an export.

import { existsSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { isOrionError, messageOf, OrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import type { Log } from '../../../src/lib/log.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder, VolumeNotice } from '../../../src/protocol/agent/volume-orders.ts';
import type { Ancestry } from '../copier/ancestry.ts';
import type { Copies, ReceiveHooks, ThinSource } from '../copier/copies.ts';
import { newDetachBudget } from '../copier/detaching.ts';
import type { Provenance } from '../copier/findings.ts';
import { copierLimits } from '../copier/limits.ts';
import type { OpenCopy } from '../copier/records.ts';
import { causeToKeepDiscarded } from '../copier/succession.ts';
import type { LiveVolume } from '../copier/thin-data.ts';
import type { HeldGeneration } from '../orders/extension.ts';
import type { PlaceGuard } from '../places/guard.ts';
import type { VersionStore } from '../versions/store.ts';
import type { CopierConfig, CopierState, Loan } from './calls.ts';
import type { Work } from './jobs.ts';

/** When it looks for copies that are due (copier/verification-schedule.ts), and how fast it reads them. */
const verification = { firstMs: 600_000, everyMs: 3_600_000, bytesPerSecond: 80_000_000 };
const progressMs = 1_000;
/** The owner may have a small copy read for a move before its holder has the orders of that move. */
const lateOrdersMs = 10_000;
/** A reader that begins so soon after one of its kind was ended counts as its repeat (L5). */
const repeatMs = 24 * 3_600_000;

type Taker = (copies: readonly (OpenCopy & Provenance)[]) => Promise<void>;
type Reader = (held: readonly HeldGeneration[], signal?: AbortSignal) => Promise<void>;

interface OpenLoan extends Pick<Loan, 'reader'> {
  readonly uids: readonly string[];
  readonly isRepeat: boolean;
  /** Since when it has held up each kind of work (L5). */
  readonly blockingMs: Map<'copy' | 'backup', number>;
}

interface HoldingOptions {
  readonly nodeId: string;
  readonly copies: Copies;
  readonly ancestry: Ancestry;
  readonly versions: VersionStore;
  readonly place: PlaceGuard;
  readonly onError: (error: unknown) => void;
  readonly onChange: () => void;
  readonly log: Log;
}

export class Holding {
  readonly #options: HoldingOptions;
  #held: CopierConfig['held'] = [];
  #unready: readonly string[] = [];
  readonly #loans = new Map<AbortController, OpenLoan>();
  /** By kind of reader and uid: when the last one was ended (L5). */
  readonly #readerEndedMs = { backup: new Map<string, number>(), download: new Map<string, number>() };
  readonly #verifying = new Set<string>();
  readonly #discarding = new Set<string>();
  /** By uid: the last damage. It stays after its repair, so that the leader gets to see it. */
  readonly #damage = new Map<string, { readonly id: string; readonly text: string }>();
  /** By uid: the move to this node for which the copy was read. */
  readonly #verifiedFor = new Map<string, string>();
  readonly #verifiedMs = new Map<string, number>();
  /** The uids of copies that exist only for a move. */
  readonly #arriving = new Set<string>();
  /** One for each transfer: the bytes that it has read. The leader ends a move that shows no progress. */
  readonly #readings = new Set<{ uids: readonly string[]; doneBytes: number }>();

  constructor(options: HoldingOptions) {
    this.#options = options;
    void this.#verifyRegularly();
  }

  configure({ owned, held, discard, awaited, unready = [] }: CopierConfig): void {
    const { copies } = this.#options;
    this.#held = held;
    this.#unready = unready;
    const stored = copies.stored();
    for (const { uid } of held.flatMap(({ volumes }) => volumes)) {
      const move = this.#incomingMoveId(uid);
      const isJustRead = performance.now() - (this.#verifiedMs.get(uid) ?? -Infinity) < lateOrdersMs;
      if (move !== undefined && isJustRead) this.#verifiedFor.set(uid, move);
      if (this.#verifiedFor.get(uid) !== move) this.#verifiedFor.delete(uid);
      if (move === undefined) this.#arriving.delete(uid);
      else if (!stored.some((copy) => copy.uid === uid)) this.#arriving.add(uid);
      if (move !== undefined) this.#endLoans(uid, 'the volume moves to this node');
    }
    for (const copy of stored) {
      const order =
        discard.find(({ uid, epoch }) => uid === copy.uid && epoch >= copy.epoch) ??
        owned
          .flatMap(({ volumes }) => volumes)
          .find(({ uid, epoch }) => uid === copy.uid && epoch > copy.epoch); // L4
      const isAbandoned = !copy.wasWhole && !awaited.includes(copy.uid); // L3
      if (order !== undefined || isAbandoned) void this.#discard(copy, order);
    }
  }

  state(): Pick<CopierState, 'copies' | 'progress' | 'notices'> {
    const { nodeId, copies } = this.#options;
    const whole = copies.known();
    const notices = copies.stored().flatMap(({ uid, wasWhole }): VolumeNotice[] => {
      const isWhole = whole.some((copy) => copy.uid === uid);
      const damage = this.#damage.get(uid);
      if (!wasWhole || (isWhole && damage === undefined)) return [];
      const { id = `copy-${nodeId}`, text = 'a transfer or an earlier check has found that' } = damage ?? {};
      return isWhole
        ? [
            {
              uid,
              id,
              kind: 'repair',
              message: `the copy on ${nodeId} was damaged, and is repaired: ${text}`,
            },
          ]
        : [
            {
              uid,
              id,
              kind: 'damage',
              message: `the copy on ${nodeId} is damaged until the next one repairs it: ${text}`,
            },
          ];
    });
    const progress = [...this.#readings].flatMap(({ uids, doneBytes }) =>
      (doneBytes === 0 ? [] : uids).flatMap((uid) => {
        const id = this.#incomingMoveId(uid);
        return id === undefined ? [] : { uid, id, activity: `verifying the copy on ${nodeId}`, doneBytes };
      }),
    );
    return { copies: whole, progress, notices };
  }

  /** Handles a connection from another node. The sender gets the reason of a failure, and reports it. */
  receive(stream: Duplex, from: string | undefined, onEntry: NonNullable<ReceiveHooks['onEntry']>): void {
    const { copies, onChange, onError } = this.#options;
    const reading = { uids: [] as readonly string[], doneBytes: 0 };
    let shownMs = performance.now();
    let reused: readonly VolumeId[] = [];
    const end = (): void => {
      this.#readings.delete(reading);
      onChange();
    };
    this.#readings.add(reading);
    copies
      .receive(
        stream,
        (volumes, purpose) => {
          for (const volume of volumes) this.#admit(volume, from);
          reading.uids = volumes.map(({ uid }) => uid);
          reused = volumes.filter(({ uid }) => copies.isReused(uid));
          if (purpose === 'last')
            for (const uid of reading.uids) this.#endLoans(uid, "the volume's node shuts down");
        },
        {
          onEntry,
          isArriving: (uid) => this.#incomingMoveId(uid) !== undefined,
          interruptReaders: (uid) => this.#endLoans(uid, 'a rollout has needed the copy', 'STALE'),
          ancestry: this.#options.ancestry,
          versions: this.#options.versions,
          termsOf: (uid) => this.#volumeOrder(uid),
          onVerified: (uid, damage) => {
            const move = this.#incomingMoveId(uid);
            if (move !== undefined) this.#verifiedFor.set(uid, move);
            this.#verifiedMs.set(uid, performance.now());
            this.#noteDamage(uid, damage);
          },
          onProgress: (doneBytes) => {
            if (doneBytes === reading.doneBytes || performance.now() - shownMs < progressMs) return;
            [reading.doneBytes, shownMs] = [doneBytes, performance.now()];
            onChange();
          },
        },
      )
      .then(() => {
        for (const { uids, blockingMs } of this.#loans.values())
          if (uids.some((uid) => reading.uids.includes(uid))) blockingMs.delete('copy');
        for (const copy of reused) void this.verify(copy);
      })
      .catch((error: unknown) => {
        // A reader that no backlog can pass holds up all copies.
        if (isOrionError(error, 'BUSY')) this.#endBlockingReaders(reading.uids, 'copy');
        onError(error);
      })
      .finally(end);
  }

  /** Pins copies while `read` uses them. */
  hold({ volumes, isExclusive = false, reader }: Loan, signal: AbortSignal, read: Reader): Promise<void> {
    const uids = volumes.map(({ uid }) => uid);
    const use = async (ended: AbortSignal): Promise<void> => {
      const { copies, release } = await this.#options.copies
        .pin(uids, { isExclusive })
        .catch((error: unknown) => {
          if (isOrionError(error, 'BUSY') && reader === 'backup') this.#endBlockingReaders(uids, 'backup');
          throw error;
        });
      await read(copies, ended).finally(release);
    };
    return this.lend(uids, signal, use, reader);
  }

  stageThin(source: ThinSource, live: LiveVolume, work: Work): ReturnType<Copies['stageThin']> {
    const onProgress = (doneBytes: number, totalBytes?: number): void =>
      work.onProgress({ activity: 'copying', doneBytes, totalBytes });
    return this.lend([source.uid], work.signal, (signal) =>
      this.#options.copies.stageThin(source, live, { signal, onProgress }),
    );
  }

  revert(...[uid, entry, use]: Parameters<Copies['revert']>): Promise<void> {
    this.#endLoans(uid, 'the volume is restored');
    this.#forget(uid);
    return this.#options.copies.revert(uid, entry, use).finally(this.#options.onChange);
  }

  /**
   * Promotes copies: `use` moves their directories away, and those that it leaves stay copies. The smallest is prepared first, so
   * that a large media library does not use up the time for detaching the kept data of a database.
   */
  async take(volumes: readonly VolumeId[], use: Taker): Promise<void> {
    const { copies, onChange } = this.#options;
    const taken: (OpenCopy & Provenance)[] = [];
    const budget = newDetachBudget();
    const unused = new OrionError('CONFLICT', 'the copies were not used');
    const takeAll = async ([next, ...rest]: readonly VolumeId[]): Promise<void> => {
      if (next === undefined) {
        await use(taken);
        if (taken.some(({ data }) => existsSync(data))) throw unused;
        return;
      }
      if (!copies.list().some(({ uid }) => uid === next.uid)) return takeAll(rest);
      const takeRest = (copy: OpenCopy & { readonly isShared: boolean }): Promise<void> => {
        taken.push({ ...copy, isVerified: this.#verifiedFor.has(copy.uid) });
        return takeAll(rest);
      };
      await copies.take(next.uid, takeRest, budget);
    };
    for (const { uid } of volumes) this.#endLoans(uid, 'the copy has become the volume');
    try {
      await takeAll(volumes.toSorted((a, b) => copies.indexBytesOf(a.uid) - copies.indexBytesOf(b.uid)));
    } catch (error) {
      for (const { uid, data } of taken) if (!existsSync(data)) await copies.discard(uid);
      if (error !== unused) throw error;
    } finally {
      for (const { uid, data } of taken) if (!existsSync(data)) this.#forget(uid);
      onChange();
    }
  }

  async setAside(uid: string): Promise<void> {
    this.#endLoans(uid, 'the copy is set aside');
    this.#forget(uid);
    await this.#options.copies.giveUp(uid, () => 'superseded').finally(this.#options.onChange);
  }

  async remove(uid: string): Promise<void> {
    this.#endLoans(uid, 'the volume was deleted');
    this.#forget(uid);
    await this.#options.copies.discard(uid).finally(this.#options.onChange);
  }

  /** Reads a copy in the background, while transfers go on. A later round continues it if it is interrupted. Never rejects. */
  async verify({ name, uid }: VolumeId): Promise<void> {
    const { copies, log } = this.#options;
    if (this.#verifying.has(uid)) return;
    this.#verifying.add(uid);
    try {
      this.#noteDamage(uid, await copies.verify(uid, { ...verification, isRegular: true }));
    } catch (error) {
      log({ volume: name, error: messageOf(error) }, 'failed to verify a copy');
    }
    this.#verifying.delete(uid);
  }

  /** Reads a copy from its start, while transfers go on, and describes its damage. */
  async verifyNow(uid: string, signal: AbortSignal): Promise<string | undefined> {
    const { copies } = this.#options;
    const isAmong = (whole: readonly VolumeId[]): boolean => whole.some((copy) => copy.uid === uid);
    if (isAmong(copies.known()) && !isAmong(copies.list())) {
      this.#options.onChange();
      return 'its files are gone';
    }
    // A verification skips a copy that is missing or has a backlog. A pin applies the backlog, or throws.
    (await copies.pin([uid])).release();
    const damage = await copies.verify(uid, { signal, bytesPerSecond: verification.bytesPerSecond });
    this.#noteDamage(uid, damage);
    return damage;
  }

  /** Runs `use` with a signal that also aborts when the copies are needed at once (L2). */
  async lend<Result>(
    uids: readonly string[],
    signal: AbortSignal,
    use: (signal: AbortSignal) => Promise<Result>,
    reader?: Loan['reader'],
  ): Promise<Result> {
    const loan = new AbortController();
    const isRepeat =
      reader !== undefined &&
      uids.some((uid) => performance.now() - (this.#readerEndedMs[reader].get(uid) ?? -Infinity) < repeatMs);
    this.#loans.set(loan, { uids, reader, isRepeat, blockingMs: new Map() });
    try {
      return await use(AbortSignal.any([signal, loan.signal]));
    } catch (error) {
      throw loan.signal.aborted ? loan.signal.reason : error;
    } finally {
      this.#loans.delete(loan);
    }
  }

  #noteDamage(uid: string, text: string | undefined): void {
    const { onChange, log } = this.#options;
    if (text === undefined) return;
    log({ volume: this.#volumeOrder(uid)?.name ?? uid, damage: text }, 'a copy is damaged');
    this.#damage.set(uid, { id: `copy-${randomHex(8)}`, text });
    onChange();
  }

  #forget(uid: string): void {
    for (const memory of [this.#damage, this.#verifiedFor, this.#verifiedMs, this.#arriving])
      memory.delete(uid);
    for (const memory of Object.values(this.#readerEndedMs)) memory.delete(uid);
  }

  #volumeOrder(uid: string): GroupOrder['volumes'][number] | undefined {
    return this.#held.flatMap(({ volumes }) => volumes).find((one) => one.uid === uid);
  }

  /** The id of its move to this node. */
  #incomingMoveId(uid: string): string | undefined {
    const operation = this.#volumeOrder(uid)?.operation;
    return operation?.kind === 'move' && operation.to === this.#options.nodeId ? operation.id : undefined;
  }

  /** Throws unless the push is from the owner, and in the epoch, that the orders name (L1). */
  #admit({ name, uid, epoch }: VolumeEpoch, from: string | undefined): void {
    this.#options.place.use();
    const group = this.#held.find(({ volumes }) =>
      volumes.some((one) => one.uid === uid && one.epoch === epoch),
    );
    if (group === undefined || group.owner !== (from ?? group.owner))
      throw new OrionError('CONFLICT', `it has no order to take ${name} from this node`);
    if (this.#unready.includes(uid))
      throw new OrionError('BUSY', `it still has its former directory of ${name}`);
  }

  /** Aborts the readers of a copy that is needed at once (L2). */
  #endLoans(uid: string, reason: string, code: 'CONFLICT' | 'STALE' = 'CONFLICT'): void {
    for (const [loan, { uids }] of this.#loans)
      if (uids.includes(uid)) loan.abort(new OrionError(code, reason));
  }

  /** The readers of these copies have just held up `work`. Ends those whose grace period is over (L5). */
  #endBlockingReaders(uids: readonly string[], work: 'copy' | 'backup'): void {
    const [nowMs, { readerGraceMs }] = [performance.now(), copierLimits];
    const reason = `it has held up a ${work} of the volume for ${readerGraceMs / 60_000} minutes; a second try within a day may finish`;
    for (const [controller, { reader, uids: lent, isRepeat, blockingMs }] of this.#loans) {
      if (reader === undefined || reader === work || isRepeat) continue;
      if (!lent.some((uid) => uids.includes(uid))) continue;
      const sinceMs = blockingMs.get(work) ?? nowMs;
      blockingMs.set(work, sinceMs);
      if (nowMs - sinceMs < readerGraceMs) continue;
      for (const uid of lent) this.#readerEndedMs[reader].set(uid, nowMs);
      controller.abort(new OrionError('CONFLICT', reason));
    }
  }

  /** Removes a copy, or keeps its data if it may be the last of its generation (L4). */
  async #discard({ name, uid }: VolumeId, order: CopierConfig['discard'][number] | undefined): Promise<void> {
    const { copies, onChange, log } = this.#options;
    if (this.#discarding.has(uid)) return;
    this.#discarding.add(uid);
    try {
      const fate = order?.fate ?? (this.#arriving.has(uid) ? 'remove' : undefined);
      const cause = await copies.giveUp(uid, (copy) =>
        causeToKeepDiscarded(copy, { epoch: copy.epoch, ...order, fate }),
      );
      this.#forget(uid);
      log({ volume: name, cause }, cause === undefined ? 'copy removed' : 'copy set aside');
    } catch (error) {
      log({ volume: name, error: messageOf(error) }, 'failed to remove a copy');
    }
    this.#discarding.delete(uid);
    onChange();
  }

  async #verifyRegularly(): Promise<void> {
    const { copies, log } = this.#options;
    for (await sleep(verification.firstMs); ; await sleep(verification.everyMs)) {
      try {
        for (const uid of await copies.rounds.probe()) this.#noteDamage(uid, 'its disk cannot read it');
        for (const copy of await copies.rounds.due()) await this.verify(copy);
      } catch (error) {
        log({ error: messageOf(error) }, 'failed to schedule the verification of copies');
      }
    }
  }
}
