// Runs on every peer, and stores its copy of the newest backup. The leader also begins the backups that are due, and serves the targets.

import type { Clock } from '../../lib/clock.ts';
import { isOrionError, messageOf, passingCodes } from '../../lib/errors.ts';
import type { Backup } from '../../model/objects.ts';
import { type BackupCopy, newestFirst, placeOf } from '../../model/state-backups.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { stateBackupLimits } from './limits.ts';
import { beginCommand, coversLaterVolumes, isDue, laterVolumeBackups } from './schedule.ts';

interface WorkerOptions {
  readonly id: string;
  readonly peer: Pick<
    ControlPlane,
    'view' | 'cluster' | 'controlTerm' | 'propose' | 'proposeAsLeader' | 'readBarrier'
  >;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly store: (
    backup: Backup,
    copy: BackupCopy,
  ) => Promise<Pick<BackupCopy, 'location' | 'bytes' | 'retentionError'>>;
  readonly signal: AbortSignal;
  readonly onError: (error: unknown) => void;
}

export class BackupWorker {
  readonly #options: WorkerOptions;
  readonly #startedMs: number;
  /** When each place has last failed. */
  readonly #failedMs = new Map<string, number>();
  #running: Promise<void> | undefined;
  #isWoken = false;
  /** The applied index at which the state was last found unchanged. */
  #unchangedAt = 0;
  /** The backups of volumes after which the definitions were last found unchanged. */
  #unchangedAfter: string | undefined;

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#startedMs = options.clock.monotonicMs();
  }

  /** Resolves when no work is left. Never rejects. */
  wake(): Promise<void> {
    this.#isWoken = true;
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    return this.#running;
  }

  async #run(): Promise<void> {
    const { signal, onError } = this.#options;
    while (this.#isWoken && !signal.aborted) {
      this.#isWoken = false;
      await this.#step().catch((error: unknown) => {
        if (!signal.aborted && !isOrionError(error, ...passingCodes)) onError(error);
      });
    }
  }

  async #step(): Promise<void> {
    const { id, peer } = this.#options;
    await this.#beginIfDue();
    await this.#beginAfterVolumes();
    const backup = this.#newest();
    if (backup === undefined) return;
    for (const copy of backup.status.copies.filter(({ state }) => state !== 'stored')) {
      const isLeader = peer.controlTerm() !== undefined;
      if (copy.kind === 'peer' ? copy.name === id : isLeader) await this.#store(backup, copy);
      else if (isLeader && copy.state === 'pending') await this.#watchPeer(backup, copy);
    }
  }

  async #beginIfDue(): Promise<void> {
    const { peer, clock } = this.#options;
    const term = peer.controlTerm();
    if (term === undefined || peer.view.appliedIndex === this.#unchangedAt) return;
    if (!isDue(peer.view, clock.wallMs(), clock.monotonicMs() - this.#startedMs)) return;
    const command = beginCommand(peer, 'daily');
    if (command.fingerprint === this.#newest()?.spec.fingerprint) this.#unchangedAt = peer.view.appliedIndex;
    else await peer.proposeAsLeader(term, command);
  }

  /** A recovery then finds the state that belongs to the data. A backup of the state causes none of a volume, so this cannot loop. */
  async #beginAfterVolumes(): Promise<void> {
    const { peer } = this.#options;
    const term = peer.controlTerm();
    const later = term === undefined ? undefined : laterVolumeBackups(peer.view);
    if (term === undefined || later === undefined || later === this.#unchangedAfter) return;
    if (coversLaterVolumes(peer.view)) this.#unchangedAfter = later;
    else await peer.proposeAsLeader(term, beginCommand(peer, 'volumes'));
  }

  async #store(backup: Backup, copy: BackupCopy): Promise<void> {
    const { peer, clock, store, signal, onError } = this.#options;
    const { kind, name, state } = copy;
    const failedMs = this.#failedMs.get(placeOf(copy)) ?? Number.NEGATIVE_INFINITY;
    if (state === 'failed' && clock.monotonicMs() - failedMs < stateBackupLimits.retryMs) return;
    await peer.readBarrier(); // A peer that replays its log sees old backups as the newest.
    if (this.#newest()?.spec.index !== backup.spec.index) return;
    let outcome: BackupCopy;
    try {
      outcome = { kind, name, state: 'stored', ...(await store(backup, copy)) };
    } catch (error) {
      if (signal.aborted || (kind === 'target' && peer.controlTerm() === undefined)) return;
      onError(error);
      this.#failedMs.set(placeOf(copy), clock.monotonicMs());
      outcome = {
        kind,
        name,
        state: 'failed',
        error: messageOf(error).slice(0, stateBackupLimits.errorCharsMax),
      };
    }
    if (outcome.state !== state) await this.#report(backup, outcome); // S3
  }

  async #watchPeer(backup: Backup, copy: BackupCopy): Promise<void> {
    const { peer, clock } = this.#options;
    const isConnected = peer.cluster().peers.some(({ id, role }) => id === copy.name && role !== 'unknown');
    if (
      isConnected &&
      Math.abs(clock.wallMs() - Date.parse(backup.metadata.createdAt)) < stateBackupLimits.peerMs
    )
      return;
    await this.#report(backup, { ...copy, state: 'failed', error: 'the peer does not respond' });
  }

  async #report({ metadata: { name } }: Backup, copy: BackupCopy): Promise<void> {
    await this.#options.peer.propose({ copy, kind: 'stateBackup.report', name }, undefined);
  }

  #newest(): Backup | undefined {
    return newestFirst(this.#options.peer.view.table('backup').values())[0];
  }
}
