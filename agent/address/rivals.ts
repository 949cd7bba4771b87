// Looks for another device that has an address of this machine. It asks rarely, since each request costs a process.

import { holderLimits } from './limits.ts';

export class Rivals {
  /** The MAC address of that device. It changes after two equal results in a row, since one reply may be late or lost. */
  device: string | undefined;
  readonly #ask: () => Promise<string | undefined>;
  readonly #nowMs: () => number;
  #hasDoubt = false;
  #dueMs = -Infinity;

  /** `ask`: which other device replies for the address. */
  constructor(ask: () => Promise<string | undefined>, nowMs: () => number = () => performance.now()) {
    this.#ask = ask;
    this.#nowMs = nowMs;
  }

  /** Asks if that is due. A request that cannot be sent changes nothing. */
  async check(): Promise<void> {
    if (this.#nowMs() < this.#dueMs) return;
    this.#dueMs = Infinity;
    const device = await this.#ask().catch(() => this.device);
    const differs = (device === undefined) !== (this.device === undefined);
    if (differs && this.#hasDoubt) this.device = device;
    this.#hasDoubt = differs && !this.#hasDoubt;
    this.#dueMs = this.#nowMs() + (this.#hasDoubt ? holderLimits.rivalDoubtMs : holderLimits.rivalCheckMs);
  }
}
