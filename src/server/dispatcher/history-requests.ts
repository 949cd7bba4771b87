// Requests for one agent's recent history.
// Owns: the pending requests, at most `usageRequestsMax`. Each ends with its response, its timeout or the
// session.

import type { Clock } from '../../lib/clock.ts';
import type { AgentDown, AgentUp } from '../../protocol/agent/agent.ts';
import { dispatcherLimits } from './limits.ts';

type History = Extract<AgentUp, { type: 'usage.history' }>;

export class HistoryRequests {
  readonly #send: (message: AgentDown) => void;
  readonly #clock: Clock;
  readonly #waiting = new Map<number, (response: History | undefined) => void>();
  #lastId = 0;

  constructor(clock: Clock, send: (message: AgentDown) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /**
   * The history of the replicas of `service`, or of the node if undefined. Resolves with undefined without a
   * response.
   */
  ask(service: string | undefined): Promise<History | undefined> {
    if (this.#waiting.size >= dispatcherLimits.usageRequestsMax) return Promise.resolve(undefined);
    this.#lastId += 1;
    const requestId = this.#lastId;
    return new Promise((resolve) => {
      const cancel = this.#clock.after(dispatcherLimits.usageAnswerMs, () =>
        this.#settle(requestId, undefined),
      );
      this.#waiting.set(requestId, (response) => {
        cancel();
        resolve(response);
      });
      this.#send({ type: 'usage.read', requestId, ...(service !== undefined && { service }) });
    });
  }

  onResponse(response: History): void {
    this.#settle(response.requestId, response);
  }

  endAll(): void {
    for (const requestId of this.#waiting.keys()) this.#settle(requestId, undefined);
  }

  #settle(requestId: number, response: History | undefined): void {
    const settle = this.#waiting.get(requestId);
    this.#waiting.delete(requestId);
    settle?.(response);
  }
}
