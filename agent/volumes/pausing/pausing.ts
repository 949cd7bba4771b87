// Pauses the programs that can write to volumes, so that a copy shows one moment. It runs in the agent, and
// the copier calls it through `writersOf`. Code that starts such a program goes through `step` or `admit`.
//
// A pause ends at its deadline, whatever happens to the copier or the agent (guard.ts).
//
// P1. A node has one pause at a time, which keeps each one short.
// P2. Nothing starts during a pause of its volumes, and no pause begins while something starts: a search
//     could miss it.
// P3. A signal to a replica ends its pause, since a frozen process handles none. With cgroup v1 it even
//     outlives SIGKILL.
// P4. A *device pause* stops the readers of a synchronous volume, too, for as long as its device is frozen.
//     No signal ends it, and no other pause overlaps it.

import { join } from 'node:path';
import { sleep } from '../../../src/lib/until.ts';
import { mountsVolume } from '../../../src/model/services/volumes.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { PausedTime } from '../../checks/repeated-check.ts';
import type { Lifecycle } from '../../lifecycle.ts';
import type { ReplicaStep } from '../../replicas/step.ts';
import { isAlive, markOf } from '../../runtimes/process/process-table.ts';
import type { Handle } from '../../runtimes/runtime.ts';
import type { SharedParts } from '../../shared-parts.ts';
import type { Pause, Writers } from '../copier/writers.ts';
import { Freeze } from './freeze.ts';
import { thawLeftovers } from './guard.ts';
import { mappedInodesOf, openInodesOf, ProcessSearch } from './processes.ts';

/** How long a pause waits for programs that are starting (P2). */
const startWaitMs = 30_000;
const pollMs = 10;
/** A device pause that is still wanted after this long begins again. */
const devicePauseMsMax = 7 * 86_400_000;

export interface PausingOptions extends Pick<SharedParts, 'directory' | 'agentId' | 'cgroups'> {
  /** The id that marks the processes of a replica, if it is not that of its assignment. */
  readonly placeOf?: (assignmentId: string) => string;
  /** All replicas on this node, running or not. */
  readonly assigned: () => readonly Assigned[];
  readonly running: () => readonly { readonly assigned: Assigned; readonly process: Handle }[];
}

/** A start of a replica, or work next to one. */
interface Activity {
  readonly assigned: Assigned;
  /** A search would not find it yet. */
  isStarting: boolean;
  mark?: number | undefined;
}

interface CurrentPause {
  readonly volumes: readonly string[];
  readonly assignmentIds: readonly string[];
  readonly freeze: Freeze;
  /** Called at its end. */
  readonly waiters: (() => void)[];
}

export class Pausing implements Lifecycle {
  readonly #options: PausingOptions;
  readonly #records: string;
  /** The start of a replica has its assignment as key. */
  readonly #activities = new Map<string | symbol, Activity>();
  /** By assignment: the sum of its past pauses. */
  readonly #pausedMs = new Map<string, number>();
  #current: CurrentPause | undefined;
  /** By the name of the volume (P4). */
  readonly #devicePauses = new Map<string, Pick<CurrentPause, 'assignmentIds' | 'freeze'>>();
  #isClosed = false;

  /** Keeps a start and a pause of its volumes from overlapping (P2). */
  readonly step: ReplicaStep = {
    name: 'pause',
    run: ({ replica: { assigned } }) =>
      assigned.workload.volumes === undefined
        ? undefined
        : this.#enter(assigned.assignmentId, { assigned, isStarting: true }),
    onStarted: ({ assignmentId }) => void this.#activities.delete(assignmentId),
    teardown: ({ assignmentId }, cause) => {
      this.#activities.delete(assignmentId);
      if (cause === 'removed') this.#pausedMs.delete(assignmentId);
    },
  };

  /** Thaws what an earlier agent left frozen. */
  constructor(options: PausingOptions) {
    this.#options = options;
    this.#records = join(options.directory, 'pauses');
    thawLeftovers(this.#records, options.cgroups);
  }

  /** `volumes` are names. */
  writersOf(volumes: readonly string[]): Writers {
    return {
      mappedInodes: async () => mappedInodesOf(this.#pidsOf(volumes)),
      openInodes: async (volume) => openInodesOf(this.#pidsOf([volume])),
      pause: (maxMs) => this.#pause(volumes, maxMs),
    };
  }

  /**
   * Runs other work that may write to a replica's volumes (P2). No pause begins until `work` has settled, or
   * has called `onStarted` because a search now finds its processes.
   */
  async admit<Result>(
    assigned: Assigned,
    work: (onStarted: (mark?: number) => void) => Promise<Result>,
  ): Promise<Result> {
    const key = Symbol();
    const activity: Activity = { assigned, isStarting: true };
    await this.#enter(key, activity);
    try {
      return await work((mark) => {
        activity.isStarting = false;
        activity.mark = mark;
      });
    } finally {
      this.#activities.delete(key);
    }
  }

  /** Ends the pause of a replica that is about to get a signal (P3). */
  interrupt({ assignmentId }: Assigned): void {
    this.#freezeOf(assignmentId)?.interrupt();
  }

  pausedTimeOf(assignmentId: string): PausedTime {
    const devicePause = [...this.#devicePauses.values()].find(({ assignmentIds }) =>
      assignmentIds.includes(assignmentId),
    );
    const freeze = devicePause?.freeze ?? this.#freezeOf(assignmentId);
    const totalMs = (this.#pausedMs.get(assignmentId) ?? 0) + (freeze?.milliseconds ?? 0);
    return { isPaused: freeze !== undefined, totalMs };
  }

  /** Stops all users of a volume whose device is frozen (P4). Does nothing if they are stopped already. */
  async beginDevicePause(volume: string): Promise<void> {
    if (this.#isClosed || this.#devicePauses.has(volume)) return;
    this.resumeAll();
    const assignmentIds = this.#usersOf([volume], mounts).map(({ assignmentId }) => assignmentId);
    const freeze = new Freeze({
      search: this.#searchFor([volume], mounts),
      cgroups: this.#options.cgroups,
      directory: this.#records,
      maxMs: devicePauseMsMax,
      mayBeBlocked: true,
      onEnd: ({ milliseconds }) => {
        this.#devicePauses.delete(volume);
        this.#addPausedTime(assignmentIds, milliseconds);
      },
    });
    this.#devicePauses.set(volume, { assignmentIds, freeze });
    await freeze.begin();
  }

  endDevicePause(volume: string): void {
    this.#devicePauses.get(volume)?.freeze.interrupt();
  }

  /** Interrupts the current pause, which then is not whole. */
  resumeAll(): void {
    this.#current?.freeze.interrupt();
  }

  close(): void {
    this.#isClosed = true;
    this.resumeAll();
    for (const volume of this.#devicePauses.keys()) this.endDevicePause(volume);
  }

  async #enter(key: string | symbol, activity: Activity): Promise<void> {
    const current = this.#current;
    if (current === undefined || !writesTo(activity.assigned, current.volumes)) {
      this.#activities.set(key, activity);
      return;
    }
    await new Promise<void>((resolve) =>
      current.waiters.push(() => {
        this.#activities.set(key, activity); // Before the next pause can begin.
        resolve();
      }),
    );
  }

  async #pause(volumes: readonly string[], maxMs: number): Promise<Pause> {
    for (let waitedMs = 0; ; await sleep(pollMs)) {
      if (this.#isClosed) throw new Error('the agent is stopping');
      if (volumes.some((one) => this.#devicePauses.has(one))) throw new Error('its device is frozen'); // P4
      if (this.#current !== undefined) continue; // P1
      const starting = this.#activitiesOn(volumes).find(({ isStarting }) => isStarting);
      if (starting === undefined) break;
      waitedMs += pollMs;
      if (waitedMs > startWaitMs)
        throw new Error(
          `${starting.assigned.service} is still starting or receiving files, so it cannot be paused`,
        );
    }
    const assignmentIds = [...new Set(this.#usersOf(volumes).map(({ assignmentId }) => assignmentId))];
    const waiters: CurrentPause['waiters'] = [];
    const freeze = new Freeze({
      search: this.#searchFor(volumes),
      cgroups: this.#options.cgroups,
      directory: this.#records,
      maxMs,
      onEnd: ({ milliseconds }) => {
        this.#current = undefined;
        this.#addPausedTime(assignmentIds, milliseconds);
        for (const waiter of waiters) waiter();
      },
    });
    this.#current = { volumes, assignmentIds, freeze, waiters };
    await freeze.begin();
    return { resume: async () => freeze.resume() };
  }

  #addPausedTime(assignmentIds: readonly string[], milliseconds: number): void {
    for (const { assignmentId: id } of this.#options.assigned())
      if (assignmentIds.includes(id)) this.#pausedMs.set(id, (this.#pausedMs.get(id) ?? 0) + milliseconds);
  }

  #pidsOf(volumes: readonly string[]): readonly number[] {
    const current = this.#current;
    const isPaused = current !== undefined && volumes.every((one) => current.volumes.includes(one));
    const frozen = isPaused ? current.freeze.pids : undefined;
    if (frozen !== undefined) return frozen;
    return this.#searchFor(volumes)
      .next({ mayRemember: true })
      .map(({ pid }) => pid);
  }

  #searchFor(volumes: readonly string[], uses = writesTo): ProcessSearch {
    const { agentId, running, placeOf } = this.#options;
    const users = this.#usersOf(volumes, uses);
    const ids = users.map(({ assignmentId }) => placeOf?.(assignmentId) ?? assignmentId);
    return new ProcessSearch({
      agentId,
      assignmentIds: ids,
      services: users.map(({ service }) => service),
      marks: [
        ...ids.map((id) => markOf(agentId, id)),
        ...this.#activitiesOn(volumes).flatMap(({ mark }) => mark ?? []),
      ],
      pids: running()
        .filter(({ assigned, process }) => uses(assigned, volumes) && isAlive(process))
        .map(({ process }) => process.pid),
    });
  }

  /** A hook may outlive its replica. */
  #usersOf(volumes: readonly string[], uses = writesTo): readonly Assigned[] {
    const replicas = this.#options.assigned().filter((assigned) => uses(assigned, volumes));
    return [...replicas, ...this.#activitiesOn(volumes).map(({ assigned }) => assigned)];
  }

  #activitiesOn(volumes: readonly string[]): readonly Activity[] {
    return [...this.#activities.values()].filter(({ assigned }) => writesTo(assigned, volumes));
  }

  #freezeOf(assignmentId: string): Freeze | undefined {
    return this.#current?.assignmentIds.includes(assignmentId) === true ? this.#current.freeze : undefined;
  }
}

const mounts = ({ workload }: Assigned, volumes: readonly string[]): boolean =>
  volumes.some((one) => mountsVolume(workload, one));

/** Only a container's mount enforces `readOnly`. */
function writesTo({ workload }: Assigned, volumes: readonly string[]): boolean {
  return (workload.volumes ?? []).some(
    ({ volume, readOnly }) =>
      volumes.includes(volume) && (readOnly !== true || workload.runtime !== 'container'),
  );
}
