// Lets parallel reads use one connection in turn. Each would otherwise open its own, and on a LAN a TLS handshake costs several times as
// much as a read. If a read takes longer than a handshake, as on a slow link, those that wait go ahead together.

const patienceMs = 25;

export class Turns {
  /** Undefined while no read has the turn. Each entry ends a wait, and says whether that read gets the turn. */
  #waiting: ((hasTurn: boolean) => void)[] | undefined;

  async take<Result>(read: () => Promise<Result>): Promise<Result> {
    const waiting = this.#waiting ?? [];
    if (this.#waiting === undefined) this.#waiting = waiting;
    else if (!(await new Promise<boolean>((resolve) => void waiting.push(resolve)))) return read();
    const timer = setTimeout(() => {
      this.#waiting = undefined;
      for (const proceed of waiting.splice(0)) proceed(false);
    }, patienceMs);
    try {
      return await read();
    } finally {
      clearTimeout(timer);
      if (this.#waiting === waiting && waiting.length === 0) this.#waiting = undefined;
      waiting.shift()?.(true);
    }
  }
}
