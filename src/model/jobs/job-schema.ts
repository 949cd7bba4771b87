// The fields of jobs and runs other than those shared with services. objects.ts assembles the two kinds.

import { z } from 'zod';
import { jobLimits } from '../../lib/limits.ts';
import { commitSchema } from '../commit.ts';
import { timeZonesSchema } from '../metadata.ts';
import { nameSchema } from '../name-schema.ts';
import { appNodeSchema, joinedAppsSchema } from '../scheduling/app-schema.ts';
import { bindingsSchema } from '../services/data-schema.ts';
import { formerDefaultsSchema } from '../services/former-defaults-schema.ts';
import { imageIdSchema, lastImageSchema } from '../services/image-pin.ts';
import { pushedImageSchema } from '../services/stored-image.ts';
import {
  neededDisksSchema,
  needsSyncSchema,
  needsWriteThroughSchema,
  placedVolumesSchema,
} from '../services/volume-schema.ts';

/** An entry of a job's `triggers`. */
const triggerSchema = z
  .strictObject({
    hook: nameSchema.optional().describe('`POST /hooks/NAME` starts a run, with the payload as its input.'),
    secret: nameSchema
      .optional()
      .describe('The secret that authenticates callers of the webhook; in an insecure cluster, a setting.'),
    queue: nameSchema.optional().describe('Each message of this queue starts a run, as its input.'),
  })
  .refine(
    ({ hook, secret, queue }) =>
      queue === undefined
        ? hook !== undefined && secret !== undefined
        : hook === undefined && secret === undefined,
    'a trigger is either { hook: NAME, secret: NAME } or { queue: NAME }',
  );

const timestamp = z.iso.datetime();
const seconds = z.int().min(1).max(jobLimits.secondsMax);

/** A field at its default (jobs.ts) is not stored. */
export const jobShape = {
  schedule: z
    .array(z.string())
    .min(1)
    .max(jobLimits.expressionsMax)
    .optional()
    .describe(
      'Cron expressions, such as `0 3 * * *` or `@daily`. With six fields, the first is for seconds.',
    ),
  timeZone: z
    .string()
    .optional()
    .describe('Time zone of the schedule, such as Europe/Berlin. Absent: see `status.timeZones`.'),
  overlap: z
    .enum(['allow', 'forbid', 'replace'])
    .optional()
    .describe(
      'While a run is active, allow starts another; forbid skips ticks, and other runs wait; replace cancels it. Absent: forbid with a schedule, otherwise allow.',
    ),
  onIsolation: z
    .enum(['keep', 'stop'])
    .optional()
    .describe('Whether runs continue when their node loses contact. Absent: keep.'),
  startWithinSeconds: seconds.optional().describe('How late the run of a tick may start. Absent: no limit.'),
  retries: z
    .int()
    .min(0)
    .max(jobLimits.retriesMax)
    .optional()
    .describe(
      "Retries after an attempt fails or its result is unknown. Absent: 0, or those of a queue's message.",
    ),
  timeoutSeconds: seconds.optional().describe('An attempt that takes longer is stopped, and fails.'),
  parallel: z
    .int()
    .min(1)
    .max(jobLimits.parallelMax)
    .optional()
    .describe('Tasks of a run: copies of its command. For a queue: runs at a time. Absent: 1.'),
  after: z
    .array(nameSchema)
    .max(32)
    .optional()
    .describe('Starts a run whenever all of these jobs have succeeded, with their outputs as its input.'),
  keep: z
    .int()
    .min(1)
    .max(jobLimits.keepMax)
    .optional()
    .describe('Finished runs that are kept, with their logs. Absent: 10.'),
  triggers: z.array(triggerSchema).max(16).optional().describe('Webhooks and queues that start runs.'),
};

const runStateSchema = z.enum(['pending', 'running', 'succeeded', 'failed', 'cancelled', 'unknown']);

const missedTickSchema = z.strictObject({
  tick: timestamp.describe('When it was due.'),
  reason: z
    .enum(['Overlap', 'TooLate', 'Superseded', 'TooManyRuns'])
    .describe(
      'Overlap: a run was active; TooLate: `startWithinSeconds` had passed; Superseded: a later tick was due, too; TooManyRuns: the job was at its limit of active runs.',
    ),
  since: timestamp.optional().describe('All ticks from this one up to `tick` were missed: too many to list.'),
});

const periodSchema = z.strictObject({
  from: timestamp.describe('Start of the period.'),
  to: timestamp.describe('End of the period.'),
});

export const jobStatusSchema = z.strictObject({
  runs: z.int().min(0).describe('Runs created so far.'),
  active: z.int().min(0).describe('Runs that are pending or running.'),
  lastRun: z
    .strictObject({
      name: z.string().describe('Its name.'),
      state: runStateSchema.describe('Its state.'),
      createdAt: timestamp.describe('When it was created.'),
    })
    .optional()
    .describe('The newest run.'),
  lastSuccess: timestamp.optional().describe('When a run last succeeded.'),
  bindings: bindingsSchema,
  volumes: placedVolumesSchema,
  disks: neededDisksSchema,
  needsSync: needsSyncSchema,
  needsWriteThrough: needsWriteThroughSchema,
  appNode: appNodeSchema,
  joinedApps: joinedAppsSchema,
  pushedImage: pushedImageSchema,
  lastImage: lastImageSchema,
  ranImage: imageIdSchema
    .optional()
    .describe("The image of its last attempt. Before another one runs, the app's data is kept."),
  newImageAt: timestamp
    .optional()
    .describe('When it was given another image or other files, until an attempt has started with them.'),
  level: z
    .int()
    .optional()
    .describe('Feature level at which it was created or last changed. Absent: below 3.'),
  formerDefaults: formerDefaultsSchema,
  timeZones: timeZonesSchema,
  commit: commitSchema.optional().describe('The commit that last changed it, if it came from git.'),
  stopped: z
    .strictObject({ afterRun: z.int().min(0).describe('The number of its last run before that.') })
    .optional()
    .describe('Present while its app is stopped: only a user starts runs.'),
  nextTick: timestamp.optional().describe('When the schedule is due next.'),
  missed: z.array(missedTickSchema).describe('The latest ticks that created no run, oldest report first.'),
  missedCount: z.int().min(0).describe('Entries that `missed` has had so far.'),
  settled: z
    .array(periodSchema)
    .optional()
    .describe('Periods whose ticks create no further run, whatever a clock says.'),
  succeeded: z
    .array(z.string())
    .optional()
    .describe('Jobs in `after` that have succeeded since they last started this one.'),
});

export const payloadSchema = z.strictObject({
  data: z.string().describe('The text, or the encoded bytes.'),
  encoding: z.literal('base64').optional().describe('Absent: `data` is the text itself.'),
});

export const runSpecSchema = z.strictObject({
  job: z.string().describe('Name of its job.'),
  jobUid: z.string().describe('Uid of its job.'),
  number: z.int().min(1).describe('Counts the runs of the job, from 1.'),
  startedBy: z
    .strictObject({
      kind: z.enum(['user', 'schedule', 'after', 'hook', 'queue']).describe('The kind of cause.'),
      name: z.string().optional().describe('The token, the run that succeeded, the webhook or the queue.'),
      id: z.string().optional().describe('The webhook delivery, or the message of the queue.'),
    })
    .describe('Who started it.'),
  tick: timestamp.optional().describe('The tick of the schedule that it belongs to.'),
  tasks: z.int().min(1).describe('Copies of the command; all must succeed.'),
  retries: z.int().min(0).describe('Further attempts that each task may have.'),
  env: z.record(z.string(), z.string()).optional().describe("Variables that override the job's."),
  args: z.array(z.string()).optional().describe("Arguments after the job's."),
  input: payloadSchema.optional().describe('Its standard input. Absent: empty.'),
  byDeveloper: z
    .literal(true)
    .optional()
    .describe('Its variables, arguments or input come from a developer, so it never runs with privileges.'),
  upstream: z.array(z.string()).optional().describe('The runs of the jobs in `after` whose outputs it gets.'),
  origin: z
    .strictObject({
      jobUid: z.string().describe('Uid of its job.'),
      number: z.int().min(1).describe('Its number.'),
    })
    .optional()
    .describe('The first run of the chain that led to it along `after`.'),
  cancelledBy: z.string().optional().describe('The token that cancelled it, or the run that replaced it.'),
});

const resultShape = {
  state: runStateSchema.describe('unknown: its node went silent, or nothing recorded how it ended.'),
  exitCode: z.int().optional().describe('128 + number for a signal.'),
  reason: z
    .string()
    .optional()
    .describe(
      'One word in capitals, such as CRASHED, TIMED_OUT, NODE_DOWN, TOO_LATE, UNPLACED, DEPENDENCY or OVERLAP.',
    ),
  message: z.string().optional().describe('One sentence: how it ended, or why it waits.'),
  startedAt: timestamp.optional().describe('When its command started, by the clock of the node.'),
  finishedAt: timestamp.optional().describe('When it ended.'),
};

const attemptSchema = z.strictObject({
  assignment: z.string().describe('Id of the assignment, which exists until the attempt ends.'),
  task: z.int().min(0).describe('Index of its task, from 0.'),
  number: z.int().min(1).describe('Counts the attempts of the task, from 1.'),
  node: z.string().describe('Where it runs, and where its log is.'),
  uncounted: z
    .literal(true)
    .optional()
    .describe(
      'Its node could not start it, or its app was stopped. It uses no retry, and the next attempt has the same number.',
    ),
  outputBytes: z.int().min(1).optional().describe('Size of its part of `status.output`.'),
  ...resultShape,
});

export const runStatusSchema = z.strictObject({
  ...resultShape,
  attempts: z.int().min(0).describe('Attempts so far, of the task with the most.'),
  durationSeconds: z.number().min(0).optional().describe('From the first start to the last end.'),
  lastLines: z.array(z.string()).optional().describe('The end of its log.'),
  output: payloadSchema
    .optional()
    .describe('What its successful tasks wrote to $ORION_OUTPUT, in their order. Absent: nothing.'),
  history: z.array(attemptSchema).describe('All attempts, oldest first.'),
});

/** In the workload of an attempt. */
export const workloadRunSchema = z.strictObject({
  name: z.string().describe('Name of the run.'),
  input: runSpecSchema.shape.input,
  timeoutSeconds: jobShape.timeoutSeconds,
  startBy: timestamp.optional().describe('The agent does not start it later.'),
});

export type Schedule = z.infer<z.ZodObject<Pick<typeof jobShape, 'schedule' | 'timeZone'>>>;
export type Payload = z.infer<typeof payloadSchema>;
export type RunState = z.infer<typeof runStateSchema>;
export type Attempt = z.infer<typeof attemptSchema>;
export type MissedTick = z.infer<typeof missedTickSchema>;
export type Period = z.infer<typeof periodSchema>;
