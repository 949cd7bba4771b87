// One state on disk: rows in a LevelDB, and a record that describes them.
// Owns: the format of rows and of that record, and the meaning of LevelDB's errors. Does not own: which state
// is in use (StateLayout), the contents of a flush.
// B1. A write is one atomic, synced LevelDB batch of its rows and the record. It is never unsynced: LevelDB
//     closes a log file without syncing it when it starts the next, so an unsynced batch could be lost while
//     a later one survives.
// B2. After a write the batch is durable, because LevelDB syncs its log, and so is the name of that log,
//     because the directory is synced after each write (LevelDB does not do so for a new log). LevelDB itself
//     syncs tables, then the directory, then the manifest that names them. It writes CURRENT to a temporary
//     file, syncs and renames it; the directory is synced after each open. It unlinks the old manifest only
//     after that rename, which relies on a file system that orders changes to one directory, as ext4, xfs and
//     btrfs do.
// B3. Every value starts with a checksum of its key and content: LevelDB does not verify blocks on read, and
//     silently skips a damaged record of its log.
// B4. Medium-sized values are deflated: LevelDB writes each several times, and its log uncompressed. Larger
//     ones are not, because that would block the event loop.
// B5. The record contains the hash of the rows (state-hash.ts), so a missing row is not mistaken for a
//     deleted one. The rows and record of one batch can vanish together, which leaves a complete older state.

import type { Snapshot as LevelSnapshot } from 'classic-level';
import { Level } from 'level';
import { crc32, deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Snapshot } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import { firstLevel, formatAt, supportedLevel } from '../../model/level.ts';
import { decodeRow } from '../state/row-codec.ts';
import { levelKey, type RowKey } from '../state/row.ts';
import { addDigests, hashOf, rowDigest } from '../state/state-hash.ts';
import type { Disk } from './disk.ts';
import { formatTooNew, stateTooOld } from './faults.ts';
import type { EncodedRow } from './snapshot-chunk.ts';
import { onState, StateDamaged } from './state-faults.ts';

/**
 * The format of a state at level 1. Each level adds one, so that a build refuses rows that it does not
 * understand (src/model/level.ts, L4).
 */
const firstFormat = 4;
const newestFormat = formatAt(firstFormat, supportedLevel);
/** Sorts before every row: their keys begin with the name of a table. */
const recordKey = '!meta';
const checksumBytes = 4;
/** The prefix of a deflated text; no plain text starts with it. */
const deflatedMark = Buffer.of(1);
/** The range of sizes that are deflated. */
const deflateBytesMin = 2 * 1024;
const deflateBytesMax = 64 * 1024;
/** Fast, with little memory to initialise: each text is small and compressed on its own. */
const deflation = { level: 1, windowBits: 14, memLevel: 6 } as const;
/** Rows read or encoded without yielding: one or two milliseconds. */
const rowsAtOnce = 256;
/**
 * A long write continues in smaller portions, because a request waits for one portion in each of its turns of
 * the event loop. This lasts at most `forMs`, so that the write still finishes in time when turns are long.
 */
const smallPortions = { rowsAtOnce: 32, forMs: 2_000 };
/** Limit on the bytes read without yielding. */
const bytesAtOnce = 256 * 1024;
/** A larger value counts as several rows. */
const bytesARow = bytesAtOnce / rowsAtOnce;
/** A deflated value counts as so many rows. */
const rowsADeflation = 16;

/** Metadata of the rows. */
export interface StateRecord {
  /** While the state is staged: the snapshot that the rows will add up to. */
  readonly snapshot: Snapshot;
  /** The progress of a transfer from another peer; absent once a flush has changed the rows. */
  readonly staged: { readonly chunks: number; readonly finished: boolean } | undefined;
}

/** The rows at one moment. */
export interface StateView {
  close(): Promise<void>;
}

/** The part of LevelDB that a state uses. Tests substitute a model on a simulated disk. */
export interface LevelDatabase {
  open(): Promise<void>;
  close(): Promise<void>;
  get(key: string, options: { readonly snapshot?: LevelSnapshot }): Promise<Buffer | undefined>;
  batch(): LevelBatch;
  iterator(options: LevelRange): LevelIterator;
  snapshot(): LevelSnapshot;
}

export interface LevelBatch {
  put(key: string, value: Buffer): unknown;
  del(key: string): unknown;
  /** All or nothing. */
  write(options: { readonly sync: true }): Promise<void>;
}

interface LevelRange {
  readonly gt?: string;
  readonly gte?: string;
  readonly snapshot?: LevelSnapshot;
  readonly highWaterMarkBytes: number;
}

export interface LevelIterator {
  /** The next rows, up to `size`; none at the end. */
  nextv(size: number): Promise<[key: string, value: Buffer][]>;
  close(): Promise<void>;
}

/** The database at a path, not open yet. */
export type LevelAt = (path: string) => LevelDatabase;

export const levelOnDisk: LevelAt = (path) => new Level<string, Buffer>(path, { valueEncoding: 'buffer' });

export class StateDatabase {
  readonly path: string;
  readonly #level: LevelDatabase;
  readonly #disk: Disk;
  /** The format of the stored state. */
  #format = firstFormat;

  private constructor(path: string, level: LevelDatabase, disk: Disk) {
    this.path = path;
    this.#level = level;
    this.#disk = disk;
  }

  /** Creates the state if there is none. Throws `StateDamaged`, `DISK_FULL` or `DISK_FAILED`. */
  static async open(place: {
    readonly path: string;
    readonly disk: Disk;
    readonly levelAt: LevelAt;
  }): Promise<StateDatabase> {
    const level = place.levelAt(place.path);
    const database = new StateDatabase(place.path, level, place.disk);
    try {
      await database.reopen();
    } catch (error) {
      await level.close();
      throw error;
    }
    return database;
  }

  /** Opens or reopens the database: after a write failed for lack of space, LevelDB accepts no others. */
  async reopen(): Promise<void> {
    await onState(`opening ${this.path}`, async () => {
      await this.#level.close();
      await this.#disk.makeDirectory(this.path); // and its name is durable
      const names = await this.#disk.list(this.path);
      if (!names.includes('CURRENT') && names.some((name) => /\.(ldb|log)$/.test(name))) {
        throw new StateDamaged(
          `${this.path} has lost its file CURRENT: LevelDB would ignore the other files and start empty`,
        );
      }
      await this.#level.open();
      await this.#disk.syncDirectory(this.path); // B2
    });
  }

  /** Undefined when nothing was ever written. Throws `StateDamaged`, `FORMAT_TOO_NEW` or `FORMAT_TOO_OLD`. */
  async record(view?: StateView): Promise<StateRecord | undefined> {
    const value = await onState(`reading ${this.path}`, () => this.#level.get(recordKey, under(view)));
    if (value === undefined) return undefined;
    const record = JSON.parse(unseal(this.path, recordKey, value).toString()) as StateRecord & {
      readonly format: number;
    };
    if (record.format > newestFormat) throw formatTooNew(this.path, record.format, newestFormat);
    if (record.format < firstFormat) throw stateTooOld(this.path, record.format, firstFormat);
    this.#format = record.format;
    return { snapshot: whole(record.snapshot), staged: record.staged };
  }

  /** The active level of the state, once its record has been read. */
  get activeLevel(): number {
    return this.#format - firstFormat + firstLevel;
  }

  /**
   * B1. A row whose text is undefined is deleted. `record` is called after the rows are consumed. Rows are
   *     encoded in portions, to avoid blocking the event loop. Throws `DISK_FULL`, `DISK_FAILED` or
   *     `StateDamaged`.
   */
  async write(
    rows: Iterable<readonly [key: RowKey, text: string | Uint8Array | undefined]>,
    record: () => StateRecord,
  ): Promise<void> {
    await onState(`writing ${this.path}`, async () => {
      const batch = this.#level.batch();
      const hurryMs = performance.now() + smallPortions.forMs;
      let rowsLeft = rowsAtOnce;
      for (const [key, text] of rows) {
        if (key === levelKey && text !== undefined) this.#format = formatOf(text);
        const value = text === undefined ? undefined : seal(key, text);
        if (value === undefined) batch.del(key);
        else batch.put(key, value);
        rowsLeft -= costOf(value);
        if (rowsLeft > 0) continue;
        await turn();
        rowsLeft = performance.now() < hurryMs ? smallPortions.rowsAtOnce : rowsAtOnce;
      }
      batch.put(recordKey, seal(recordKey, JSON.stringify({ format: this.#format, ...record() })));
      await batch.write({ sync: true });
      await this.#disk.syncDirectory(this.path); // B2
    });
  }

  /**
   * The rows from `from` on, in batches, in the byte order of their keys. Throws `StateDamaged` at a damaged
   * row.
   */
  async *rows(
    options: { readonly from?: RowKey | undefined; readonly view?: StateView } = {},
  ): AsyncGenerator<EncodedRow[]> {
    const range = options.from === undefined ? { gt: recordKey } : { gte: options.from };
    const iterator = this.#level.iterator({
      ...range,
      ...under(options.view),
      highWaterMarkBytes: bytesAtOnce,
    });
    const read = (): ReturnType<LevelIterator['nextv']> => {
      const found = onState(`reading ${this.path}`, () => iterator.nextv(rowsAtOnce));
      found.catch(() => undefined); // The caller may stop before it needs these rows.
      return found;
    };
    try {
      for (let next = read(); ;) {
        const found = await next;
        if (found.length === 0) return;
        next = read(); // LevelDB's thread reads on while this one decodes.
        let some: EncodedRow[] = [];
        let bytes = 0;
        for (const [key, value] of found) {
          const text = unseal(this.path, key, value);
          some.push({ key: key as RowKey, text });
          bytes += text.length;
          if (bytes < bytesAtOnce) continue; // a value may inflate tenfold
          yield some;
          some = [];
          bytes = 0;
          await turn();
        }
        if (some.length > 0) yield some;
      }
    } finally {
      await iterator.close();
    }
  }

  view(): StateView {
    return this.#level.snapshot();
  }

  /** Aborts reads, and waits for writes. */
  close(): Promise<void> {
    return onState(`closing ${this.path}`, () => this.#level.close());
  }
}

/** The digests of the stored rows, so that a change needs no disk read. */
export class RowDigests {
  readonly #digests = new Map<RowKey, bigint>();
  #sum = 0n;

  get hash(): string {
    return hashOf(this.#sum);
  }

  /** The row at `key` has this text now, or is gone. */
  set(key: RowKey, text: string | undefined): void {
    const before = this.#digests.get(key) ?? 0n;
    const after = text === undefined ? 0n : rowDigest(key, text);
    this.#sum = addDigests(this.#sum, after - before);
    if (text === undefined) this.#digests.delete(key);
    else this.#digests.set(key, after);
  }
}

/** `text`: of the row that holds the active level. */
function formatOf(text: string | Uint8Array): number {
  const row = decodeRow(typeof text === 'string' ? text : Buffer.from(text).toString());
  assert(row.kind === 'Level', 'the row of the level holds one');
  return formatAt(firstFormat, row.level);
}

/** Restores the undefined properties that JSON omits, so that a snapshot reads as it was written. */
function whole(snapshot: Snapshot): Snapshot {
  const { configuration } = snapshot;
  const learners = configuration.learners.map((learner) => ({ ...learner, replaces: learner.replaces }));
  return { ...snapshot, configuration: { ...configuration, learners } };
}

/** Yields to the event loop. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const under = (view: StateView | undefined): { snapshot?: LevelSnapshot } =>
  view === undefined ? {} : { snapshot: view as LevelSnapshot };

function seal(key: string, text: string | Uint8Array): Buffer {
  const content = deflated(text) ?? text;
  const size = typeof content === 'string' ? Buffer.byteLength(content) : content.length;
  const value = Buffer.allocUnsafe(checksumBytes + size);
  if (typeof content === 'string') value.write(content, checksumBytes);
  else value.set(content, checksumBytes);
  value.writeUInt32LE(crc32(value.subarray(checksumBytes), crc32(key)), 0);
  return value;
}

function unseal(path: string, key: string, value: Buffer): Buffer {
  const content = value.subarray(checksumBytes);
  if (value.length < checksumBytes || value.readUInt32LE(0) !== crc32(content, crc32(key))) {
    throw new StateDamaged(
      `${path} is damaged: the row at ${JSON.stringify(key)} does not match its checksum`,
    );
  }
  return isDeflated(value) ? inflateRawSync(content.subarray(deflatedMark.length)) : content;
}

/** B4. Undefined when that is not done, or does not help. */
function deflated(text: string | Uint8Array): Buffer | undefined {
  const size = typeof text === 'string' ? Buffer.byteLength(text) : text.length;
  if (size < deflateBytesMin || size > deflateBytesMax) return undefined;
  const content = Buffer.concat([deflatedMark, deflateRawSync(text, deflation)]);
  return content.length < size ? content : undefined;
}

/** The cost of encoding a value, in rows of usual size. */
const costOf = (value: Buffer | undefined): number =>
  value === undefined
    ? 1
    : Math.max(isDeflated(value) ? rowsADeflation : 1, Math.ceil(value.length / bytesARow));

const isDeflated = (value: Buffer): boolean => value[checksumBytes] === deflatedMark[0];
