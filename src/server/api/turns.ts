// Cooperative scheduling: long work for one client runs in pieces, one per turn. Raft shares the thread, and blocking
// it would make a leader look dead.
//
// T1. One turn is granted per event loop iteration, in request order. Without contention, a turn is granted at once.

export class Turns {
  readonly #waiting: (() => void)[] = [];
  /** The turn of this round is taken. */
  #isTaken = false;

  /** Resolves when it is the caller's turn: for a millisecond or two. */
  take(): Promise<void> {
    if (this.#isTaken) return new Promise((resolve) => this.#waiting.push(resolve));
    this.#isTaken = true;
    setImmediate(() => this.#onRound());
    return Promise.resolve();
  }

  /** Takes a turn for each step. Resolves with what `steps` returns. */
  async run<T>(steps: Generator<void, T>): Promise<T> {
    for (;;) {
      await this.take();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  #onRound(): void {
    const next = this.#waiting.shift();
    this.#isTaken = next !== undefined;
    if (next === undefined) return;
    setImmediate(() => this.#onRound());
    next();
  }
}
