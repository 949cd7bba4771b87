// Forwards queries for external names to the machine's DNS servers.
//
// F1. At most `nameLimits.questionsMax` queries are in flight, for `nameLimits.waitingMax` clients; the next fails immediately.
// F2. Identical queries share one upstream request. So a forwarding loop ends in a failure instead of a flood.
// F3. Servers are tried in order. One that did not respond is tried last for a while.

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
  /** Until when each failed server is tried last. */
  readonly #lastUntilMs = new Map<string, number>();
  /** Keyed by the message without its id (F2). */
  readonly #inFlight = new Map<string, Promise<Buffer | undefined>>();
  /** Clients (F1). */
  #waiting = 0;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** Undefined if no server responds. */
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
    bytes.copy(answer, 12); // restores this client's letter case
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
        failure ??= answer; // another server may succeed
      } catch {
        this.#lastUntilMs.set(keyOf(server), this.#options.nowMs() + nameLimits.askLastMs);
      }
    }
    return failure;
  }

  /** Servers that recently did not respond come last (F3). */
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
