// Passes a sealed backup of the state to an agent, one acknowledged piece at a time, so that its session stays responsive.

import {
  type StateOrder,
  type StateStep,
  stateUploadMs,
  uploadState,
} from '../../protocol/agent/backup-orders.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import type { Session } from '../../server/dispatcher/session.ts';

type SessionOf = (node: string) => Pick<Session, 'calls'> | undefined;

export class StateUploads {
  readonly #sessionOf: SessionOf;

  constructor(sessionOf: SessionOf) {
    this.#sessionOf = sessionOf;
  }

  /** Resolves when the target has the backup. Calls must not overlap. Returns why old backups were not removed. */
  async send(
    node: string,
    pieces: AsyncIterable<string>,
    order: StateOrder,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    let offset = 0;
    for await (const text of pieces) {
      await this.#ask(node, { offset, text }, signal);
      offset += text.length;
    }
    return this.#ask(node, { offset, order }, signal);
  }

  async #ask(node: string, step: StateStep, signal: AbortSignal): Promise<string | undefined> {
    signal.throwIfAborted();
    const extraMs = 'order' in step ? stateUploadMs : 0;
    const response = await this.#sessionOf(node)?.calls.ask(uploadState, { step }, { extraMs, signal });
    const error = response === undefined ? noResponse : response.error;
    if (error !== undefined) throw new Error(error);
    return response?.retentionError;
  }
}
