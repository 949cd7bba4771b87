// A model of the copier of a node: it captures the groups that the node owns, and pushes them to the copiers of their holders.
// Owns: the phases of a copy, and the results of a move's steps. Does not own: orders and reports (node-volumes.ts).
//
// K1. A holder takes the volumes of a group together or not at all, and only from the owner and in the epoch of its own orders.
// K2. A copier that is killed forgets its work, and starts again soon.

import type { Prng } from '../../../../src/lib/prng.ts';
import type { GroupOrder, VolumeState } from '../../../../src/protocol/agent/volume-orders.ts';
import { drawFrom } from '../../faults.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import { wallStartMs } from '../process.ts';
import type { Copy, VolumeDisk, VolumeLedger } from './ledger.ts';

const phaseMs = { from: 40, to: 160 };
const lookMs = 20;
const retryMs = 300;
const restartMs = 500;
/** Tries of a move's step before its failure is reported. */
const triesMax = 3;

export type CopyPhase = 'capturing' | 'sending' | 'applying';

/** By uid. */
type Capture = ReadonlyMap<string, Copy>;

export interface CopierOptions {
  readonly node: string;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly disk: VolumeDisk;
  readonly ledger: VolumeLedger;
  readonly guard: (check: () => void) => void;
  readonly groups: () => readonly GroupOrder[];
  /** The copier of another node, if it runs and can be reached. */
  readonly reach: (node: string) => SimCopier | undefined;
  readonly onChange: () => void;
}

export class SimCopier {
  phase: CopyPhase | undefined;
  isFull = false;
  results: VolumeState['results'] = [];
  readonly #options: CopierOptions;
  /** Rises with each end: the work of an earlier life is void. */
  #life = 0;
  #isUp = false;
  #dueMs = 0;
  #failures = 0;

  constructor(options: CopierOptions) {
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  start(): void {
    this.#isUp = true;
    this.#look();
  }

  stop(): void {
    this.#life += 1;
    this.#isUp = false;
    this.phase = undefined;
    this.results = [];
  }

  /** K2. */
  kill(): void {
    if (!this.#isUp) return;
    this.stop();
    this.#after(restartMs, () => this.start());
  }

  #after(ms: number, act: () => void): void {
    const life = this.#life;
    this.#options.time.after(ms, () => {
      if (life === this.#life) act();
    });
  }

  #enter(phase: CopyPhase, act: () => void): void {
    this.phase = phase;
    this.#after(drawFrom(this.#options.prng, phaseMs), act);
  }

  #look(): void {
    const { node, groups, time } = this.#options;
    const group = groups().find(({ owner }) => owner === node);
    const { id, step } = group?.volumes[0]?.operation ?? {};
    const isAsked =
      id !== undefined &&
      step !== 'stopping' &&
      !this.results.some((one) => one.id === id && one.step === step);
    const isDue = isAsked || (time.now >= this.#dueMs && step !== 'finishing');
    if (group === undefined || group.holders.length === 0 || !isDue)
      return this.#after(lookMs, () => this.#look());
    this.#enter('capturing', () => {
      const capture = this.#capture(group);
      if (capture === undefined) this.#end(group, isAsked, undefined, new Map());
      else this.#enter('sending', () => this.#send(group, isAsked, capture));
    });
  }

  #capture({ volumes }: GroupOrder): Capture | undefined {
    const { disk, time } = this.#options;
    const capture = new Map<string, Copy>();
    for (const { name, uid, epoch } of volumes) {
      const directory = disk.directories.get(uid);
      if (directory?.epoch !== epoch || this.isFull) return undefined;
      const { rows, captured } = directory;
      const number = (captured?.generation.number ?? 0) + Number(captured?.rows.length !== rows.length);
      const generation = { epoch, number, time: new Date(wallStartMs + Math.floor(time.now)).toISOString() };
      directory.captured = { name, generation, rows: [...rows] };
      capture.set(uid, directory.captured);
    }
    return capture;
  }

  #send(group: GroupOrder, isAsked: boolean, capture: Capture): void {
    const { node, reach } = this.#options;
    const receivers = group.holders.flatMap((holder) => {
      const copier = holder.port === undefined ? undefined : reach(holder.node);
      return copier === undefined ? [] : { name: holder.node, copier, life: copier.#life };
    });
    this.#enter('applying', () => {
      const errors = new Map<string, string | undefined>();
      for (const { name, copier, life } of receivers) {
        if (copier.#life !== life) continue;
        const error = copier.#receive(node, capture);
        if (reach(name) !== undefined) errors.set(name, error); // Otherwise the acknowledgement is lost.
      }
      this.#end(group, isAsked, capture, errors);
    });
  }

  /** K1. Returns why it refuses. */
  #receive(sender: string, capture: Capture): string | undefined {
    const { disk, ledger, guard, groups, onChange } = this.#options;
    const ordered = groups().flatMap(({ owner, volumes }) => (owner === sender ? volumes : []));
    const isOrdered = [...capture].every(([uid, { generation }]) =>
      ordered.some((one) => one.uid === uid && one.epoch === generation.epoch),
    );
    if (!isOrdered) return 'it has no orders for this generation';
    if (this.isFull) return 'no space left on device';
    for (const [uid, copy] of capture) {
      const before = disk.copies.get(uid);
      disk.copies.set(uid, copy);
      if (before !== undefined) guard(() => ledger.replaced(uid, before, copy));
    }
    onChange();
    return undefined;
  }

  /** `errors`: by holder, for those that have responded. */
  #end(
    { volumes, everySeconds }: GroupOrder,
    isAsked: boolean,
    capture: Capture | undefined,
    errors: ReadonlyMap<string, string | undefined>,
  ): void {
    const { time, onChange } = this.#options;
    this.phase = undefined;
    this.#dueMs = time.now + everySeconds * 1_000;
    const operation = volumes[0]?.operation;
    if (operation === undefined || !isAsked) return this.#look();
    const { id, step, to } = operation;
    const error = errors.has(to) ? errors.get(to) : `the copy to ${to} failed`;
    this.#failures = error === undefined ? 0 : (this.#failures + 1) % triesMax;
    if (this.#failures > 0) return this.#after(retryMs, () => this.#look());
    this.results = volumes.map(({ uid }) => ({
      uid,
      id,
      step,
      error,
      generation: capture?.get(uid)?.generation,
    }));
    onChange();
    this.#look();
  }
}
