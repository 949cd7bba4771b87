// How a volume is copied, failed over and backed up. Absent fields have the defaults of policy.ts.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import { diskNameSchema } from './place-schema.ts';

const kept = (what: string): z.ZodOptional<z.ZodInt> =>
  z.int().min(0).max(1_000).optional().describe(`Keeps the last backup of this many ${what}.`);

const backupSpecSchema = z.strictObject({
  to: nameSchema.describe('Name of a backup target.'),
  schedule: z.string().max(200).optional().describe('A cron expression. Default: "0 3 * * *".'),
  keep: z
    .union(
      [
        z.literal('off'),
        z.strictObject({ daily: kept('days'), weekly: kept('weeks'), monthly: kept('months') }),
      ],
      { error: 'must be off, or { daily, weekly, monthly } with numbers up to 1000' },
    )
    .optional()
    .describe('Retention. Default: 7 daily, 4 weekly and 6 monthly backups. off: orion removes none.'),
  test: z
    .strictObject({
      schedule: z.string().max(200).optional().describe('A cron expression. Absent: only on request.'),
      command: z
        .array(z.string().max(4_096))
        .min(1)
        .max(64)
        .optional()
        .describe('Runs in the restored service, and must succeed. Absent: its health check.'),
    })
    .optional()
    .describe('Starts the service on the restored data, in isolation, and checks it.'),
});

export const automaticFailoverSchema = z.strictObject({
  afterSeconds: z.int().min(10).max(86_400).describe('How long its node must be silent.'),
  maxAgeSeconds: z.int().min(1).describe('The most seconds of writes that may be lost.'),
  fence: z
    .boolean()
    .optional()
    .describe(
      'false: its app keeps running without a quorum, and runs twice if its node was only cut off. Default: true, and false for a DNS server.',
    ),
});

export const volumeSpecSchema = z.strictObject({
  copies: z.int().min(0).max(4).optional().describe('Number of copies on other nodes. Default: 1.'),
  cache: z
    .boolean()
    .optional()
    .describe(
      'Its data can be rebuilt, so it has no copies and may start empty. No other volume starts empty unless a user says so.',
    ),
  everySeconds: z
    .int()
    .min(2)
    .max(86_400)
    .optional()
    .describe('Time between copies, stretched so that pauses take at most 2 % of the time. Default: 60.'),
  pauseSeconds: z
    .number()
    .min(0.1)
    .max(60)
    .optional()
    .describe('The longest pause of its services. A copy that needs more is given up. Default: 5.'),
  megabytesPerSecond: z
    .number()
    .min(0.1)
    .optional()
    .describe('Rate limit of each transfer. Default: 50, and none for a move or a requested copy.'),
  failover: z
    .union([z.literal('manual'), automaticFailoverSchema])
    .optional()
    .describe('What happens when its node is down. Default: manual, and with `sync` automatic.'),
  exclude: z
    .array(z.string().min(1).max(4_096))
    .max(64)
    .optional()
    .describe('Paths in the volume that copies and backups leave out. A move takes them along.'),
  keepBeforeRollout: z
    .int()
    .min(0)
    .max(10)
    .optional()
    .describe(
      'Number of rollouts whose previous data is kept on the node. A rollout fails if that is not possible. Absent: 1, and only a new image fails.',
    ),
  disk: diskNameSchema
    .optional()
    .describe(
      "A named disk of each node that owns or holds it. A change moves no data. Absent: the agent's directory.",
    ),
  manyWriters: z
    .boolean()
    .optional()
    .describe(
      'Several replicas of one service, or runs of one job, may write to it at once. Default: false.',
    ),
  sync: z
    .boolean()
    .optional()
    .describe(
      'Each synced write is on two nodes, and a failover is automatic and loses none. Needs `size`. Default: false.',
    ),
  weakSync: z
    .boolean()
    .optional()
    .describe(
      'With `sync`: it may use disks on which the mirror can lack the last writes after a power cut of both nodes. Default: false.',
    ),
  size: z.int().min(1).optional().describe('With `sync`: the bytes that both nodes reserve. It can grow.'),
  backup: backupSpecSchema
    .extend({
      isDefault: z
        .literal(true)
        .optional()
        .describe('No manifest has set it: it follows the default target.'),
    })
    .optional()
    .describe('Off-site backups by restic. Absent: none.'),
  noBackup: z.literal(true).optional().describe('It has `backup: off`, so the default target leaves it out.'),
});

/** As a manifest gives them. */
export const volumeSettingsSchema = volumeSpecSchema.omit({ noBackup: true }).extend({
  backup: z
    .union([z.literal('off'), backupSpecSchema], {
      error: 'must be off, or { to: TARGET } with an optional schedule, keep and test',
    })
    .optional()
    .describe(
      'Off-site backups by restic, or `off`. Absent: the volume keeps the backups that it has, or else gets those of the default target.',
    ),
});

export type VolumeSettings = z.infer<typeof volumeSettingsSchema>;
export type VolumeSpec = z.infer<typeof volumeSpecSchema>;
