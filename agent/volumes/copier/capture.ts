// Brings destinations to the state that a group of volumes had at one moment, in the cheapest way that applies.
//
// A *draft* is a pass while the services run. It may mix several moments, but destinations then lack only what has changed since.
//
// G1. The result is a state of all volumes at `time`: either nothing changed from before it was read until after `time`, or it was
//     read or preserved during one whole pause.
// G2. No destination is called during a pause, and a pause that exceeds `pauseMs` fails the capture.
// G3. If nothing has changed and all destinations are current, nothing is written.
// G4. A pause neither walks a tracked volume nor reads its index. Drafts take the walks that its changes need.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import type { CopyMethod } from '../../../src/model/volumes/status-schema.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { clockReading, uptimeWithin } from '../clocks.ts';
import {
  chooseCaptureMethod,
  CloneRefused,
  type Delivery,
  type PauseLengths,
  type CaptureMethod,
  captureMethods,
} from './capture-methods.ts';
import { type Change, spaceOf } from './changes.ts';
import type { Target } from './differ.ts';
import { pathFrom } from './entry.ts';
import type { Summary } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { PageSums } from './pages.ts';
import { inputOf, type RotPolicy, runPass } from './pass.ts';
import { compareStamps, type Index, type Outset, previousDigestOf, type Scan, scanEntries } from './scan.ts';
import type { Tracker } from './tracking/tracker.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';
import type { Pause, Writers } from './writers.ts';

/** One copy of one volume. */
export interface Destination {
  /** The index that it has at first. */
  readonly base: { readonly file: string; readonly digest: string } | undefined;
  /** Runs `pass`, and takes its changes. */
  take(pass: (send: (change: Change) => Promise<void>) => Promise<Summary>): Promise<Summary>;
  readonly refuse?: Target['refuse'];
  readonly takesMoves?: boolean | undefined;
  /** In its first pass. */
  readonly takesPatches?: boolean | undefined;
}

export interface Source {
  readonly data: string;
  /** A private directory on the file system of `data`, or of its local copy. It is created when needed, and the caller removes it. */
  readonly scratch: string;
  readonly exclude: readonly string[];
  readonly key: string;
  readonly index: Index | undefined;
  readonly destinations: readonly Destination[];
  readonly rot?: RotPolicy;
  readonly tracking?: { readonly tracker: Tracker; readonly openInodes: () => Promise<ReadonlySet<bigint>> };
  readonly pageSums?: PageSums | undefined;
}

export interface CaptureOptions {
  /** Absent: nothing can be paused, so the volumes must come to rest. */
  readonly pausing: { readonly writers: Writers; readonly pauseMs: number } | undefined;

  readonly work: Work;
  /** From earlier captures of these volumes. It is updated, also by a pause that is given up. */
  readonly pauseLengths?: PauseLengths;
  /** The services have ended, so equal stamps count even if they are young. */
  readonly isAtRest?: boolean | undefined;
}

export interface Captured {
  /** The moment that the data shows. */
  readonly time: string;
  /** The same as an uptime. */
  readonly uptimeMs: number;
  readonly method: CopyMethod | 'unchanged';
  readonly pauseMs: number;
  /** Of each volume. */
  readonly sizeBytes: readonly number[];
  /** The CPU time of this process during the longest check for changes, without tracked volumes. */
  readonly checkCpuMs: number;
  readonly warnings: readonly string[];
}

interface Volume extends Source {
  index: Index | undefined;
  /** Whether all destinations have `index`. */
  isSent: boolean;
  hasPasses: boolean;
  /** G4. If it is tracked: how many entries its next scan would visit. */
  visits: number;
}

type Scope = Omit<Scan, 'tree'>;

const scanning = <T>({ data }: Volume, scope: Scope, use: (scan: Scan) => Promise<T>): Promise<T> =>
  Tree.with(data, (tree) => use({ ...scope, tree }));

type Moment = Pick<Captured, 'method' | 'pauseMs'> & { readonly timeMs: number };

/** Also returns the index of each volume. A new one is in the scratch directory. */
export async function capture(
  sources: readonly Source[],
  options: CaptureOptions,
): Promise<{ readonly captured: Captured; readonly indexes: readonly Index[] }> {
  const began = clockReading();
  const run = new Capture(sources, options);
  const { timeMs, ...moment } = await run.reachMoment();
  const indexes = run.volumes.map(({ index }) => present(index, 'a captured volume has an index'));
  const captured = {
    ...moment,
    time: new Date(timeMs).toISOString(),
    uptimeMs: uptimeWithin(began, timeMs),
    sizeBytes: indexes.map(({ sizeBytes }) => sizeBytes),
    checkCpuMs: run.checkCpuMs,
    warnings: options.work.warnings,
  };
  return { captured, indexes };
}

export async function outsetOf(writers: Writers | undefined): Promise<Outset> {
  const timeMs = Date.now();
  return { timeMs, mapped: (await writers?.mappedInodes()) ?? new Set() };
}

class Capture {
  readonly volumes: readonly Volume[];
  checkCpuMs = 0;
  readonly #options: CaptureOptions;
  readonly #work: Work;
  #places = 0;
  #sentBytes = 0;

  constructor(sources: readonly Source[], options: CaptureOptions) {
    this.#options = options;
    this.#work = options.work;
    this.volumes = sources.map((source) => ({
      ...source,
      hasPasses: false,
      visits: 0,
      isSent:
        source.index !== undefined &&
        source.destinations.every(({ base }) => base?.digest === source.index?.digest),
    }));
  }

  async reachMoment(): Promise<Moment> {
    for (const { tracking, index } of this.volumes) tracking?.tracker.begin(index);
    const { outset, changed } = await this.#check();
    if (changed.length === 0) return { timeMs: outset.timeMs, method: 'unchanged', pauseMs: 0 };
    const { pausing, pauseLengths = {} } = this.#options;
    for (const { data, scratch } of this.volumes) {
      fs.accessSync(data); // Or this might fill an empty mount point.
      fs.mkdirSync(scratch, { recursive: true, mode: 0o700 });
    }
    if (pausing === undefined) return (await this.#draftUntilQuiet(changed)) ?? failAsBusy();
    const scans = this.volumes.map((volume) => ({
      data: volume.data,
      scan: () => this.#scopeOf(volume, outset),
    }));
    const { method, isShort } = await chooseCaptureMethod(scans, this.#scratches, pauseLengths);
    const needsDraft =
      !isShort || this.#visits > copierLimits.trackedEntriesMin || this.volumes.some(({ isSent }) => !isSent);
    try {
      const quiet = needsDraft ? await this.#draftUntilQuiet(changed) : undefined;
      return quiet ?? (await this.#pause(method, pausing));
    } catch (error) {
      if (!(error instanceof CloneRefused)) throw error;
      return (await this.#draftUntilQuiet(this.volumes)) ?? this.#pause('pause', pausing);
    }
  }

  /** Undefined if the volumes keep changing, and a further draft would not shorten the pause. */
  async #draftUntilQuiet(first: readonly Volume[]): Promise<Moment | undefined> {
    let volumes = first;
    let [previousBytes, previousVisits] = [Infinity, Infinity];
    for (let drafts = 0; drafts < copierLimits.draftsMax; drafts++) {
      this.#sentBytes = 0;
      for (const volume of volumes) await this.#draft(volume);
      const { outset, changed, isMapped } = await this.#check();
      // A mapped file may have changed and changed back between its two reads.
      if (changed.length === 0)
        return isMapped ? undefined : { timeMs: outset.timeMs, method: 'quiet', pauseMs: 0 };
      const isShrinking =
        (this.#sentBytes > copierLimits.draftBytesMin && this.#sentBytes < previousBytes * 0.75) ||
        (this.#visits > copierLimits.trackedEntriesMin && this.#visits < previousVisits * 0.75);
      if (!isShrinking && this.#options.pausing !== undefined) break;
      [volumes, previousBytes, previousVisits] = [changed, this.#sentBytes, this.#visits];
    }
    return undefined;
  }

  /** Finds the volumes whose destinations do not have their data of `outset`. */
  async #check(): Promise<{ outset: Outset; changed: Volume[]; isMapped: boolean }> {
    const outset = await this.#outset();
    const changed: Volume[] = [];
    let [isMapped, cpuMs] = [false, 0];
    for (const volume of this.volumes) {
      const before = process.cpuUsage();
      const scope = await this.#scopeOf(volume, outset);
      const stamps = volume.isSent ? await scanning(volume, scope, compareStamps) : 'changed';
      isMapped ||= stamps === 'mapped';
      const isSame = stamps !== 'changed' && (await this.#confirm(volume, scope, stamps));
      if (!isSame) changed.push(volume);
      const isTracked = scope.mark !== undefined;
      volume.visits = isSame || !isTracked ? 0 : (scope.selection?.size ?? volume.index?.entries ?? 0);
      const { user, system } = process.cpuUsage(before);
      if (!isTracked) cpuMs += (user + system) / 1_000;
    }
    this.checkCpuMs = Math.max(this.checkCpuMs, cpuMs);
    return { outset, changed, isMapped };
  }

  /** Reads the files whose equal stamps prove nothing. If they are unchanged, too, the index holds for this scan. */
  async #confirm(volume: Volume, scope: Scope, stamps: 'same' | 'young' | 'mapped'): Promise<boolean> {
    const index = present(volume.index, 'a volume that was sent has an index');
    if (stamps === 'young' && volume.hasPasses && this.#options.isAtRest === true) return true;
    const isEqual = async (scan: Scan): Promise<boolean> => {
      const visited = { ...inputOf(scan), batches: scanEntries(scan) };
      const { digest } = await runPass(visited, {
        key: volume.key,
        targets: [],
        file: undefined,
        work: scope.work,
      });
      return digest === (await previousDigestOf(scan));
    };
    if (stamps !== 'same' && !(await scanning(volume, scope, isEqual))) return false;
    volume.index = { ...index, mark: scope.mark, outset: stamps === 'same' ? index.outset : scope.outset };
    return true;
  }

  async #draft(volume: Volume): Promise<void> {
    const { key, rot, pageSums } = volume;
    const scope = await this.#scopeOf(volume, await this.#outset());
    const file = this.#place(volume);
    await this.#deliver(volume, { file, outset: scope.outset, mark: scope.mark }, (targets) =>
      scanning(volume, scope, (scan) =>
        runPass(inputOf(scan), { key, targets, file, work: this.#work, rot, pageSums }),
      ),
    );
  }

  async #pause(method: CaptureMethod, pausing: NonNullable<CaptureOptions['pausing']>): Promise<Moment> {
    const work = this.#work;
    // Snapshots and reflinks wait for cached data to be written. Most of it can be written before the pause.
    if (method !== 'pause') for (const scratch of this.#scratches) await syncFileSystem(scratch, work.signal);
    const outset = await this.#outset();
    const givenUp = new OrionError(
      'TIMEOUT',
      `the pause was interrupted or took more than ${pausing.pauseMs / 1_000} s; if this repeats, raise pauseSeconds or exclude busy paths`,
    );
    const preserved: { volume: Volume; file: string; scan: Scope; delivery: Delivery }[] = [];
    const pause = await pausing.writers.pause(pausing.pauseMs);
    const timeMs = Date.now();
    const resume: Pause['resume'] = async () => {
      const ended = await pause.resume();
      const { pauseLengths = {} } = this.#options;
      pauseLengths[method] = ended.milliseconds;
      return ended;
    };
    try {
      await work.within(pausing.pauseMs, givenUp, async () => {
        for (const volume of this.volumes) {
          const [file, place] = [this.#place(volume), this.#place(volume)];
          const { data, key, pageSums } = volume;
          const scan = await this.#scopeOf(volume, outset);
          if (scan.selection !== undefined && (await scanning(volume, scan, compareStamps)) === 'same')
            continue;
          const delivery = await captureMethods[method]({ data, key, scan, file, place, work, pageSums });
          preserved.push({ volume, file, scan, delivery });
        }
      });
    } catch (error) {
      const { isWhole } = await resume();
      throw isWhole ? error : givenUp;
    }
    const { isWhole, milliseconds } = await resume();
    if (!isWhole) throw givenUp;
    for (const { volume, file, scan, delivery } of preserved)
      await this.#deliver(volume, { file, outset, mark: scan.mark }, delivery);
    return { timeMs, method, pauseMs: milliseconds };
  }

  /** Runs `delivery` with all destinations of `volume` as its targets. */
  async #deliver(
    volume: Volume,
    next: Pick<Index, 'file' | 'outset' | 'mark'>,
    delivery: Delivery,
  ): Promise<void> {
    this.#work.writeTo(volume.scratch);
    const gather = (targets: readonly Target[]): Promise<Summary> => {
      const destination = volume.destinations[targets.length];
      if (destination === undefined) return delivery(targets);
      const base = (volume.isSent ? volume.index : destination.base)?.file;
      return destination.take((send) => {
        const counting = (change: Change): Promise<void> => {
          this.#sentBytes += spaceOf(change);
          return send(change);
        };
        const { refuse, takesMoves, takesPatches } = destination;
        const pageSums = takesPatches === true && !volume.hasPasses ? volume.pageSums : undefined;
        return gather([...targets, { base, send: counting, refuse, takesMoves, pageSums }]);
      });
    };
    volume.index = { ...(await gather([])), ...next };
    volume.isSent = true;
    volume.hasPasses = true;
  }

  #outset(): Promise<Outset> {
    return outsetOf(this.#options.pausing?.writers);
  }

  get #visits(): number {
    return this.volumes.reduce((sum, { visits }) => sum + visits, 0);
  }

  async #scopeOf({ data, exclude, index, destinations, tracking }: Volume, outset: Outset): Promise<Scope> {
    const followsMoves = destinations.every(({ takesMoves }) => takesMoves === true);
    const scope = {
      excluded: new Set(exclude.map(pathFrom)),
      previous: index,
      outset,
      followsMoves,
      work: this.#work,
    };
    return (await tracking?.tracker.narrow(scope, data, tracking.openInodes)) ?? scope;
  }

  get #scratches(): string[] {
    return [...new Set(this.volumes.map(({ scratch }) => scratch))];
  }

  #place({ scratch }: Volume): string {
    this.#work.writeTo(scratch);
    return join(scratch, String(this.#places++));
  }
}

function failAsBusy(): never {
  throw new OrionError(
    'BUSY',
    'the directory keeps changing while it is copied; stop the program that writes to it',
  );
}
