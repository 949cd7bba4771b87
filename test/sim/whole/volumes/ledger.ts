// What must hold of the data of simulated volumes, whatever the cluster believes. The data of a volume is a list of rows.
//
// L1. A program writes only in the newest epoch. With automatic failover, anything else is a second writer.
// L2. After a move, a program starts on every row that was written. So it does after any other restart.
// L3. After a failover, it starts on a prefix of the rows, with at least the newest generation that a connected node had reported.
// L4. The volumes of a group show one point in time.
// L5. A copy never goes back to an older generation, and the last copy of a volume is never discarded.

import { compareGenerations } from '../../../../src/model/volumes/generations.ts';
import type { Generation } from '../../../../src/model/volumes/status-schema.ts';
import type { RowChange } from '../../../../src/server/state/view.ts';
import { Violation } from '../../observation.ts';

export interface Directory {
  readonly name: string;
  readonly epoch: number;
  readonly rows: number[];
  /** The last generation that was made of it. */
  captured: Copy | undefined;
}

export interface Copy {
  readonly name: string;
  readonly generation: Generation;
  readonly rows: readonly number[];
}

/** The volumes on the disk of a node, by uid. */
export interface VolumeDisk {
  readonly directories: Map<string, Directory>;
  readonly copies: Map<string, Copy>;
}

interface Truth {
  epoch: number;
  rows: number[];
  /** L3. Undefined: no row may be missing. */
  rowsMin: number | undefined;
}

export class VolumeLedger {
  readonly commits = { move: 0, failover: 0 };
  readonly #disks: () => readonly VolumeDisk[];
  readonly #reportedRows: (uid: string) => number;
  readonly #truths = new Map<string, Truth>();
  #written = 0;

  /** `reportedRows`: the most rows in a copy that its node has reported in its current session. */
  constructor(disks: () => readonly VolumeDisk[], reportedRows: (uid: string) => number) {
    this.#disks = disks;
    this.#reportedRows = reportedRows;
  }

  /** The number of the last row. */
  get written(): number {
    return this.#written;
  }

  /** Some peer has applied an entry. */
  changed(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      if (before?.kind !== 'Volume' || after?.kind !== 'Volume' || after.status.phase !== 'ready') continue;
      const { uid } = after.metadata;
      const { epoch, results } = after.status;
      const truth = this.#truths.get(uid) ?? { epoch, rows: [], rowsMin: undefined };
      this.#truths.set(uid, truth);
      if (epoch <= truth.epoch) continue;
      const isMove = results?.some(
        ({ id, error }) => id === before.status.operation?.id && error === undefined,
      );
      this.commits[isMove === true ? 'move' : 'failover'] += 1;
      truth.epoch = epoch;
      if (isMove !== true) truth.rowsMin = Math.min(truth.rowsMin ?? Infinity, this.#reportedRows(uid));
    }
  }

  /** A program starts on `directories`, by uid. Throws a {@link Violation}. */
  started(node: string, directories: ReadonlyMap<string, Directory>): void {
    for (const [uid, { name, rows }] of directories) {
      const truth = this.#current(node, uid, directories);
      const isPrefix = rows.every((row, at) => truth.rows[at] === row);
      const what = `${name} starts on ${node} with ${rows.length} of ${truth.rows.length} rows`;
      if (rows.length === 0 && truth.rows.length > 0 && truth.rowsMin !== 0)
        throw new Violation(`empty start: ${what}`);
      if (!isPrefix) throw new Violation(`other rows: ${what}`);
      if (truth.rowsMin === undefined && rows.length < truth.rows.length)
        throw new Violation(`lost rows: ${what}`); // L2
      if (rows.length < (truth.rowsMin ?? 0))
        throw new Violation(`lost generation: ${what}, though a copy had ${truth.rowsMin}`); // L3
      truth.rows = [...rows];
      truth.rowsMin = undefined;
    }
    const lengths = new Set([...directories.values()].map(({ rows }) => rows.length));
    if (lengths.size > 1) throw new Violation(`torn group: ${[...lengths].join(' and ')} rows on ${node}`); // L4
  }

  /** A program adds one row to all `directories`. Throws a {@link Violation}. */
  write(node: string, directories: ReadonlyMap<string, Directory>): void {
    this.#written += 1;
    for (const [uid, { rows }] of directories) {
      this.#current(node, uid, directories).rows.push(this.#written);
      rows.push(this.#written);
    }
  }

  /** L5: a node replaces its copy `before`, or discards it. Throws a {@link Violation}. */
  replaced(uid: string, before: Copy, after: Copy | undefined): void {
    if (after !== undefined && compareGenerations(after.generation, before.generation) < 0)
      throw new Violation(`lost generation: a copy of ${before.name} goes back`);
    if (!this.#disks().some(({ copies }) => copies.has(uid)))
      throw new Violation(`lost generation: the last copy of ${before.name} is discarded`);
  }

  /** L1. */
  #current(node: string, uid: string, directories: ReadonlyMap<string, Directory>): Truth {
    const truth = this.#truths.get(uid);
    const directory = directories.get(uid);
    if (truth !== undefined && truth.epoch === directory?.epoch) return truth;
    throw new Violation(
      `two writers: ${node} uses ${directory?.name} in epoch ${directory?.epoch}, not ${truth?.epoch}`,
    );
  }
}
