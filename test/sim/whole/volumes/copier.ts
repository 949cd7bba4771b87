// A model of the copier of a node: it captures the groups that the node owns, and pushes them to the copiers of their holders.
// Owns: the phases of a copy, and the results of a move's steps. Does not own: orders and reports (node-volumes.ts).
//
// K1. A holder takes the volumes of a group together or not at all, and only from the owner and in the epoch of its own orders.
// K2. A copier that is killed forgets its work, and starts again soon.
// K3. It asks the holders what they have, and sends nothing if one is ahead of its lineage.
// K4. It sends only changes, so damage on either side stays where it is. A first copy is read whole, and so is that of a move's target.

import { causeToKeep } from '../../../../agent/volumes/copier/succession.ts';
import { present } from '../../../../src/lib/assert.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import { isAhead, offeredTo, withOffer } from '../../../../src/model/volumes/lineage.ts';
import type { GroupOrder, VolumeState } from '../../../../src/protocol/agent/volume-orders.ts';
import { drawFrom } from '../../faults.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import { continues, type Copy, type Directory, type VolumeDisk } from './disk.ts';
import type { VolumeLedger } from './ledger.ts';
import type { SimPlace } from './place.ts';

const phaseMs = { from: 40, to: 160 };
const lookMs = 20;
const retryMs = 300;
const restartMs = 500;
/** Tries of a move's step before its failure is reported. */
const triesMax = 3;

export type CopyPhase = 'capturing' | 'sending' | 'applying';

export type Ordered = GroupOrder['volumes'][number];

interface Captured {
  readonly directory: Directory;
  readonly copy: Copy;
  readonly atMs: number;
}

/** By uid. */
type Capture = ReadonlyMap<string, Captured>;

interface Receiver {
  readonly node: string;
  readonly copier: SimCopier;
  readonly life: number;
}

export interface CopierOptions {
  readonly node: string;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly place: SimPlace;
  /** By the clock of its node. */
  readonly wallMs: () => number;
  readonly ledger: VolumeLedger;
  readonly guard: (check: () => void) => void;
  readonly groups: () => readonly GroupOrder[];
  /** The copier of another node, if it runs and can be reached. */
  readonly reach: (node: string) => SimCopier | undefined;
  readonly onChange: () => void;
}

function moveOf(group: GroupOrder | undefined): Ordered['operation'] {
  const operation = group?.volumes[0]?.operation;
  return operation?.kind === 'move' ? operation : undefined;
}

export class SimCopier {
  phase: CopyPhase | undefined;
  /** K3. The disks of the holders that responded to the last push. Undefined before the first. */
  asked: readonly VolumeDisk[] | undefined;
  /** When the last copy that has ended began. */
  lastBeganMs = -Infinity;
  /** By uid: the moment of each copy that it has received since its start. */
  readonly capturedMs = new Map<string, number>();
  results: VolumeState['results'] = [];
  readonly #options: CopierOptions;
  /** Rises with each end: the work of an earlier life is void. */
  #life = 0;
  #isUp = false;
  #beganMs = 0;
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
    this.asked = undefined;
    this.capturedMs.clear();
    this.#dueMs = 0;
  }

  /** Drops the copier's work, and restarts it after a delay (K2). */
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
    const { id, step } = moveOf(group) ?? {};
    const isAsked =
      id !== undefined &&
      step !== 'stopping' &&
      !this.results.some((one) => one.id === id && one.step === step);
    const isDue = isAsked || (time.now >= this.#dueMs && step !== 'finishing');
    if (group === undefined || group.holders.length === 0 || !isDue)
      return this.#after(lookMs, () => this.#look());
    this.#beganMs = time.now;
    this.#enter('capturing', () => {
      const capture = this.#capture(group);
      if (capture === undefined) this.#end(group, isAsked, undefined, new Map());
      else this.#enter('sending', () => this.#send(group, isAsked, capture));
    });
  }

  #capture({ volumes }: GroupOrder): Capture | undefined {
    const { place, time, wallMs } = this.#options;
    const capture = new Map<string, Captured>();
    for (const { name, uid, epoch, operation } of volumes) {
      const directory = place.readable?.directories.get(uid);
      if (directory?.epoch !== epoch || directory.isBehind || place.trouble === 'full') return undefined;
      if (directory.device === 'unreadable') return undefined;
      if (operation?.isSwap === true) continue;
      const { rows, captured, isRotten } = directory;
      const number = (captured?.generation.number ?? 0) + Number(captured?.rows.length !== rows.length);
      const generation = { epoch, number, time: new Date(wallMs()).toISOString() };
      directory.captured = { name, generation, rows: [...rows], isRotten };
      capture.set(uid, { directory, copy: directory.captured, atMs: time.now });
    }
    return capture;
  }

  #send(group: GroupOrder, isAsked: boolean, capture: Capture): void {
    const { reach } = this.#options;
    const receivers = group.holders.flatMap(({ node, port }): Receiver | [] => {
      const copier = port === undefined ? undefined : reach(node);
      return copier === undefined ? [] : { node, copier, life: copier.#life };
    });
    if (!this.#offer(capture, receivers)) return this.#end(group, isAsked, undefined, new Map());
    this.#enter('applying', () => {
      const errors = new Map<string, string | undefined>();
      for (const { node, copier, life } of receivers) {
        if (copier.#life !== life) continue;
        const error = copier.#receive(this.#options.node, capture);
        if (reach(node) !== undefined) errors.set(node, error); // Otherwise the acknowledgement is lost.
      }
      this.#end(group, isAsked, capture, errors);
    });
  }

  /** K3. False if a holder is ahead. */
  #offer(capture: Capture, receivers: readonly Receiver[]): boolean {
    const nodes = receivers.map(({ node }) => node);
    const disks = receivers.map(({ copier }) => copier.#options.place.readable);
    this.asked = disks.flatMap((disk) => disk ?? []);
    for (const [uid, { directory }] of capture) {
      const { epoch, lineage } = directory;
      const isAheadOn = (node: string, at: number): boolean =>
        isAhead(disks[at]?.copies.get(uid)?.generation, { epoch, follows: offeredTo(lineage, node) });
      if (nodes.some(isAheadOn)) directory.isBehind = true;
    }
    if ([...capture.values()].some(({ directory }) => directory.isBehind)) return false;
    const answering = nodes.filter((_, at) => disks[at] !== undefined);
    for (const { directory, copy } of capture.values())
      directory.lineage = withOffer(directory.lineage, answering, copy.generation.number);
    return true;
  }

  /** K1, K3, K4. Returns why it refuses. */
  #receive(sender: string, capture: Capture): string | undefined {
    const { node, place, ledger, guard, groups, onChange } = this.#options;
    const ordered = groups().flatMap(({ owner, volumes }) => (owner === sender ? volumes : []));
    const orderOf = (uid: string): Ordered | undefined =>
      ordered.find((one) => one.uid === uid && one.epoch === capture.get(uid)?.directory.epoch);
    if (![...capture.keys()].every(orderOf)) return 'it has no orders for this generation';
    const disk = place.writable;
    if (disk === undefined) return 'its disk takes no data';
    const isOffered = ({ directory, copy }: Captured): boolean =>
      offeredTo(directory.lineage, node) >= copy.generation.number;
    if (![...capture.values()].every(isOffered)) return 'its disk has changed';
    for (const [uid, { directory, copy, atMs }] of capture) {
      const { epoch, origin, operation } = present(orderOf(uid), 'it was checked');
      const before = disk.copies.get(uid);
      const isRead =
        before === undefined || !continues(copy, before) || (before.isRotten && operation?.to === node);
      if (isRead && copy.isRotten) directory.isKnownRotten = true;
      const after = { ...copy, isRotten: isRead ? copy.isRotten : before.isRotten };
      disk.copies.set(uid, after);
      this.capturedMs.set(uid, atMs);
      if (before === undefined) continue;
      const { generation } = before;
      const cause = causeToKeep(
        { epoch: generation.epoch, generation },
        { epoch, origin, doubt: directory.doubt },
      );
      if (cause !== undefined) disk.kept.push({ ...before, uid });
      guard(() => ledger.replaced(uid, before, after));
    }
    onChange();
    return undefined;
  }

  /** `errors`: by holder, for those that have responded. */
  #end(
    group: GroupOrder,
    isAsked: boolean,
    capture: Capture | undefined,
    errors: ReadonlyMap<string, string | undefined>,
  ): void {
    const { time, onChange } = this.#options;
    const { volumes, everySeconds } = group;
    this.phase = undefined;
    this.lastBeganMs = this.#beganMs;
    this.#dueMs = time.now + everySeconds * 1_000;
    const operation = moveOf(group);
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
      generation: capture?.get(uid)?.copy.generation,
    }));
    onChange();
    this.#look();
  }
}
