// The kind BackupTarget: where restic keeps the backups of volumes.
//
// B1. A target has one repository for each volume name, so a new cluster finds the backups of an old one.
// B2. Only `admin` changes a target or its secrets, or controls a service that uses them: restic runs as root, starts programs for
//     `sftp:` and `rclone:`, and writes to local paths. The secrets also open the backups of privileged services.
// B3. The secrets of a target, and a target that a volume names, cannot be deleted. Deleting a target never deletes a backup.
// B4. A target has an identity (src/features/volume-backups/target-survey.ts). Only a user or a new location replaces it.
// B5. One target may be the default (src/features/volumes/apply-default-target.ts). The first one becomes it.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { objectHead } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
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

const checkSchema = z.strictObject({
  repository: z.string().describe('The name of a volume, or that of the repository of the state.'),
  time: z.iso.datetime().describe('When it ended.'),
  index: z.int().describe('The log index at which it began.'),
  part: z.int().describe('Which twelfth of the data it has read.'),
  isFull: z.literal(true).optional().describe('It has read all data.'),
  error: z.string().optional().describe('Why it failed. Absent: it passed.'),
});

const statusSchema = z.strictObject({
  identity: z
    .strictObject({
      id: z.string().describe('The id of the repository `_target` there.'),
      seenBy: z
        .array(z.string())
        .describe('The nodes that have confirmed it, or that saw it when others missed it.'),
      clusterId: z.string().describe('The cluster that has confirmed it. A restored one does so again.'),
      node: z.string().optional().describe('The only node that uses the target. Absent: any.'),
    })
    .optional()
    .describe('Tells the target from a share that is not mounted. Absent: it has not been used yet.'),
  problem: z.string().optional().describe('Why it could not get an identity.'),
  failure: z
    .string()
    .optional()
    .describe('Why it has failed its test, or no node could look for its identity.'),
  isDefault: z.literal(true).optional().describe('It gets the backups of volumes without `backup`.'),
  missingOn: z
    .array(
      z.strictObject({
        node: z.string().describe('Its name.'),
        reason: z.string().describe('What it found instead.'),
        isFailure: z.literal(true).optional().describe('It could not look, so the target may be there.'),
      }),
    )
    .optional()
    .describe('The nodes that did not find the identity when they needed the target.'),
  stateRepository: z
    .string()
    .optional()
    .describe('The repository with backups of the state, once it exists.'),
  sheet: z
    .strictObject({
      time: z.iso.datetime().describe('When it was printed.'),
      fingerprint: z.string().describe('Of all targets, and the versions of their secrets.'),
    })
    .optional()
    .describe('The last recovery sheet. Absent: none has this target.'),
  sheetProblem: z
    .strictObject({
      kind: z.enum(['missing', 'outdated']).describe('missing: none was ever printed.'),
      message: z.string().describe('The reason.'),
    })
    .optional()
    .describe('Why the cluster needs a new recovery sheet. Only in reads, not in watches.'),
  checks: z.array(checkSchema).optional().describe('The last `restic check` of each repository.'),
  checkRequest: z
    .int()
    .optional()
    .describe('The log index of a request to check all repositories, until that is done.'),
});

type TargetStatus = z.infer<typeof statusSchema>;

/** The fields of the status that change. `checkedUpTo`: this request for a check is done. */
export type TargetReport = Omit<TargetStatus, 'checkRequest' | 'isDefault' | 'sheetProblem'> & {
  readonly checkedUpTo?: number;
};

const acceptTargetBodySchema = z.strictObject({
  node: nameSchema
    .optional()
    .describe('The only node that sees the target. Absent: two nodes must see a path.'),
});

const testTargetBodySchema = z.strictObject({
  isNew: z
    .boolean()
    .optional()
    .describe('It was just added: its location must not have backups with another password.'),
  node: nameSchema.optional().describe('For a target without an identity: the only node that sees it.'),
});

export type TestTargetBody = z.infer<typeof testTargetBodySchema>;

const defaultTargetBodySchema = z.strictObject({
  isDefault: z.boolean().describe('false: the cluster has no default, if this target was it.'),
});

const targetTestSchema = z.strictObject({
  nodes: z.array(z.string()).describe('The tested nodes that can use the target.'),
  problems: z.array(z.string()).describe('Each cause of a failure, with a hint. Empty: it has passed.'),
  warnings: z.array(z.string()).optional().describe('With `isNew`: risks that are no failure.'),
});

export type TargetTest = z.infer<typeof targetTestSchema>;

const targetSchema = z.strictObject({
  ...objectHead('BackupTarget', '`owner` is the manifest that created it.'),
  spec: z.strictObject(targetShape).describe('Where it is, and how it is opened.'),
  status: statusSchema.describe('Its identity and checks. Each volume has the state of its backups.'),
});

const targetsSchema = namedList(
  z.strictObject({ name: nameSchema.describe('Name of the target in the cluster.'), ...targetShape }),
  backupLimits.targetsMax,
).describe(
  'Where restic keeps the backups of volumes. Changing one needs the role admin. --prune never deletes them.',
);

export type BackupCommand =
  | ({ readonly kind: 'backupTarget.delete'; readonly name: string } & Preconditions)
  /** `repository`: the location that was looked at. The command is void if the target has moved. */
  | {
      readonly kind: 'backupTarget.report';
      readonly name: string;
      readonly repository: string;
      readonly report: TargetReport;
    }
  | {
      readonly kind: 'backupTarget.accept';
      readonly name: string;
      readonly repository: string;
      readonly identity: NonNullable<TargetStatus['identity']>;
    }
  | { readonly kind: 'backupTarget.check'; readonly name: string }
  | { readonly kind: 'backupTarget.default'; readonly name: string; readonly isDefault: boolean }
  /** Gives backup tasks the node that runs restic. */
  | (Fenced & { readonly kind: 'backup.place'; readonly ids: readonly string[]; readonly node: string })
  /** Replaces `status.schedules` of a volume. The leader computes them, because time zone rules of peers may differ. */
  | (Fenced &
      VolumeId & {
        readonly kind: 'backup.schedule';
        readonly schedules: { readonly backup?: ScheduleState; readonly test?: ScheduleState };
      });

export const backupModel = {
  commands: commandSet<BackupCommand>({
    'backupTarget.delete': true,
    'backupTarget.report': true,
    'backupTarget.accept': true,
    'backupTarget.check': true,
    'backupTarget.default': true,
    'backup.place': true,
    'backup.schedule': true,
  }),
  bodies: {
    AcceptTargetBody: acceptTargetBodySchema,
    TestTargetBody: testTargetBodySchema,
    DefaultTargetBody: defaultTargetBodySchema,
  },
  responses: { TargetTest: targetTestSchema },
  objects: { BackupTarget: targetSchema },
  sections: { backupTargets: { kind: 'BackupTarget' as const, schema: targetsSchema } },
  refusals: {
    'backups-unusable': () => 'Backups could not run: fix the listed errors.',
    'target-of-image-volumes': (name: string, service: string) =>
      `The backup target "${name}" is in spec.imageVolumes of the service "${service}": remove \`backup\` there first.`,
    'target-in-use': (name: string, ...volumes: string[]) =>
      `The backup target "${name}" is used by the volumes ${volumes.join(', ')}: first give them another target, or backup: off.`,
    'target-is-default': (name: string) =>
      `The backup target "${name}" is the default: first run \`orion target default\` with another one, or with --none.`,
    'target-changed': (name: string) => `the backup target ${name} has changed meanwhile`,
  },
} satisfies FeatureModel;
