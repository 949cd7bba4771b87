// Runs a replica's steps in order before its process starts, and their teardowns in reverse order.
//
// A failed or aborted start tears down the steps that ran, including the one that failed. A teardown that throws is logged and does
// not stop the others. Synchronous steps and the start of the process run in one turn, so no stop request can come between them.

import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Handle, Started } from '../runtimes/runtime.ts';
import { failure, type Failure, type Launch, type ReplicaStep, type TeardownCause } from './step.ts';

export type Launched =
  | { readonly kind: 'launched'; readonly process: Handle; readonly startedAt: string }
  | Failure;

export class Launcher {
  readonly #steps: readonly ReplicaStep[];
  readonly #log: Log;

  constructor(steps: readonly ReplicaStep[], log: Log) {
    this.#steps = steps;
    this.#log = log;
  }

  /** Runs the steps, then `start`. Never rejects: any error is a failure of the replica. */
  async launch(launch: Launch, start: () => Promise<Started>): Promise<Launched> {
    const ran: ReplicaStep[] = [];
    const fail = (failed: Failure): Failure => {
      this.#teardown(ran, launch.latest(), 'startFailed');
      return failed;
    };
    try {
      for (const step of this.#steps) {
        ran.push(step);
        const result = step.run?.(launch);
        const failed = result instanceof Promise ? await result : result;
        if (!launch.isWanted()) return fail(failure('STOPPED', 'it is not wanted any more'));
        if (failed !== undefined) return fail(failed);
      }
      const startedAt = new Date().toISOString();
      const started = await start();
      if (started.kind === 'failed') return fail(failure('SPAWN_FAILED', started.message));
      for (const step of ran) step.onStarted?.(launch.replica.assigned);
      return { kind: 'launched', process: started.handle, startedAt };
    } catch (error) {
      return fail(failure('SPAWN_FAILED', `the agent could not prepare it: ${messageOf(error)}`));
    }
  }

  /** Tears down every step, since an earlier agent may have run them. Never throws. */
  teardown(assigned: Assigned, cause: TeardownCause): void {
    this.#teardown(this.#steps, assigned, cause);
  }

  #teardown(steps: readonly ReplicaStep[], assigned: Assigned, cause: TeardownCause): void {
    for (const step of steps.toReversed()) {
      try {
        step.teardown?.(assigned, cause);
      } catch (error) {
        const fields = { assignment: assigned.assignmentId, step: step.name, error: messageOf(error) };
        this.#log(fields, 'replica teardown failed');
      }
    }
  }
}
