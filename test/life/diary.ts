// What the user has done and been told, and so expects. It holds none of the product's decisions.

import type { AppFile, Version } from './app.ts';

const rowsMax = 200;
const changesMax = 40;

/** The values that the user would accept for one property of the app. */
class Expected<T> {
  #current: ReadonlySet<T>;
  /** Of commands that have failed or were interrupted, and may still take effect. */
  readonly #open = new Set<T>();

  constructor(value: T) {
    this.#current = new Set([value]);
  }

  get values(): readonly T[] {
    return [...new Set([...this.#current, ...this.#open])];
  }

  has(value: T): boolean {
    return this.#current.has(value) || this.#open.has(value);
  }

  /** A command has asked for one of `values`. If it has succeeded, nothing else is acceptable. */
  asked(hasSucceeded: boolean, ...values: readonly T[]): void {
    if (hasSucceeded) {
      this.#current = new Set(values);
      this.#open.clear();
    } else for (const value of values) this.#open.add(value);
  }

  observed(value: T): void {
    this.#current = new Set([value]);
  }
}

/** The user has asked for another version while the app had these rows. */
interface VersionChange {
  readonly to: number;
  readonly rows: readonly number[];
  /** Another machine had a copy of the volume. */
  readonly hadCopy: boolean;
}

export class Diary {
  file: AppFile;
  /** The version of the last update, while the file names an earlier one. `orion start` then keeps this one. */
  updatedTo: number | undefined;
  /** The file's tag, if it was started or ran before an update. Only then does it stand for the version of that update. */
  knownTag: string | undefined;
  readonly released: Version[] = [];
  /** The versions that the user has asked for. */
  readonly asked = [1];
  /** The versions that the user has seen in any data. */
  readonly haveRun = new Set<number>();
  readonly version = new Expected(1);
  readonly edit = new Expected(0);
  readonly runs = new Expected(true);
  isDeleted = false;
  /** When the app has set up its data, which it does only once. */
  created: number | undefined;
  /** The app has responded after the last step. */
  wasSeen = false;
  /** The acknowledged writes that must not be lost. */
  rows: readonly number[] = [];
  lastRow = 0;
  /** The length of `ran` on the share at the last check. */
  startsOnShare = 0;
  changes: readonly VersionChange[] = [];
  /** The version before the last change of the app, if that was one of the version alone. */
  undoesTo: number | undefined;
  /** The version that this change has brought. An undo must leave it, even if it is unknown to which. */
  undoesFrom: number | undefined;
  /** Going back may have brought `update: auto` back, until the user starts the file again. */
  mayUpdateItself = false;
  /** The machine without power. */
  off: string | undefined;
  /** The other machine has taken over since. */
  mustRejoin = false;
  /** The backup target is the default, as the first one is. */
  hasDefaultTarget = true;
  /** Since the app last served, something has happened after which it may wait for the user. */
  mayNeedUser = false;
  /** The last version that crashes and was rolled out without an update. That rollout may wait for a cordon. */
  awaitedCrash = 0;
  /** A restore with its version since the app last served. orion knows no revision that works on that data, so the user repeats it. */
  unprovenRestore: string | undefined;
  /** The user has chosen data or a version regardless of the other. It ends when the app serves, and no earlier version is pending. */
  mayDowngrade = false;
  /** The `ran` of data up to each earlier version that the user has started on it. */
  readonly downgrades = new Set<string>();

  constructor(file: AppFile) {
    this.file = file;
  }

  /** Keeps the checks of a long life from getting slower. Each row and change has passed many by then. */
  forgetOldest(): void {
    this.rows = this.rows.slice(-rowsMax);
    this.changes = this.changes.slice(-changesMax);
  }

  /** The user has gone back, by a command that does not say beforehand to which version and edit. */
  wentBack(hasSucceeded: boolean): void {
    this.version.asked(hasSucceeded, ...this.asked);
    this.edit.asked(hasSucceeded, ...Array.from({ length: this.file.edit + 1 }, (_, edit) => edit));
    this.undoesTo = this.undoesFrom = undefined;
    this.mayUpdateItself = this.file.update !== undefined;
  }
}
