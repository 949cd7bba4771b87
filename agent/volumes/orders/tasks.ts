// Runs the one-off tasks that the orders ask for, such as requested copies and the steps of moves, restores
// and imports. The reconciler passes the complete list to `want` in each review, and reports `state` to the
// leader.
//
// T1. A task runs once, and is aborted when it is no longer wanted. Its result is reported for as long as it
//     is wanted (O4 of volume-orders.ts).
// T2. One that a restart of the copier has interrupted starts again, as it does after a restart of the agent.

import { setImmediate } from 'node:timers/promises';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type {
  Generation,
  OriginalMarks,
  Progress,
  VolumeOperation,
} from '../../../src/model/volumes/status-schema.ts';
import type { VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import { retryAfterSilence } from '../../shares/shares.ts';
import type { Work } from '../replication/jobs.ts';
import { CopierRestarted } from '../replication/link.ts';

/** Of one task (T2). Adding a disk restarts the copier, and so does each change of a failing one. */
const attemptsMax = 5;

export interface Task {
  readonly id: string;
  readonly step?: VolumeOperation['step'];
  readonly volumes: readonly VolumeId[];
  /** May return a generation for each uid, and for a conversion the marks of its original. */
  readonly run: (
    work: Work,
  ) => Promise<Readonly<Record<string, Generation & { marks?: OriginalMarks }>> | void>;
}

interface Started {
  readonly task: Task;
  readonly controller: AbortController;
  progress: Omit<Progress, 'id'> | undefined;
  results: VolumeState['results'];
}

const keyOf = ({ id, step, volumes }: Task): string => [id, step, ...volumes.map(({ uid }) => uid)].join(' ');

export class Tasks {
  readonly #started = new Map<string, Started>();
  readonly #onChange: () => void;
  readonly #log: Log;

  constructor(onChange: () => void, log: Log) {
    this.#onChange = onChange;
    this.#log = log;
  }

  /** Starts the tasks that are new, and aborts those that are not listed (T1). */
  want(tasks: readonly Task[]): void {
    const wanted = new Map(tasks.map((task) => [keyOf(task), task]));
    for (const [key, { controller }] of this.#started) {
      if (wanted.delete(key)) continue;
      this.#started.delete(key);
      controller.abort();
    }
    for (const [key, task] of wanted) {
      const started = { task, controller: new AbortController(), progress: undefined, results: [] };
      this.#started.set(key, started);
      void this.#run(started);
    }
  }

  state(): Pick<VolumeState, 'progress' | 'results'> {
    const all = [...this.#started.values()];
    return {
      progress: all.flatMap(({ task: { id, volumes }, progress }) =>
        progress === undefined ? [] : volumes.map(({ uid }) => ({ ...progress, uid, id })),
      ),
      results: all.flatMap(({ results }) => results),
    };
  }

  async #run(started: Started, attempt = 1): Promise<void> {
    const { id, step, volumes, run } = started.task;
    const { signal } = started.controller;
    const common = { id, ...(step !== undefined && { step }) };
    const onProgress: Work['onProgress'] = (progress) => {
      if (started.results.length === 0) started.progress = progress;
      this.#onChange();
    };
    try {
      const generations =
        (await retryAfterSilence(
          () => run({ signal, onProgress }),
          () => !signal.aborted,
        )) ?? {};
      const resultOf = ({ uid }: VolumeId): VolumeState['results'][number] => {
        const made = generations[uid];
        if (made === undefined) return { ...common, uid };
        const { marks, ...generation } = made;
        return { ...common, uid, generation, ...(marks !== undefined && { marks }) };
      };
      started.results = volumes.map(resultOf);
    } catch (cause) {
      if (cause instanceof CopierRestarted && attempt < attemptsMax) {
        this.#onChange();
        await setImmediate(); // The review of the disks comes first.
        if (!signal.aborted) return this.#run(started, attempt + 1);
      }
      if (signal.aborted) return;
      const error = messageOf(cause);
      this.#log({ ...common, volumes: volumes.map(({ name }) => name), error }, 'volume task failed');
      const failed = { ...common, error };
      started.results = volumes.map(({ uid }) => Object.assign({ uid }, failed));
    }
    started.progress = undefined;
    this.#onChange();
  }
}
