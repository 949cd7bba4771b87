// The messages of recent refusals, for retries and the audit. From level 4 on, the row of a refused operation has its code and its
// request, but no message, so that builds with different wording have the same state.
//
// Each peer keeps the messages that its own apply has produced, in memory. They are not replicated, and never decide about a row.
// Why not store a template's name and arguments: most arguments are sentences themselves, such as the obstacle to a move.

import type { OperationRow } from '../../model/records.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';
import { stateLimits } from './limits.ts';

export class RefusalMessages {
  /** The keys are log indexes, oldest first. */
  readonly #messages = new Map<number, string>();

  add(index: number, message: string): void {
    this.#messages.set(index, message.slice(0, stateLimits.operationMessageCharsMax));
    if (this.#messages.size <= stateLimits.refusalMessagesMax) return;
    const [oldest = index] = this.#messages.keys();
    this.#messages.delete(oldest);
  }

  /** Returns the stored message, else the one in memory, else one that is rendered from the row. */
  messageOf({ code, message, index, method, path }: OperationRow): string | undefined {
    if (code === 'OK' || message !== undefined) return message;
    return (
      this.#messages.get(index) ??
      `${errorMeanings[code].title}: ${method} ${path} was refused at version ${index}. This peer does not remember the details.`
    );
  }
}
