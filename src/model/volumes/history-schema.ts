// The history of a volume, and the requests that put data into one.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { keptSchema, originalSourceSchema } from './status-schema.ts';

const memberName = z.string().describe('That of a service, or job/NAME.');

const entryVersionSchema = z.strictObject({
  members: z
    .array(
      z.strictObject({
        name: memberName,
        image: z.string().optional().describe('The name of its image.'),
        digest: z.string().optional().describe('The digest of that image, or its id if no registry has it.'),
      }),
    )
    .describe('The services and jobs that have run on it.'),
  differences: z
    .array(
      z.strictObject({
        name: memberName,
        message: z.string().describe('A sentence about it.'),
        isOtherProgram: z
          .literal(true)
          .optional()
          .describe(
            'Its image differs, or the files of a process. A restore then needs `withVersion` or `keepVersion`.',
          ),
        stays: z.literal(true).optional().describe('A restore neither creates nor deletes a service or job.'),
      }),
    )
    .describe('How the current version differs, in images, files or plain values.'),
});

const withVersion = z
  .boolean()
  .optional()
  .describe(
    'Also restores the images, files and plain values that ran on the data. This needs the role that applying them would.',
  );

const keepVersion = z
  .boolean()
  .optional()
  .describe('Starts the current version on the data, although another image ran on it.');

const entryShape = {
  id: z.string().describe('Identifies it among the entries of this volume.'),
  time: z.iso.datetime().describe('The moment that its data shows.'),
  version: entryVersionSchema.optional().describe('What has run on its data. Absent: it is unknown.'),
};

const node = z.string().describe('The node that has it.');

export const historyEntrySchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('copy').describe('A copy. The next one replaces it.'),
    ...entryShape,
    node,
  }),
  z.strictObject({
    kind: z.literal('backup').describe('A backup.'),
    ...entryShape,
    target: z.string().describe('The backup target that has it.'),
    isOfOtherSide: z
      .literal(true)
      .optional()
      .describe('The other side of a takeover or of a cluster restore has made it. Only its id restores it.'),
  }),
  z.strictObject({
    kind: z.literal('kept').describe('Data that a node has kept or set aside.'),
    ...keptSchema.shape,
    ...entryShape,
    node,
  }),
]);

export const volumeHistorySchema = z.strictObject({
  entries: z.array(historyEntrySchema).describe('Newest first.'),
  asOf: z.iso.datetime().optional().describe("The leader's time, from which the ages of the entries count."),
  warnings: z.array(z.string()).describe('Why entries may be missing.'),
});

export const restoreBodySchema = z.strictObject({
  at: z
    .string()
    .min(1)
    .max(400)
    .optional()
    .describe(
      'The id of an entry of the history, or an RFC 3339 time for the newest entry at or before it. Absent: the newest backup.',
    ),
  as: nameSchema.optional().describe('Restores into a new volume of this name. Absent: replaces the data.'),
  withVersion,
  keepVersion,
});

export const restoreStartedSchema = z.strictObject({
  id: z.string().describe('The id of the operation, which `status.results` of the volume has when it ends.'),
  volume: z.string().describe('The volume that gets the data.'),
  entry: historyEntrySchema.describe('What is restored.'),
});

const momentSchema = z.strictObject({
  id: z.string().describe('Identifies it among the moments of this app.'),
  time: entryShape.time,
  entries: z
    .record(z.string(), historyEntrySchema)
    .describe('The entry of each volume that it has, by name.'),
  lacks: z.array(z.string()).describe('The volumes of its group that it lacks.'),
  isComplete: z
    .boolean()
    .describe(
      'It can be restored: it lacks only caches, and volumes without copies that stay on their node.',
    ),
  isPartial: z
    .boolean()
    .describe(
      'An incomplete backup that lacks only volumes without a backup of that time or earlier. A restore needs `partial`.',
    ),
});

export const appHistorySchema = z.strictObject({
  groups: z
    .array(z.array(z.string()))
    .describe('Its volumes. Only those of one group share moments. An app with `together` has one group.'),
  moments: z.array(momentSchema).describe('Newest first.'),
  ...volumeHistorySchema.omit({ entries: true }).shape,
});

export const appRestoreBodySchema = z.strictObject({
  at: restoreBodySchema.shape.at.describe(
    'The id of a moment, or an RFC 3339 time for the newest complete one at or before it. Absent: the newest complete backup.',
  ),
  group: nameSchema
    .optional()
    .describe('A volume of the group to restore. An app with several groups needs it, unless `at` is an id.'),
  partial: z
    .boolean()
    .optional()
    .describe(
      'Accepts a partial moment. The volumes that it lacks keep their data, and the app waits for those that are lost. If one has later backups, `at` must be an id.',
    ),
  withVersion,
  keepVersion,
});

const appWorkShape = {
  work: z
    .array(
      z.strictObject({
        volume: z.string().describe('Its name.'),
        id: z.string().describe('`status.results` of the volume has this id when the work has ended.'),
      }),
    )
    .describe('The volumes on which work has begun.'),
  skipped: z.array(z.string()).describe('The volumes that take no part.'),
};

export const appWorkSchema = z.strictObject(appWorkShape);

export const appRestoreStartedSchema = z.strictObject({
  ...appWorkShape,
  moment: momentSchema.describe('What is restored.'),
});

const [pathSource, engineSource] = originalSourceSchema.options;

export const importBodySchema = z.strictObject({
  node: nameSchema.describe('The node that has the data.'),
  source: z.discriminatedUnion('kind', [pathSource, engineSource]).describe('The data. It is only read.'),
});

export type EntryVersion = z.infer<typeof entryVersionSchema>;
export type HistoryEntry = z.infer<typeof historyEntrySchema>;
export type VolumeHistory = z.infer<typeof volumeHistorySchema>;
export type Moment = z.infer<typeof momentSchema>;
export type AppHistory = z.infer<typeof appHistorySchema>;
export type AppRestoreBody = z.infer<typeof appRestoreBodySchema>;
export type AppWork = z.infer<typeof appWorkSchema>;
export type AppRestoreStarted = z.infer<typeof appRestoreStartedSchema>;
export type RestoreBody = z.infer<typeof restoreBodySchema>;
export type RestoreStarted = z.infer<typeof restoreStartedSchema>;
export type ImportBody = z.infer<typeof importBodySchema>;
