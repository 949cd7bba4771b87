// The durable log: LogStore on append-only files. Combines superblock, base, recovery, writer and reader.
// L1. Everything that an open log returns is durable.
// L2. A start rewrites the newest batch into a new segment before it trusts it. After a failed sync, cached
//     data is indistinguishable from durable data (ATC'20) until it is written and synced again. Older
//     batches need no copy, because each was synced before the next one was written.
// L3. Segments whose batches all have such a copy are removed, so that restarts do not accumulate files.
// L4. A loss of entries is recorded durably in the superblock before the remaining log is used.
// L5. A log that does not match the state is reset, to start after the state or with only genesis
//     (log-state-match.ts). That counts as a loss, unless a snapshot was being installed (R10).
// L6. A log that still has its first entries, of levels below the `floor`, is cut at the state. So no peer applies them again
//     under other rules: one that lacks them gets a snapshot.

import { join } from 'node:path';
import type { HardState, PeerId, Term } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { firstLevel } from '../../model/level.ts';
import type { LogStore, RestoredLog } from '../peer/ports.ts';
import { BaseFile, isBase } from './base-file.ts';
import type { Disk } from './disk.ts';
import { identityLost, onDisk } from './faults.ts';
import { type LogChange, LogFiles } from './log-files.ts';
import { type OnLoss, recoverIntact, type IntactLog } from './log-repair.ts';
import { matchLogToState, type StatePosition } from './log-state-match.ts';
import { Meter } from './meter.ts';
import { OpenLog } from './open-log.ts';
import { firstRecord } from './recovery.ts';
import { SegmentWriter } from './segment-writer.ts';
import { findSegments, type PlacedBatch } from './segment.ts';
import { SpaceWatch } from './space-watch.ts';
import { Superblock } from './superblock.ts';

export interface SegmentLogOptions {
  /** The existing data directory. It contains the superblock, and everything else in `log/`. */
  readonly directory: string;
  readonly disk: Disk;
  readonly peerId: PeerId;
  /** Cryptographically random bytes, for the store id of a new disk. */
  readonly random: (bytes: number) => Uint8Array;
  /** Bytes of the newest entries that a start reads into memory. */
  readonly tailBytes: number;
  /** Times syncs, and schedules checks of the free space. */
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
  /** The state that the log must match; undefined if there is none to compare with. */
  readonly state?: StatePosition | undefined;
  /** The lowest feature level whose entries can be applied (L6). By default, no entries are cut. */
  readonly floor?: number | undefined;
  /** Frees a piece of the reserve, or returns false. By default, there is none. */
  readonly releaseReserve?: () => boolean;
  /** Logs lost entries. */
  readonly logger?: Log;
  /** Default {@link limits.segmentBytesMax}. */
  readonly segmentBytesMax?: number;
}

/**
 * Opens or creates the log of a data directory. Throws `LOG_CORRUPT` (even the disk's identity is
 * unreadable), `FORMAT_TOO_NEW`, `CONFIG_INVALID` (the directory of another peer) or `DISK_FAILED`.
 */
export async function openSegmentLog(options: SegmentLogOptions): Promise<LogStore> {
  const { peerId, random, clock, floor, logger, releaseReserve = () => false } = options;
  const disk = new Meter(options.disk, releaseReserve);
  const directory = join(options.directory, 'log');
  const names = await onDisk(`opening ${directory}`, async () => {
    await disk.makeDirectory(directory);
    return disk.list(directory);
  });
  const hasLog = findSegments(directory, names).length > 0 || names.some(isBase);
  const superblock = await Superblock.open({
    disk,
    directory: options.directory,
    peerId,
    hasLog,
    random,
    floor,
  });
  const baseFile = await BaseFile.open({ disk, directory, names });
  const record = baseFile.record ?? firstRecord(superblock.identity.storeId);
  const onLoss: OnLoss = async (fields) => {
    await superblock.setImpaired(true); // L4
    logger?.(fields, 'this disk lost entries: waiting for the leader to repair the log');
  };
  const intact = await recoverIntact({ disk, directory, record, onLoss });
  const { index, last, segments } = intact.recovered;
  if (superblock.identity.clusterId !== undefined && index.lastIndex === 0 && index.genesis === undefined) {
    throw identityLost(directory, 'no part of the log is readable, not even the genesis record');
  }
  const segmentBytesMax = options.segmentBytesMax ?? limits.segmentBytesMax;
  const writer = new SegmentWriter({
    disk,
    directory,
    clock,
    segmentBytesMax,
    lastSequence: intact.lastSequence,
    number: last?.header.number ?? record.start.number,
    previous: last?.header.previous ?? record.start.previous,
  });
  const hardState = last?.header.hardState ?? record.hardState;
  const { start } = record;
  const files = new LogFiles({ disk, directory, baseFile, segments, index, writer, start, hardState });
  await settle({ files, intact, state: options.state, onLoss });
  const applied = options.state?.snapshot?.index;
  const hasOlderHead = index.base.index === 0 && (index.genesis?.level ?? firstLevel) < (floor ?? firstLevel);
  if (hasOlderHead && applied !== undefined) await files.cutAt(applied); // L6
  const restored: RestoredLog = {
    hardState: files.hardState,
    base: index.base,
    lastIndex: index.lastIndex,
    termRuns: index.termRuns,
    tail: await files.reader.readTail(options.tailBytes),
    genesis: index.genesis,
    configurations: index.configurations,
    impaired: superblock.impaired,
  };
  const space = new SpaceWatch({ disk, directory, clock, releaseReserve });
  disk.waitForSpace = () => space.waitForSpace();
  return new OpenLog({ restored, superblock, files, meter: disk, space });
}

/** Makes the recovered log durable, and removes files that no longer belong to it. */
async function settle(options: {
  readonly files: LogFiles;
  readonly intact: IntactLog;
  readonly state: StatePosition | undefined;
  readonly onLoss: OnLoss;
}): Promise<void> {
  const { files, intact, state } = options;
  const { index, last, segments } = intact.recovered;
  await files.rewriteBase();
  const start = matchLogToState(index, state);
  if (start !== undefined) {
    const { base, entries, isLoss } = start;
    const applied = state?.snapshot?.index ?? 0;
    if (isLoss) await options.onLoss({ lastIndex: index.lastIndex, applied });
    const hardState = notBelow(files.hardState, entries.at(-1)?.term ?? base.term);
    await files.beginAgain(base, { hardState, truncateFrom: undefined, entries }, { isLoss }); // L5
  } else if (last !== undefined) {
    await files.append(copyOf(last)); // L2
    await files.remove(segments.dropCopied(last.header.number)); // L3
  }
  await files.remove(intact.spare);
}

/** Its entries are already in the log, so the copy truncates and replaces them. */
function copyOf({ header, entries }: PlacedBatch): LogChange {
  return { hardState: header.hardState, truncateFrom: header.truncateFrom ?? entries[0]?.index, entries };
}

/** The term is never below that of the entries (R4). */
function notBelow(hardState: HardState, term: Term): HardState {
  return hardState.term >= term ? hardState : { term, vote: undefined };
}
