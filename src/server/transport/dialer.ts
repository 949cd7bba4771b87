// Dials one peer until a link is up, and again when it goes down.
// Owns: attempts and the backoff between them. Does not own: links.
// D1. At most one attempt is in flight. It has one opening per purpose and one attempt number, and they fail
//     together.
// D2. The backoff is jittered and bounded, so a peer that returns is reached within about a second.

import { backoffMs } from '../../lib/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Connection } from './connection.ts';
import { transportLimits } from './limits.ts';
import type { Opening } from './opening.ts';

export interface DialerOptions {
  readonly clock: Clock;
  /** A number in `[0, 1)`. */
  readonly random: () => number;
  /** Opens every connection; `onEnd` is called if one closes before the link is up. */
  readonly open: (onEnd: (reason: string) => void) => readonly Opening[];
  /** An attempt failed; the same reason may repeat. */
  readonly onFailed: (reason: string) => void;
}

type State =
  | { readonly kind: 'idle' }
  | { readonly kind: 'waiting'; readonly cancel: () => void }
  | { readonly kind: 'trying'; readonly openings: readonly Opening[] };

export class Dialer {
  readonly #options: DialerOptions;
  #state: State = { kind: 'idle' };
  /** Failures since the last stable link. */
  #failures = 0;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /** Dials immediately and resets the backoff; aborts an attempt in flight. */
  dial(): void {
    this.#failures = 0;
    this.#try();
  }

  /** Gives the other side time to dial first. */
  dialAfter(pauseMs: number): void {
    this.stop('the other side may come first');
    this.#failures = 0;
    this.#state = { kind: 'waiting', cancel: this.#options.clock.after(pauseMs, () => this.#try()) };
  }

  /** Skips the rest of the backoff. */
  hurry(): void {
    if (this.#state.kind === 'waiting') this.#try();
  }

  /** Dials after a backoff, which is reset if the last link was `stable`. */
  dialLater(stable: boolean): void {
    this.#failures = stable ? 0 : this.#failures + 1;
    const pauseMs = backoffMs(this.#failures, this.#options.random(), {
      baseMs: transportLimits.dialBackoffBaseMs,
      maxMs: transportLimits.dialBackoffMaxMs,
    });
    this.#state = { kind: 'waiting', cancel: this.#options.clock.after(pauseMs, () => this.#try()) };
  }

  /** These connections form a link. Aborts an attempt that is not part of it. */
  onLinked(connections: readonly Connection[]): void {
    const state = this.#state;
    const isOwn =
      state.kind === 'trying' && state.openings.some((one) => connections.includes(one.connection));
    if (isOwn) this.#state = { kind: 'idle' };
    else this.stop('the other side dialled first');
  }

  /** Aborts the current or scheduled attempt. */
  stop(reason: string): void {
    const state = this.#state;
    this.#state = { kind: 'idle' };
    if (state.kind === 'waiting') state.cancel();
    if (state.kind === 'trying') for (const opening of state.openings) opening.connection.close(reason);
  }

  #try(): void {
    this.stop('a new try begins');
    const openings = this.#options.open((reason) => this.#onEnd(openings, reason));
    this.#state = { kind: 'trying', openings };
  }

  #onEnd(openings: readonly Opening[], reason: string): void {
    if (this.#state.kind !== 'trying' || this.#state.openings !== openings) return;
    this.stop(reason);
    this.#options.onFailed(reason);
    this.dialLater(false);
  }
}
