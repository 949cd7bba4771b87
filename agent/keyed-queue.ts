// Runs work one at a time for each key, in the order of arrival.

export class KeyedQueue {
  /** Holds the last work of each key until it has ended. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Starts `work` once all earlier work with any of these keys has ended, in success or failure. */
  take<Result>(keys: readonly string[], work: () => Result | Promise<Result>): Promise<Result> {
    const turn = Promise.allSettled(keys.flatMap((key) => this.#last.get(key) ?? [])).then(work);
    for (const key of keys) this.#last.set(key, turn);
    return turn.finally(() => {
      for (const key of keys) if (this.#last.get(key) === turn) this.#last.delete(key);
    });
  }
}
