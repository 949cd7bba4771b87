// Runs this node's backups and restore tests, and stages the data of restores. The volume reconciler passes
// it the leader's orders (`onOrders`), and sends its progress and results back (`state`).
//
// Only an order of the leader starts work, and work whose order is gone is aborted. Work continues while
// there is no leader: restic's locks keep two writers of a repository apart.
//
// Backups run one group at a time, and so do tests. But the next group does not wait long for a slow backup,
// such as the first one of a large library. Two backups of the same volume never overlap.

import { dirname } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { hasCollapsed } from '../../src/model/volumes/losses.ts';
import { isPath } from '../../src/model/volumes/targets.ts';
import type {
  BackupOrder,
  BackupOrders,
  BackupOutcome,
  Repository,
  TestOrder,
} from '../../src/protocol/agent/backup-orders.ts';
import type { VolumeOrders, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import { retryAfterSilence } from '../shares/shares.ts';
import type {
  ExtensionState,
  HeldGeneration,
  Staging,
  VolumeExtension,
  VolumeHost,
} from '../volumes/orders/extension.ts';
import type { Work } from '../volumes/replication/jobs.ts';
import { labelVersion } from '../volumes/versions/store.ts';
import { applyRetention } from './removal.ts';
import {
  type ListedSnapshot,
  type OpenRepository,
  openRepository,
  prepareRepository,
  restoreSnapshot,
  writeSnapshot,
} from './repository.ts';
import { type TestParts, testRestore } from './restore-test.ts';
import { inResticSlot } from './slots.ts';

export interface BackupsOptions extends TestParts {
  readonly host: Pick<VolumeHost, 'layout' | 'orders' | 'withGenerations' | 'onChange'>;
  readonly log: Log;
}

interface Task {
  readonly id: string;
  readonly name: string;
  readonly uid: string;
  readonly abort: AbortController;
  progress: VolumeState['progress'][number];
  result?: VolumeState['results'][number];
}

interface OrderedBackup {
  readonly order: BackupOrder;
  readonly task: Task;
}

/** A backup whose repository is open. */
interface OpenBackup extends OrderedBackup {
  readonly repository: OpenRepository;
  readonly earlier: readonly ListedSnapshot[] | undefined;
  outcome?: BackupOutcome;
}

const errorCharsMax = 4_096;
/** After this time, the next group no longer waits for a backup. */
const turnMs = 5 * 60_000;
/** A backup that rollouts interrupt so often fails. */
const interruptionsMax = 10;

export class Backups implements VolumeExtension {
  readonly #options: BackupsOptions;
  /** By id, until their orders are gone. */
  readonly #tasks = new Map<string, Task>();
  #orders: BackupOrders | undefined;
  /** The tails of the queues of backups and tests. Neither rejects. */
  #backups = Promise.resolve();
  #tests = Promise.resolve();
  /** Serializes the backups of each volume name, which is also the name of its repository. */
  readonly #turns = new KeyedQueue();

  constructor(options: BackupsOptions) {
    this.#options = options;
  }

  onOrders({ restic, groups }: VolumeOrders): void {
    this.#orders = restic;
    const { backups = [], tests = [] } = restic ?? {};
    for (const { id, abort } of this.#tasks.values()) {
      if ([...backups, ...tests].some((order) => order.id === id)) continue;
      abort.abort(new Error('the leader has ended it'));
      this.#tasks.delete(id);
    }
    for (const { volumes } of groups) {
      const batch = backups.filter(
        ({ id, volume }) => !this.#tasks.has(id) && volumes.some(({ uid }) => uid === volume.uid),
      );
      const members = batch.map((order) => ({ order, task: this.#add(order, 'waiting for another backup') }));
      if (members.length > 0) this.#backups = this.#backups.then(() => this.#takeTurn(members));
    }
    for (const order of tests.filter(({ id }) => !this.#tasks.has(id))) {
      const task = this.#add(order, 'waiting for another restore test');
      this.#tests = this.#tests.then(() => this.#test(order, task));
    }
  }

  stage({ volume, source, data, ...work }: Staging): Promise<void> | undefined {
    if (source.kind !== 'backup') return undefined;
    const repository = this.#options.host.orders().restic?.repositories[volume.uid];
    if (repository === undefined)
      return Promise.reject(
        new Error(`the secrets of the backup target "${source.target}" did not arrive: set them again`),
      );
    const { snapshot } = source;
    return inResticSlot('restore', work, async () => {
      const open = await this.#open(repository, work.signal);
      const version = await restoreSnapshot(open, { snapshot, data }, work);
      if (version !== undefined) labelVersion(dirname(data), this.#options.host.layout.versions.add(version));
    });
  }

  state(): ExtensionState {
    const tasks = [...this.#tasks.values()];
    return {
      progress: tasks.flatMap(({ progress, result }) => (result === undefined ? progress : [])),
      results: tasks.flatMap(({ result }) => result ?? []),
    };
  }

  close(): void {
    for (const { abort } of this.#tasks.values()) abort.abort(new Error('its agent has stopped'));
  }

  #open(repository: Repository, signal: AbortSignal): Promise<OpenRepository> {
    const { directory, host } = this.#options;
    return openRepository({ directory, clock: host.layout.clock }, repository, signal);
  }

  /** The moment of a generation by the leader's clock. An owner of 0.3.0 sends only its own date, but has just made the copy. */
  #timeOf({ generation, uptimeMs }: HeldGeneration, isOnOwner: boolean): string {
    const { clock } = this.#options.host.layout;
    if (uptimeMs !== undefined) return clock.atUptime(uptimeMs);
    return isOnOwner ? clock.translate(generation.time) : new Date(clock.nowMs()).toISOString();
  }

  #add({ id, volume: { name, uid } }: BackupOrder | TestOrder, activity: string): Task {
    const task = { id, name, uid, abort: new AbortController(), progress: { id, uid, activity } };
    this.#tasks.set(id, task);
    return task;
  }

  #workOf(tasks: readonly Task[]): Work {
    return {
      signal: AbortSignal.any(tasks.map(({ abort }) => abort.signal)),
      onProgress: (progress) => {
        for (const task of tasks) task.progress = { ...progress, id: task.id, uid: task.uid };
        this.#options.host.onChange();
      },
    };
  }

  #end(task: Task, ending: { readonly backup?: BackupOutcome } | { readonly cause: unknown }): void {
    const { id, uid, name, abort } = task;
    if ('cause' in ending) {
      const error = messageOf(abort.signal.aborted ? abort.signal.reason : ending.cause).slice(
        0,
        errorCharsMax,
      );
      this.#options.log({ volume: name, task: id, error }, 'backup or restore test failed');
      task.result = { id, uid, error };
    } else task.result = { id, uid, ...ending };
    this.#options.host.onChange();
  }

  /** Runs `step` for a task that has not ended, and ends the task if it fails. */
  async #attempt(task: Task, step: (work: Work) => Promise<void>): Promise<void> {
    if (task.result !== undefined) return;
    try {
      task.abort.signal.throwIfAborted();
      await step(this.#workOf([task]));
    } catch (cause) {
      this.#end(task, { cause });
    }
  }

  #test(order: TestOrder, task: Task): Promise<void> {
    return this.#attempt(task, async (work) => {
      work.onProgress({ activity: 'starting the restore test' });
      await testRestore(this.#options, order, work);
      this.#end(task, {});
    });
  }

  /** Backs up one group. Resolves when the next group may begin. */
  #takeTurn(members: readonly OrderedBackup[]): Promise<void> {
    return new Promise((endTurn) => {
      const backUp = (): Promise<void> => {
        const timer = setTimeout(endTurn, turnMs);
        return this.#backUp(members).finally(() => clearTimeout(timer));
      };
      const names = members.map(({ task }) => task.name);
      // The group keeps one slot, so its generation is not held while it waits.
      void this.#turns.take(names, () => inResticSlot('background', {}, backUp)).finally(endTurn);
    });
  }

  async #backUp(members: readonly OrderedBackup[]): Promise<void> {
    const runs: OpenBackup[] = [];
    for (const { order, task } of members) {
      await this.#attempt(task, async ({ signal, onProgress }) => {
        onProgress({ activity: `opening the repository at ${order.repository.target}` });
        const repository = await this.#open(order.repository, signal);
        runs.push({ order, task, repository, earlier: await prepareRepository(repository, signal) });
      });
    }
    if (runs.length > 0) await this.#writeSnapshots(runs);
    const timesOf = new Map(
      runs.map(({ task, earlier = [], outcome }) => [
        task.name,
        new Set([...earlier, ...(outcome === undefined ? [] : [outcome])].map(({ time }) => time)),
      ]),
    );
    // The leader does not know of this loss yet, and the backups before it stay as a set.
    const hasShrunk = runs.some(
      ({ order, outcome }) => outcome !== undefined && hasCollapsed(order.expectedBytes, outcome.sizeBytes),
    );
    for (const { order, task, repository, earlier, outcome } of runs) {
      if (outcome === undefined) continue;
      await this.#attempt(task, async ({ signal, onProgress }) => {
        // A share that was unmounted meanwhile may have uncovered an older repository.
        if (isPath(order.repository.location)) await repository.verify(signal);
        onProgress({ activity: 'removing old backups' });
        const latest = this.#orders?.backups.find(({ id }) => id === task.id) ?? order;
        const retentionError = hasShrunk
          ? undefined
          : await applyRetention(repository, latest, { ...outcome, earlier, signal }, timesOf);
        this.#end(task, { backup: { ...outcome, ...(retentionError !== undefined && { retentionError }) } });
      });
    }
  }

  /**
   * Backs up one generation of the volumes, which is pinned only while restic reads it. Gives each run its
   * outcome, or ends its task.
   */
  async #writeSnapshots(runs: readonly OpenBackup[], attempt = 1): Promise<void> {
    const volumes = runs.map(({ order }) => order.volume);
    const write = async (held: readonly HeldGeneration[], signal: AbortSignal): Promise<void> => {
      const time = this.#timeOf(present(held[0], 'a group has a volume'), runs[0]?.order.isOnOwner === true);
      for (const run of runs) {
        const { order, task, repository, earlier } = run;
        const { data, version: id } = present(
          held.find(({ uid }) => uid === task.uid),
          'each volume is held',
        );
        const work = { ...this.#workOf([task]), signal };
        const others = volumes.map(({ name }) => name).filter((name) => name !== task.name);
        try {
          const version = this.#options.host.layout.versions.read(id);
          run.outcome = await writeSnapshot(
            repository,
            { order, earlier, data, time, others, version },
            work,
          );
        } catch (cause) {
          if (signal.aborted) throw cause; // The host knows the reason.
          this.#end(task, { cause });
        }
      }
    };
    try {
      const work = { ...this.#workOf(runs.map(({ task }) => task)), reader: 'backup' } as const;
      const isUntouched = (): boolean =>
        !work.signal.aborted && runs.every(({ task }) => task.result === undefined);
      await retryAfterSilence(() => this.#options.host.withGenerations(volumes, work, write), isUntouched);
    } catch (cause) {
      // A rollout has interrupted it. restic does not send again what the repository has.
      const unfinished = runs.filter(({ task }) => task.result === undefined);
      if (isOrionError(cause, 'STALE') && unfinished.length > 0 && attempt < interruptionsMax)
        return this.#writeSnapshots(unfinished, attempt + 1);
      for (const { task } of runs) if (task.result === undefined) this.#end(task, { cause });
    }
  }
}
