// The part of the orders and reports about volumes that concerns synchronous ones (src/model/volumes/mirrors.ts).

import { z } from 'zod';
import { volumeEpochSchema, volumeIdSchema } from '../../model/services/volume-schema.ts';
import { weaknessCharsMax } from '../../model/volumes/mirrors.ts';

/** Sent to the owner, to the mirror, and to each other node that has an image of the volume. */
export const deviceOrderSchema = volumeEpochSchema.extend({
  owner: z.string(),
  disk: z.string().optional(),
  /** Absent: its spec does not ask for `sync`. */
  sizeBytes: z.int().optional(),
  megabytesPerSecond: z.number(),
  /** Absent: its files belong in a plain directory. */
  device: z
    .strictObject({
      id: z.string(),
      link: z.int(),
      pair: z.int(),
      keepsBefore: z.int(),
      mirror: z.string().optional(),
      isCurrent: z.boolean(),
      /** M6. The owner's image lacks writes. */
      isSpoiled: z.literal(true).optional(),
    })
    .optional(),
  /** The id of the device whose mirror becomes the volume in this epoch. */
  promotes: z.string().optional(),
  /** The other one of owner and mirror, once it is ready for this link. */
  peer: z
    .strictObject({
      address: z.string(),
      port: z.int().optional(),
      sizeBytes: z.int(),
      isBound: z.boolean(),
      /** Its image has every synced write after a power cut (M7 of mirrors.ts). */
      isWriteThrough: z.literal(true).optional(),
    })
    .optional(),
  /** To a node without a role: two other nodes have the data. */
  isUnneeded: z.literal(true).optional(),
});

export const deviceReportSchema = volumeIdSchema.extend({
  /** The link of the orders that `phase` answers. */
  link: z.int().optional(),
  /**
   * idle: it does nothing else; failed: it cannot use its image; ready: it waits for the other side; syncing;
   * complete: the owner is bound, or the mirror has flushed all; broken: the connection of a complete link has ended;
   * closed: the owner is bound, and no longer has the device open.
   */
  phase: z.enum(['idle', 'failed', 'ready', 'syncing', 'complete', 'broken', 'closed']),
  /** The id of the device, if the image shows one moment of it. */
  whole: z.string().max(128).optional(),
  /** The complete link in which its image has had I/O errors. */
  spoiledIn: z.int().optional(),
  /** M2. The complete link in which this owner has gone on after an I/O error of the mirror. */
  aloneIn: z.int().optional(),
  /** M7. In `link`, its image has cached no write. */
  isWriteThrough: z.literal(true).optional(),
  /** Why it cannot be write-through, with a hint. */
  weakness: z.string().max(weaknessCharsMax).optional(),
  /** Its image was not closed, as after a power cut, so the next resync compares all blocks. */
  isSuspect: z.boolean().optional(),
  /** The node has only just returned from a long time without a leader. */
  wasCutOff: z.literal(true).optional(),
  /** The owner has copied most files for the switch to this. */
  drafted: z.enum(['device', 'directory']).optional(),
  /** Of the image. */
  capacityBytes: z.int(),
  usedPercent: z.number().optional(),
  /** Where a mirror takes connections. */
  port: z.int().min(1).max(65_535).optional(),
});

export type DeviceOrder = z.infer<typeof deviceOrderSchema>;
export type DeviceReport = z.infer<typeof deviceReportSchema>;
