// The models whose servers refuse `stream_options`, so that their streams need not be sent twice.

import { gatewayLimits } from './limits.ts';

export class StrictModels {
  /** When each is tried with the field again, by name. The server may have been replaced by then. */
  readonly #untilMs = new Map<string, number>();

  has(model: string): boolean {
    return performance.now() < (this.#untilMs.get(model) ?? 0);
  }

  add(model: string): void {
    for (const known of this.#untilMs.keys()) if (!this.has(known)) this.#untilMs.delete(known);
    this.#untilMs.set(model, performance.now() + gatewayLimits.strictMs);
  }
}
