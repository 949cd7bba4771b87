// The status of a volume. The log has what decides where it may run. What changes with every copy is only in the leader's memory.
//
// A *group* is the ready volumes of one node that a service or an app ties together. They share one pause, their holders, and
// every move and failover. The *owner* is their node. A *holder* is another node that keeps a copy.

import { z } from 'zod';
import { timeZonesSchema } from '../metadata.ts';
import { nameSchema } from '../name-schema.ts';
import { leftUpdatesSchema } from '../services/image-pin.ts';
import { leaseShape } from '../services/lease-schema.ts';

const time = z.iso.datetime();

const absolutePath = z
  .string()
  .max(4_096)
  .regex(/^\/[^\0]*$/, 'must be an absolute path');

export const generationSchema = z.strictObject({
  epoch: z.int().min(1).describe('The epoch of the volume in which it was made.'),
  number: z.int().min(1).describe('Increases with each changed copy in an epoch.'),
  time: time.describe('The last moment at which the volume is known to have had exactly this data.'),
});

/** What the owner makes the volume's directory from, once for each epoch. It first sets any other directory of that name aside. */
export const originSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('copy').describe('Its copy, which must be this generation or a later one.'),
    generation: generationSchema.omit({ time: true }).describe('The generation.'),
  }),
  z.strictObject({
    kind: z.literal('staged').describe('The directory that a restore or an import has prepared.'),
    operation: z.string().describe('The id of that operation.'),
  }),
  z.strictObject({
    kind: z.literal('directory').describe('The directory that it has, after a restore of the cluster.'),
    epoch: z.int().min(1).describe('The epoch in its marker.'),
  }),
  z.strictObject({
    kind: z.literal('mirror').describe('Its mirror of a synchronous volume.'),
    device: z.string().describe('The id of the device that it has mirrored.'),
    since: z.int().min(1).describe('No synced write of this epoch or a later one was lost.'),
  }),
]);

/** Data of a node that a conversion turns into a volume (conversion.ts). */
export const originalSourceSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('path').describe('A directory or file of the node.'),
    path: absolutePath.describe('Its absolute path.'),
  }),
  z.strictObject({
    kind: z.literal('docker').describe('A volume of Docker or Podman.'),
    volume: z
      .string()
      .regex(/^[A-Za-z0-9][\w.-]{0,254}$/, 'must be the name of a volume of Docker or Podman')
      .describe('Its name.'),
  }),
  z.strictObject({
    kind: z.literal('image').describe("The engine's volume for a VOLUME of an image."),
    service: nameSchema.describe('The service, which has one replica.'),
    path: absolutePath.describe('The path in its container.'),
  }),
]);

const sharersMax = 256;

export const conversionShape = {
  isFile: z.literal(true).optional().describe('The original is a file. The volume has it under its name.'),
  isMove: z
    .literal(true)
    .optional()
    .describe('The original is renamed instead of copied, if that is possible.'),
  keepsDisk: z
    .literal(true)
    .optional()
    .describe('The user has chosen its `disk`, which holds unless the Compose file names one.'),
  fromImage: z
    .strictObject({
      service: nameSchema.describe('The service, which need not exist yet.'),
      path: absolutePath.describe('The path in its container.'),
    })
    .optional()
    .describe('The VOLUME of an image for which the volume is meant.'),
  sharedWith: z
    .array(nameSchema)
    .min(1)
    .max(sharersMax)
    .optional()
    .describe('The other apps whose mounts of the original become mounts of the volume.'),
  links: z
    .record(absolutePath, absolutePath)
    .refine((all) => Object.keys(all).length <= sharersMax, 'too many links')
    .optional()
    .describe('By a mounted path that leads into the original through a symbolic link: where it leads.'),
};

const mark = z.string().max(64).optional();

export const originalMarksSchema = z.strictObject({
  inode: mark.describe('Of its inode on its node.'),
  parent: mark.describe('Of the inode of the directory that it was in.'),
  content: mark.describe('Of the names, sizes and beginnings of its files.'),
  times: mark.describe('Of their times.'),
});

const conversionSchema = z.strictObject({
  app: z.string().describe('The app that has used the original.'),
  source: originalSourceSchema.describe('The original.'),
  ...conversionShape,
});

export const pathViewSchema = z
  .enum(['volume', 'read-only', 'original'])
  .describe('What its path shows on that node. read-only: the volume, which takes no writes there.');

const originalSchema = conversionSchema.extend({
  node: z.string().describe('The node that has the original.'),
  readAt: time.describe("When it was last read, by that node's clock."),
  marks: originalMarksSchema.optional().describe('Digests by which it is recognised under another path.'),
  view: pathViewSchema.optional().describe('What its path shows. Absent: the original, as up to 0.5.0.'),
  stage: z
    .enum(['copied', 'tried', 'returned'])
    .optional()
    .describe(
      'The original may fill the volume again. copied: the volume has nothing that the original lacks; tried: an app has mounted it since, but has yet to work; returned: its last user has left, and the path gets its files if it has shown them.',
    ),
});

/** The data that a restore or an import puts into a volume. */
const dataSourceSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('path').describe('A directory of the node.'),
    path: z.string().max(4_096).describe('Its absolute path.'),
  }),
  z.strictObject({
    kind: z.literal('docker').describe('A volume of the container engine.'),
    volume: z.string().max(255).describe('Its name.'),
  }),
  z.strictObject({
    kind: z.literal('kept').describe('Data that the node has kept or set aside.'),
    volume: z.string().max(253).describe('The volume that had it.'),
    id: z.string().max(128).describe('Its id in the history.'),
  }),
  z.strictObject({
    kind: z.literal('copy').describe('The copy that the node holds.'),
    volume: z.string().max(253).describe('The volume that it is a copy of.'),
    generation: generationSchema.omit({ time: true }).describe('Its generation.'),
  }),
  z.strictObject({
    kind: z.literal('backup').describe('A backup.'),
    volume: z.string().max(253).describe('The volume that was backed up.'),
    target: z.string().max(253).describe('The backup target.'),
    snapshot: z.string().max(64).describe("restic's id of the snapshot."),
  }),
]);

/** A restore that leaves services with another version than that of the restored data. */
const otherVersionSchema = z.strictObject({
  time: time.describe('When the restore began.'),
  entry: z
    .string()
    .optional()
    .describe('The id of the data in the history. Absent: it was a copy, which the next one replaces.'),
  services: z
    .array(
      z.strictObject({
        name: z.string().describe('Its name.'),
        image: z.string().optional().describe('The digest or id of the image that it had then.'),
      }),
    )
    .describe('The services whose version differed from that of the data.'),
});

/** All volumes of a group have the same id, kind, node and step. It ends with the commit of a new epoch, or changes nothing. */
export const operationSchema = z.strictObject({
  id: z.string().describe('Its id.'),
  kind: z.enum(['move', 'restore', 'import']).describe('What it does.'),
  to: z.string().describe('The node that gets the volume.'),
  step: z
    .enum(['preparing', 'stopping', 'finishing'])
    .describe(
      'preparing: its services run while the data is brought; stopping: they stop; finishing: the rest is copied.',
    ),
  since: time.describe('When the step began.'),
  source: dataSourceSchema.optional().describe('Of a restore or an import.'),
  conversion: conversionSchema.optional().describe('Of an import by `orion start`, instead of `source`.'),
  protects: z
    .array(z.string())
    .readonly()
    .optional()
    .describe('The apps that get automatic failover when the conversion succeeds.'),
  isForDrain: z
    .literal(true)
    .optional()
    .describe('A drain began this move, which ends if the drain is cancelled.'),
  isSwap: z.literal(true).optional().describe('A move to the mirror, which needs no copy of this volume.'),
  isOwnerOutdated: z
    .literal(true)
    .optional()
    .describe(
      'The node of the volume is up, but cannot serve it. So a restore may leave other volumes behind.',
    ),
  emptied: z
    .array(z.string())
    .readonly()
    .optional()
    .describe('Other volumes that start empty after this restore, if their node cannot hand them over.'),
  version: z
    .strictObject({
      changes: z
        .array(z.looseObject({ name: z.string().describe('That of a service, or job/NAME.') }))
        .readonly()
        .describe('The services and jobs that change with the commit. Their other fields are internal.'),
      needsAdmin: z.boolean().describe('A developer could not have applied them when the restore began.'),
      actor: z.string().optional().describe('The caller that requested the restore.'),
    })
    .optional()
    .describe('On one volume of a restore that also restores the version of the data.'),
  otherVersion: otherVersionSchema
    .optional()
    .describe('Of a restore of the data of another version, without that version.'),
});

const taskKindSchema = z.enum(['copy', 'verify', 'backup', 'test']);

const taskSchema = z.strictObject({
  id: z.string().describe('Its id.'),
  kind: taskKindSchema.describe('What it does.'),
  node: z.string().describe('The node that does it.'),
  since: time.describe('When it was requested.'),
  isScheduled: z.literal(true).optional().describe('Of a backup: its schedule has started it, not a user.'),
  isPlaced: z.literal(true).optional().describe('Of a backup: `node` is final. Absent: it waits for a copy.'),
});

const resultSchema = z.strictObject({
  id: z.string().describe('The id of the task or operation.'),
  kind: z.enum([...taskKindSchema.options, ...operationSchema.shape.kind.options]).describe('What it did.'),
  time: time.describe('When it ended.'),
  error: z.string().max(4_096).optional().describe('Why it failed. Absent: it succeeded.'),
});

export const progressSchema = z.strictObject({
  id: z.string().optional().describe('The id of the task or operation. Absent: a regular copy.'),
  activity: z.string().max(200).describe('What happens now, such as "sending to node-2".'),
  doneBytes: z.number().min(0).optional().describe('Bytes so far.'),
  totalBytes: z.number().min(0).optional().describe('Bytes in all, if that is known.'),
});

const copyMethodSchema = z.enum(['snapshot', 'reflink', 'quiet', 'pause']);

export const pauseSchema = z.strictObject({
  time: time.describe('When the last changed copy was made.'),
  milliseconds: z.number().min(0).describe('How long its services were paused for it.'),
  method: copyMethodSchema.describe('How it was made. quiet: no file changed while it was read.'),
});

/** Data on a node that is neither the volume nor a current copy. */
export const keptSchema = z.strictObject({
  id: z.string().max(128).describe('Its id on its node.'),
  reason: z
    .enum(['rollout', 'failover', 'replaced'])
    .describe(
      'It is from before a rollout, was set aside after a failover, or was replaced by a restore or import.',
    ),
  cause: z
    .enum(['collapse', 'superseded', 'damage', 'spare', 'original'])
    .optional()
    .describe(
      'Takes the place of `reason`. collapse: the volume then lost most of its data; superseded: the volume continued from other data; damage: later data may be damaged; spare: a former copy; original: the files from before its conversion.',
    ),
  time: time.describe('The moment that its data shows.'),
  path: z.string().max(4_096).describe('Its directory.'),
  only: z
    .string()
    .max(4_096)
    .optional()
    .describe(
      'It has only this file or directory, which a restore has replaced. It cannot be restored as a whole.',
    ),
});

const scheduleStateSchema = z.strictObject({
  schedule: z.string().describe('The cron expression.'),
  since: time.describe('The last success, or when the schedule was set. The next tick after it is due.'),
  isOverdue: z.boolean().describe('That tick is more than one period ago, or more than 6 hours.'),
});

/** See mirrors.ts. */
const deviceSchema = z.strictObject({
  id: z.string().describe('Changes when another image may have writes that the owner lacks.'),
  since: z.int().min(1).describe('The epoch in which it got that id.'),
  link: z.int().describe('Increases with each attempt to make the mirror current.'),
  pair: z.int().describe('The link in which its two nodes were paired.'),
  keepsBefore: z
    .int()
    .optional()
    .describe('The mirror of an earlier epoch than this may have writes that no other node has.'),
  stale: z
    .strictObject({
      node: z.string().describe('Its name.'),
      time: time.describe('It has all writes that were synced until then.'),
    })
    .optional()
    .describe('While the mirror is not current: the last other node that had all writes.'),
  former: z
    .strictObject({
      id: z.string().describe('The id of that device.'),
      node: z.string().describe('The node of its mirror.'),
      since: time.describe('When that mirror became current.'),
      until: time.describe('When the owner continued without it.'),
    })
    .optional()
    .describe('While the mirror is not current: the device that this one has replaced after a power cut.'),
  isSpoiled: z
    .literal(true)
    .optional()
    .describe("The owner's image has had I/O errors, so only the mirror has all writes."),
});

const mirrorSchema = z.strictObject({
  node: z.string().optional().describe('Its node. Absent: none could be chosen.'),
  state: z
    .enum(['current', 'syncing', 'missing'])
    .describe('current: it has every synced write; syncing: it catches up; missing: it is not connected.'),
  since: time.describe('When it got that state.'),
});

/** In the log. */
export const storedStatusShape = {
  device: deviceSchema
    .optional()
    .describe('With `sync`, after the switch: the block device that has its files.'),
  mirror: mirrorSchema.optional().describe('With `device`: the second node that gets each write.'),
  holders: z.array(z.string()).optional().describe('The nodes that should have a copy. Absent: none.'),
  leavingHolder: z.string().optional().describe('The holder whose copy moves to another node.'),
  hadHolder: z.literal(true).optional().describe('It has lost all its holders at some time before 0.5.0.'),
  displacedFrom: z
    .string()
    .optional()
    .describe('Before 0.6.0: the node from which a failover or a drain has taken it.'),
  needsAdmin: z
    .literal(true)
    .optional()
    .describe('It has the data of a privileged service or job that no longer mounts it.'),
  abandonedEpoch: z
    .int()
    .min(1)
    .optional()
    .describe(
      'It had no copy, and has started empty after this epoch. Directories up to that one are set aside.',
    ),
  fromImage: z
    .strictObject({
      service: z.string().describe('Name of the service.'),
      path: z.string().describe('The path in its container.'),
    })
    .optional()
    .describe('The VOLUME of an image for which it was made.'),
  leftUpdates: leftUpdatesSchema,
  origin: originSchema.optional().describe('Where the data of this epoch came from. Absent: it was created.'),
  original: originalSchema.optional().describe('The data with which `orion start` has filled it.'),
  fence: z
    .strictObject({
      id: z.string().describe('Changes whenever the node must acknowledge again.'),
      acknowledged: z.boolean().describe('The node stops its services when it is cut off.'),
      ...leaseShape,
      spared: z
        .array(z.string())
        .optional()
        .describe('The services and jobs that keep running: DNS servers, and those with `fence: false`.'),
    })
    .optional()
    .describe('Only with automatic failover, which needs the acknowledgement.'),
  failoverSuspended: z
    .literal(true)
    .optional()
    .describe('It has no fence, until the cluster has three voters and another node can take it over.'),
  lagSeconds: z
    .record(z.string(), z.int())
    .optional()
    .describe(
      'By holder: its node has been in contact with a leader for at most this long since that copy was made.',
    ),
  confirmedIn: z
    .string()
    .optional()
    .describe('After a restore of the cluster: the id of the cluster that has found its data again.'),
  versionCheckedIn: z
    .string()
    .optional()
    .describe(
      'After a restore of the cluster: the id of the cluster that has compared the version of its data with its services.',
    ),
  otherVersion: otherVersionSchema
    .optional()
    .describe('Its last restore has brought the data of another version, without that version.'),
  operation: operationSchema.optional().describe('The move, restore or import in progress.'),
  tasks: z.array(taskSchema).optional().describe('Requested work, at most one task of each kind.'),
  results: z.array(resultSchema).optional().describe('How the last task or operation of each kind ended.'),
  announced: z
    .array(z.string())
    .optional()
    .describe('The ids of the last reports of damage or of a collapse for which an event was recorded.'),
  backup: z
    .strictObject({
      time: time.describe('The moment that its data shows.'),
      snapshot: z.string().describe("restic's id of the snapshot."),
      sizeBytes: z.number().min(0).describe('The size of its files.'),
      target: z.string().describe('The backup target that has it.'),
      collapse: z
        .strictObject({
          fromBytes: z.number().describe('The size before.'),
          time: time.describe('When it began.'),
        })
        .optional()
        .describe('Backups are less than half as large as before. Retention is suspended for 7 days.'),
      isSuccessor: z
        .literal(true)
        .optional()
        .describe('The volume is new, and the repository has backups of an earlier one of its name.'),
      isUnconfirmed: z
        .literal(true)
        .optional()
        .describe('Its target was replaced or moved since, and may not have it.'),
      retentionError: z.string().optional().describe('Why old backups were not removed.'),
    })
    .optional()
    .describe('The last successful backup.'),
  losses: z
    .array(
      z.strictObject({
        cause: z
          .enum(['emptied', 'shrank'])
          .describe('emptied: orion has started it empty; shrank: a backup had less than half the size.'),
        time: time.describe('The last backup up to this time stays.'),
        snapshot: z.string().optional().describe("restic's id of that backup, if it is known."),
        sizeBytes: z.number().min(0).describe('The size of its files.'),
        isRestored: z.literal(true).optional().describe('It was restored since, and awaits its next backup.'),
      }),
    )
    .optional()
    .describe('When it may have lost data, oldest first. A restore or `orion volume accept` ends them.'),
  formerTargets: z
    .array(z.string())
    .optional()
    .describe('The targets that it had by default before. Its history still lists the backups there.'),
  test: z
    .strictObject({ time: time.describe('When it ended.') })
    .optional()
    .describe('The last successful restore test.'),
  schedules: z
    .strictObject({
      backup: scheduleStateSchema.optional().describe('Of its backups.'),
      test: scheduleStateSchema.optional().describe('Of its restore tests.'),
    })
    .optional()
    .describe('Whether scheduled work succeeds in time.'),
  timeZones: timeZonesSchema,
};

const failoverPlanSchema = z.strictObject({
  targets: z
    .array(
      z.strictObject({
        node: z.string().describe('Its name.'),
        copy: generationSchema
          .optional()
          .describe('What it continues from. Absent: all volumes start empty.'),
        mirror: z
          .enum(['current', 'crashed', 'stale'])
          .optional()
          .describe(
            '`copy` stands for its mirror. current: the whole group loses nothing; crashed: the same, unless its disk failed just before the crash.',
          ),
        newerOn: z.string().optional().describe('A node with a newer copy, which this choice gives up.'),
        obstacle: z.string().optional().describe('Why the services cannot run there, with a hint.'),
        unfenced: z
          .string()
          .optional()
          .describe('Why it needs `force`: the owner of a synchronous volume may still write.'),
      }),
    )
    .describe('The nodes on which it can continue, the best first.'),
  emptied: z.array(z.string()).describe('The volumes of its group that have `copies: 0`, and start empty.'),
  refusal: z.string().optional().describe('Why there is no target, or why the failover needs `empty`.'),
});

/** Added to reads by the leader, from the reports of agents. Not in watches. */
export const liveStatusShape = {
  asOf: time
    .optional()
    .describe("The leader's time at this read, from which the ages of copies and backups count."),
  copies: z
    .array(generationSchema.extend({ node: z.string().describe('The node that has it.') }))
    .optional()
    .describe('The whole copies on other nodes, newest first.'),
  disk: z.string().optional().describe('The named disk on which its node has the data.'),
  sizeBytes: z.number().min(0).optional().describe('The size of its files.'),
  usedPercent: z.number().min(0).optional().describe('With `device`: how full it is.'),
  losesNothing: z
    .literal(true)
    .optional()
    .describe('Its group can fail over to its mirror now, with every synced write.'),
  bytesPerDay: z.number().min(0).optional().describe('What its copies write to each holder.'),
  pause: pauseSchema.optional().describe('The last changed copy.'),
  progress: progressSchema.optional().describe('The work in progress.'),
  groupedWith: z.array(z.string()).optional().describe('The other volumes of its group.'),
  outage: z.string().optional().describe('Why its services cannot use it now. A failover needs one.'),
  heldBack: z
    .literal(true)
    .optional()
    .describe('Its node has older data than a copy, or another directory than orion last saw.'),
  failover: failoverPlanSchema.optional().describe('During an outage: what a failover would do.'),
  lost: z
    .literal(true)
    .optional()
    .describe('All nodes that are up have reported, and none has its data or a whole copy.'),
  warnings: z.array(z.string()).optional().describe('What puts its data at risk now.'),
  isCatchingUp: z
    .literal(true)
    .optional()
    .describe('All its warnings end by themselves, once its first copy or its mirror is complete.'),
};

export type Generation = z.infer<typeof generationSchema>;
export type Device = z.infer<typeof deviceSchema>;
export type Mirror = z.infer<typeof mirrorSchema>;
export type Origin = z.infer<typeof originSchema>;
export type OriginalSource = z.infer<typeof originalSourceSchema>;
export type Original = z.infer<typeof originalSchema>;
export type DataSource = z.infer<typeof dataSourceSchema>;
export type VolumeOperation = z.infer<typeof operationSchema>;
export type VolumeTask = z.infer<typeof taskSchema>;
export type VolumeResult = z.infer<typeof resultSchema>;
export type ScheduleState = z.infer<typeof scheduleStateSchema>;
export type Progress = z.infer<typeof progressSchema>;
export type CopyMethod = z.infer<typeof copyMethodSchema>;
export type Kept = z.infer<typeof keptSchema>;
export type KeptCause = NonNullable<Kept['cause']>;
export type FailoverPlan = z.infer<typeof failoverPlanSchema>;
export type FailoverTarget = FailoverPlan['targets'][number];
export type OriginalMarks = z.infer<typeof originalMarksSchema>;
