// One node's image of a synchronous volume: its files (record.ts), and the DRBD device on them. The image is
// *open* while that device exists. device.ts and linker.ts decide when to open, mount and close it.
//
// I1. A primary is closed only after all processes that use it have got SIGKILL, because thawing it lets
//     their writes succeed.
// I2. A device that cannot be removed, because another mount namespace still has it, loses its disk. The
//     image gets a new one.
// I3. An image stays mounted until its replicas have ended. One that is just starting would write into the
//     empty mount point.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { sleep } from '../../../src/lib/until.ts';
import { mebibytes } from '../../../src/model/quantity.ts';
import { weaknessCharsMax } from '../../../src/model/volumes/mirrors.ts';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { fileSize, makeDirectory, readWhole, writeWhole } from '../../files.ts';
import { makePrivate } from '../../private-directory.ts';
import { copierLimits } from '../copier/limits.ts';
import { isOnBtrfs } from '../copier/subvolumes.ts';
import { writeEvenIfFull } from '../places/disk-errors.ts';
import {
  attach,
  createMinor,
  devicePathOf,
  disconnect,
  flushBetweenWrites,
  goAlone,
  readKernel,
  readRequests,
  removeMinor,
} from './drbd.ts';
import { killUsersOf } from './eviction.ts';
import type { KernelState } from './link.ts';
import { lostRequestProblem, LostRequests, type RequestHealth } from './lost-requests.ts';
import { type ImageRecord, readImageRecord, recordFileIn } from './record.ts';
import { script, tool } from './tools.ts';
import { makeWriteThrough } from './write-through.ts';

/**
 * The kernel devices of an open image, saved until the next boot. `loops` is absent while the image is being
 * opened or closed.
 */
const handlesSchema = z.object({ minor: z.int(), loops: z.array(z.string()).optional() });

/** The size of DRBD's metadata: a bit for each 4 KiB, and a header. */
const metaBytesOf = (sizeBytes: number): number => (2 + Math.ceil(sizeBytes / 32_768 / MiB)) * MiB;

/**
 * Avoids a multiple of 64 blocks, with which DRBD forgets at each attach whether the last 64 need a resync
 * (`bm_count_bits`).
 */
export const roundedSize = (bytes: number): number => Math.ceil(bytes / MiB) * MiB + 4_096;

/** Throws unless the disk has `bytes` free in addition to the reserve that copies leave. */
export function assertSpace(path: string, bytes: number): void {
  const { freeBytes, sizeBytes } = readDiskSpaceSync(path);
  const spareBytes = freeBytes - Math.min(copierLimits.reserveBytes, sizeBytes * copierLimits.reserveShare);
  if (bytes > spareBytes) throw new Error(`its disk lacks ${mebibytes(bytes - spareBytes)}: free some space`);
}

/** The minors that could not be removed yet (I2). */
const detachedMinors = new Set<number>();

async function removeDetachedMinors(): Promise<void> {
  const minors = [...detachedMinors];
  detachedMinors.clear();
  for (const minor of minors) if (!(await removeMinor(minor))) detachedMinors.add(minor);
}

/**
 * Lets the flushes in flight end before a freeze (K3 of drbd.ts). It waits for two seconds at most, since the
 * disk may be dead.
 */
async function awaitFlushes(minor: number): Promise<void> {
  for (let polls = 0; polls < 20 && readRequests(minor).local > 0; polls++) await sleep(100);
}

interface ImageOptions {
  readonly uid: string;
  /** A private directory that lasts until the next boot. */
  readonly memory: string;
  readonly directory: () => string;
  /** Kills the replicas, and returns whether any still runs or starts. */
  readonly evict: () => boolean;
}

export class Image {
  readonly #options: ImageOptions;
  readonly #handlesFile: string;
  readonly #lostRequests = new LostRequests();
  #handles: z.infer<typeof handlesSchema> | undefined;
  #record: ImageRecord | undefined;

  constructor(options: ImageOptions) {
    this.#options = options;
    makePrivate(options.memory);
    this.#handlesFile = join(options.memory, `device.${options.uid}.json`);
    this.#handles = readWhole(this.#handlesFile, handlesSchema);
  }

  get record(): ImageRecord | undefined {
    return (this.#record ??= readImageRecord(this.#options.directory()));
  }

  get kernel(): KernelState | undefined {
    return this.#handles?.loops && readKernel(this.#handles.minor);
  }

  /** Unlike `kernel`, this is also known while the image is being closed. */
  get isFrozen(): boolean {
    return this.#handles !== undefined && readKernel(this.#handles.minor)?.isFrozen === true;
  }

  sampleRequests(): RequestHealth {
    if (this.#handles === undefined) return 'fine';
    return this.#lostRequests.sample(readRequests(this.#handles.minor), performance.now());
  }

  get isHalfOpen(): boolean {
    return this.#handles !== undefined && this.#handles.loops === undefined;
  }

  get minor(): number {
    return present(this.#handles, 'the image is open').minor;
  }

  pathOf(name: '' | 'image' | 'meta' | 'root' | 'plain'): string {
    return join(this.#options.directory(), name);
  }

  update(change: Partial<ImageRecord>): void {
    const record = { ...present(this.record, 'the image exists'), ...change };
    if (!record.isWhole) this.#record = record; // Its disk may have failed.
    writeEvenIfFull(recordFileIn(this.pathOf('')), record);
    this.#record = record;
  }

  /** `directory` does not exist, or has what an interrupted call has left. */
  async create(directory: string, name: string): Promise<void> {
    makeDirectory(directory);
    // Copy-on-write would need further space for each write.
    if (isOnBtrfs(directory)) await tool('chattr', '+C', directory);
    makeDirectory(join(directory, 'root'));
    this.forget();
    const flags = { isComplete: false, isWhole: false, isOpen: false, isSuspect: true };
    writeWhole(recordFileIn(directory), { name, epoch: 0, link: 0, pair: 0, sizeBytes: 0, ...flags });
  }

  /** Drops the cached record, after its directory was removed or its disk has gone. */
  forget(): void {
    this.#record = undefined;
  }

  get reservedBytes(): number {
    return fileSize(this.pathOf('image'));
  }

  /** Extends its files. An open device keeps its size. */
  async reserve(sizeBytes: number): Promise<void> {
    const missingBytes = sizeBytes - this.reservedBytes;
    if (missingBytes <= 0) return;
    assertSpace(this.pathOf(''), missingBytes);
    await script(
      'cd "$1"; fallocate -l $2 meta; fallocate -l $3 image; sync meta image .',
      this.pathOf(''),
      metaBytesOf(sizeBytes),
      sizeBytes,
    );
  }

  /** Uses the reserved space. It must be mounted, and not connected. Can be repeated after a crash. */
  async grow(): Promise<void> {
    for (const loop of this.#handles?.loops ?? []) await tool('losetup', '--set-capacity', loop);
    await tool('drbdsetup', 'resize', this.minor, '--assume-peer-has-space');
    await tool('resize2fs', devicePathOf(this.minor)).finally(() =>
      this.update({ sizeBytes: this.reservedBytes }),
    );
  }

  /** Creates the DRBD device. `isNew`: with new metadata, so that DRBD assumes nothing about the blocks. */
  async open(isNew = false): Promise<void> {
    await this.close();
    const { isOpen, isSuspect } = present(this.record, 'the image exists');
    this.update({ isOpen: true, isSuspect: isSuspect || isOpen || isNew });
    await removeDetachedMinors();
    const minor = await createMinor();
    this.#setHandles({ minor });
    this.#setHandles({
      minor,
      loops: await attach(minor, { image: this.pathOf('image'), meta: this.pathOf('meta') }, isNew),
    });
    if (isNew) this.update({ isSuspect: false });
  }

  /** DRBD refuses an image that it knows to be behind. */
  async promote(): Promise<void> {
    await tool('drbdsetup', 'primary', this.minor);
  }

  /** Creates an empty file system. */
  async format(): Promise<void> {
    await this.open(true);
    await tool('drbdsetup', 'primary', this.minor, '--force');
    // The features are those of every kernel since 3.18, and the layout of a small volume suits a large one.
    const features =
      'none,has_journal,extent,huge_file,flex_bg,metadata_csum,64bit,dir_nlink,extra_isize,sparse_super,large_file,filetype,resize_inode,dir_index,ext_attr';
    const lazily = 'nodiscard,lazy_itable_init=1,lazy_journal_init=1';
    await tool(
      'mke2fs',
      '-qF',
      '-t',
      'ext4',
      '-T',
      'default',
      '-m',
      0,
      '-O',
      features,
      '-E',
      lazily,
      devicePathOf(this.minor),
    );
    this.update({ sizeBytes: this.reservedBytes });
  }

  /** The image of a node that is not primary is mounted without DRBD. */
  async mount(): Promise<string> {
    const root = this.pathOf('root');
    if (readMountTable().some(({ point }) => point === root)) return root;
    const isPrimary = this.kernel?.isPrimary === true;
    if (!isPrimary) {
      await this.close();
      this.update({ isSuspect: true });
    }
    const source = isPrimary ? devicePathOf(this.minor) : this.pathOf('image');
    // As at a boot, e2fsck reads all only if ext4 has found an error. Status 1 means that it has fixed that.
    const preparation = isPrimary ? 'e2fsck -p $1 >&2 || [ $? = 1 ]' : 'modprobe loop || :';
    await script(
      `${preparation}; mount -t ext4 -o noatime,nodev,noinit_itable,errors=remount-ro "$1" "$2"`,
      source,
      root,
    );
    return root;
  }

  /**
   * Tries to make the image write-through, and records the result. If that fails, the image is still used,
   * with a weaker promise.
   */
  async writeThrough(): Promise<void> {
    const [loop = ''] = this.#handles?.loops ?? [];
    const weakness = await makeWriteThrough(this.pathOf('image'), loop).catch(messageOf);
    await this.flush();
    await flushBetweenWrites(this.minor, weakness !== undefined);
    this.update({ isWriteThrough: weakness === undefined, weakness: weakness?.slice(0, weaknessCharsMax) });
  }

  /** Makes all that DRBD has written durable. A resync does not. */
  async flush(): Promise<void> {
    for (const name of ['image', 'meta'] as const) {
      const file = await fs.promises.open(this.pathOf(name));
      try {
        await file.sync();
      } finally {
        await file.close();
      }
    }
  }

  /**
   * Removes the device, and unmounts the image. A primary first loses its users (I1, I3). The record calls the image closed only if
   * the device still had its disk and all is flushed, so that the next `open` can otherwise suspect lost writes.
   */
  async close(): Promise<void> {
    const { minor } = this.#handles ?? {};
    if (minor === undefined) return this.#unmount();
    this.#setHandles({ minor });
    const wasUsed = readKernel(minor)?.isPrimary === true && this.#options.evict();
    if (wasUsed) await awaitFlushes(minor);
    await disconnect(minor);
    const detach = (): Promise<string> => tool('drbdsetup', 'detach', minor, '--force');
    if (readKernel(minor)?.isPrimary === true) {
      const isUsed = this.#options.evict();
      await killUsersOf(devicePathOf(minor)); // I1
      if (wasUsed || isUsed) await detach();
      await goAlone(minor);
      while (this.#options.evict()) {
        if (this.sampleRequests() === 'lost') throw new Error(lostRequestProblem);
        await sleep(100); // I3
      }
    }
    await this.#unmount(devicePathOf(minor));
    const hadDisk = (readKernel(minor)?.disk ?? 'failed') !== 'failed';
    const isRemoved = await removeMinor(minor);
    if (hadDisk && !isRemoved) await detach(); // I2
    if (!isRemoved) detachedMinors.add(minor);
    this.#setHandles(undefined);
    if (!hadDisk || !isRemoved || this.record === undefined) return;
    await this.flush();
    this.update({ isOpen: false });
  }

  async #unmount(device?: string): Promise<void> {
    const root = this.pathOf('root');
    for (;;) {
      const last = readMountTable().findLast(({ point, source }) => source === device || point === root);
      if (last === undefined) return;
      await tool('umount', '--lazy', last.point);
    }
  }

  #setHandles(handles: z.infer<typeof handlesSchema> | undefined): void {
    if (handles === undefined) fs.rmSync(this.#handlesFile, { force: true });
    else writeWhole(this.#handlesFile, handles);
    this.#handles = handles;
  }
}
