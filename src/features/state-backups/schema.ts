// The kind Backup: a backup of the cluster's state, with a copy on each voter and at each backup target.
//
// S1. A copy has at least the state at `spec.index`. Each voter writes its own, so they may differ by later entries.
// S2. A place removes an old backup only after it has stored a new one, and only one of the same cluster id and reason.
//     Young ones stay.
// S3. A copy that fails again writes no entry, and a stored one never becomes failed.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';

const copySchema = z.strictObject({
  kind: z.enum(['peer', 'target']).describe('The disk of a peer, or a backup target.'),
  name: z.string().describe('Of the peer or the target.'),
  state: z.enum(['pending', 'stored', 'failed']).describe('A failed copy of the newest backup is retried.'),
  location: z.string().optional().describe('The file, or the repository and the node that wrote to it.'),
  bytes: z.int().optional().describe('The size of the file on a peer.'),
  error: z.string().optional().describe('Why it failed.'),
  retentionError: z.string().optional().describe('It is stored, but old backups were not removed: why.'),
});

const specSchema = z.strictObject({
  reason: z
    .enum(['daily', 'volumes', 'manual'])
    .describe('daily: a day has passed; volumes: a volume was backed up; manual: a user started it.'),
  index: z.int().describe('It has every write up to this log index.'),
  fingerprint: z.string().describe('Of the state. No daily backup follows while it stays the same.'),
  definitions: z
    .string()
    .optional()
    .describe(
      'A fingerprint of what users have defined. No backup follows those of volumes while it stays the same.',
    ),
});

const backupSchema = z.strictObject({
  ...objectHead('Backup', '`name` is REASON-DATE-INDEX.'),
  spec: specSchema.describe('What it holds.'),
  status: z
    .strictObject({
      state: z
        .enum(['running', 'complete', 'partial', 'failed'])
        .describe('`partial`: some copies are stored, and the others have failed.'),
      isNewest: z.boolean().describe('No backup was started after it.'),
      coversLaterVolumes: z
        .literal(true)
        .optional()
        .describe(
          'Volumes were backed up after it, but no definition has changed. So no backup follows them. Not in a watch.',
        ),
      copies: z.array(copySchema).describe('One for each target and each voter, or for both of two peers.'),
    })
    .describe('Where it is.'),
});

export type StateBackupCommand =
  | (Omit<z.infer<typeof specSchema>, 'index'> & {
      readonly kind: 'stateBackup.begin';
      readonly voters: readonly string[];
    })
  | { readonly kind: 'stateBackup.report'; readonly name: string; readonly copy: z.infer<typeof copySchema> };

export const stateBackupModel = {
  commands: commandSet<StateBackupCommand>({ 'stateBackup.begin': true, 'stateBackup.report': true }),
  objects: { Backup: backupSchema },
  refusals: {
    'too-many-backups': (max: number) =>
      `The cluster has ${max} backups from the last 7 days: take fewer, or save one with \`orion backup FILE\`.`,
  },
} satisfies FeatureModel;
