// Requests under way, looked at from time to time. An array: a Set would keep requests that have ended alive until the next full garbage
// collection, since its earlier tables refer to later ones.

export interface Watched {
  /** Its place, which {@link UnderWay} sets. */
  slot: number;
  look(nowMs: number): void;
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

  look(nowMs: number): void {
    for (const one of this.all) one.look(nowMs);
  }
}
