// Brings destinations to the state that a group of volumes had at one moment, in the cheapest way that applies.
//
// A *draft* is a pass while the services run. It may mix several moments, but destinations then lack only what has changed since.
//
// G1. The result is a state of all volumes at `time`: either nothing changed from before it was read until after `time`, or it was
//     read or preserved during one whole pause.
// G2. No destination is called during a pause, and a pause that exceeds `pauseMs` fails the capture.
// G3. If nothing has changed and all destinations are current, nothing is written.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import type { CopyMethod } from '../../../src/model/volumes/status-schema.ts';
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
import { pathFrom } from './entry.ts';
import type { Summary } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { inputOf, type RotPolicy, runPass, type Target } from './pass.ts';
import { compareStamps, type Index, type Outset, type Scan } from './scan.ts';
import { syncFileSystem } from './tools.ts';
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
}

export interface Source {
  readonly data: string;
  readonly exclude: readonly string[];
  readonly key: string;
  readonly index: Index | undefined;
  readonly destinations: readonly Destination[];
  readonly rot?: RotPolicy;
}

export interface CaptureOptions {
  /** Absent: nothing can be paused, so the volumes must come to rest. */
  readonly pausing: { readonly writers: Writers; readonly pauseMs: number } | undefined;
  /** A private directory on the file system of the volumes. It is created when needed, and the caller removes it. */
  readonly scratch: string;
  readonly work: Work;
  /** From earlier captures of these volumes. It is updated, also by a pause that is given up. */
  readonly pauseLengths?: PauseLengths;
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
  /** The CPU time of this process during the longest check for changes. */
  readonly checkCpuMs: number;
  readonly warnings: readonly string[];
}

interface Volume extends Source {
  index: Index | undefined;
  /** Whether all destinations have `index`. */
  isSent: boolean;
}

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
      isSent:
        source.index !== undefined &&
        source.destinations.every(({ base }) => base?.digest === source.index?.digest),
    }));
  }

  async reachMoment(): Promise<Moment> {
    const { outset, changed } = await this.#check();
    if (changed.length === 0) return { timeMs: outset.timeMs, method: 'unchanged', pauseMs: 0 };
    const { pausing, scratch, pauseLengths = {} } = this.#options;
    fs.mkdirSync(scratch, { recursive: true, mode: 0o700 });
    if (pausing === undefined) return (await this.#draftUntilQuiet(changed)) ?? failAsBusy();
    const scans = this.volumes.map((volume) => ({ data: volume.data, scan: this.#scanOf(volume, outset) }));
    const { method, isShort } = await chooseCaptureMethod(scans, scratch, pauseLengths);
    const needsDraft = !isShort || this.volumes.some(({ isSent }) => !isSent);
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
    let previousBytes = Infinity;
    for (let drafts = 0; drafts < copierLimits.draftsMax; drafts++) {
      this.#sentBytes = 0;
      for (const volume of volumes) await this.#draft(volume);
      const { outset, changed, isMapped } = await this.#check();
      // A mapped file may have changed and changed back between its two reads.
      if (changed.length === 0)
        return isMapped ? undefined : { timeMs: outset.timeMs, method: 'quiet', pauseMs: 0 };
      const isShrinking =
        this.#sentBytes > copierLimits.draftBytesMin && this.#sentBytes < previousBytes * 0.75;
      if (!isShrinking && this.#options.pausing !== undefined) break;
      [volumes, previousBytes] = [changed, this.#sentBytes];
    }
    return undefined;
  }

  /** Finds the volumes whose destinations do not have their data of `outset`. */
  async #check(): Promise<{ outset: Outset; changed: Volume[]; isMapped: boolean }> {
    const before = process.cpuUsage();
    const outset = await this.#outset();
    const changed: Volume[] = [];
    let isMapped = false;
    for (const volume of this.volumes) {
      const stamps = volume.isSent ? await this.#scanning(volume, outset, compareStamps) : 'changed';
      isMapped ||= stamps === 'mapped';
      if (stamps === 'same') continue;
      const { index, key } = volume;
      const reread = (scan: Scan): Promise<Summary> =>
        runPass(inputOf(scan), { key, targets: [], file: undefined, work: this.#work });
      const isSame =
        stamps !== 'changed' && (await this.#scanning(volume, outset, reread)).digest === index?.digest;
      if (isSame && index !== undefined) volume.index = { ...index, outset };
      else changed.push(volume);
    }
    const { user, system } = process.cpuUsage(before);
    this.checkCpuMs = Math.max(this.checkCpuMs, (user + system) / 1_000);
    return { outset, changed, isMapped };
  }

  async #draft(volume: Volume): Promise<void> {
    const outset = await this.#outset();
    const file = this.#place();
    await this.#deliver(volume, { file, outset }, (targets) =>
      this.#scanning(volume, outset, (scan) =>
        runPass(inputOf(scan), { key: volume.key, targets, file, work: this.#work, rot: volume.rot }),
      ),
    );
  }

  async #pause(method: CaptureMethod, pausing: NonNullable<CaptureOptions['pausing']>): Promise<Moment> {
    const work = this.#work;
    // Snapshots and reflinks wait for cached data to be written. Most of it can be written before the pause.
    if (method !== 'pause') await syncFileSystem(this.#options.scratch, work.signal);
    const outset = await this.#outset();
    const givenUp = new OrionError(
      'TIMEOUT',
      `the pause was interrupted or took more than ${pausing.pauseMs / 1_000} s; if this repeats, raise pauseSeconds or exclude busy paths`,
    );
    const preserved: { volume: Volume; file: string; delivery: Delivery }[] = [];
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
          const [file, place] = [this.#place(), this.#place()];
          const { data, key } = volume;
          const scan = this.#scanOf(volume, outset);
          preserved.push({
            volume,
            file,
            delivery: await captureMethods[method]({ data, key, scan, file, place, work }),
          });
        }
      });
    } catch (error) {
      const { isWhole } = await resume();
      throw isWhole ? error : givenUp;
    }
    const { isWhole, milliseconds } = await resume();
    if (!isWhole) throw givenUp;
    for (const { volume, file, delivery } of preserved)
      await this.#deliver(volume, { file, outset }, delivery);
    return { timeMs, method, pauseMs: milliseconds };
  }

  /** Runs `delivery` with all destinations of `volume` as its targets. */
  async #deliver(volume: Volume, next: Pick<Index, 'file' | 'outset'>, delivery: Delivery): Promise<void> {
    const gather = (targets: readonly Target[]): Promise<Summary> => {
      const destination = volume.destinations[targets.length];
      if (destination === undefined) return delivery(targets);
      const base = (volume.isSent ? volume.index : destination.base)?.file;
      return destination.take((send) => {
        const counting = (change: Change): Promise<void> => {
          this.#sentBytes += spaceOf(change);
          return send(change);
        };
        return gather([...targets, { base, send: counting, refuse: destination.refuse }]);
      });
    };
    volume.index = { ...(await gather([])), ...next };
    volume.isSent = true;
  }

  #outset(): Promise<Outset> {
    return outsetOf(this.#options.pausing?.writers);
  }

  #scanOf({ exclude, index }: Volume, outset: Outset): Omit<Scan, 'tree'> {
    return { excluded: new Set(exclude.map(pathFrom)), previous: index, outset, work: this.#work };
  }

  #scanning<T>(volume: Volume, outset: Outset, use: (scan: Scan) => Promise<T>): Promise<T> {
    return Tree.with(volume.data, (tree) => use({ ...this.#scanOf(volume, outset), tree }));
  }

  #place(): string {
    return join(this.#options.scratch, String(this.#places++));
  }
}

function failAsBusy(): never {
  throw new OrionError(
    'BUSY',
    'the directory keeps changing while it is copied; stop the program that writes to it',
  );
}
