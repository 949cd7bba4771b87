// The copier as a holder: which pushes it admits, and when its copies are lent, verified and removed.
//
// L1. A push is admitted only from the owner and in the epoch that the orders name.
// L2. A failover, a move to this node and a deletion do not wait for a reader: they end its loan.
// L3. The leader knows only of whole copies. One that never was whole, as after a failed move, is removed once nothing will complete it.
//     A damaged one stays until its volume is deleted, because it may be all that is left.

import { existsSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { Copies } from '../copier/copies.ts';
import type { HeldGeneration } from '../orders/extension.ts';
import type { PlaceGuard } from '../places/guard.ts';
import type { CopierConfig, CopierState } from './calls.ts';

const verification = { firstMs: 3_600_000, everyMs: 86_400_000, bytesPerSecond: 20_000_000 };

type Reader = (held: readonly HeldGeneration[], signal?: AbortSignal) => Promise<void>;

interface HoldingOptions {
  readonly nodeId: string;
  readonly copies: Copies;
  readonly place: PlaceGuard;
  readonly onError: (error: unknown) => void;
  readonly onChange: () => void;
  readonly log: Log;
}

export class Holding {
  readonly #options: HoldingOptions;
  #held: CopierConfig['held'] = [];
  readonly #loans = new Map<AbortController, readonly string[]>();
  readonly #discarding = new Set<string>();
  /** By uid, until a push has repaired it. */
  readonly #damage = new Map<string, string>();

  constructor(options: HoldingOptions) {
    this.#options = options;
    void this.#verifyRegularly();
  }

  configure({ held, discard, awaited }: CopierConfig): void {
    const { nodeId, copies } = this.#options;
    this.#held = held;
    for (const { uid, operation } of held.flatMap(({ volumes }) => volumes))
      if (operation?.kind === 'move' && operation.to === nodeId)
        this.#endLoans(uid, 'the volume moves to this node');
    for (const copy of copies.stored()) {
      const isOrdered = discard.some(({ uid, epoch }) => uid === copy.uid && epoch >= copy.epoch);
      const isAbandoned = !copy.wasWhole && !awaited.includes(copy.uid); // L3
      if (isOrdered || isAbandoned) void this.#discard(copy);
    }
  }

  state(): Pick<CopierState, 'copies' | 'warnings'> {
    const { nodeId, copies } = this.#options;
    const whole = copies.list();
    for (const { uid } of whole) this.#damage.delete(uid);
    const warnings = [...this.#damage].map(([uid, damage]) => ({
      uid,
      message: `the copy on ${nodeId} is damaged until the next one repairs it: ${damage}`,
    }));
    return { copies: whole, warnings };
  }

  /** The owner gets the reason of a failure, and reports it. */
  receive(stream: Duplex, from: string | undefined): void {
    const { copies, onChange, onError } = this.#options;
    copies
      .receive(stream, (volumes) => volumes.forEach((one) => this.#admit(one, from)))
      .catch(onError)
      .finally(onChange);
  }

  async hold(volumes: readonly VolumeId[], signal: AbortSignal, read: Reader): Promise<void> {
    const uids = volumes.map(({ uid }) => uid);
    const loan = new AbortController();
    this.#loans.set(loan, uids);
    try {
      const { copies, release } = await this.#options.copies.pin(uids);
      await read(copies, AbortSignal.any([signal, loan.signal])).finally(release);
    } catch (error) {
      throw loan.signal.aborted ? loan.signal.reason : error;
    } finally {
      this.#loans.delete(loan);
    }
  }

  /** The copies that `use` does not move away stay. */
  async take(volumes: readonly VolumeId[], use: Reader): Promise<void> {
    const { copies, onChange } = this.#options;
    const taken: HeldGeneration[] = [];
    const unused = new OrionError('CONFLICT', 'the copies were not used');
    const takeAll = async ([next, ...rest]: readonly VolumeId[]): Promise<void> => {
      if (next === undefined) {
        await use(taken);
        if (taken.some(({ data }) => existsSync(data))) throw unused;
        return;
      }
      if (!copies.list().some(({ uid }) => uid === next.uid)) return takeAll(rest);
      await copies.take(next.uid, (copy) => {
        taken.push(copy);
        return takeAll(rest);
      });
    };
    for (const { uid } of volumes) this.#endLoans(uid, 'the copy has become the volume');
    try {
      await takeAll(volumes);
    } catch (error) {
      for (const { uid, data } of taken) if (!existsSync(data)) await copies.discard(uid);
      if (error !== unused) throw error;
    } finally {
      onChange();
    }
  }

  async remove(uid: string): Promise<void> {
    this.#endLoans(uid, 'the volume was deleted');
    this.#damage.delete(uid);
    await this.#options.copies.discard(uid).finally(this.#options.onChange);
  }

  /** L1. */
  #admit({ name, uid, epoch }: VolumeEpoch, from: string | undefined): void {
    this.#options.place.use();
    const group = this.#held.find(({ volumes }) =>
      volumes.some((one) => one.uid === uid && one.epoch === epoch),
    );
    if (group === undefined || group.owner !== (from ?? group.owner))
      throw new OrionError('CONFLICT', `it has no order to take ${name} from this node`);
  }

  /** L2. */
  #endLoans(uid: string, reason: string): void {
    for (const [loan, uids] of this.#loans) if (uids.includes(uid)) loan.abort(new Error(reason));
  }

  async #discard({ name, uid }: VolumeId): Promise<void> {
    const { copies, onChange, log } = this.#options;
    if (this.#discarding.has(uid)) return;
    this.#discarding.add(uid);
    try {
      await copies.discard(uid);
      this.#damage.delete(uid);
      log({ volume: name }, 'copy removed');
    } catch (error) {
      log({ volume: name, error: messageOf(error) }, 'failed to remove a copy');
    }
    this.#discarding.delete(uid);
    onChange();
  }

  async #verifyRegularly(): Promise<void> {
    const { copies, onChange, log } = this.#options;
    for (await sleep(verification.firstMs); ; await sleep(verification.everyMs)) {
      for (const { name, uid } of copies.list()) {
        try {
          const damage = await copies.verify(uid, verification);
          if (damage === undefined) continue;
          log({ volume: name, damage }, 'a copy is damaged');
          this.#damage.set(uid, damage);
          onChange();
        } catch (error) {
          log({ volume: name, error: messageOf(error) }, 'failed to verify a copy');
        }
      }
    }
  }
}
