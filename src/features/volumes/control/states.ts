// The leader's memory of what the agents report about volumes: their directories, copies and kept data. None
// of it is in the log. ../feed.ts passes reports and contacts in, and the decisions of this directory read
// them through `VolumeFacts`.
//
// R1. A report is current while the session that sent it lasts. Decisions use only current reports.
// R2. The last report of a node that is gone is kept for display, until the term ends or the node is deleted.
// R3. A new leader knows nothing. It counts the silence of each node from the start of its term.
// R4. All times in the reports are by the leader's clock (report-times.ts).

import type { Clock } from '../../../lib/clock.ts';
import type { VolumeId } from '../../../model/services/volume-schema.ts';
import type { Generation } from '../../../model/volumes/status-schema.ts';
import type { VolumeState } from '../../../protocol/agent/volume-orders.ts';
import type { RowChange } from '../../../server/state/view.ts';
import { copyLimits } from '../limits.ts';
import { ReportTimes } from './report-times.ts';

/** A directory or a whole copy on a connected node. */
export interface Survivor {
  readonly kind: 'directory' | 'copy';
  readonly node: string;
  readonly uid: string;
  readonly epoch: number;
  /** No program has started on it. */
  readonly isNew: boolean;
}

export class VolumeStates {
  readonly times: ReportTimes;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly #current = new Map<string, VolumeState>();
  readonly #last = new Map<string, VolumeState>();
  readonly #contactMs = new Map<string, number>();
  /** By node and uid: when this leader first heard of a fault that lasts. */
  readonly #faultsMs = new Map<string, ReadonlyMap<string, number>>();
  /** When this peer applied that a node is down. It outlasts terms. */
  readonly #downMs = new Map<string, number>();
  readonly #listeners = new Set<() => void>();
  readonly #deleted = new Set<string>();
  /** By the name of a volume. Made on the first read after a change. */
  #named: Map<string, Survivor[]> | undefined;
  #sinceMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.#clock = clock;
    this.times = new ReportTimes(clock);
    this.#sinceMs = clock.monotonicMs();
  }

  /** The reports of connected nodes, by node (R1). */
  get current(): ReadonlyMap<string, VolumeState> {
    return this.#current;
  }

  /** The last report of each node, even if it has disconnected (R2). */
  get last(): ReadonlyMap<string, VolumeState> {
    return this.#last;
  }

  /** The directories and copies of all volumes with this name on connected nodes, whatever their uid. */
  named(name: string): readonly Survivor[] {
    this.#named ??= survivorsByName(this.#current);
    return this.#named.get(name) ?? [];
  }

  /** Whether the volume was deleted lately. A report may be older than that. */
  isDeleted(uid: string): boolean {
    return this.#deleted.has(uid);
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  /** How long the term has lasted. */
  ledMs(): number {
    return this.#clock.monotonicMs() - this.#sinceMs;
  }

  /** The node has been silent for at least this long (R3). */
  silentMs(node: string): number {
    return this.#clock.monotonicMs() - (this.#contactMs.get(node) ?? this.#sinceMs);
  }

  /** The volume has had a fault on `node` for at least this long (R3). */
  faultyMs(node: string, uid: string): number {
    const nowMs = this.#clock.monotonicMs();
    return nowMs - (this.#faultsMs.get(node)?.get(uid) ?? nowMs);
  }

  /** A node that is down has been so for at least this long. The time in its row is by the clock of an earlier leader. */
  downMs(node: string): number {
    return this.#clock.monotonicMs() - (this.#downMs.get(node) ?? this.#sinceMs);
  }

  /** Whether `silentMs` counts from a message of the node. */
  hadContact(node: string): boolean {
    return this.#contactMs.has(node);
  }

  /** Calls `listener` after each change of `current`, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** `wallMs`: the node's time in its message. */
  onContact(node: string, wallMs?: number): void {
    this.#contactMs.set(node, this.#clock.monotonicMs());
    if (wallMs !== undefined) this.times.onNodeTime(node, wallMs);
    this.#followStep();
  }

  onReport(node: string, state: VolumeState): void {
    const sinceMs = (uid: string): number => this.#clock.monotonicMs() - this.faultyMs(node, uid);
    this.#faultsMs.set(node, new Map(state.faults?.map(({ uid }) => [uid, sinceMs(uid)])));
    this.#followStep();
    this.times.onReport(node, state, !this.#current.has(node));
    const translated = this.times.translated(node) ?? state;
    this.#current.set(node, translated);
    this.#last.set(node, translated);
    this.#notify();
  }

  /** Called for each applied entry, also on followers. */
  onChanges(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      if (before?.kind === 'Node' && after === undefined) this.#onNodeDeleted(before.metadata.name);
      if (before?.kind === 'Volume' && after === undefined) this.#onVolumeDeleted(before.metadata.uid);
      if (after?.kind !== 'Node') continue;
      if (after.status.state !== 'down') this.#downMs.delete(after.metadata.name);
      else if (before?.kind !== 'Node' || before.status.state !== 'down')
        this.#downMs.set(after.metadata.name, this.#clock.monotonicMs());
    }
  }

  onDisconnected(node: string): void {
    if (this.#current.delete(node)) this.#notify();
  }

  /** Its last contact stays: an automatic failover of its volumes counts the delay and the lost writes from then. */
  #onNodeDeleted(node: string): void {
    this.#last.delete(node);
    this.#faultsMs.delete(node);
    this.#downMs.delete(node);
    this.times.forget(node);
  }

  #onVolumeDeleted(uid: string): void {
    this.#deleted.add(uid);
    const [oldest = ''] = this.#deleted;
    if (this.#deleted.size > copyLimits.deletedMax) this.#deleted.delete(oldest);
  }

  /** Forgets all reports and contacts when the term changes (R3). */
  reset(): void {
    this.#named = undefined;
    for (const map of [this.#current, this.#last, this.#contactMs, this.#faultsMs]) map.clear();
    this.times.reset();
    this.#sinceMs = this.#clock.monotonicMs();
  }

  /** Translates all reports again if the leader's own clock was set (R4). */
  #followStep(): void {
    if (!this.times.takeStep()) return;
    for (const [node, state] of this.#last) {
      const translated = this.times.translated(node) ?? state;
      this.#last.set(node, translated);
      if (this.#current.has(node)) this.#current.set(node, translated);
    }
  }

  #notify(): void {
    this.#named = undefined;
    for (const listener of this.#listeners) listener();
  }
}

function survivorsByName(reports: ReadonlyMap<string, VolumeState>): Map<string, Survivor[]> {
  const named = new Map<string, Survivor[]>();
  const add = (name: string, one: Survivor): void => void named.set(name, [...(named.get(name) ?? []), one]);
  for (const [node, { directories, copies }] of reports) {
    for (const { name, uid, epoch, isNew = false } of directories)
      add(name, { kind: 'directory', node, uid, epoch, isNew });
    for (const { name, uid, generation } of copies)
      add(name, { kind: 'copy', node, uid, epoch: generation.epoch, isNew: false });
  }
  return named;
}

const indexes = new WeakMap<readonly object[], ReadonlyMap<string, unknown>>();

/** Each pass looks up every volume, so a list of a report is indexed on its first use. */
function find<Item extends Pick<VolumeId, 'uid'>>(
  list: readonly Item[] | undefined,
  uid: string,
): Item | undefined {
  if (list === undefined) return undefined;
  const index = indexes.get(list) ?? new Map(list.map((one) => [one.uid, one]));
  indexes.set(list, index);
  return index.get(uid) as Item | undefined;
}

/** The generation of the whole copy of a volume that `state` reports. */
export const copyIn = (
  state: VolumeState | undefined,
  { uid }: Pick<VolumeId, 'uid'>,
): Generation | undefined => find(state?.copies, uid)?.generation;

export const directoryIn = (
  state: VolumeState | undefined,
  { uid }: Pick<VolumeId, 'uid'>,
): VolumeState['directories'][number] | undefined => find(state?.directories, uid);
