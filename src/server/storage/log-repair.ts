// Repairs a damaged log at start: keeps the intact prefix, in files that read without an error.
// N1. The loss is recorded durably first. After that the repair may be interrupted at any step: the next
//     start finds the damage again, and keeps at most the entries that this one would have kept.
// N2. A separate batch preserves the highest term found in any header. The votes of that term are unknown,
//     but the peer never votes in an older one. Headers of damaged batches count, because they have their own
//     checksums.
// N3. Damaged bytes are never overwritten, so that operators can examine them.

import type { HardState } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import type { BaseRecord } from './base-file.ts';
import { BatchEncoder, intactHeaders } from './batch.ts';
import { type Disk, readWhole } from './disk.ts';
import { onDisk } from './faults.ts';
import { type Recovered, recoverLog } from './recovery.ts';
import { asideOf, findSegments, lastSequence, nameSegment, type Segment } from './segment.ts';

/** Makes the loss of entries durable, before the repair changes any file (N1). */
export type OnLoss = (fields: object) => Promise<void>;

export interface IntactLog {
  /** Without damage. */
  readonly recovered: Recovered;
  /** Segments to remove: they lie before the base, or hold no batch. */
  readonly spare: readonly Segment[];
  /** The highest sequence that was ever given to a segment. */
  readonly lastSequence: number;
}

/** Reads the log, and repairs it until it reads without an error. Throws `DISK_FAILED`. */
export async function recoverIntact(options: {
  readonly disk: Disk;
  /** Of the segments. */
  readonly directory: string;
  readonly record: BaseRecord;
  readonly onLoss: OnLoss;
}): Promise<IntactLog> {
  const { disk, directory, record } = options;
  const first = record.start.sequence;
  for (;;) {
    const names = await onDisk(`reading ${directory}`, () => disk.list(directory));
    const all = findSegments(directory, names);
    const segments = all.filter(({ sequence }) => sequence >= first);
    const recovered = await recoverLog({ disk, segments, record });
    const last = Math.max(first - 1, lastSequence(names));
    const { damage } = recovered;
    if (damage === undefined) {
      const before = all.filter(({ sequence }) => sequence < first);
      return { recovered, spare: [...before, ...recovered.blank], lastSequence: last };
    }
    await options.onLoss({ file: damage.segment.path, offset: damage.offset, why: damage.why }); // N1
    await repairLog({ disk, directory, record, recovered, sequence: last + 1 });
  }
}

/**
 * Copies the intact prefix of the damaged segment into a new one, and sets the damaged one and all later ones
 * aside. Throws `DISK_FAILED`.
 */
async function repairLog(options: {
  readonly disk: Disk;
  /** Of the segments. */
  readonly directory: string;
  readonly record: BaseRecord;
  readonly recovered: Recovered;
  /** Of the new segment. */
  readonly sequence: number;
}): Promise<void> {
  const { disk, directory, record, recovered } = options;
  const { damage, last } = recovered;
  assert(damage !== undefined, 'only a damaged log is repaired');
  await onDisk(`setting ${damage.segment.path} aside`, async () => {
    const { bytes } = new BatchEncoder().encode({
      number: last === undefined ? record.start.number : last.header.number + 1,
      previous: last === undefined ? record.start.previous : last.header.checksum,
      hardState: await highestHardState(disk, record, recovered), // N2
      truncateFrom: undefined,
      entries: [],
    });
    const intact = (await contentOf(disk, damage.segment)).subarray(0, damage.offset);
    const file = await disk.openToWrite(nameSegment(directory, options.sequence, 0).path);
    try {
      await file.write(Buffer.concat([intact, bytes]), 0);
      await file.datasync();
    } finally {
      await file.close();
    }
    await disk.syncDirectory(directory);
    // Last one first, so that the chain breaks at the same place if this is interrupted.
    for (const segment of damage.lost.toReversed()) {
      await disk.rename(segment.path, asideOf(segment));
      await disk.syncDirectory(directory);
    }
  });
}

async function highestHardState(disk: Disk, record: BaseRecord, recovered: Recovered): Promise<HardState> {
  const { damage, last } = recovered;
  let highest = last === undefined ? record.hardState : later(record.hardState, last.header.hardState);
  for (const segment of damage?.lost ?? []) {
    const from = segment === damage?.segment ? damage.offset : 0;
    for (const { hardState } of intactHeaders(await contentOf(disk, segment), from)) {
      highest = later(highest, hardState);
    }
  }
  return highest;
}

async function contentOf(disk: Disk, { path }: Segment): Promise<Buffer> {
  return (await readWhole(disk, path)) ?? Buffer.alloc(0);
}

/** The one with the higher term or, within a term, the one with a vote: there is at most one vote. */
function later(a: HardState, b: HardState): HardState {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return a.vote === undefined ? b : a;
}
