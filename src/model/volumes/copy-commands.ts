// The commands for tasks, holders, mirrors, failovers, and the recovery after a restore of the cluster.
//
// The leader decides on them from the agents' reports, which are not in the log. So each command has the
// whole decision and the epochs that it was based on, and apply checks only what the log knows.

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import type { Fenced } from '../preconditions.ts';
import type { VolumeEpoch } from '../services/volume-schema.ts';
import {
  type Generation,
  generationSchema,
  type Mirror,
  type storedStatusShape,
  type VolumeTask,
} from './status-schema.ts';
import type { VersionChange } from './version-changes.ts';

export const failoverBodySchema = z.strictObject({
  to: nameSchema
    .optional()
    .describe(
      'The node whose copy is used. Absent: of those that can run its services, the one with the newest copy.',
    ),
  generation: generationSchema
    .pick({ epoch: true, number: true })
    .optional()
    .describe('The generation that the user has confirmed. An older copy is refused. Absent: any.'),
  force: z
    .boolean()
    .optional()
    .describe(
      'Fails over even if its services cannot run on that node, or if the owner of a synchronous volume may still write.',
    ),
  empty: z
    .boolean()
    .optional()
    .describe('Lost volumes with `copies: 0` start empty, although they are no caches.'),
});

export type FailoverBody = z.infer<typeof failoverBodySchema>;

/** The decision to continue a group on the node `to`. */
export interface Failover {
  readonly to: string;
  /** A whole group as it was planned on, each with its copy on `to`. After a restore of the cluster, that may have another uid. */
  readonly volumes: readonly (VolumeEpoch & {
    readonly copy: Generation & { readonly uid: string };
    /** Present if it continues from its mirror. `copy` then describes that mirror. */
    readonly mirror?: {
      readonly link: number;
      readonly isCurrent: boolean;
      /** M8 of mirrors.ts. */
      readonly hasCrashed?: true;
    };
  })[];
  /** The owner has lost the data, or another node has later data. So the owner need not be down. */
  readonly isOwnerOutdated: boolean;
  /** The volumes of the group that have no copies, and start empty. */
  readonly emptied?: readonly VolumeEpoch[];
  /** A node with a newer copy than `to`. */
  readonly newerOn?: string;
  /** The users need not fit `to`. */
  readonly isForced?: true;
}

export type MirrorChange =
  | { readonly kind: 'state'; readonly state: Mirror['state'] }
  /** The owner's disk has failed, so only the mirror has all writes (M6 of mirrors.ts). */
  | { readonly kind: 'spoil' }
  /** A new device, so that the mirror sets its image aside (M7 of mirrors.ts). */
  | { readonly kind: 'renew' }
  /** Both begin a new link: the owner continues without its mirror, or gets another one. */
  | { readonly kind: 'release' }
  | { readonly kind: 'pair'; readonly node: string };

export type CopyCommand =
  /** `node` does it; default: the owner. A copy is a task of each volume of the group. */
  | {
      readonly kind: 'volume.startTask';
      readonly name: string;
      readonly id: string;
      readonly task: VolumeTask['kind'];
      readonly isScheduled?: true;
      readonly node?: string;
    }
  /** Starts all or none. Backups of one group then show one moment. Tests with the same id are one, on the node of the first. */
  | {
      readonly kind: 'volume.startTasks';
      readonly task: 'backup' | 'test';
      readonly volumes: readonly { readonly name: string; readonly id: string }[];
      readonly isScheduled?: true;
    }
  /** Makes `to` the successor of the holder `from`, and starts the task `copy`. */
  | {
      readonly kind: 'volume.moveCopy';
      readonly name: string;
      readonly id: string;
      readonly from: string;
      readonly to: string;
    }
  /** Starts the task `verify` of the volume's group. */
  | { readonly kind: 'volume.verify'; readonly name: string; readonly id: string }
  /** Records the event for a notice of an agent, once for each id. */
  | (Fenced & {
      readonly kind: 'volume.announce';
      readonly volume: VolumeEpoch;
      readonly id: string;
      readonly reason: 'VolumeDamaged' | 'VolumeCollapsed';
      readonly message: string;
    })
  | (Fenced & {
      readonly kind: 'volume.endTask';
      readonly id: string;
      readonly error?: string;
      /** Of a backup that succeeded. */
      readonly backup?: z.infer<typeof storedStatusShape.backup>;
    })
  | (Fenced & {
      readonly kind: 'volume.holders';
      readonly volumes: readonly VolumeEpoch[];
      readonly holders: readonly string[];
    })
  /** Sets `lagSeconds`. */
  | (Fenced & {
      readonly kind: 'volume.lag';
      readonly volumes: readonly VolumeEpoch[];
      readonly seconds: Readonly<Record<string, number>>;
    })
  | (Fenced & {
      readonly kind: 'volume.suspendFailover';
      readonly volumes: readonly VolumeEpoch[];
      readonly isSuspended: boolean;
    })
  | (Fenced & { readonly kind: 'volume.acknowledge'; readonly node: string; readonly id: string })
  /** Gives a volume its device or takes that away, as its spec asks. The owner has copied most of the files. */
  | (Fenced & { readonly kind: 'volume.switch'; readonly volume: VolumeEpoch; readonly isSync: boolean })
  /** Refused unless the volume has `link` (M4 of mirrors.ts). */
  | (Fenced & {
      readonly kind: 'volume.mirror';
      readonly volume: VolumeEpoch;
      readonly link: number;
      readonly change: MirrorChange;
    })
  | ({ readonly kind: 'volume.failover' } & Failover)
  /** `lostSeconds`: for how long the owner can have written since the copy. */
  | (Fenced & { readonly kind: 'volume.autoFailover'; readonly lostSeconds: number } & Failover)
  /** After a restore of the cluster, like all below: continues from a copy, since no directory is left. */
  | (Fenced & { readonly kind: 'volume.recover' } & Failover)
  /** Continues from the directory that `node` has. */
  | (Fenced & {
      readonly kind: 'volume.adopt';
      readonly volume: VolumeEpoch;
      readonly node: string;
      readonly directory: Omit<VolumeEpoch, 'name'>;
    })
  /** The owner has the directory, and no node has a later one. */
  | (Fenced & { readonly kind: 'volume.confirm'; readonly volume: VolumeEpoch })
  /** Gives the services and jobs of `volumes` the version that has run on the surviving data. */
  | (Fenced & {
      readonly kind: 'volume.checkVersion';
      readonly volumes: readonly VolumeEpoch[];
      readonly changes: readonly VersionChange[];
      /** Why that version cannot run. */
      readonly problem?: string;
      /** The members that are stopped if it cannot, because their programs differ. */
      readonly waiting: readonly string[];
    });

export const copyCommandKinds = {
  'volume.startTask': true,
  'volume.startTasks': true,
  'volume.verify': true,
  'volume.moveCopy': true,
  'volume.announce': true,
  'volume.endTask': true,
  'volume.holders': true,
  'volume.lag': true,
  'volume.suspendFailover': true,
  'volume.acknowledge': true,
  'volume.switch': true,
  'volume.mirror': true,
  'volume.failover': true,
  'volume.autoFailover': true,
  'volume.recover': true,
  'volume.adopt': true,
  'volume.confirm': true,
  'volume.checkVersion': true,
} as const;
