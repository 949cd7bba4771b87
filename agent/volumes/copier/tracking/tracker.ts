// Tracks which paths of a large volume may have changed, so that a scan need not walk the others. capture.ts
// calls `begin` for each copy, and `narrow` before each scan. The events of inotify only say where to look:
// stamps and hashes still decide what has changed.
//
// A *mark* is a point in the sequence of events. An index has the last mark from before its scan.
//
// Q1. After any gap in the events, no earlier mark counts, and the next scan walks the whole tree. So does a
//     regular slow check.
// Q2. Writes through mmap or asynchronous I/O have no event until their file is closed. So files that are
//     open for writing are always visited. They are listed before the events are taken, and visited once more
//     afterwards: their events may have a former name.
// Q3. An event names one path of a file. So a file with several names is visited under all of them. While
//     there are few, that happens each time, since some names may be outside the volume.

import * as fs from 'node:fs';
import { messageOf } from '../../../../src/lib/errors.ts';
import { traitsOf } from '../../../file-systems/traits.ts';
import { mountsWithin } from '../../../mounts/mount-points.ts';
import { Catalog } from '../catalog.ts';
import { isBelow, pathFrom, separator } from '../entry.ts';
import { copierLimits } from '../limits.ts';
import type { Index, Scan } from '../scan.ts';
import { Tree } from '../tree.ts';
import type { Work } from '../work.ts';
import { Selection } from './selection.ts';
import { Watches } from './watches.ts';

/** Marks are unique in this process. */
let lastMark = 0;

const untracked = 'changes cannot be tracked, so each pause walks all files';

type Scope = Omit<Scan, 'tree'>;

/** One call at a time. */
export class Tracker {
  readonly #entriesMin: number;
  #watches: Watches | undefined;
  /** The root, mounts and excluded paths for which the watches were set. */
  #setting = '';
  /** The first mark since which no event was lost, and when that was (Q1). */
  #complete = { fromMark: Infinity, sinceMs: 0 };
  /** By path: the mark of its last change. */
  readonly #entries = new Map<string, number>();
  readonly #trees = new Map<string, number>();
  /** By the inode of an open file: the mark up to which it is visited (Q2). */
  readonly #open = new Map<bigint, number>();
  /** By inode: all names that it has had since the last full walk (Q3). */
  readonly #linked = new Map<bigint, string[]>();
  #known: { readonly of: string; readonly catalog: Catalog } | undefined;
  #failure: { readonly message: string; readonly atMs: number } | undefined;

  /** A volume with fewer entries is walked. */
  constructor(entriesMin: number = copierLimits.trackedEntriesMin) {
    this.#entriesMin = entriesMin;
  }

  /** Begins a copy from `index`. Earlier indexes are no longer used. */
  begin(index: Index | undefined): void {
    const { mark = lastMark, entries = 0 } = index ?? {};
    this.#complete.fromMark = Math.max(this.#complete.fromMark, mark);
    for (const changes of [this.#entries, this.#trees, this.#open] as Map<unknown, number>[])
      for (const [key, changedAt] of changes) if (changedAt <= mark) changes.delete(key);
    const periodMs = Math.max(copierLimits.slowCheckMs, entries * copierLimits.slowCheckMsPerEntry);
    if (performance.now() - this.#complete.sinceMs > periodMs) this.close(); // Q1
  }

  /** Adds a mark to the scan of `data` that follows, and a selection if it can. */
  async narrow(scope: Scope, data: string, openInodes: () => Promise<ReadonlySet<bigint>>): Promise<Scope> {
    const { previous, excluded, work } = scope;
    if (previous === undefined || previous.entries < this.#entriesMin) return scope;
    const within = (point: string): string => pathFrom(point.slice(data.length));
    const points = mountsWithin(data).filter(
      (point) => ![...excluded].some((one) => one !== '' && isBelow(within(point) + separator, one)),
    );
    const foreign = [data, ...points].find((path) => !traitsOf(path).reportsChanges);
    if (foreign !== undefined) {
      if (previous.entries > copierLimits.trackedChangesMax)
        work.warn(`${untracked}: the file system of ${foreign} does not report them`);
      return scope;
    }
    const open = await openInodes(); // Q2
    const mounts = points.map(within);
    const mark = await this.#advance(scope, data, points);
    if (mark === undefined) return scope;
    for (const inode of open) this.#open.set(inode, mark + 1);
    const onLinked = (path: string, inode: bigint): void => {
      const names = this.#linked.get(inode) ?? [];
      if (this.#linked.size < copierLimits.trackedLinksMax && !names.includes(path))
        this.#linked.set(inode, names.concat(path));
    };
    if (this.#linked.size >= copierLimits.trackedLinksMax) {
      work.warn(`${untracked}: it has too many hard links`);
      return scope;
    }
    const known = await this.#catalogOf(previous, work);
    const since = previous.mark ?? 0;
    if (since < this.#complete.fromMark) return { ...scope, mark, onLinked };
    const selection = new Selection(known);
    for (const path of mounts) selection.add(path);
    for (const [path, changedAt] of this.#entries) if (changedAt > since) selection.add(path);
    for (const [path, changedAt] of this.#trees) if (changedAt > since) selection.addTree(path);
    selection.addInodes(
      new Set([...this.#open.keys(), ...scope.scanStart.mapped, ...previous.scanStart.mapped]),
    );
    await this.#addOtherNames(selection, data, scope);
    return { ...scope, mark, onLinked, selection };
  }

  /** Stops tracking. The next use starts again, with a full walk (Q1). */
  close(): void {
    this.#watches?.close();
    this.#known?.catalog.close();
    [this.#watches, this.#known] = [undefined, undefined];
    this.#linked.clear();
    this.#distrustBefore(Infinity);
  }

  /** Takes the events up to a new mark. Undefined if the volume cannot be watched. */
  async #advance(
    { excluded, work }: Scope,
    data: string,
    mountPoints: readonly string[],
  ): Promise<number | undefined> {
    const roots = [data, ...mountPoints].map((path) => {
      const { dev, ino, birthtimeMs } = fs.statSync(path);
      return [path, dev, ino, birthtimeMs];
    });
    const setting = JSON.stringify([roots, [...excluded]]);
    const mark = (lastMark += 1);
    const watches = setting === this.#setting ? this.#watches : undefined;
    const changed = await watches?.takeChanges(work).catch(() => undefined);
    if (changed !== undefined) {
      for (const path of changed.entries) this.#note(this.#entries, path, mark);
      for (const path of changed.trees) this.#note(this.#trees, path, mark);
      return mark;
    }
    this.close();
    if (performance.now() - (this.#failure?.atMs ?? -Infinity) > copierLimits.slowCheckMs) {
      try {
        [this.#watches, this.#setting] = [new Watches(data, excluded), setting];
        await this.#watches.start(work);
        this.#distrustBefore(mark);
        return mark;
      } catch (error) {
        this.close();
        work.throwIfEnded();
        this.#failure = { message: messageOf(error), atMs: performance.now() };
      }
    }
    work.warn(`${untracked}: ${this.#failure?.message}`);
    return undefined;
  }

  /** Adds the other hard links of the selected files (Q3), and counts the entries. */
  #addOtherNames(selection: Selection, data: string, { excluded, work }: Scope): Promise<void> {
    return Tree.with(data, async (tree) => {
      const inodes = new Set<bigint>();
      const entries = tree.walk(excluded, work, {
        selection,
        onLinked: (_, inode) => void inodes.add(inode),
      });
      for (; entries.next().done !== true; selection.size++) if (work.isDue) await work.yield();
      selection.addInodes(inodes);
      const areFew = this.#linked.size < this.#entriesMin;
      // An added name may have belonged to a further file before.
      for (let isGrowing = true; isGrowing;) {
        isGrowing = false;
        for (const [inode, names] of this.#linked) {
          if (!areFew && !inodes.has(inode) && !names.some((path) => selection.covers(path))) continue;
          isGrowing ||= !names.every((path) => selection.covers(path));
          for (const path of names) selection.add(path);
        }
      }
    });
  }

  #note(changes: Map<string, number>, path: string, mark: number): void {
    if (changes.set(path, mark).size > copierLimits.trackedChangesMax) this.#distrustBefore(mark);
  }

  #distrustBefore(fromMark: number): void {
    this.#complete = { fromMark, sinceMs: performance.now() };
    this.#entries.clear();
    this.#trees.clear();
  }

  #catalogOf({ file, digest }: Index, work: Work): Promise<Catalog> {
    // The file is renamed when its copy is committed.
    const of = `${digest} ${fs.statSync(file).ino}`;
    if (this.#known?.of !== of) {
      this.#known?.catalog.close();
      this.#known = { of, catalog: new Catalog(file, 'inode') };
    }
    return this.#known.catalog.load(work).catch((error: unknown) => {
      this.#known = undefined;
      throw error;
    });
  }
}
