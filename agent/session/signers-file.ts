// The file with the peers whose takeover an agent may follow (side.ts). `orion cluster join` and `takeover` delete it, because their user
// chooses a side for this machine. It is read at each use, since the agent may be running then.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { signersSchema } from '../../src/model/takeover-schema.ts';
import { readWhole, writeWhole } from '../files.ts';

const savedSchema = z.object({
  ...signersSchema.shape,
  clusterId: z.string(),
  /** The id of the side's latest takeover. */
  side: z.string().optional(),
  /** The keys that were among `keys` earlier. */
  revokedKeys: z.array(z.string()).readonly(),
});

export type SavedSigners = z.infer<typeof savedSchema>;

export const signersFile = (directory: string): string => join(directory, 'signers.json');

/** Throws CONFIG_INVALID if it is damaged. */
export const readSigners = (directory: string): SavedSigners | undefined =>
  readWhole(signersFile(directory), savedSchema);

export const writeSigners = (directory: string, signers: SavedSigners): void =>
  writeWhole(signersFile(directory), signers);

export const forgetSigners = (directory: string): void => rmSync(signersFile(directory), { force: true });
