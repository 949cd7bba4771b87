// Lets a few containers start at a time, the highest priority first. Dozens at once, as after a boot, leave a small machine no CPU time for
// its heartbeats, and the most important app would be as late as the last one.
//
// Q1. A replica asks for its turn when it has its image, its volumes and its dependencies, so waiting for those holds up no other.
// Q2. A turn ends with the start, or after `startTurnMs`. So the queue always advances, and the wait defers the deadline of a rollout.
// Q3. A job attempt with `startWithinSeconds` does not wait.

import { agentLimits } from '../limits.ts';
import type { Launch, ReplicaStep } from './step.ts';

/** Interval in which the waiting replicas are reviewed. */
const pollMs = 250;

export class StartQueue {
  /** In the order of arrival, each with the function that ends its wait. */
  readonly #waiting = new Map<Launch, () => void>();
  /** By assignment: the timer that ends its turn (Q2). */
  readonly #turns = new Map<string, NodeJS.Timeout>();
  #poll: NodeJS.Timeout | undefined;

  readonly step: ReplicaStep = {
    name: 'turn',
    run: (launch) => {
      const { runtime, run } = launch.latest().workload;
      if (runtime !== 'container' || run?.startBy !== undefined) return undefined; // Q3
      const turn = new Promise<void>((resolve) => this.#waiting.set(launch, resolve));
      setImmediate(() => this.#advance()); // Replicas that arrive together compete by priority.
      return launch.waitFor('other containers on its node to start', turn);
    },
    onStarted: ({ assignmentId }) => this.#endTurn(assignmentId),
    teardown: ({ assignmentId }) => this.#endTurn(assignmentId),
  };

  #advance(): void {
    for (const [launch, proceed] of [...this.#waiting].toSorted(
      ([a], [b]) => priorityOf(b) - priorityOf(a),
    )) {
      if (launch.isWanted() && !this.#takeTurn(launch.latest().assignmentId)) {
        launch.onProgress(); // Q2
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
