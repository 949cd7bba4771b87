// The leader's loop that runs `restic check` on each repository of each target, one at a time, and records
// the results in the target's status.
//
// K1. Each check reads the structure of the repository, and the next part of its data. A check that a user
//     requests reads all data.
// K2. A failed check is repeated on the same part, so only a repair ends the failure.
// K3. A check takes no lock, so backups continue. It begins only while no backup runs, and no backup is
//     removed until it has ended.

import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { BackupTarget } from '../../model/objects.ts';
import { newestFirst } from '../../model/state-backups.ts';
import { hasBackupAt, type RepositoryCheck } from '../../model/volumes/targets.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { backupLimits } from './limits.ts';
import { type RepositoryFacts, sealedRepository } from './repositories.ts';
import type { BackupTargets } from './targets.ts';

export interface ChecksOptions extends RepositoryFacts {
  readonly targets: Pick<BackupTargets, 'connected' | 'reach' | 'check' | 'report'>;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly onError: (error: unknown) => void;
}

export class RepositoryChecks extends LeaderLoop {
  readonly #options: ChecksOptions;
  /** By target: when a check that could not run may be tried again. */
  readonly #retryMs = new Map<string, number>();
  #lookedMs = -Infinity;

  constructor(options: ChecksOptions) {
    super(options.onError);
    this.#options = options;
  }

  protected next(): (() => Promise<unknown>) | undefined {
    const { view, targets, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lookedMs < backupLimits.lookMs) return undefined;
    this.#lookedMs = nowMs;
    for (const [name, dueMs] of this.#retryMs) if (dueMs <= nowMs) this.#retryMs.delete(name);
    for (const target of view.table('backupTarget').values()) {
      const { checks = [], checkRequest } = target.status;
      if (checkRequest === undefined && this.#retryMs.has(target.metadata.name)) continue;
      const names = this.#repositoriesOf(target);
      const due = names.filter((name) => this.#isDue(target, name));
      const next = due.find((name) => !this.#isBeingWritten(target, name));
      if (next !== undefined) return () => this.#check(target, next);
      const current = checks.filter(({ repository }) => names.includes(repository));
      if (current.length < checks.length) return () => targets.report(target, { checks: current });
      if (checkRequest !== undefined && due.length === 0)
        return () => targets.report(target, { checkedUpTo: checkRequest });
    }
    return undefined;
  }

  #repositoriesOf({ metadata, status }: BackupTarget): readonly string[] {
    const volumes = [...this.#options.view.table('volume').values()].filter(
      (volume) => volume.spec.backup?.to === metadata.name && hasBackupAt(volume, metadata.name),
    );
    return [...volumes.map((volume) => volume.metadata.name), ...[status.stateRepository ?? []].flat()];
  }

  /** The times are by the clocks of earlier leaders. One that is far in the future must not suspend the checks. */
  #isDue({ metadata, status }: BackupTarget, name: string): boolean {
    const { view, clock } = this.#options;
    const last = status.checks?.find(({ repository }) => repository === name);
    if (status.checkRequest !== undefined && (last?.index ?? 0) < status.checkRequest) return true;
    const { createdAt } = view.table('volume').get(name)?.metadata ?? metadata;
    const { firstMs, everyMs, retryMs } = backupLimits.check;
    const waitMs = last === undefined ? firstMs : last.error === undefined ? everyMs : retryMs;
    return Math.abs(clock.wallMs() - Date.parse(last?.time ?? createdAt)) >= waitMs;
  }

  /** Whether a backup to this repository is in progress, which a check must wait for (K3). */
  #isBeingWritten({ metadata, status }: BackupTarget, name: string): boolean {
    const { view } = this.#options;
    if (name !== status.stateRepository)
      return (
        view
          .table('volume')
          .get(name)
          ?.status.tasks?.some(({ kind }) => kind === 'backup') === true
      );
    const copies = newestFirst(view.table('backup').values())[0]?.status.copies ?? [];
    return copies.some(
      (copy) => copy.kind === 'target' && copy.name === metadata.name && copy.state === 'pending',
    );
  }

  async #check(target: BackupTarget, name: string): Promise<void> {
    const { view, targets, clock } = this.#options;
    const { checks = [], checkRequest } = target.status;
    const index = view.appliedIndex;
    const last = checks.find(({ repository }) => repository === name);
    const { parts, postponeMs } = backupLimits.check;
    const isRepeated = last?.error !== undefined; // K2
    const part = isRepeated ? last.part : ((last?.part ?? 0) % parts) + 1; // K1
    const isFull = checkRequest !== undefined || (isRepeated && last.isFull === true);
    const outcome = await this.#run(target, name, isFull ? undefined : { part, parts }).catch(
      (error: unknown) =>
        // A target that is missing has an alert of its own.
        checkRequest === undefined ? undefined : { error: messageOf(error) },
    );
    if (outcome === 'busy') return;
    if (outcome === undefined)
      return void this.#retryMs.set(target.metadata.name, clock.monotonicMs() + postponeMs);
    const check: RepositoryCheck = {
      repository: name,
      time: new Date(clock.wallMs()).toISOString(),
      index,
      part,
      ...(isFull && { isFull }),
      ...(outcome.error !== undefined && { error: outcome.error.slice(0, backupLimits.errorCharsMax) }),
    };
    await targets.report(target, { checks: [...checks.filter((one) => one !== last), check] });
  }

  async #run(
    target: BackupTarget,
    volume: string,
    subset: Parameters<BackupTargets['check']>[2],
  ): Promise<{ readonly error?: string | undefined } | 'busy' | undefined> {
    const { targets } = this.#options;
    const { name } = target.metadata;
    const node = await targets.reach(name, targets.connected());
    if (this.#isBeingWritten(target, volume)) return 'busy';
    const repository = sealedRepository(this.#options, { node, target: name, volume });
    if (repository === undefined) return { error: `its secrets cannot be sent to ${node}` };
    const outcome = await targets.check(node, repository, subset);
    return outcome?.error === undefined ? outcome : { error: `on ${node}, ${outcome.error}` };
  }
}
