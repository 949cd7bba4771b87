// Leader-only work: the controller interface, a base class for it, and the wiring to a peer.

import { isOrionError, passingCodes } from '../../lib/errors.ts';
import type { CommandBody, CommandResult } from '../../model/command.ts';
import type { RowChange } from '../state/view.ts';

/** Applies a command in `term`, or throws an OrionError. Resolves once the view has it. */
export type Propose = (term: number, body: CommandBody) => Promise<{ readonly result: CommandResult }>;

export interface Controller {
  /** Called when this peer takes control of the cluster in `term`. */
  start(term: number): void;
  stop(): void;
  /** Called for each applied entry, also on followers. */
  onChanges?(changes: readonly RowChange[]): void;
  /** Called several times a second between `start` and `stop`. */
  tick(): void;
}

/** A controller with at most one step in flight. The next step, or the retry of a failed one, starts with a later tick. */
export abstract class LeaderLoop implements Controller {
  readonly #onError: (error: unknown) => void;
  #term: number | undefined;
  #isBusy = false;

  /** `onError` receives the errors of steps, except transient ones such as a lost leadership. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  start(term: number): void {
    this.#term = term;
  }

  stop(): void {
    this.#term = undefined;
  }

  tick(): void {
    if (this.#term === undefined || this.#isBusy) return;
    const step = this.next(this.#term);
    if (step !== undefined) void this.#run(step);
  }

  /** The step that is due in `term`, if any. */
  protected abstract next(term: number): (() => Promise<unknown>) | undefined;

  /** Reports a failure instead of throwing it, so that a step can continue with its other commands. */
  protected async attempt(action: () => Promise<unknown>): Promise<void> {
    try {
      await action();
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) this.#onError(error);
    }
  }

  async #run(step: () => Promise<unknown>): Promise<void> {
    this.#isBusy = true;
    await this.attempt(step);
    this.#isBusy = false;
  }
}

export interface Leadership {
  onControlTerm(listener: (term: number | undefined) => void): () => void;
  onChanges(listener: (index: number, changes: readonly RowChange[]) => void): () => void;
}

/**
 * Runs `controllers` whenever the peer has control, until the returned function is called. `startTicks`
 * returns a cancel function.
 */
export function runWhileLeading(
  peer: Leadership,
  controllers: readonly Controller[],
  startTicks: (tick: () => void) => () => void,
): () => void {
  let stopTicks: (() => void) | undefined;
  const start = (term: number): void => {
    for (const controller of controllers) controller.start(term);
    stopTicks ??= startTicks(() => controllers.forEach((controller) => controller.tick()));
  };
  const stop = (): void => {
    stopTicks?.();
    stopTicks = undefined;
    for (const controller of controllers) controller.stop();
  };
  const subscriptions = [
    peer.onControlTerm((term) => (term === undefined ? stop() : start(term))),
    peer.onChanges((_index, changes) => controllers.forEach((controller) => controller.onChanges?.(changes))),
  ];
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe();
    stop();
  };
}
