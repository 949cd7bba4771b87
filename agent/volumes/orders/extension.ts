// The plug-in interface of the volume reconciler. A feature, such as backups or imports, implements
// `VolumeExtension`, registers it with `VolumeReconciler.extend`, and accesses this node's volumes through
// `VolumeHost`.

import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { DataSource, Generation } from '../../../src/model/volumes/status-schema.ts';
import type { GroupOrder, VolumeOrders, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import type { VolumeLayout } from '../layout.ts';
import type { JobInput, JobName, JobOutput, Work } from '../replication/jobs.ts';
import type { Task } from './tasks.ts';

/** One volume at one point in time. */
export interface HeldGeneration extends VolumeId {
  /** Its files, without the excluded ones. Read only. */
  readonly data: string;
  readonly generation: Generation;
  /** Of a copy: its moment as an uptime of this node, if that was measured. */
  readonly uptimeMs?: number;
  /** The id of the version that has run on it. */
  readonly version?: string | undefined;
}

export interface VolumeHost {
  /** The files of a volume that this node owns, and whether a program uses them. */
  liveOf(
    volume: VolumeId,
  ): { readonly data: string; readonly exclude: readonly string[]; readonly isUsed: boolean } | undefined;
  readonly layout: VolumeLayout;
  /** The last accepted orders, which an earlier agent may have saved. */
  orders(): VolumeOrders;
  /** Runs a job in the copier process, which starts if needed. Rejects if that process dies. */
  run<Name extends JobName>(name: Name, input: JobInput<Name>, work: Work): Promise<JobOutput<Name>>;
  /**
   * Runs `read` with volumes of one group at one point in time: this node's copies if it is a holder, or a new local generation if
   * it is the owner. The directories do not change meanwhile. Rejects, and aborts the signal of `read`, if they had to be released
   * early, as for a failover.
   */
  withGenerations<Result>(
    volumes: readonly VolumeId[],
    work: Work & LoanTerms,
    read: (held: readonly HeldGeneration[], signal: AbortSignal) => Promise<Result>,
  ): Promise<Result>;
  /** The state of an extension, or the kept data, has changed. */
  onChange(): void;
}

/** How a reader uses the copies of a holder. */
export interface LoanTerms {
  /** The reader also needs their indexes, so they take no transfers meanwhile. */
  readonly isExclusive?: boolean;
  /** These readers can be repeated, so other work may abort them (L5 of ../replication/holding.ts). */
  readonly reader?: 'backup' | 'download' | undefined;
}

/** The data of a restore or an import. */
export interface Staging extends Work {
  readonly volume: VolumeEpoch;
  readonly source: DataSource;
  /**
   * Does not exist yet. The extension creates it with the volume's files; the caller syncs it, and reports
   * the step.
   */
  readonly data: string;
}

/** What an extension adds to the node's report. */
export type ExtensionState = Partial<
  Pick<VolumeState, 'progress' | 'warnings' | 'notices' | 'results' | 'devices' | 'kept'>
>;

export interface VolumeExtension {
  /** Returns undefined for a source that is not its own. Rejects with a message for the user. */
  stage?(staging: Staging): Promise<void> | undefined;
  /** Further work that the orders for a group ask of this node. */
  tasks?(group: GroupOrder): readonly Task[];
  /** Called with each order of a leader. */
  onOrders?(orders: VolumeOrders): void;
  /** Called before a deleted volume is removed. The returned function is called afterwards. */
  onRemoval?(): () => void;
  /** Added to the node's report. */
  state?(): ExtensionState;
  close?(): void;
}
