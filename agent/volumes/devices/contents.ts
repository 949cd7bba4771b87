// Moves the files of a synchronous volume from its plain directory into its image, and back. device.ts
// decides when.
//
// All other code can therefore work with directories only: a new, restored or promoted directory is moved in
// before anything starts on it, and an outdated image is moved out before it is set aside.
//
// C1. The file `NAME/on-device` says that the image has the files. It changes only once the destination is
//     complete and durable.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { fsyncDirectorySync, writeDurably } from '../../../src/platform/fs/durable-file.ts';
import { removeTree } from '../../../src/platform/fs/remove-tree.ts';
import { makeDirectory } from '../../files.ts';
import { failedMountPoints, mountsWithin } from '../../mounts/mount-points.ts';
import { isDirectory, isEmpty, type VolumeDirectories } from '../directories.ts';
import { keptRecordOf, moveDurably } from '../layout.ts';
import type { VolumeHost } from '../orders/extension.ts';
import { dataName, onDeviceName } from '../paths.ts';
import { findFailure } from '../places/disk-errors.ts';
import type { Work } from '../replication/jobs.ts';
import { dependentsOf, passOn, setHeirs } from '../thin.ts';
import type { Image } from './image.ts';
import { tool } from './tools.ts';

/** In the image. `lost+found` would keep a database from starting in its root. */
const homeName = 'volume';
/** An attempt to copy files out also fails when the copier restarts. */
const attemptsMax = 5;

export interface VolumeFilesHost extends Pick<VolumeHost, 'layout' | 'run'> {
  readonly directories: VolumeDirectories;
}

export class VolumeFiles {
  readonly #volume: VolumeId;
  readonly #image: Image;
  readonly #host: VolumeFilesHost;
  #failures = 0;

  constructor(volume: VolumeId, image: Image, host: VolumeFilesHost) {
    this.#volume = volume;
    this.#image = image;
    this.#host = host;
  }

  get #data(): string {
    return this.#host.directories.dataOf(this.#volume.name);
  }

  get #onDeviceFile(): string {
    return join(this.#host.directories.pathOf(this.#volume.name), onDeviceName);
  }

  get isMounted(): boolean {
    return mountsWithin(this.#data).includes(this.#data);
  }

  /** Whether ext4 has found an error. */
  get isReadOnly(): boolean {
    return this.isMounted && (findFailure(this.#data) !== undefined || failedMountPoints().has(this.#data));
  }

  async mount(): Promise<void> {
    const root = await this.#image.mount();
    await this.#clearMountPoint();
    await tool('mount', '--bind', join(root, homeName, dataName), this.#data);
  }

  /** Copies the directory into the image. The services may run, unless `isFinal`. */
  async copyIn(isFinal: boolean, work: Work): Promise<void> {
    const [mount] = mountsWithin(this.#data);
    if (mount !== undefined) throw new Error(`${mount} is a mount point: unmount it, or remove \`sync\``);
    const directory = join(await this.#image.mount(), homeName);
    await this.#host
      .run('mirrorTree', { from: this.#data, directory, isFinal, reserveBytes: 0 }, work)
      .catch((error: unknown) => {
        throw isOrionError(error, 'DISK_FULL') ? new Error('its files do not fit: raise `size`') : error;
      });
  }

  /** Switches the volume to its image, which must be complete, and removes the plain files (C1). */
  async useImage(): Promise<void> {
    writeDurably(this.#onDeviceFile, '');
    const { layout } = this.#host;
    await layout.withScratch(async (directory) => {
      fs.renameSync(this.#data, join(directory, dataName));
      fs.mkdirSync(this.#data, 0);
      // Thin kept data cannot share files with an image, which leaves this node with each failover (N2 of thin.ts).
      const kept = layout.keptNextTo(directory);
      setHeirs(directory, dependentsOf(kept, this.#volume.uid));
      passOn(directory, kept);
    }, layout.sites.around(this.#data));
  }

  async copyOut(isFinal: boolean, work: Work): Promise<void> {
    const from = join(await this.#image.mount(), homeName, dataName);
    await this.#host.run('mirrorTree', { from, directory: this.#image.pathOf('plain'), isFinal }, work);
  }

  /**
   * Like {@link copyOut}, for outdated data. If the files cannot be read or do not fit, the image itself
   * takes their place.
   */
  async salvage(work: Work): Promise<void> {
    const [file, plain] = [this.#image.pathOf('image'), this.#image.pathOf('plain')];
    await this.#image.close();
    if (!fs.existsSync(file)) return makeDirectory(join(plain, dataName));
    const isCopied = await this.copyOut(true, work).then(
      () => true,
      (error: unknown) => {
        if (!work.signal.aborted && (isOrionError(error, 'DISK_FULL') || ++this.#failures >= attemptsMax))
          return false;
        throw error;
      },
    );
    this.#failures = 0;
    await this.#image.close();
    if (isCopied) return;
    await removeTree(plain);
    makeDirectory(plain);
    moveDurably(file, join(plain, dataName, `${this.#volume.name}.ext4`));
  }

  /** Switches the volume back to the files that were copied out (C1). The image must be closed. */
  async useDirectory(): Promise<void> {
    await this.#clearMountPoint();
    moveDurably(join(this.#image.pathOf('plain'), dataName), this.#data);
    fs.rmSync(this.#onDeviceFile);
    fsyncDirectorySync(join(this.#onDeviceFile, '..'));
  }

  /** Turns the image of a mirror into kept data. */
  async setAside(work: Work): Promise<void> {
    const { mtime } = fs.statSync(this.#image.pathOf('meta'));
    await this.salvage(work);
    this.#host.layout.keep(
      this.#image.pathOf('plain'),
      keptRecordOf(this.#volume, 'superseded', mtime.toISOString()),
    );
  }

  /** Removes the directory of a former owner whose mirror has taken over. */
  async dropDirectory(): Promise<void> {
    const { layout, directories } = this.#host;
    await this.#clearMountPoint();
    await layout.discard(directories.pathOf(this.#volume.name));
    directories.link(this.#volume.name);
  }

  /**
   * Leaves an empty mount point. Files there are from an interrupted switch, or from a user, and are kept.
   */
  async #clearMountPoint(): Promise<void> {
    const { layout } = this.#host;
    if (isDirectory(this.#data) && !isEmpty(this.#data)) {
      await layout.withScratch(async (directory) => {
        fs.renameSync(this.#data, join(directory, dataName));
        layout.keep(
          directory,
          keptRecordOf(this.#volume, 'superseded', new Date(layout.clock.nowMs()).toISOString()),
        );
      }, layout.sites.around(this.#data));
    }
    fs.mkdirSync(this.#data, { recursive: true, mode: 0 });
  }
}
