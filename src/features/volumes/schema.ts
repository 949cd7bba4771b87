// The kind Volume: a directory that orion owns on one node.
//
// V1. A volume is `pending` until a replica that mounts it is placed, and then `creating` on that node. It is `ready` once the log has
//     the agent's report that the directory exists.
// V2. No program starts on a volume before it is `ready`. So one that is `creating` has no data, and may get another node.
// V3. A `ready` volume is never created again, and never changes its node.
// V4. The epoch increases whenever a volume gets a node. A directory counts only if its marker has the uid and the epoch.
// V5. Only `volume.delete` deletes a volume, and its agent removes the data only when it is sent that uid.

import { z } from 'zod';
import type { Fenced, Preconditions } from '../../model/command.ts';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { namedList } from '../../model/manifest/values.ts';
import { metadataSchema } from '../../model/metadata.ts';
import type { VolumeEpoch, VolumeId } from '../../model/services/volume-schema.ts';
import { listedVolumeSchema } from '../../model/volumes/manifest-schema.ts';
import {
  moveBodySchema,
  type OperationCommand,
  operationCommandLevels,
} from '../../model/volumes/operation-commands.ts';
import { volumeSpecSchema } from '../../model/volumes/spec-schema.ts';
import { liveStatusShape, storedStatusShape, type VolumeTask } from '../../model/volumes/status-schema.ts';
import { volumeLimits } from './limits.ts';

const volumeSchema = z.strictObject({
  kind: z.literal('Volume').describe('The kind of the object.'),
  metadata: metadataSchema.describe('`owner` is the manifest that created it.'),
  spec: volumeSpecSchema.describe('How it is copied, failed over and backed up.'),
  status: z
    .strictObject({
      phase: z
        .enum(['pending', 'creating', 'ready'])
        .describe(
          'pending: no replica has needed it yet; creating: its agent creates it; ready: it exists on its node.',
        ),
      node: z.string().optional().describe('The node that has it. Absent while it is pending.'),
      epoch: z.int().min(0).describe('Increases whenever it gets a node.'),
      usedBy: z.array(z.string()).describe('The services that mount it, and the jobs as `job/NAME`.'),
      ...storedStatusShape,
      ...liveStatusShape,
    })
    .describe('The observed state.'),
});

const volumesSchema = namedList(listedVolumeSchema, volumeLimits.volumesMax).describe(
  'Volumes. Optional: a mount is enough to create one. --prune never deletes them.',
);

export type VolumeCommand =
  | OperationCommand
  | ({ readonly kind: 'volume.delete'; readonly name: string } & Preconditions)
  /** The directories that the agent of `node` has created and removed. Outdated items are ignored. */
  | (Fenced & {
      readonly kind: 'volume.report';
      readonly node: string;
      readonly created: readonly VolumeEpoch[];
      readonly removed: readonly VolumeId[];
    })
  /** `node` does it; default: the owner. A copy is a task of each volume of the group. */
  | {
      readonly kind: 'volume.startTask';
      readonly name: string;
      readonly id: string;
      readonly task: VolumeTask['kind'];
      readonly node?: string;
    }
  | (Fenced & {
      readonly kind: 'volume.endTask';
      readonly id: string;
      readonly error?: string;
      /** Of a backup that succeeded. */
      readonly backup?: z.infer<typeof storedStatusShape.backup>;
    });

export const volumeModel = {
  commands: commandSet<VolumeCommand>({
    ...operationCommandLevels,
    'volume.delete': 3,
    'volume.report': 3,
    'volume.startTask': 3,
    'volume.endTask': 3,
  }),
  bodies: { MoveVolumeBody: moveBodySchema },
  objects: { Volume: volumeSchema },
  sections: { volumes: { kind: 'Volume' as const, level: 3, schema: volumesSchema } },
} satisfies FeatureModel;
