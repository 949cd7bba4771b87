// Lets a few containers start at a time, the highest priority first. Dozens at once, as after a boot, leave a small machine no CPU time for
// its heartbeats, and the most important app would be as late as the last one.
//
// Q1. A replica asks for its turn when it has its image, its volumes and its dependencies, so waiting for those holds up no other.
// Q2. A turn ends with the start, or after `startTurnMs`. So the queue always advances, and the wait defers the deadline of a rollout.
// Q3. A job attempt with `startWithinSeconds` does not wait.
// Q4. A disk may go away during the wait. So a replica that had to wait repeats its checks.

import { agentLimits } from '../limits.ts';
import type { Failure, Launch, ReplicaStep } from './step.ts';

/** Interval in which the waiting replicas are reviewed. */
const pollMs = 250;

export class StartQueue {
  /** In the order of arrival, each with the function that ends its wait. */
  readonly #waiting = new Map<Launch, () => void>();
  /** By assignment: the timer that ends its turn (Q2). */
  readonly #turns = new Map<string, NodeJS.Timeout>();
  /** Those that have found all turns taken (Q4). */
  readonly #delayed = new WeakSet<Launch>();
  readonly #checks: readonly ReplicaStep[];
  #poll: NodeJS.Timeout | undefined;

  readonly step: ReplicaStep = {
    name: 'turn',
    run: (launch) => {
      const { runtime, run } = launch.latest().workload;
      if (runtime !== 'container' || run?.startBy !== undefined) return undefined; // Q3
      const turn = new Promise<void>((resolve) => this.#waiting.set(launch, resolve));
      setImmediate(() => this.#advance()); // Replicas that arrive together compete by priority.
      return launch
        .waitFor('other containers on its node to start', turn)
        .then(() => this.#checkAgain(launch));
    },
    onStarted: ({ assignmentId }) => this.#endTurn(assignmentId),
    teardown: ({ assignmentId }) => this.#endTurn(assignmentId),
  };

  /** `checks`: the earlier steps that Q4 repeats. */
  constructor(checks: readonly ReplicaStep[]) {
    this.#checks = checks;
  }

  async #checkAgain(launch: Launch): Promise<Failure | undefined> {
    if (!this.#delayed.delete(launch)) return undefined;
    for (const check of this.#checks) {
      if (!launch.isWanted()) break;
      const failed = await check.run?.(launch);
      if (failed !== undefined) return failed;
    }
    return undefined;
  }

  #advance(): void {
    for (const [launch, proceed] of [...this.#waiting].toSorted(
      ([a], [b]) => priorityOf(b) - priorityOf(a),
    )) {
      if (launch.isWanted() && !this.#takeTurn(launch.latest().assignmentId)) {
        launch.onProgress(); // Q2
        this.#delayed.add(launch);
        continue;
      }
      this.#waiting.delete(launch);
      proceed();
    }
    clearTimeout(this.#poll);
    if (this.#waiting.size > 0) this.#poll = setTimeout(() => this.#advance(), pollMs);
  }

  /** False if all turns are taken. */
  #takeTurn(assignmentId: string): boolean {
    if (this.#turns.size >= agentLimits.containerStartsMax) return false;
    this.#turns.set(
      assignmentId,
      setTimeout(() => this.#endTurn(assignmentId), agentLimits.startTurnMs).unref(),
    );
    return true;
  }

  #endTurn(assignmentId: string): void {
    clearTimeout(this.#turns.get(assignmentId));
    if (this.#turns.delete(assignmentId)) this.#advance();
  }
}

const priorityOf = (launch: Launch): number => launch.latest().priority ?? 0;
