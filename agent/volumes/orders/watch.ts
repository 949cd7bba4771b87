// Polls for changes of the disks that no event announces, such as a disk that fails, or a directory that a
// user replaces. The reconciler calls `follow` after each review, and gets `onChange` when another one is
// needed.
//
// A poll costs the same for any number of volumes: it covers the places and the mounts in them, and the
// volumes take turns. That is enough, because each start and each copy checks its own volumes. It writes
// nothing, and reads only what the kernel has cached. A place or a volume with a share is left to that
// share's sentinel while it is intact, or hangs (H2 of shares/shares.ts).

import { join } from 'node:path';
import { unescaped } from '../../../src/platform/fs/mount-table.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { identityName, marksName } from '../../file-systems/branch-marks.ts';
import { onBranch, poolPathOf } from '../../file-systems/pools.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { hangs, isOnShare, observe, reach, sharesAround, sharesWithin } from '../../shares/shares.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { dataName, markerName } from '../paths.ts';
import type { Place } from '../places/place.ts';
import type { Contents } from './contents.ts';
import type { VolumeParts } from './parts.ts';

const pollMs = 1_000;
const volumesPerPoll = 2;
/** The directories of a place in which a user or the copier may add and remove entries. */
const listedAreas = ['', '.kept', '.sending'];

interface WatchOptions {
  readonly onChange: () => void;
  /** The free space of a named disk has changed. */
  readonly onSpace: () => void;
}

export class Watch {
  readonly #parts: VolumeParts;
  readonly #options: WatchOptions;
  #places: readonly Place[] = [];
  /** Without links. */
  #roots: readonly string[] = [];
  /** The names of the volumes that take turns, and of those that each poll inspects. */
  #steady: readonly string[] = [];
  #unsteady: readonly string[] = [];
  /** What each sentinel observes, by the mount point of its share. */
  readonly #observed = new Map<string, readonly string[]>();
  #turn = 0;
  #seen = { places: '', space: '' };
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: VolumeParts, options: WatchOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Follows each review. A node that has never had volumes gets no timer. */
  follow({ places, steady }: Contents): void {
    const { place, disks, directories, ownership, faults } = this.#parts;
    const all = [place, ...disks.places];
    const names = ownership.owned
      .filter((group) => faults.hungShareMessageOf(group) === undefined)
      .flatMap(({ volumes }) => volumes.map(({ name }) => name));
    this.#places = all.filter((one) => !isOnShare(one.root) || (one.problem !== undefined && !one.hangs()));
    this.#roots = all.map(({ root }) => reach(root));
    this.#steady = names.filter((name) => steady.has(name) && directories.sharesOf(name).length === 0);
    this.#unsteady = names.filter((name) => !steady.has(name));
    this.#observed.clear();
    for (const root of this.#roots) this.#observeSharesOf(root);
    if (places.some(({ id, problem }) => (id ?? problem) !== undefined))
      this.#timer ??= setInterval(() => this.#poll(), pollMs);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #observeSharesOf(root: string): void {
    const add = (point: string, paths: readonly string[]): void =>
      void this.#observed.set(point, [...(this.#observed.get(point) ?? []), ...paths]);
    for (const point of sharesAround(root)) {
      add(
        point,
        listedAreas.map((area) => join(root, area, '/')),
      );
      for (const part of withBranches(root))
        add(point, [part, join(part, identityName), join(part, marksName, '/')]);
    }
    for (const point of sharesWithin(root)) {
      const volume = join(root, point.slice(root.length).split('/')[1] ?? '');
      add(point, [...withBranches(point), join(volume, markerName), join(volume, dataName)]);
    }
  }

  #poll(): void {
    const { place, disks, faults } = this.#parts;
    const { onChange, onSpace } = this.#options;
    const last = this.#seen;
    try {
      for (const one of [place, ...disks.places]) one.maybeProbe().catch(onChange);
      this.#seen = { places: this.#describePlaces(), space: JSON.stringify(disks.space()) };
      if (this.#seen.places !== last.places || !faults.confirms(this.#nextVolumes())) onChange();
      else if (this.#seen.space !== last.space) onSpace();
    } catch {
      onChange(); // That review logs the error, and is repeated.
    }
  }

  /**
   * A text that changes with the places. It includes the findings of the last review, which may have seen a
   * fault that came and went between two polls.
   */
  #describePlaces(): string {
    const mounts = unescaped(readOr('/proc/self/mountinfo')).split('\n');
    return JSON.stringify([
      this.#parts.faults.summary,
      mounts.filter((line) => this.#roots.some((root) => line.includes(` ${root}`))),
      [...this.#observed].map(([point, paths]) => observe(point, paths)),
      this.#places.map((place) => [
        place.state(),
        place.warning,
        place.obstacle() ?? listedAreas.map((area) => entriesIn(join(place.root, area))),
      ]),
    ]);
  }

  #nextVolumes(): readonly string[] {
    const from = this.#turn < this.#steady.length ? this.#turn : 0;
    this.#turn = from + volumesPerPoll;
    return [...this.#unsteady, ...this.#steady.slice(from, this.#turn)];
  }
}

/** `directory`, and on a pool its path on each branch. */
function withBranches(directory: string): string[] {
  const onBranches = (): string[] | undefined =>
    traitsOf(directory).branches?.map((branch) => onBranch(branch, poolPathOf(directory)).toString());
  return [directory, ...((hangs(directory) ? undefined : unlessUnreadable(onBranches)) ?? [])];
}
