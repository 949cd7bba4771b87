// From a replica that should run to a process that does: its version of the program, its ports, its files, its hooks, its record, its
// start, in this order.

import { messageOf } from '../../src/lib/errors.ts';
import type { ReplicaReason } from '../../src/model/services/replica.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Hooks } from '../hooks/hooks.ts';
import type { Logs } from '../logs/logs.ts';
import { prepareMounts } from '../mounts/directories.ts';
import { mountProblem } from '../mounts/guard.ts';
import { findUnmounted } from '../mounts/mount-points.ts';
import type { Handle, StartOptions } from '../runtimes/runtime.ts';
import type { Runtimes } from '../runtimes/runtimes.ts';
import type { Sources } from '../sources/sources.ts';
import { lateness } from './attempt.ts';
import type { PortBook } from './ports.ts';
import type { Records } from './records.ts';
import type { Waits } from './waits.ts';

type Ports = Readonly<Record<string, number>>;

export interface LauncherOptions {
  /** The agent's. */
  readonly directory: string;
  readonly runtimes: Runtimes;
  readonly ports: PortBook;
  readonly logs: Logs;
  readonly records: Records;
  readonly hooks: Pick<Hooks, 'beforeStart'>;
  readonly sources: Pick<Sources, 'prepare'>;
}

interface Failed {
  readonly kind: 'failed';
  readonly reason: ReplicaReason;
  readonly message: string;
}

export type Launched =
  | {
      readonly kind: 'launched';
      readonly process: Handle;
      readonly startedAt: string;
      readonly ports: Ports;
    }
  | Failed;

export class Launcher {
  readonly #options: LauncherOptions;
  readonly #waits: Waits;

  constructor(options: LauncherOptions, waits: Waits) {
    this.#options = options;
    this.#waits = waits;
  }

  /** Comes before `launch`, and may take minutes: its secrets and addresses may change meanwhile. Answers why it cannot start. */
  async prepare({ assigned }: Replica, isWanted: () => boolean): Promise<Failed | undefined> {
    const { sources, runtimes } = this.#options;
    const { assignmentId, workload } = assigned;
    const onProgress = (): void => this.#waits.progress(assignmentId);
    const files = sources.prepare(assigned, isWanted, onProgress);
    const problem = await this.#waits.during(assignmentId, 'its files', files);
    if (!isWanted()) return unwanted();
    if (problem !== undefined) return failed('SOURCE_FAILED', problem);
    const image = runtimes[workload.runtime].obtain?.(assigned, isWanted, onProgress);
    const missing = image && (await this.#waits.during(assignmentId, 'its image', image));
    if (!isWanted()) return unwanted();
    if (missing !== undefined) return failed('IMAGE_FAILED', missing);
    return this.#prepareMounts(assigned).catch((error: unknown) => failed('SPAWN_FAILED', messageOf(error)));
  }

  /** Runs in `prepare`, so that a rollout fails before the old replica stops, and again just before the start. */
  async #prepareMounts(assigned: Assigned): Promise<Failed | undefined> {
    const { directory, records, runtimes } = this.#options;
    const problem = await prepareMounts(assigned, {
      hasStarted: records.hasStarted(assigned.assignmentId),
      create: (path) => runtimes[assigned.workload.runtime].createMountSource(assigned, path),
    });
    const refusal = problem ?? mountProblem(assigned) ?? findUnmounted(directory, assigned.workload);
    return refusal === undefined ? undefined : failed('SPAWN_FAILED', refusal);
  }

  /**
   * Never rejects: what goes wrong is the replica's failure. `held`: the ports that it had; `isWanted` is asked once
   * more before the process is started, since the world may have moved.
   */
  async launch(request: {
    readonly replica: Replica;
    readonly held: Ports;
    readonly isWanted: () => boolean;
    /** The process is started right after this. */
    readonly onStart: () => void;
    readonly onExit: StartOptions['onExit'];
  }): Promise<Launched> {
    const { runtimes, logs, records, hooks } = this.#options;
    const { replica, held, onExit } = request;
    const { assigned } = replica;
    const { assignmentId, workload } = assigned;
    try {
      const reserved = await this.#options.ports.reserve({ assignmentId, wanted: workload.ports, held });
      if (reserved.kind === 'inUse') return failed('PORT_IN_USE', reserved.message);
      if (!request.isWanted()) return unwanted();
      const problem = await runtimes[workload.runtime].writeFiles?.(assigned);
      if (!request.isWanted()) return unwanted();
      if (problem !== undefined) return failed('FILE_FAILED', problem);
      const unmountable = await this.#prepareMounts(assigned);
      if (!request.isWanted()) return unwanted();
      if (unmountable !== undefined) return unmountable;
      const { ports } = reserved;
      if (!records.hasStarted(assignmentId)) {
        const hook = hooks.beforeStart({ assigned, ports }, request.isWanted);
        const obstacle = await this.#waits.during(assignmentId, 'its hook beforeStart', hook);
        if (!request.isWanted()) return unwanted();
        if (obstacle !== undefined) return failed('HOOK_FAILED', obstacle);
      }
      const late = lateness(workload, Date.now());
      if (late !== undefined) return failed('TOO_LATE', late);
      const runtime = runtimes[workload.runtime];
      runtime.prepare(assigned);
      records.save({ format: 1, replica, ports }); // Before the start: no process is ever without a record.
      logs.poll(assignmentId); // Lines of earlier runs are known by their time.
      request.onStart();
      const startedAt = new Date().toISOString();
      const started = await runtime.start({ assigned, ports, onExit });
      if (started.kind === 'failed') return failed('SPAWN_FAILED', started.message);
      return { kind: 'launched', process: started.handle, startedAt, ports };
    } catch (error) {
      return failed('SPAWN_FAILED', `the agent could not prepare it: ${messageOf(error)}`);
    }
  }
}

const failed = (reason: ReplicaReason, message: string): Failed => ({ kind: 'failed', reason, message });

const unwanted = (): Failed => failed('STOPPED', 'it is not wanted any more');
