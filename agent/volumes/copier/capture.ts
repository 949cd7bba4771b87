// Takes a point-in-time copy of a group of volumes, and pauses their services as briefly as it can. The
// caller gives `capture` a `Source` for each volume, with the destinations that should get its changes:
// holders (sender.ts) or a local directory (local-copy.ts).
//
// It works like the pre-copy phase of a live migration. It first checks for changes, and writes nothing if
// there are none and all destinations are current. Otherwise it may run *drafts*: passes while the services
// run. A draft may mix several moments, but afterwards the destinations lack only what has changed since. If
// the volumes do not come to rest, it pauses the services and preserves the remaining changes
// (capture-methods.ts).
//
// The result is the state of all volumes at `time`: either nothing changed from before it was read until
// after `time`, or it was read or preserved during one uninterrupted pause.
//
// G1. No destination is called during a pause, and a pause that exceeds `pauseMs` fails the capture.
// G2. A pause neither walks a tracked volume (tracking/tracker.ts) nor reads its index. Drafts do the walks
//     that its changes need.
// G3. Nothing is written for an *idle* volume, in which no change was found. A pause leaves it out, and a
//     check afterwards shows that it was unchanged throughout. Otherwise the pause is repeated with it.
// G4. A large file is read only once where that is possible. The draft waits until the file's timestamp is
//     old enough to be trusted. If that never happens, and the last draft has gained nothing, the pause comes
//     without a draft. That pause is abandoned if it takes much longer than with one.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { CopyMethod } from '../../../src/model/volumes/status-schema.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { clockReading, uptimeWithin } from '../clocks.ts';
import {
  type Choice,
  chooseCaptureMethod,
  type Delivery,
  type PauseLengths,
  captureMethods,
} from './capture-methods.ts';
import { type Change, diskBytesFor } from './changes.ts';
import { CloneRefused } from './clones.ts';
import type { Target } from './differ.ts';
import { pathFrom } from './entry.ts';
import type { Summary } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { PageSums } from './pages.ts';
import { passInputFrom, type RotPolicy, runPass } from './pass.ts';
import {
  compareStamps,
  type Index,
  type ScanStart,
  previousDigestOf,
  type Scan,
  scanEntries,
  visitChangedFiles,
} from './scan.ts';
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
  /** Reads the id of the version that has run on it. */
  readonly versionNow?: (() => string | undefined) | undefined;
}

export interface CaptureOptions {
  /** Absent: nothing can be paused, so the volumes must come to rest. */
  readonly pausing: { readonly writers: Writers; readonly pauseMs: number } | undefined;

  readonly work: Work;
  /** From earlier captures of these volumes. It is updated, also by a pause that is given up. */
  readonly pauseLengths?: PauseLengths;
  /** The services have ended, so equal stamps count even if they are young. */
  readonly isAtRest?: boolean | undefined;
  /** No service waits for it, so it may take its time (G4). */
  readonly isPatient?: boolean;
  /** It ends after the drafts, without a pause. The result is then no state of the volumes, but a later capture can continue it. */
  readonly isDraft?: boolean;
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
  /** Of each volume: the id of the version that had run on it at that moment. */
  readonly versions: readonly (string | undefined)[];
  /** The CPU time of this process during the longest check for changes, without tracked volumes. */
  readonly checkCpuMs: number;
  readonly warnings: readonly string[];
}

interface Volume extends Source {
  index: Index | undefined;
  /** Whether all destinations have `index`. */
  isSent: boolean;
  hasPasses: boolean;
  /** No change was found in it so far, so a pause leaves it out (G3). */
  isIdle: boolean;
  /** Whether its last check found equal stamps and mapped files. */
  isMapped: boolean;
  /** If it is tracked: how many entries its next scan would visit (G2). */
  visits: number;
  /** At the last check or pause. */
  version?: string | undefined;
}

type Pausing = NonNullable<CaptureOptions['pausing']>;

/** The limit for a pause without a draft, if the one with a draft took `milliseconds` (G4). */
const withSlack = (milliseconds: number): number => 1.5 * milliseconds + 50;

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
    versions: run.volumes.map(({ version }) => version),
    checkCpuMs: run.checkCpuMs,
    warnings: options.work.warnings,
  };
  return { captured, indexes };
}

export async function beginScan(writers: Writers | undefined): Promise<ScanStart> {
  const timeMs = Date.now();
  return { timeMs, mapped: (await writers?.mappedInodes()) ?? new Set() };
}

class Capture {
  readonly volumes: readonly Volume[];
  checkCpuMs = 0;
  readonly #options: CaptureOptions;
  readonly #work: Work;
  #scratchPaths = 0;
  #sentBytes = 0;
  /** With the number of volumes for which it was made. */
  #choice: (Choice & { readonly volumes: number }) | undefined;
  #isCloneRefused = false;
  /** It stays set if a delivery fails: the destinations are then in the middle of a pass, and can take no other. */
  #isDelivering = false;

  constructor(sources: readonly Source[], options: CaptureOptions) {
    this.#options = options;
    this.#work = options.work;
    this.volumes = sources.map((source) => ({
      ...source,
      hasPasses: false,
      isIdle: true,
      isMapped: false,
      visits: 0,
      isSent:
        source.index !== undefined &&
        source.destinations.every(({ base }) => base?.digest === source.index?.digest),
    }));
  }

  /** Brings all destinations to the state of one moment, and returns that moment. */
  async reachMoment(): Promise<Moment> {
    for (const { tracking, index } of this.volumes) tracking?.tracker.begin(index);
    const { scanStart, changed } = await this.#check();
    if (changed.length === 0) return { timeMs: scanStart.timeMs, method: 'unchanged', pauseMs: 0 };
    const { pausing, pauseLengths = {}, isPatient = false } = this.#options;
    if (this.#options.isDraft === true)
      return (
        (await this.#draftUntilQuiet(changed)) ?? { timeMs: scanStart.timeMs, method: 'quiet', pauseMs: 0 }
      );
    if (pausing === undefined) return (await this.#draftUntilQuiet(changed)) ?? failAsBusy();
    const keepsChanging = isPatient && (await this.#awaitLargeFiles(scanStart));
    const { method, isShort, hasSmallChanges = false } = await this.#chooseMethod(scanStart);
    // A pause would have to walk many entries, or a destination lacks the last index.
    const isBehind =
      this.#visits > copierLimits.trackedEntriesMin || this.volumes.some(({ isSent }) => !isSent);
    if (isShort && !hasSmallChanges && !isBehind) return this.#pauseUntilConsistent(scanStart, pausing);
    const maxMs = keepsChanging && !isBehind && method === 'pause' ? pauseLengths.undrafted : undefined;
    delete pauseLengths.undrafted;
    if (maxMs !== undefined) {
      // The last draft has gained nothing, so this tries a pause without one (G4).
      try {
        const moment = await this.#pauseUntilConsistent(scanStart, {
          ...pausing,
          pauseMs: Math.min(maxMs, pausing.pauseMs),
        });
        pauseLengths.undrafted = maxMs;
        return moment;
      } catch (error) {
        if (this.#isDelivering) throw error;
        if (!isOrionError(error, 'TIMEOUT') && !isOrionError(error, 'DISK_FULL')) throw error;
      }
    }
    const beganMs = performance.now();
    const quiet = await this.#draftUntilQuiet(changed);
    if (quiet !== undefined) return quiet;
    const draftMs = performance.now() - beganMs;
    const moment = await this.#pauseUntilConsistent(scanStart, pausing);
    // A slower draft has filled the page cache, or has sent much.
    if (keepsChanging && maxMs === undefined && draftMs < withSlack(moment.pauseMs))
      pauseLengths.undrafted = withSlack(moment.pauseMs);
    return moment;
  }

  /** Waits for large files to settle (G4). True if they have changed again, and are most of what there is to read. */
  async #awaitLargeFiles(scanStart: ScanStart): Promise<boolean> {
    const { waitMs } = await this.#surveyLargeFiles(scanStart);
    if (waitMs === 0) return false;
    await sleep(waitMs + copierLimits.tickMs, { signal: this.#work.signal }).catch(() =>
      this.#work.throwIfEnded(),
    );
    const { youngBytes, otherBytes } = await this.#surveyLargeFiles(scanStart);
    return youngBytes > 2 * otherBytes;
  }

  /** Measures the changed files, and how long the large ones need to settle. Skips volumes that would take a long walk. */
  async #surveyLargeFiles(
    scanStart: ScanStart,
  ): Promise<Record<'waitMs' | 'youngBytes' | 'otherBytes', number>> {
    const { largeFileBytes, settleMs, trackedEntriesMin } = copierLimits;
    const found = { waitMs: 0, youngBytes: 0, otherBytes: 0 };
    for (const volume of this.#active) {
      const { sizeBytes = 0, entries = 0 } = volume.index ?? {};
      if (sizeBytes < largeFileBytes) continue;
      const scope = await this.#scanScope(volume, scanStart);
      if ((scope.selection?.size ?? entries) > trackedEntriesMin) continue;
      await scanning(volume, scope, (scan) =>
        visitChangedFiles(scan, ({ size, ctimeNs }) => {
          const waitMs = size < largeFileBytes ? 0 : Number(ctimeNs) / 1e6 + settleMs - Date.now();
          found[waitMs > 0 ? 'youngBytes' : 'otherBytes'] += size;
          found.waitMs = Math.max(found.waitMs, Math.min(waitMs, settleMs));
        }),
      );
    }
    return found;
  }

  /** Chooses how a pause preserves the volumes that are not idle. */
  async #chooseMethod(scanStart: ScanStart): Promise<Choice> {
    if (this.#isCloneRefused) return { method: 'pause', isShort: false };
    const active = this.#active;
    if (this.#choice?.volumes === active.length) return this.#choice;
    const scans = active.map((volume) => ({
      data: volume.data,
      scan: () => this.#scanScope(volume, scanStart),
    }));
    const choice = await chooseCaptureMethod(
      scans,
      this.#createScratches(),
      this.#options.pauseLengths ?? {},
    );
    this.#choice = { ...choice, volumes: active.length };
    return choice;
  }

  /** Repeats the pause until it covers all changes. Each repetition has one idle volume less (G3), or has given up clones. */
  async #pauseUntilConsistent(scanStart: ScanStart, pausing: Pausing): Promise<Moment> {
    for (;;) {
      const moment = await this.#pause(await this.#chooseMethod(scanStart), pausing).catch(
        (error: unknown) => {
          if (!(error instanceof CloneRefused)) throw error;
          this.#isCloneRefused = true;
          return this.#draftUntilQuiet(this.#active);
        },
      );
      if (moment !== undefined) return moment;
    }
  }

  /** Runs drafts until a check finds no change. Undefined if the volumes keep changing, and a further draft would not shorten the pause. */
  async #draftUntilQuiet(first: readonly Volume[]): Promise<Moment | undefined> {
    let volumes = first;
    let [previousBytes, previousVisits] = [Infinity, Infinity];
    for (let drafts = 0; drafts < copierLimits.draftsMax; drafts++) {
      this.#sentBytes = 0;
      this.#createScratches();
      for (const volume of volumes) await this.#draft(volume);
      const { scanStart, changed, isMapped } = await this.#check();
      // A mapped file may have changed and changed back between its two reads.
      if (changed.length === 0)
        return isMapped ? undefined : { timeMs: scanStart.timeMs, method: 'quiet', pauseMs: 0 };
      const isShrinking =
        (this.#sentBytes > copierLimits.draftBytesMin && this.#sentBytes < previousBytes * 0.75) ||
        (this.#visits > copierLimits.trackedEntriesMin && this.#visits < previousVisits * 0.75);
      if (!isShrinking && this.#options.pausing !== undefined) break;
      [volumes, previousBytes, previousVisits] = [changed, this.#sentBytes, this.#visits];
    }
    return undefined;
  }

  /** Finds the volumes whose destinations do not have their data of `scanStart`. */
  async #check(): Promise<{ scanStart: ScanStart; changed: Volume[]; isMapped: boolean }> {
    const scanStart = await this.#scanStart();
    this.#noteVersions();
    const changed: Volume[] = [];
    let [isMapped, cpuMs] = [false, 0];
    for (const volume of this.volumes) {
      const [before, readBefore] = [process.cpuUsage(), this.#work.readBytes];
      const scope = await this.#scanScope(volume, scanStart);
      const stamps = volume.isSent ? await scanning(volume, scope, compareStamps) : 'changed';
      volume.isMapped = stamps === 'mapped';
      isMapped ||= volume.isMapped;
      const isSame = stamps !== 'changed' && (await this.#confirm(volume, scope, stamps));
      if (!isSame) changed.push(volume);
      // A pause has to read the mapped files of an idle volume, where it might clone them.
      const isCostly = volume.isMapped && this.#work.readBytes - readBefore > copierLimits.cheapReadBytes;
      if (!isSame || isCostly) volume.isIdle = false;
      const isTracked = scope.mark !== undefined;
      volume.visits = isSame || !isTracked ? 0 : (scope.selection?.size ?? volume.index?.entries ?? 0);
      const { user, system } = process.cpuUsage(before);
      if (!isTracked) cpuMs += (user + system) / 1_000;
    }
    this.checkCpuMs = Math.max(this.checkCpuMs, cpuMs);
    return { scanStart, changed, isMapped };
  }

  /** Reads the files whose equal stamps prove nothing. If they are unchanged, too, the index holds for this scan. */
  async #confirm(volume: Volume, scope: Scope, stamps: 'same' | 'young' | 'mapped'): Promise<boolean> {
    const index = present(volume.index, 'a volume that was sent has an index');
    if (stamps === 'young' && volume.hasPasses && this.#options.isAtRest === true) return true;
    const isEqual = async (scan: Scan): Promise<boolean> => {
      const visited = { ...passInputFrom(scan), batches: scanEntries(scan) };
      const { digest } = await runPass(visited, {
        key: volume.key,
        targets: [],
        file: undefined,
        work: scope.work,
      });
      return digest === (await previousDigestOf(scan));
    };
    if (stamps !== 'same' && !(await scanning(volume, scope, isEqual))) return false;
    volume.index = {
      ...index,
      mark: scope.mark,
      scanStart: stamps === 'same' ? index.scanStart : scope.scanStart,
    };
    return true;
  }

  /** Runs one pass while the services run. */
  async #draft(volume: Volume): Promise<void> {
    const { key, rot, pageSums } = volume;
    const scope = await this.#scanScope(volume, await this.#scanStart());
    const file = this.#newScratchPath(volume);
    await this.#deliver(volume, { file, scanStart: scope.scanStart, mark: scope.mark }, (targets) =>
      scanning(volume, scope, (scan) =>
        runPass(passInputFrom(scan), { key, targets, file, work: this.#work, rot, pageSums }),
      ),
    );
  }

  /** Checks that idle volumes are still unchanged (G3). Only a read during the pause proves that for a mapped file. */
  async #recheckIdle(scanStart: ScanStart, isPaused: boolean): Promise<void> {
    for (const volume of this.volumes.filter(({ isIdle, isMapped }) => isIdle && isMapped === isPaused)) {
      const scope = await this.#scanScope(volume, scanStart);
      const stamps = await scanning(volume, scope, compareStamps);
      volume.isIdle =
        stamps !== 'changed' &&
        (isPaused || stamps !== 'mapped') &&
        (await this.#confirm(volume, scope, stamps));
    }
  }

  /** Preserves the changes during one pause, and then sends them. Undefined if an idle volume has changed (G3). */
  async #pause({ method, hasSmallChanges = false }: Choice, pausing: Pausing): Promise<Moment | undefined> {
    const [work, active, scratches] = [this.#work, this.#active, this.#createScratches()];
    // Snapshots and reflinks wait for cached data to be written. Most of it can be written before the pause.
    if (method !== 'pause' && !hasSmallChanges)
      for (const scratch of scratches) await syncFileSystem(scratch, work.signal);
    const scanStart = await this.#scanStart();
    const givenUp = new OrionError(
      'TIMEOUT',
      `the pause was interrupted or took more than ${pausing.pauseMs / 1_000} s; if this repeats, raise pauseSeconds or exclude busy paths`,
    );
    const places: string[] = [];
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
        this.#noteVersions();
        await this.#recheckIdle(scanStart, true);
        for (const volume of active) {
          const [file, place] = [this.#newScratchPath(volume), this.#newScratchPath(volume)];
          places.push(place);
          const { data, key, pageSums } = volume;
          const scan = await this.#scanScope(volume, scanStart);
          if (scan.selection !== undefined && (await scanning(volume, scan, compareStamps)) === 'same')
            continue;
          const delivery = await captureMethods[method]({ data, key, scan, file, place, work, pageSums });
          preserved.push({ volume, file, scan, delivery });
        }
      });
    } catch (error) {
      const { isWhole } = await resume();
      // The draft that may follow needs the space of the spools.
      if (method === 'pause') for (const place of places) fs.rmSync(place, { force: true });
      throw isWhole ? error : givenUp;
    }
    const { isWhole, milliseconds } = await resume();
    if (!isWhole) throw givenUp;
    await this.#recheckIdle(scanStart, false);
    for (const { volume, file, scan, delivery } of preserved)
      await this.#deliver(volume, { file, scanStart, mark: scan.mark }, delivery);
    return this.#active.length === active.length ? { timeMs, method, pauseMs: milliseconds } : undefined;
  }

  /** Runs `delivery` with all destinations of `volume` as its targets. */
  async #deliver(
    volume: Volume,
    next: Pick<Index, 'file' | 'scanStart' | 'mark'>,
    delivery: Delivery,
  ): Promise<void> {
    this.#work.writeTo(volume.scratch);
    const gather = (targets: readonly Target[]): Promise<Summary> => {
      const destination = volume.destinations[targets.length];
      if (destination === undefined) return delivery(targets);
      const base = (volume.isSent ? volume.index : destination.base)?.file;
      return destination.take((send) => {
        const counting = (change: Change): Promise<void> => {
          this.#sentBytes += diskBytesFor(change);
          return send(change);
        };
        const { refuse, takesMoves, takesPatches } = destination;
        const pageSums = takesPatches === true && !volume.hasPasses ? volume.pageSums : undefined;
        return gather([...targets, { base, send: counting, refuse, takesMoves, pageSums }]);
      });
    };
    this.#isDelivering = true;
    volume.index = { ...(await gather([])), ...next };
    this.#isDelivering = false;
    volume.isSent = true;
    volume.hasPasses = true;
  }

  #noteVersions(): void {
    for (const volume of this.volumes) volume.version = volume.versionNow?.();
  }

  #scanStart(): Promise<ScanStart> {
    return beginScan(this.#options.pausing?.writers);
  }

  get #visits(): number {
    return this.volumes.reduce((sum, { visits }) => sum + visits, 0);
  }

  async #scanScope(
    { data, exclude, index, destinations, tracking }: Volume,
    scanStart: ScanStart,
  ): Promise<Scope> {
    const followsMoves = destinations.every(({ takesMoves }) => takesMoves === true);
    const scope = {
      excluded: new Set(exclude.map(pathFrom)),
      previous: index,
      scanStart,
      followsMoves,
      work: this.#work,
    };
    return (await tracking?.tracker.narrow(scope, data, tracking.openInodes)) ?? scope;
  }

  get #active(): Volume[] {
    return this.volumes.filter(({ isIdle }) => !isIdle);
  }

  #createScratches(): string[] {
    for (const { data, scratch } of this.#active) {
      fs.accessSync(data); // Or this might fill an empty mount point.
      fs.mkdirSync(scratch, { recursive: true, mode: 0o700 });
    }
    return [...new Set(this.#active.map(({ scratch }) => scratch))];
  }

  #newScratchPath({ scratch }: Volume): string {
    this.#work.writeTo(scratch);
    return join(scratch, String(this.#scratchPaths++));
  }
}

function failAsBusy(): never {
  throw new OrionError(
    'BUSY',
    'the directory keeps changing while it is copied; stop the program that writes to it',
  );
}
