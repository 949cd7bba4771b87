// A lock for each copy on a holder. A transfer, a removal or a verification runs as the copy's only writer. A
// reader, such as a backup, takes a *pin*. Pins do not block writers: a writer checks for them, and then
// waits, refuses or uses a backlog (backlog.ts).

interface Writer {
  readonly done: Promise<unknown>;
  readonly abort: (() => void) | undefined;
}

export class Access {
  readonly #writers = new Map<string, Writer>();
  readonly #pins = new Set<{
    readonly uids: readonly string[];
    readonly isExclusive: boolean;
    readonly released: Promise<void>;
  }>();

  /** Runs `task` as the only writer of `uids`. With `isUrgent`, it aborts the writers before it that have an `abort`. */
  async write<T>(
    uids: readonly string[],
    { isUrgent, abort }: { readonly isUrgent: boolean; readonly abort?: () => void },
    task: () => Promise<T>,
  ): Promise<T> {
    for (;;) {
      const others = uids.flatMap((uid) => this.#writers.get(uid) ?? []);
      if (others.length === 0) break;
      if (isUrgent) for (const other of others) other.abort?.();
      await Promise.allSettled(others.map(({ done }) => done));
    }
    const done = Promise.resolve()
      .then(task)
      .finally(() => uids.forEach((uid) => this.#writers.delete(uid)));
    for (const uid of uids) this.#writers.set(uid, { done, abort });
    return done;
  }

  /** Returns the function that releases the pin. An exclusive one allows no backlog, so the index stays, too. */
  pin(uids: readonly string[], isExclusive = false): () => void {
    let resolve: () => void;
    const pin = { uids, isExclusive, released: new Promise<void>((settle) => (resolve = settle)) };
    this.#pins.add(pin);
    return () => {
      this.#pins.delete(pin);
      resolve();
    };
  }

  isPinned(uid: string): boolean {
    return [...this.#pins].some(({ uids }) => uids.includes(uid));
  }

  isPinnedExclusively(uid: string): boolean {
    return [...this.#pins].some(({ uids, isExclusive }) => isExclusive && uids.includes(uid));
  }

  /** Waits for the present pins of `uid`. */
  async released(uid: string): Promise<void> {
    await Promise.all(
      [...this.#pins].flatMap(({ uids, released }) => (uids.includes(uid) ? [released] : [])),
    );
  }
}
