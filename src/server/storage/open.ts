// Opens a peer's data directory in the only safe order: the lock, the state, then the log, which is matched to the state.

import { join } from 'node:path';
import type { PeerId } from '../../../raft/types.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import { oldestLevel } from '../../model/level.ts';
import { isOutOfSpace, keepReserve, releaseReserve, withReserve } from '../../platform/fs/reserve.ts';
import type { SavedPlaces } from '../peer/membership/saved-places.ts';
import type { SeenRuns } from '../peer/membership/seen-runs.ts';
import type { CommandCodec, LogStore, StateStore } from '../peer/ports.ts';
import { levelIn } from '../state/row.ts';
import { createCommandCodec } from './codec.ts';
import { diskFull, onDisk } from './faults.ts';
import { levelEvenIfFull } from './full-level.ts';
import { storageLimits } from './limits.ts';
import { lockDirectory } from './lock.ts';
import { Meter } from './meter.ts';
import { openMismatchFlag, type OpenMismatchFlag } from './mismatch-flag.ts';
import { nodeDisk } from './node-disk.ts';
import { refuseOlderDirectory, refuseOlderLog, refuseOlderState } from './older-data.ts';
import { openSavedPlaces } from './saved-places.ts';
import { openSeenRuns } from './seen-runs.ts';
import { openSegmentLog } from './segment-log.ts';
import { causeOf } from './state-faults.ts';
import { openStateStore } from './state-store.ts';

export interface Storage {
  readonly log: LogStore;
  readonly seenRuns: SeenRuns;
  readonly savedPlaces: SavedPlaces;
  readonly mismatchFlag: OpenMismatchFlag;
  readonly state: StateStore;
  readonly codec: CommandCodec;
  /** Waits for operations in flight, then releases the directory. */
  close(): Promise<void>;
}

interface StorageOptions {
  readonly directory: string;
  readonly peerId: PeerId;
  /** Logs what this disk has lost. */
  readonly logger?: Log;
  /** Accepts a state below `oldestLevel`, and leaves its log whole. */
  readonly isMigration?: boolean;
}

/**
 * Like {@link openStorage}, for a peer that runs: it keeps the reserve, and waits for space if that does not suffice. If
 * `signal` aborts first, it throws `DISK_FULL`. An attempt that found no space is equivalent to one interrupted by a power
 * cut. `onWait` is called once with the reason before the wait, and returns a cleanup function.
 */
export async function openStorageWhenSpaceIsFree(
  options: StorageOptions & {
    readonly clock: Pick<Clock, 'after'>;
    readonly signal: AbortSignal;
    readonly onWait: (reason: string) => Promise<() => Promise<void>>;
  },
): Promise<Storage> {
  const { directory, logger, clock, signal, onWait } = options;
  let onOver: (() => Promise<void>) | undefined;
  try {
    for (;;) {
      try {
        const storage = await openStorage(options);
        const endReserve = keepReserve(directory, storageLimits.reserveBytes);
        return { ...storage, close: () => endReserve().then(() => storage.close()) };
      } catch (error) {
        if (!isOutOfSpace(error)) throw error;
        const full = diskFull(`opening ${directory}`, causeOf(error));
        if (signal.aborted) throw full;
        if (onOver === undefined) {
          onOver = await onWait(full.message);
          logger?.({ directory, error: messageOf(causeOf(error)) }, waiting);
        }
        await sleep(limits.diskLookMs, { clock });
        if (signal.aborted) throw full;
      }
    }
  } finally {
    await onOver?.();
  }
}

const waiting = 'the disk is full: this peer will start as soon as there is free space';

/**
 * Opens the data directory of a peer, creating it and its parents (for the owner only) if necessary. Throws
 * `DIRECTORY_LOCKED`, `FORMAT_TOO_NEW`, `FORMAT_TOO_OLD`, `LOG_CORRUPT`, `CONFIG_INVALID` or `DISK_FAILED`.
 */
export async function openStorage(options: StorageOptions): Promise<Storage> {
  const { directory, peerId, logger, isMigration = false } = options;
  await onDisk(`creating ${directory}`, () => nodeDisk.makeDirectory(directory));
  if (!isMigration) await refuseOlderDirectory(directory);
  const lock = await withReserve(directory, () => lockDirectory(directory));
  const opened: { close(): Promise<void> }[] = [{ close: () => lock.release() }];
  const close = async (): Promise<void> => {
    for (let part = opened.pop(); part !== undefined; part = opened.pop()) await part.close();
  };
  try {
    const logging = logger === undefined ? {} : { logger };
    const release = (): boolean => releaseReserve(directory);
    const disk = new Meter(nodeDisk, release);
    const state = await withReserve(directory, () =>
      openStateStore({ directory: join(directory, 'state'), disk, levelAt: levelEvenIfFull, ...logging }),
    );
    opened.push(state);
    const loaded = await state.load();
    if (!isMigration && loaded.snapshot !== undefined) refuseOlderState(directory, levelIn(loaded.rows));
    const log = await withReserve(directory, () =>
      openSegmentLog({
        directory,
        disk: nodeDisk,
        peerId,
        random: (bytes) => crypto.getRandomValues(new Uint8Array(bytes)),
        tailBytes: limits.logTailBytesMax,
        clock: systemClock,
        state: loaded,
        floor: isMigration ? undefined : oldestLevel,
        releaseReserve: release,
        ...logging,
      }),
    );
    opened.push(log);
    if (loaded.snapshot === undefined) refuseOlderLog(directory, { ...log.restored, baseIndex: log.base });
    const seenRuns = await openSeenRuns({ directory, disk: nodeDisk, ...logging });
    opened.push(seenRuns);
    const savedPlaces = await openSavedPlaces({ directory, disk: nodeDisk, ...logging });
    opened.push(savedPlaces);
    const mismatchFlag = await openMismatchFlag({ directory: join(directory, 'state'), disk: nodeDisk });
    opened.push(mismatchFlag);
    return { log, seenRuns, savedPlaces, mismatchFlag, state, codec: createCommandCodec(), close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Opens the storage for `work`, and closes it afterwards. */
export async function withStorage<Result>(
  options: Parameters<typeof openStorage>[0],
  work: (storage: Storage) => Promise<Result>,
): Promise<Result> {
  const storage = await openStorage(options);
  try {
    return await work(storage);
  } finally {
    await storage.close();
  }
}
