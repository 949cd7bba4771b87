// Requests and connections that are checked periodically for timeouts. An array, because a Set would retain finished requests
// until the next full garbage collection: its earlier tables refer to later ones.

export interface Watched {
  /** The array index, set by {@link InFlight}. */
  slot: number;
  poll(nowMs: number): void;
}

export class InFlight<One extends Watched = Watched> {
  readonly #watched: One[] = [];

  get all(): readonly One[] {
    return [...this.#watched];
  }

  add(one: One): void {
    one.slot = this.#watched.push(one) - 1;
  }

  delete(one: One): void {
    if (this.#watched[one.slot] !== one) return;
    const last = this.#watched.pop() as One;
    if (last === one) return;
    this.#watched[one.slot] = last;
    last.slot = one.slot;
  }

  poll(nowMs: number): void {
    for (const one of this.all) one.poll(nowMs);
  }
}
