// What a node knows about its image of a synchronous volume.
//
//   .devices/UID/image         ext4, with the volume's files in `volume/data`
//   .devices/UID/meta          DRBD's metadata
//   .devices/UID/device.json   the record
//   .devices/UID/root/         where the owner mounts the image
//   .devices/UID/plain/        the files, while they are copied out of it
//   NAME/on-device             on the owner: `NAME/data` is only a mount point for those files

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { nameSchema } from '../../../src/model/name-schema.ts';
import { writeDurably } from '../../../src/platform/fs/durable-file.ts';
import { readWhole } from '../../files.ts';
import { unlessUnreadable } from '../directories.ts';
import { dataName, onDeviceName } from '../paths.ts';

const recordSchema = z.object({
  name: nameSchema,
  /** Of the device in the log. Absent while the image is being filled. */
  id: z.string().optional(),
  epoch: z.int(),
  link: z.int(),
  pair: z.int(),
  sizeBytes: z.int(),
  /** This node has reported `link` as complete. */
  isComplete: z.boolean(),
  /** The image shows one moment of the volume. */
  isWhole: z.boolean(),
  /** DRBD uses it, or did when the machine went down. */
  isOpen: z.boolean(),
  /**
   * It has not always been closed. So any block may differ from what DRBD assumes, and the next resync
   * compares them all.
   */
  isSuspect: z.boolean(),
  /**
   * In `link`, it has cached no write (write-through.ts). Absent: not checked yet. An agent of 0.4.0 drops
   * both fields.
   */
  isWriteThrough: z.boolean().optional(),
  /** Why not. */
  weakness: z.string().optional(),
  /** The complete link in which this owner has acknowledged writes that its mirror could not store. */
  aloneIn: z.int().optional(),
});

export type ImageRecord = z.infer<typeof recordSchema>;

export const recordFileIn = (directory: string): string => join(directory, 'device.json');

export const readImageRecord = (directory: string): ImageRecord | undefined =>
  unlessUnreadable(() => readWhole(recordFileIn(directory), recordSchema));

/** Creates what becomes `NAME` when a mirror is promoted. */
export function stageMountPoint(directory: string): void {
  mkdirSync(join(directory, dataName), { recursive: true, mode: 0o700 });
  writeDurably(join(directory, onDeviceName), '');
}
