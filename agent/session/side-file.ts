// The file with the takeover that an agent follows (side.ts). `orion cluster join` writes it, too.

import { join } from 'node:path';
import { z } from 'zod';
import { signedTakeoverSchema } from '../../src/model/takeover-schema.ts';
import { readWhole, writeWhole } from '../files.ts';

const sideSchema = z.strictObject({
  signed: signedTakeoverSchema,
  /** The agent has yet to forget what the other side has ordered. */
  isLeaving: z.literal(true).optional(),
});

type SideRecord = z.infer<typeof sideSchema>;

const fileIn = (directory: string): string => join(directory, 'takeover.json');

/** Throws CONFIG_INVALID if it is damaged. */
export const readSide = (directory: string): SideRecord | undefined =>
  readWhole(fileIn(directory), sideSchema);

export const writeSide = (directory: string, record: SideRecord): void =>
  writeWhole(fileIn(directory), record);
