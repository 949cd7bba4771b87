// Collects a sealed backup of the cluster's state from the leader, and stores it at a target. The agent cannot open it.

import * as fs from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { protectedBackups } from '../../src/model/volumes/retention.ts';
import { afterTag } from '../../src/model/volumes/sides.ts';
import { isPath } from '../../src/model/volumes/targets.ts';
import { sealedBackupFile } from '../../src/platform/pki/sealed-backup.ts';
import {
  type StateOrder,
  type StateStep,
  stateUploadMs,
  type uploadState,
} from '../../src/protocol/agent/backup-orders.ts';
import type { ResultOf } from '../../src/protocol/agent/declare.ts';
import { freeBytesIn } from '../sources/disk-space.ts';
import type { LeaderClock } from '../volumes/clocks.ts';
import { removeBackups } from './removal.ts';
import {
  type ListedSnapshot,
  nextNumberTag,
  openRepository,
  prepareRepository,
  resticTime,
  sideTags,
} from './repository.ts';
import { inResticSlot } from './slots.ts';
import { markTakeover } from './takeover-marks.ts';

export class StateUpload {
  readonly #directory: string;
  readonly #file: string;
  readonly #clock: LeaderClock;
  /** Steps run in order, so that a new leader's upload waits for the end of an aborted one. */
  #last: Promise<unknown> = Promise.resolve();

  /** `directory`: the agent's. */
  constructor(directory: string, clock: LeaderClock) {
    this.#clock = clock;
    this.#directory = directory;
    this.#file = join(directory, sealedBackupFile);
  }

  /** Never rejects. */
  onStep(step: StateStep, signal: AbortSignal): Promise<ResultOf<typeof uploadState>> {
    const result = this.#last.then(async () => {
      const outcome = await this.#perform(step, signal).then(
        (retentionError) => (retentionError === undefined ? {} : { retentionError }),
        (error: unknown) => ({ error: messageOf(error).slice(0, 4_096) }),
      );
      if ('error' in outcome || 'order' in step) await this.#discard();
      return outcome;
    });
    this.#last = result;
    return result;
  }

  onSessionEnd(): void {
    this.#last = this.#last.then(() => this.#discard());
  }

  async #perform(step: StateStep, signal: AbortSignal): Promise<string | undefined> {
    if (step.offset === 0) await fs.writeFile(this.#file, '', { mode: 0o600 });
    if ((await fs.stat(this.#file)).size !== step.offset) throw new Error('a part of the backup was lost');
    if ('order' in step)
      // It is small, and long backups may have both background slots.
      return inResticSlot('restore', { signal }, () =>
        this.#store(step.order, AbortSignal.any([signal, AbortSignal.timeout(stateUploadMs)])),
      );
    if ((await freeBytesIn(this.#directory)) < step.text.length)
      throw new Error('the disk has no room for the backup besides its reserve: free some space');
    await fs.appendFile(this.#file, step.text, { flush: true });
    return undefined;
  }

  /** Returns why old backups were not removed. */
  async #store(
    { repository: spec, clusterId, name, reason, time, keep }: StateOrder,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const repository = await openRepository({ directory: this.#directory, clock: this.#clock }, spec, signal);
    const earlier = await prepareRepository(repository, signal);
    // A retry must not add a second snapshot, which would push out an older backup.
    const { lineage = [] } = spec;
    const isSame = ({ uid, side, tags }: ListedSnapshot): boolean =>
      uid === clusterId && side === lineage.at(-1)?.id && tags.includes(`name:${name}`);
    if (earlier?.some(isSame) !== true) {
      const sides = [...sideTags(spec), ...lineage.slice(0, -1).map(({ id }) => `${afterTag}${id}`)];
      const tags = [`uid:${clusterId}`, reason, `name:${name}`, nextNumberTag(earlier), ...sides].join(',');
      const about = ['--host', 'orion', '--tag', tags, '--time', resticTime(time)];
      await repository.restic(['backup', '--force', '--quiet', ...about, sealedBackupFile], {
        signal,
        cwd: this.#directory,
      });
    }
    if (isPath(spec.location)) await repository.verify(signal);
    await markTakeover(this.#directory, repository, signal);
    const surplus = (own: readonly ListedSnapshot[]): readonly ListedSnapshot[] => {
      const young = protectedBackups(own, Date.parse(time));
      return own
        .filter(({ tags }) => tags.includes(reason))
        .slice(keep)
        .filter((one) => reason === 'volumes' || !young.has(one)); // As `youngBackups` of src/model/state-backups.ts.
    };
    return removeBackups(repository, clusterId, surplus, signal);
  }

  /** If this fails, the next upload overwrites the file. */
  #discard(): Promise<void> {
    return fs.rm(this.#file, { force: true }).catch(() => {});
  }
}
