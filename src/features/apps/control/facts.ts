// The facts that decide whether an app survives.

import type { MountedShare } from '../../../protocol/agent/paths.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';
import type { PlannedReplica } from '../../../protocol/api/dry-run.ts';
import type { VolumeFacts } from '../../volumes/control/copies.ts';
import type { SpareBytesOf } from '../../volumes/control/holders.ts';

export interface SurvivalFacts extends VolumeFacts {
  /** The leader's view. */
  readonly cluster: ClusterView;
  readonly spareBytesOf: SpareBytesOf;
  /** By node that has responded: its images among those that no registry serves (local-images.ts). */
  readonly images: ReadonlyMap<string, ReadonlySet<string>>;
  /** The local images that did not fit into the request to the nodes. */
  readonly unaskedImages?: ReadonlySet<string>;
  /** The shares that the nodes have mounted (mounted-shares.ts). */
  readonly shares?: readonly MountedShare[];
  /** The scheduler's plan for the replicas of a node. `failovers` has the new node of the volumes, by service. */
  readonly planLoss: (
    node: string,
    failovers: ReadonlyMap<string, string>,
  ) => Generator<void, readonly PlannedReplica[]>;
}
