// Estimates how long peers take to respond, so that timeouts fit a slow link and a busy cluster.
//
// The estimate rises at once and falls gradually: a timeout that is too short fails every attempt, while one that is too long only
// delays a failover.

/** A request on a new connection takes three round trips: TCP, TLS and HTTP. */
const roundTrips = 3;
/** The share of the estimate that remains after a fast response. */
const decay = 0.75;
const slackMsMax = 7_000;

export class Latency {
  #slackMs = 0;

  /** The time to add to a timeout. It is close to zero on a healthy local network. */
  get slackMs(): number {
    return this.#slackMs;
  }

  /** Takes the duration of a request that a peer serves without contacting others. It began at `startMs` of `performance.now()`. */
  record(startMs: number): void {
    const neededMs = (performance.now() - startMs) * roundTrips;
    this.#slackMs = Math.min(slackMsMax, Math.max(neededMs, this.#slackMs * decay));
  }
}
