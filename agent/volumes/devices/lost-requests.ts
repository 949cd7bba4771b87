// Tells from DRBD's counters whether it has lost a request (K3 of drbd.ts). Pure.
//
// A lost request waits for neither the disk nor the peer. Every request looks so for a moment, and others can
// hide a lost one for a moment. So the only sample that decides alone is one without requests.

import type { Requests } from './drbd.ts';

/** A suspicion ends when nothing has supported it for this long. */
const forgetMs = 5_000;
const certainMs = 20_000;

export type RequestHealth = 'fine' | 'suspect' | 'lost';

export const lostRequestProblem =
  "the kernel's DRBD has lost a request, so a service may hang: reboot that node";

export class LostRequests {
  #seen: { readonly firstMs: number; readonly lastMs: number } | undefined;

  sample({ all, local, remote }: Requests, nowMs: number): RequestHealth {
    if (all > local + remote) this.#seen = { firstMs: this.#seen?.firstMs ?? nowMs, lastMs: nowMs };
    else if (all === 0 || nowMs - (this.#seen?.lastMs ?? nowMs) > forgetMs) this.#seen = undefined;
    if (this.#seen === undefined) return 'fine';
    return this.#seen.lastMs - this.#seen.firstMs > certainMs ? 'lost' : 'suspect';
  }
}
