// The kind Volume: a directory that orion owns on one node.
//
// V1. A volume is `pending` until a replica that mounts it is placed, and then `creating` on that node. It is `ready` once the log has
//     the agent's report that the directory exists.
// V2. No program starts on a volume before it is `ready`. So one that is `creating` has no data, and may get another node.
// V3. A `ready` volume is never created again. It gets another node or other data only by one entry that raises its epoch and names
//     the origin of the data (apply-epoch.ts).
// V4. The epoch also increases whenever a volume that is not ready gets a node. A directory counts only if its marker has the uid
//     and the epoch.
// V5. Only `volume.delete` deletes a volume, and an agent removes its directory, copies and kept data only when it is sent that uid.
// V6. A volume fails over by itself only if its node has acknowledged the fence (apply-fence.ts), and is down or has stopped its
//     users after a failure of its disk. So they never run on two nodes, unless the fence spares them (src/model/volumes/spared.ts).
//     A current mirror needs neither (src/model/volumes/mirrors.ts).
// V7. After a restore of the cluster the disks decide: a volume takes the node, epoch and uid of the latest data of its name. Its
//     first new epoch skips those that the lost entries may have used.
// V8. The exception to V3: a volume with `copies: 0` is created again when its group fails over. Its former directory is set aside,
//     and never counts as its data again. If it has backups, that needs a user's consent.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { objectHead } from '../../model/metadata.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import type { Phrase } from '../../model/refusals/template.ts';
import type { VolumeEpoch, VolumeId } from '../../model/services/volume-schema.ts';
import {
  composeDataBodySchema,
  composeDataListSchema,
  convertBodySchema,
  showPathsBodySchema,
  surveyBodySchema,
  surveySchema,
} from '../../model/volumes/conversion-schema.ts';
import { usesOriginalLabel } from '../../model/volumes/conversion.ts';
import { type CopyCommand, copyCommandKinds, failoverBodySchema } from '../../model/volumes/copy-commands.ts';
import {
  downloadLinkSchema,
  pathRestoreSchema,
  restorePathBodySchema,
  volumeFilesSchema,
  volumeTextSchema,
} from '../../model/volumes/files-schema.ts';
import {
  appHistorySchema,
  appRestoreBodySchema,
  appRestoreStartedSchema,
  appWorkSchema,
  importBodySchema,
  restoreBodySchema,
  restoreStartedSchema,
  volumeHistorySchema,
} from '../../model/volumes/history-schema.ts';
import { listedVolumeSchema, withoutStoredFields } from '../../model/volumes/manifest-schema.ts';
import {
  moveBodySchema,
  type OperationCommand,
  operationCommandKinds,
} from '../../model/volumes/operation-commands.ts';
import { volumeSpecSchema } from '../../model/volumes/spec-schema.ts';
import { liveStatusShape, storedStatusShape } from '../../model/volumes/status-schema.ts';
import { volumeLimits } from './limits.ts';

const volumeSchema = z.strictObject({
  ...objectHead('Volume', '`owner` is the manifest that created it.'),
  spec: volumeSpecSchema.describe('How it is copied, failed over and backed up.'),
  status: z
    .strictObject({
      phase: z
        .enum(['pending', 'creating', 'ready'])
        .describe(
          'pending: no replica has needed it yet; creating: its agent creates it; ready: it exists on its node.',
        ),
      node: z.string().optional().describe('The node that has it. Absent while it is pending.'),
      epoch: z.int().min(0).describe('Increases whenever it gets a node or other data.'),
      usedBy: z.array(z.string()).describe('The services that mount it, and the jobs as `job/NAME`.'),
      ...storedStatusShape,
      ...liveStatusShape,
    })
    .describe('The observed state.'),
});

const volumesSchema = namedList(
  z.preprocess(withoutStoredFields, listedVolumeSchema),
  volumeLimits.volumesMax,
).describe('Volumes. Optional: a mount is enough to create one. --prune never deletes them.');

export type VolumeCommand =
  | OperationCommand
  | CopyCommand
  /** The volumes of one group that their owner holds back, each with the epoch in the marker of its directory. */
  | {
      readonly kind: 'volume.accept';
      readonly volumes: readonly (VolumeEpoch & { readonly directoryEpoch: number })[];
    }
  | ({ readonly kind: 'volume.acceptLosses' } & VolumeEpoch)
  | ({ readonly kind: 'volume.delete'; readonly name: string } & Preconditions)
  /** The directories that the agent of `node` has created and removed. Outdated items are ignored. */
  | (Fenced & {
      readonly kind: 'volume.report';
      readonly node: string;
      readonly created: readonly VolumeEpoch[];
      readonly removed: readonly VolumeId[];
    })
  /** The VOLUMEs without a mount that the agent of `node` has found in the image of a replica. */
  | (Fenced & {
      readonly kind: 'volume.provide';
      readonly node: string;
      readonly assignmentId: string;
      readonly paths: readonly string[];
    });

export const volumeModel = {
  commands: commandSet<VolumeCommand>({
    ...operationCommandKinds,
    ...copyCommandKinds,
    'volume.accept': true,
    'volume.acceptLosses': true,
    'volume.delete': true,
    'volume.provide': true,
    'volume.report': true,
  }),
  bodies: {
    MoveVolumeBody: moveBodySchema,
    FailoverVolumeBody: failoverBodySchema,
    DownloadLinkBody: downloadLinkSchema,
    RestorePathBody: restorePathBodySchema,
    RestoreVolumeBody: restoreBodySchema,
    RestoreAppBody: appRestoreBodySchema,
    ImportVolumeBody: importBodySchema,
    ComposeDataBody: composeDataBodySchema,
    SurveyBody: surveyBodySchema,
    ConvertBody: convertBodySchema,
    ShowPathsBody: showPathsBodySchema,
  },
  responses: {
    ComposeDataList: composeDataListSchema,
    Survey: surveySchema,
    DownloadLink: downloadLinkSchema.describe('With its grant.'),
    VolumeFiles: volumeFilesSchema,
    VolumeText: volumeTextSchema,
    PathRestore: pathRestoreSchema,
    VolumeHistory: volumeHistorySchema,
    RestoreStarted: restoreStartedSchema,
    AppHistory: appHistorySchema,
    AppWork: appWorkSchema,
    AppRestoreStarted: appRestoreStartedSchema,
  },
  objects: { Volume: volumeSchema },
  sections: { volumes: { kind: 'Volume' as const, schema: volumesSchema } },
  refusals: {
    'too-many-volumes': (max: number) =>
      `A cluster has at most ${max} volumes: delete those that nothing mounts.`,
    'volume-unusable': () => 'A volume cannot be used: fix the listed errors.',
    'too-many-volumes-to-fill': (max: number) => `A cluster has at most ${max} volumes: delete some.`,
    'operation-blocked': (name: string, operation: string, cause: Phrase) =>
      `The volume "${name}" cannot be ${operation === 'import' ? 'imported' : `${operation}d`}: ${cause}.`,
    'conversion-blocked': (app: string, cause: Phrase) =>
      `The data of "${app}" cannot become volumes: ${cause}.`,
    'original-mounted': (service: string, path: string, volume: string) =>
      `"${service}" would write to ${path}, whose data has been in the volume "${volume}" since it was protected. Mount that volume, as \`orion start\` does. To use the path instead, give the service the label ${usesOriginalLabel}, or list the path in x-orion.local.`,
    'import-needs-admin': () => 'An import reads any directory of a node. This needs the role admin.',
    'volume-changed': (name: string) =>
      `The volume "${name}" has changed: see \`orion describe volume ${name}\`.`,
    'failover-blocked': (cause: Phrase) => `Nothing has failed over: ${cause}.`,
    'epoch-changed': () => 'the volume has changed meanwhile',
    'group-changed': () => 'its services mount other volumes by now',
    'owner-is-back': (node: string) => `its node ${node} is back`,
    'volume-without-data': (name: string) =>
      `The volume "${name}" has no data yet: start a service that mounts it.`,
    'task-blocked': (name: string, task: string, cause: Phrase) =>
      `The ${task} of the volume "${name}" cannot start: ${cause}.`,
    'verification-blocked': (name: string, cause: Phrase) =>
      `The volume "${name}" cannot be verified: ${cause}.`,
    'task-node-down': (node: string) => `the node ${node} is down`,
    'owner-down': (node: string) =>
      `its node ${node} is down; a failover or a restore verifies the copy that it uses`,
    'agent-too-old': (node: string) => `the agent of ${node} is too old; upgrade it`,
    'work-in-progress': (kind: string) =>
      `a ${kind === 'verify' ? 'verification' : kind} is in progress; retry when it has ended`,
    'no-backup-target': () => 'add `backup: { to: TARGET }` to it in spec.volumes of its manifest',
    'no-copies': () => 'it has `copies: 0`',
    'no-holder': () => 'no other node can keep a copy; add one',
  },
} satisfies FeatureModel;
