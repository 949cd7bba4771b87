// The RPC interface between the agent and its copier process: the calls in both directions, and their types.
// link.ts carries them.

import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import type { Credentials } from '../../../src/platform/pki/credentials.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import type {
  GroupOrder,
  VolumeOrders,
  VolumeState,
  Witness,
} from '../../../src/protocol/agent/volume-orders.ts';
import type { Pause } from '../copier/writers.ts';
import type { HeldGeneration, LoanTerms } from '../orders/extension.ts';
import type { Placement } from '../places/sites.ts';
import type { JobName, Work } from './jobs.ts';

export interface CopierConfig {
  /** The groups of this node whose directories all have their epoch. */
  readonly owned: readonly GroupOrder[];
  /** The groups of other nodes that this node receives. */
  readonly held: readonly GroupOrder[];
  /** The uids in `held` whose former directories may become their copies. */
  readonly unready?: readonly string[];
  readonly discard: VolumeOrders['discard'];
  /** Of all volumes in the orders. */
  readonly placements?: readonly Placement[];
  /** The uids of the volumes in the orders, other than those of `owned`. */
  readonly awaited: readonly string[];
  /** By uid, for `owned`: the directories that the agent has seen (places/sights.ts). */
  readonly stamps?: Readonly<Record<string, string>>;
  /** The uids of volumes whose indexes stay: they have left for a move and can become copies, or have a fault. */
  readonly handedOver: readonly string[];
  /** Those from and to this node. */
  readonly keptTransfers?: VolumeOrders['keptTransfers'];
  /** Undefined in an insecure cluster. */
  readonly credentials: Credentials | undefined;
  readonly members?: Members | undefined;
  /** Without credentials: whether plain text may leave this machine. */
  readonly insecure: boolean;
}

export type CopierState = Pick<
  VolumeState,
  'port' | 'directories' | 'copies' | 'progress' | 'warnings' | 'notices'
> & {
  /** The uids of the volumes about which it has asked the holders, and the copies that are ahead. */
  readonly compared?: readonly string[];
  readonly witnesses?: readonly Witness[];
  /** Rises when the copier has added or removed kept data, which the agent must then read again. */
  readonly keptChanges?: number;
  /** How often a file system has returned an error. */
  readonly diskErrors?: number;
};

/** By uid. */
export type Generations = Readonly<Record<string, Generation>>;

export interface CopyRequest {
  readonly volumes: readonly VolumeId[];
  /** The target of a move, which alone gets this copy. Absent: all holders. */
  readonly to?: string;
  /** The services have stopped and wait for this copy, so it has no rate limit. */
  readonly isFinal?: boolean;
  /** The receivers first read their copies, which this copy then repairs. */
  readonly verifies?: boolean;
}

/** Copies that the copier passes to `read` of the agent, with this id. */
export interface Loan extends LoanTerms {
  readonly id: string;
  readonly volumes: readonly VolumeId[];
}

export interface CopierCalls {
  /** Complete. Applies before any later call. */
  configure(config: CopierConfig): void;
  /** Resolves when the holders have a generation that began after the call. */
  copy(request: CopyRequest, work: Work): Promise<Generations>;
  /** Reads the volumes and their copies. Rejects with the damage, or if a copy could not be read. */
  verify(volumes: readonly VolumeId[], work: Work): Promise<void>;
  /** Copies all groups at once, because their services have ended for a shutdown. Failures are only logged. */
  copyLast(input: null, work: Work): Promise<void>;
  job(job: { readonly name: JobName; readonly input: unknown }, work: Work): Promise<unknown>;
  /** Keeps the copies unchanged until `read` returns. */
  hold(loan: Loan, work: Work): Promise<void>;
  /** Ends all work on the copies, so that `read` can move them away. Leaves out a volume without a whole copy. */
  take(loan: Loan): Promise<void>;
  /** Turns a directory that has left for a move into the copy of that generation, if it can. */
  adopt(copy: VolumeId & { readonly generation: Generation }): Promise<void>;
  /** Turns the copy back to the thin kept data `id`, and renames its files to `to`, as the data of this epoch. */
  revert(request: VolumeEpoch & Readonly<Record<'id' | 'to', string>>): Promise<void>;
  /** Turns a copy into kept data, unless it was never whole. */
  setAside(copy: Pick<VolumeId, 'uid'>): Promise<void>;
  /** Removes the copy of a deleted volume. */
  remove(volume: VolumeId): Promise<void>;
}

export interface AgentCalls {
  state(state: CopierState): void;
  log(line: { readonly fields: object; readonly message: string }): void;
  read(request: { readonly id: string; readonly held: readonly HeldGeneration[] }, work: Work): Promise<void>;
  /** The methods of `Writers`, for volumes by name. A pause has an id. */
  mappedInodes(volumes: readonly string[]): Promise<string[]>;
  openInodes(volume: string): Promise<string[]>;
  pause(
    request: { readonly volumes: readonly string[]; readonly maxMs: number },
    work: Work,
  ): Promise<string>;
  resume(id: string): ReturnType<Pause['resume']>;
}
