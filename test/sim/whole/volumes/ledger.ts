// What must hold of the data of simulated volumes, whatever the cluster believes.
//
// L1. A program writes only in the newest epoch. With automatic failover, anything else is a second writer. With a long lease, a
//     user may begin an epoch while the former owner still runs. Its writes are lost, and must end before the successor starts.
// L2. After a move, a program starts on every row that was written. So it does after any other restart.
// L3. After a failover, it starts on a prefix of the rows, with at least the newest generation that a connected node had reported.
// L4. The volumes of a group show one point in time.
// L5. A copy never goes back to an older generation, and the last copy of a volume is never discarded.
// L6. No operation removes or overwrites the last intact version of a generation that a holder has acknowledged. No command of the
//     simulated user confirms that.
// L7. A program does not start on a directory that lacks rows of a copy of its epoch, if the holder can be asked.
//
// L2 and L3 end when a disk loses data, or when the user chooses older data. L4 ends only with such a choice.

import { compareGenerations } from '../../../../src/model/volumes/generations.ts';
import type { RowChange } from '../../../../src/server/state/view.ts';
import { Violation } from '../../observation.ts';
import { continues, type Copy, type Directory, versionsOn, type VolumeDisk } from './disk.ts';

interface Truth {
  epoch: number;
  /** The epoch of the last start. */
  startedEpoch?: number;
  rows: number[];
  /** L3. The rows from before each start. A later failover may return to them. */
  readonly earlier: Pick<Directory, 'rows'>[];
  /** L3. Undefined: no row may be missing. */
  rowsMin: number | undefined;
}

export class VolumeLedger {
  readonly commits = { move: 0, failover: 0, restore: 0, accept: 0 };
  readonly #disks: () => readonly VolumeDisk[];
  readonly #reportedRows: (uid: string) => number;
  readonly #truths = new Map<string, Truth>();
  #written = 0;
  #hasLostData = false;
  #hasUserChosen = false;

  /** `reportedRows`: the most rows in a copy that its node has reported in its current session. */
  constructor(disks: () => readonly VolumeDisk[], reportedRows: (uid: string) => number) {
    this.#disks = disks;
    this.#reportedRows = reportedRows;
  }

  /** The number of the last row. */
  get written(): number {
    return this.#written;
  }

  /** A disk was replaced or rolled back. */
  lostData(): void {
    this.#hasLostData = true;
  }

  /** The user asks for a restore, an acceptance, or a failover to a node of their choice. */
  userChose(): void {
    this.#hasUserChosen = true;
  }

  /** Some peer has applied an entry. */
  changed(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      if (before?.kind !== 'Volume' || after?.kind !== 'Volume' || after.status.phase !== 'ready') continue;
      const { uid } = after.metadata;
      const { epoch, results, origin } = after.status;
      const truth = this.#truths.get(uid) ?? { epoch, rows: [], earlier: [], rowsMin: undefined };
      this.#truths.set(uid, truth);
      if (epoch <= truth.epoch) continue;
      const isMove = results?.some(
        ({ id, kind, error }) => id === before.status.operation?.id && kind === 'move' && error === undefined,
      );
      const kinds = {
        copy: isMove === true ? 'move' : 'failover',
        staged: 'restore',
        directory: 'accept',
      } as const;
      this.commits[kinds[origin === undefined || origin.kind === 'mirror' ? 'copy' : origin.kind]] += 1;
      truth.epoch = epoch;
      if (isMove !== true) truth.rowsMin = Math.min(truth.rowsMin ?? Infinity, this.#reportedRows(uid));
    }
  }

  /** A program starts on `directories`, by uid. `asked`: the disks of the holders that responded. Throws a {@link Violation}. */
  started(node: string, directories: ReadonlyMap<string, Directory>, asked: readonly VolumeDisk[]): void {
    for (const [uid, directory] of directories) {
      const { name, rows, epoch } = directory;
      const truth = this.#current(node, uid, directories);
      const what = `${name} starts on ${node} with ${rows.length} of ${truth.rows.length} rows`;
      if (rows.length === 0 && truth.rows.length > 0 && truth.rowsMin !== 0)
        throw new Violation(`empty start: ${what}`);
      const isAhead = (copy?: Copy): boolean =>
        copy?.generation.epoch === epoch && !continues(directory, copy);
      if (asked.some(({ copies }) => isAhead(copies.get(uid))))
        throw new Violation(`outdated start: ${what}, though a holder has others`); // L7
      if (!this.#hasLostData && !this.#hasUserChosen) assertContinues(directory, truth, what);
      truth.earlier.push({ rows: truth.rows });
      truth.startedEpoch = epoch;
      truth.rows = [...rows];
      truth.rowsMin = undefined;
    }
    const lengths = new Set([...directories.values()].map(({ rows }) => rows.length));
    if (lengths.size > 1 && !this.#hasUserChosen)
      throw new Violation(`torn group: ${[...lengths].join(' and ')} rows on ${node}`); // L4
  }

  /** A program adds one row to all `directories`. Throws a {@link Violation}. */
  write(node: string, directories: ReadonlyMap<string, Directory>, hasLongLease: boolean): void {
    this.#written += 1;
    for (const [uid, { rows, epoch }] of directories) {
      const truth = this.#truths.get(uid);
      const isUnreplaced = hasLongLease && this.#hasUserChosen && truth?.startedEpoch === epoch;
      (isUnreplaced ? truth : this.#current(node, uid, directories)).rows.push(this.#written);
      rows.push(this.#written);
    }
  }

  /** L5, L6: a node has replaced its copy `before`, or has discarded it. Throws a {@link Violation}. */
  replaced(uid: string, before: Copy, after: Copy | undefined): void {
    const disks = this.#disks();
    if (after !== undefined && compareGenerations(after.generation, before.generation) < 0)
      throw new Violation(`lost generation: a copy of ${before.name} goes back`);
    if (!this.#hasLostData && !disks.some(({ copies }) => copies.has(uid)))
      throw new Violation(`lost generation: the last copy of ${before.name} is discarded`);
    const versions = disks.flatMap((disk) => versionsOn(disk, uid));
    if (before.isRotten || versions.some((one) => !one.isRotten && continues(one, before))) return;
    const { epoch, number } = before.generation;
    throw new Violation(
      `destroyed: the last intact version of generation ${epoch}.${number} of ${before.name}`,
    );
  }

  /** Finds the record of a volume that a program writes to, which must be in the newest epoch (L1). */
  #current(node: string, uid: string, directories: ReadonlyMap<string, Directory>): Truth {
    const truth = this.#truths.get(uid);
    const directory = directories.get(uid);
    if (truth !== undefined && truth.epoch === directory?.epoch) return truth;
    throw new Violation(
      `two writers: ${node} uses ${directory?.name} in epoch ${directory?.epoch}, not ${truth?.epoch}`,
    );
  }
}

/** Throws unless a program starts on all written rows, or after a failover on a long enough prefix (L2, L3). */
function assertContinues({ rows }: Directory, truth: Truth, what: string): void {
  const histories = truth.rowsMin === undefined ? [truth] : [truth, ...truth.earlier];
  if (!histories.some((history) => continues(history, { rows }))) throw new Violation(`other rows: ${what}`);
  if (truth.rowsMin === undefined && rows.length < truth.rows.length)
    throw new Violation(`lost rows: ${what}`);
  if (rows.length < (truth.rowsMin ?? 0))
    throw new Violation(`lost generation: ${what}, though a copy had ${truth.rowsMin}`);
}
