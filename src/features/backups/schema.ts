// The kind BackupTarget: where restic keeps the backups of volumes.
//
// B1. A target has one repository for each volume name, so a new cluster finds the backups of an old one.
// B2. Only `admin` changes a target or its secrets, or controls a service that uses them: restic runs as root, starts programs for
//     `sftp:` and `rclone:`, and writes to local paths. The secrets also open the backups of privileged services.
// B3. The secrets of a target, and a target that a volume names, cannot be deleted. Deleting a target never deletes a backup.

import { z } from 'zod';
import type { Fenced, Preconditions } from '../../model/command.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { metadataSchema } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { VolumeId } from '../../model/services/volume-schema.ts';
import type { ScheduleState } from '../../model/volumes/status-schema.ts';
import { backupLimits } from './limits.ts';

const repositoryForm = /^(\/|(s3|sftp|rest|rclone):[^-]|(b2|azure|gs|swift):[^:]+:)[^\0\n\r]*$/;
const passwordInUrl = /:\/\/[^/]*:[^/]*@/;

const targetShape = {
  repository: z
    .string()
    .max(1_024)
    .refine((text) => repositoryForm.test(text), {
      message:
        'write an absolute path or a location of restic, such as s3:https://HOST/BUCKET, sftp:USER@HOST:/PATH or b2:BUCKET:PATH',
    })
    .refine((text) => !passwordInUrl.test(text), {
      message:
        'all users can read this field: put RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD into the secret of credentials',
    })
    .describe('A location as restic writes it. Each volume has a repository of its name below it.'),
  password: nameSchema.describe('Name of the secret with the password that encrypts the repositories.'),
  credentials: nameSchema
    .optional()
    .describe('Name of a secret with lines NAME=VALUE, such as AWS_ACCESS_KEY_ID. Absent: it needs none.'),
};

const targetSchema = z.strictObject({
  kind: z.literal('BackupTarget').describe('The kind of the object.'),
  metadata: metadataSchema.describe('`owner` is the manifest that created it.'),
  spec: z.strictObject(targetShape).describe('Where it is, and how it is opened.'),
  status: z.strictObject({}).describe('Empty: each volume has the state of its backups.'),
});

const targetsSchema = namedList(
  z.strictObject({ name: nameSchema.describe('Name of the target in the cluster.'), ...targetShape }),
  backupLimits.targetsMax,
).describe(
  'Where restic keeps the backups of volumes. Changing one needs the role admin. --prune never deletes them.',
);

export type BackupCommand =
  | ({ readonly kind: 'backupTarget.delete'; readonly name: string } & Preconditions)
  /** Gives backup tasks the node that runs restic. */
  | (Fenced & { readonly kind: 'backup.place'; readonly ids: readonly string[]; readonly node: string })
  /** Replaces `status.schedules` of a volume. The leader computes them, because time zone rules of peers may differ. */
  | (Fenced &
      VolumeId & {
        readonly kind: 'backup.schedule';
        readonly schedules: { readonly backup?: ScheduleState; readonly test?: ScheduleState };
      });

export const backupModel = {
  commands: commandSet<BackupCommand>({ 'backupTarget.delete': 3, 'backup.place': 3, 'backup.schedule': 3 }),
  objects: { BackupTarget: targetSchema },
  sections: { backupTargets: { kind: 'BackupTarget' as const, level: 3, schema: targetsSchema } },
} satisfies FeatureModel;
