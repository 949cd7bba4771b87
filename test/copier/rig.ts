// An owner and its holders in one process, connected by pipes, with rsync as the judge of their copies.

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Duplex } from 'node:stream';
import { onTestFinished, vi } from 'vitest';
import { traitsOf } from '../../agent/file-systems/traits.ts';
import { Copies, type ReceiveHooks } from '../../agent/volumes/copier/copies.ts';
import { buildEntryOffer, sendEntry } from '../../agent/volumes/copier/entry-sender.ts';
import { decodeEntry, encodeEntry, pathFrom } from '../../agent/volumes/copier/entry.ts';
import { FrameBuffer, readFrames } from '../../agent/volumes/copier/frames.ts';
import type { Holder } from '../../agent/volumes/copier/holder-link.ts';
import { recordedIndexIn } from '../../agent/volumes/copier/ledger.ts';
import { removeAll } from '../../agent/volumes/copier/removal.ts';
import { type Push, type Pushed, Sender, type SentVolume } from '../../agent/volumes/copier/sender.ts';
import { Tree } from '../../agent/volumes/copier/tree.ts';
import type { Pause, Writers } from '../../agent/volumes/copier/writers.ts';
import { entriesIn } from '../../agent/volumes/directories.ts';
import { keptIn, type KeptRecord } from '../../agent/volumes/layout.ts';
import { isDependent } from '../../agent/volumes/thin.ts';
import { present } from '../../src/lib/assert.ts';

export const isRoot = process.getuid?.() === 0;

export const hasTools = (...tools: string[]): boolean =>
  tools.every((tool) => spawnSync('sh', ['-c', 'command -v "$0"', tool]).status === 0);

export const canCompare = hasTools('rsync', 'getfattr', 'setfacl');

/** What rsync would change to make `copy` equal to `original`, and what it overlooks: microseconds, and surplus hard links. */
export function differences(original: string, copy: string): string[] {
  const flags = ['-aHAX', '--numeric-ids', '--dry-run', '--checksum', '--delete', '--itemize-changes'];
  // Only XFS lists an ACL a second time, and a pool mixes file systems.
  const filters = ['--filter=-x system.*', '--filter=-x trusted.SGI_ACL_*'];
  for (const directory of [original, copy]) refreshHardLinks(directory);
  const output = execFileSync('rsync', [...flags, ...filters, `${original}/`, `${copy}/`], {
    encoding: 'utf8',
  });
  const expected = new Set(detailsOf(original));
  const unexpected = detailsOf(copy).filter((details) => !expected.has(details));
  return [...output.split('\n').filter((line) => line !== ''), ...unexpected];
}

/** A pool caches the attributes of each name of a file separately. */
function refreshHardLinks(directory: string): void {
  if (traitsOf(directory).branches === undefined) return;
  execFileSync('find', [
    directory,
    '-type',
    'f',
    '-exec',
    'stat',
    '--cached=never',
    '--format=%s%Y%h',
    '{}',
    '+',
  ]);
}

const detailsOf = (root: string): string[] =>
  [root, ...entriesBelow(root)].map((path) => {
    const stats = fs.lstatSync(bytes(path), { bigint: true });
    return `${path.slice(root.length)}: ${stats.mtimeNs / 1_000n} µs, ${stats.isFile() ? stats.nlink : 1} names`;
  });

/** Paths have one character for each byte. */
export const bytes = (path: string): Buffer => Buffer.from(path, 'latin1');

export function entriesBelow(directory: string): string[] {
  return fs
    .readdirSync(bytes(directory), 'latin1')
    .toSorted()
    .map((name) => `${directory}/${name}`)
    .flatMap((entry) =>
      fs.lstatSync(bytes(entry)).isDirectory() ? [entry].concat(entriesBelow(entry)) : entry,
    );
}

export function duplicate(from: string, to: string): string {
  refreshHardLinks(from);
  execFileSync('cp', ['-a', from, to]);
  return to;
}

/** Plays the services of a group. */
class FakeWriters implements Writers {
  mapped = new Set<bigint>();
  isPaused = false;
  pauses = 0;
  isWhole = true;
  /** What each pause reports as its length. */
  milliseconds = 1;
  /** Called before each pass that is not in a pause. */
  whileRunning: () => void = () => {};
  onPause: () => void = () => {};
  onResume: () => void = () => {};

  mappedInodes(): Promise<ReadonlySet<bigint>> {
    if (!this.isPaused) this.whileRunning();
    return Promise.resolve(new Set(this.mapped));
  }

  openInodes(): Promise<ReadonlySet<bigint>> {
    return Promise.resolve(new Set(this.mapped));
  }

  pause(): Promise<Pause> {
    this.isPaused = true;
    this.pauses++;
    this.onPause();
    return Promise.resolve({
      resume: () => {
        this.isPaused = false;
        this.onResume();
        return Promise.resolve({ isWhole: this.isWhole, milliseconds: this.milliseconds });
      },
    });
  }
}

/** `tap` sees each chunk from the first to the second, and may change it. */
function pipePair(tap: (chunk: Buffer) => Buffer | undefined): [Duplex, Duplex] {
  const waiting: ((() => void) | undefined)[] = [];
  const end = (side: number): Duplex =>
    new Duplex({
      read: () => {
        const resume = waiting[side];
        waiting[side] = undefined;
        resume?.();
      },
      write: (written: Buffer, _, done) => {
        const chunk = Buffer.from(written); // As a socket does.
        const passed = side === 0 ? tap(chunk) : chunk;
        if (passed === undefined) done(new Error('the network is cut'));
        else if (ends[1 - side]?.push(passed) === true) done();
        else waiting[1 - side] = done;
      },
      destroy: (error, done) => {
        ends[1 - side]?.push(null);
        done(error);
      },
    });
  const ends: [Duplex, Duplex] = [end(0), end(1)];
  return ends;
}

const openCopies = (directory: string, reserveBytes: number): Promise<Copies> =>
  Copies.open({ directory, keptDirectory: `${directory}.kept`, reserveBytes });

export class TestHolder implements Holder {
  readonly node: string;
  readonly directory: string;
  copies: Copies;
  tap: (chunk: Buffer) => Buffer | undefined = (chunk) => chunk;
  admit: () => void = () => {};
  host: ReceiveHooks = {};
  /** The files of the volume, once this is its node. */
  live: string | undefined;
  /** Settles when its side of the last transfer has ended. */
  received: Promise<unknown> = Promise.resolve();

  constructor(node: string, directory: string, copies: Copies) {
    this.node = node;
    this.directory = directory;
    this.copies = copies;
  }

  connect(): Promise<Duplex> {
    const [ours, theirs] = pipePair((chunk) => this.tap(chunk));
    this.received = this.receive(theirs);
    return Promise.resolve(ours);
  }

  /** Never rejects. */
  receive(stream: Duplex): Promise<unknown> {
    const host: ReceiveHooks = {
      ...this.host,
      onEntry: (offer, channel) => this.copies.receiveEntry(offer, channel, { live: this.live }),
    };
    return this.copies.receive(stream, () => this.admit(), host).catch(() => {});
  }

  /** As after kill -9. */
  async restart(reserveBytes = 0): Promise<void> {
    this.copies = await openCopies(this.directory, reserveBytes);
  }

  /** Its kept data, oldest first. */
  kept(): (KeptRecord & { readonly home: string; readonly data: string })[] {
    return entriesIn(`${this.directory}.kept`)
      .map((id) => {
        const home = join(`${this.directory}.kept`, id);
        const record = JSON.parse(fs.readFileSync(join(home, 'kept.json'), 'utf8')) as KeptRecord;
        return Object.assign(record, { home, data: join(home, 'data') });
      })
      .toSorted((a, b) => a.time.localeCompare(b.time));
  }

  /** Restores thin kept data into `to`, and describes its damage. */
  async restore(
    { uid, home }: { uid: string; home: string },
    to: string,
    live?: string,
  ): Promise<string | undefined> {
    const volume = live === undefined ? undefined : { data: live, sent: undefined };
    return (await this.copies.stageThin({ uid, entry: home, to, mayRevert: false }, volume, {})).damage;
  }

  /** Sends its oldest kept data. False if `to` cannot take it yet. */
  async sendKept(to: Pick<TestHolder, 'connect' | 'received'>): Promise<boolean> {
    const entry = present(keptIn(`${this.directory}.kept`).at(-1), 'it has kept data');
    const source = { uid: entry.uid, entry: dirname(entry.path) };
    const sent = sendEntry(await to.connect(), await buildEntryOffer(entry), {
      read: (use) => this.copies.readEntry(source, {}, use),
      bytesPerSecond: Infinity,
    });
    await Promise.allSettled([sent, to.received]);
    return sent;
  }

  /** The ids of the kept data that needs its copy or its volume. */
  dependents(): string[] {
    return keptIn(`${this.directory}.kept`).flatMap((entry) => (isDependent(entry) ? entry.id : []));
  }

  dataOf({ uid }: SentVolume): string {
    return join(this.directory, uid, 'data');
  }

  numbers(): number[] {
    return this.copies.list().map(({ generation }) => generation.number);
  }
}

export class Rig {
  readonly root: string;
  readonly writers = new FakeWriters();
  sender: Sender;
  #names = 0;

  readonly #senders: Sender[] = [];
  readonly #isTracked: boolean;

  /** `isTracked`: even the smallest volume. */
  constructor(parent = tmpdir(), { isTracked = false } = {}) {
    this.#isTracked = isTracked;
    this.root = fs.mkdtempSync(join(parent, 'orion-copier-'));
    this.sender = this.newSender();
  }

  newSender(reserveBytes = 0): Sender {
    const sender = new Sender({
      directory: join(this.root, 'sending'),
      reserveBytes,
      trackedEntriesMin: this.#isTracked ? 0 : undefined,
    });
    this.#senders.push(sender);
    return sender;
  }

  /** A path that does not exist yet. */
  place(): string {
    return join(this.root, `place-${this.#names++}`);
  }

  volume(name: string, files: Readonly<Record<string, string | Buffer>> = {}): SentVolume {
    const data = this.place();
    fs.mkdirSync(data);
    for (const [path, content] of Object.entries(files)) {
      fs.mkdirSync(join(data, path, '..'), { recursive: true });
      fs.writeFileSync(join(data, path), content);
    }
    return { name, uid: `${name}-uid`, epoch: 1, data, exclude: [] };
  }

  async holder(node = 'holder', directory = this.place()): Promise<TestHolder> {
    return new TestHolder(node, directory, await openCopies(directory, 0));
  }

  async push(
    volumes: readonly SentVolume[],
    holders: readonly TestHolder[],
    more: Partial<Push> = {},
  ): Promise<Pushed> {
    const defaults = { writers: this.writers, pauseMs: 600_000, bytesPerSecond: Infinity };
    try {
      return await this.sender.push({ volumes, holders, ...defaults, ...more });
    } finally {
      for (const holder of holders) await holder.received;
    }
  }

  remove(): Promise<void> {
    for (const sender of this.#senders) sender.close();
    return removeAll(this.root);
  }
}

/** Has the holders keep the generation for the rollout with this number. */
export function keeping(number: number, count = 100, edits?: string[]): Pick<Push, 'keepOf'> {
  const time = new Date(number * 1_000).toISOString();
  return { keepOf: () => ({ rollout: time, since: time, time, count, edits }) };
}

export function overwrite(path: fs.PathLike, position: number, content: string | Buffer): void {
  const file = fs.openSync(path, 'r+');
  fs.writeSync(file, Buffer.from(content), 0, content.length, position);
  fs.closeSync(file);
}

/** Changes the first bytes of a file as a failing disk does. No call sets a ctime, so with `ledger`, the owner's index gets the new one. */
export function rot(data: string, name: string, ledger?: string): void {
  const path = join(data, name);
  const { mtimeNs } = fs.statSync(path, { bigint: true });
  overwrite(path, 0, 'ROT');
  const seconds = String((Number(mtimeNs / 1_000n) + 0.5) / 1e6);
  fs.utimesSync(path, seconds, seconds);
  const index = ledger === undefined ? undefined : recordedIndexIn(ledger)?.file;
  if (index === undefined) return;
  const frames = new FrameBuffer();
  for (const body of readFrames(index)) {
    const entry = decodeEntry(body);
    if (entry.path === pathFrom(name)) entry.ctimeNs = fs.statSync(path, { bigint: true }).ctimeNs;
    frames.add(encodeEntry(entry));
  }
  fs.writeFileSync(index, frames.take());
}

/** Each name with its inode, size and ctime, to show that nothing was written. */
export const stampsOf = (directory: string): string =>
  execFileSync('find', [directory, '-printf', String.raw`%p %i %s %C@\n`], { encoding: 'utf8' });

export function newRig(...options: ConstructorParameters<typeof Rig>): Rig {
  const rig = new Rig(...options);
  onTestFinished(() => rig.remove());
  return rig;
}

/** Calls `onLookup` whenever the engine is about to use a path in a tree. Returns the function that ends this. */
export function watchLookups(onLookup: (path: string) => void): () => void {
  const spy = vi.spyOn(Tree.prototype, 'at').mockImplementation(function (this: Tree, path) {
    onLookup(path.replaceAll('\0', '/'));
    return lookUp.call(this, path);
  });
  return () => spy.mockRestore();
}

const lookUp = Reflect.get(Tree.prototype, 'at');

/** Makes all time stamps look old, so that the engine trusts them. Edits must then follow {@link awaitTick}. */
export function ageStamps(): () => void {
  const now = Date.now;
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + 86_400_000);
  return () => spy.mockRestore();
}

/** Waits until the file system of `directory` gives new time stamps. */
export function awaitTick(directory: string): void {
  const stamp = (): bigint => {
    fs.chmodSync(directory, 0o700);
    return fs.statSync(directory, { bigint: true }).ctimeNs;
  };
  const first = stamp();
  while (stamp() === first);
}
