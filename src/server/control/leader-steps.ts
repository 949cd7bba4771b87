// Work of the leader alone that is done in single steps. One is under way at a time, and the next one begins with a later tick.

export abstract class LeaderSteps {
  #term: number | undefined;
  #isBusy = false;

  start(term: number): void {
    this.#term = term;
  }

  stop(): void {
    this.#term = undefined;
  }

  onChanges(): void {
    // Each tick looks at everything.
  }

  tick(): void {
    if (this.#term === undefined || this.#isBusy) return;
    const step = this.next(this.#term);
    if (step !== undefined) void this.#take(step);
  }

  /** The step that is due in `term`, which handles its errors itself; undefined when there is none. */
  protected abstract next(term: number): (() => Promise<void>) | undefined;

  async #take(step: () => Promise<void>): Promise<void> {
    this.#isBusy = true;
    try {
      await step();
    } finally {
      this.#isBusy = false;
    }
  }
}
