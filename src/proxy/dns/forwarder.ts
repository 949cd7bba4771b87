// Questions for names that are not ours, to the name servers of the machine.
//
// F1. At most `nameLimits.questionsMax` are under way, for `nameLimits.waitingMax` clients; the next fails at once.
// F2. The same question is under way once, and every client that asks it gets that answer. So a name server that asks this one, and is asked
//     by it, ends with a failure instead of a flood.
// F3. Servers are asked in their order. One that did not answer is asked last for a while.

import { nameLimits } from './limits.ts';
import { type Query, rcodeOf, rcodes } from './messages.ts';
import type { ServerAddress } from './system-servers.ts';
import { askServer } from './upstream.ts';

interface ForwarderOptions {
  readonly servers: () => readonly ServerAddress[];
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
}

export class Forwarder {
  readonly #options: ForwarderOptions;
  /** Until when each server that failed is asked last. */
  readonly #lastUntilMs = new Map<string, number>();
  /** By all of a message but its id (F2). */
  readonly #inFlight = new Map<string, Promise<Buffer | undefined>>();
  /** Clients (F1). */
  #waiting = 0;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** Undefined: no server has an answer. */
  async ask({ message, question }: Pick<Query, 'message' | 'question'>): Promise<Buffer | undefined> {
    if (this.#waiting >= nameLimits.waitingMax) return undefined; // F1
    const { name, type, class: group, bytes } = question;
    const rest = message.toString('latin1', 2, 12) + message.toString('latin1', 12 + bytes.length);
    const key = `${name} ${type} ${group} ${rest}`;
    this.#waiting += 1;
    const shared = await (this.#inFlight.get(key) ?? this.#begin(key, message)).finally(() => {
      this.#waiting -= 1;
    });
    if (shared === undefined) return undefined;
    const answer = Buffer.from(shared);
    message.copy(answer, 0, 0, 2);
    bytes.copy(answer, 12); // in the letters of this client
    return answer;
  }

  async #begin(key: string, message: Buffer): Promise<Buffer | undefined> {
    if (this.#inFlight.size >= nameLimits.questionsMax) return undefined; // F1
    const asking = this.#askInTurn(message);
    this.#inFlight.set(key, asking);
    try {
      return await asking;
    } finally {
      this.#inFlight.delete(key);
    }
  }

  async #askInTurn(message: Buffer): Promise<Buffer | undefined> {
    let failure: Buffer | undefined;
    for (const server of this.#inOrder()) {
      try {
        const answer = await askServer(server, message, nameLimits.answerMs);
        this.#lastUntilMs.delete(keyOf(server));
        const rcode = rcodeOf(answer);
        if (rcode !== rcodes.failed && rcode !== rcodes.refused) return answer;
        failure ??= answer; // another server may know more
      } catch {
        this.#lastUntilMs.set(keyOf(server), this.#options.nowMs() + nameLimits.askLastMs);
      }
    }
    return failure;
  }

  /** F3 */
  #inOrder(): readonly ServerAddress[] {
    const servers = this.#options.servers();
    const keys = new Set(servers.map(keyOf));
    const nowMs = this.#options.nowMs();
    for (const [key, untilMs] of this.#lastUntilMs) {
      if (untilMs <= nowMs || !keys.has(key)) this.#lastUntilMs.delete(key);
    }
    const isLast = (server: ServerAddress): number => Number(this.#lastUntilMs.has(keyOf(server)));
    return servers.toSorted((a, b) => isLast(a) - isLast(b));
  }
}

const keyOf = ({ host, port }: ServerAddress): string => `${host} ${port}`;
