// Runs one update at a time. Requests that arrive meanwhile share the next one.

/** `work` must not reject. */
export class Updater {
  readonly #work: () => Promise<void>;
  #isQueued = false;
  /** Resolves when the requests so far are done. */
  done = Promise.resolve();

  constructor(work: () => Promise<void>) {
    this.#work = work;
  }

  request(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.done = this.done.then(() => {
      this.#isQueued = false;
      return this.#work();
    });
  }
}
