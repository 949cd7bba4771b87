// Bounds the git processes of a node.

import { limitConcurrency } from '../../src/lib/limit-concurrency.ts';
import { gitLimits } from './limits.ts';

/**
 * Keeps servers that hang from starving the others. A slow request frees its slot and continues. Later requests with its key use
 * separate slots, until one of them is fast.
 */
export class RequestSlots {
  readonly #fast = limitConcurrency(gitLimits.requestsMax);
  readonly #slow = limitConcurrency(gitLimits.requestsMax);
  readonly #slowKeys = new Set<string>();

  run<T>(key: string, work: () => Promise<T>): Promise<T> {
    if (this.#slowKeys.has(key)) return this.#slow(() => this.#timed(key, work));
    return new Promise((resolve) => {
      void this.#fast(() => new Promise<void>((free) => resolve(this.#timed(key, work, free).finally(free))));
    });
  }

  async #timed<T>(key: string, work: () => Promise<T>, onSlow?: () => void): Promise<T> {
    let isFast = true;
    const timer = setTimeout(() => {
      isFast = false;
      if (this.#slowKeys.size >= gitLimits.slowKeysMax) this.#slowKeys.clear();
      this.#slowKeys.add(key);
      onSlow?.();
    }, gitLimits.slowMs);
    const result = await work().finally(() => clearTimeout(timer));
    if (isFast) this.#slowKeys.delete(key);
    return result;
  }
}
