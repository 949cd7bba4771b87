// Pairs the leader's requests to one agent with its responses.
// Owns: the pending calls. Each ends with its response, its timeout, its signal or the session.

import { randomInt } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import type { AgentCall, AgentDown, CallResponse } from '../../protocol/agent/agent.ts';
import type { BodyOf, ResultOf } from '../../protocol/agent/declare.ts';
import { dispatcherLimits } from './limits.ts';

interface PendingCall {
  readonly call: AgentCall;
  readonly settle: (response?: CallResponse) => void;
}

export interface CallOptions {
  readonly signal?: AbortSignal;
  /** It is added to the timeout of the call, for a request that asks for slow work. */
  readonly extraMs?: number;
}

export const noResponse = 'the agent did not respond';

export class AgentCalls {
  readonly #clock: Clock;
  readonly #send: (message: AgentDown) => void;
  readonly #pending = new Map<number, PendingCall>();
  /** Starts at random, because an agent may respond to a request of its previous session. */
  #lastId = randomInt(2 ** 30);
  #isClosed = false;

  constructor(clock: Clock, send: (message: AgentDown) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Resolves with undefined if too many such calls are pending, or if the call ends without a response. */
  async ask<Call extends AgentCall>(
    call: Call,
    body: BodyOf<Call>,
    { signal, extraMs = 0 }: CallOptions = {},
  ): Promise<ResultOf<Call> | undefined> {
    if (this.#isClosed || signal?.aborted === true) return undefined;
    const pending = [...this.#pending.values()].filter((one) => one.call === call).length;
    if (pending >= dispatcherLimits.agentCallsMax) return undefined;
    this.#lastId += 1;
    const requestId = this.#lastId;
    return new Promise((resolve) => {
      const giveUp = (): void => {
        settle();
        if (call.isCancellable) this.#send({ type: 'call.cancel', requestId });
      };
      const cancel = this.#clock.after(call.timeoutMs + extraMs, giveUp);
      const settle = (response?: CallResponse): void => {
        cancel();
        signal?.removeEventListener('abort', giveUp);
        this.#pending.delete(requestId);
        resolve(response as ResultOf<Call> | undefined); // `onResponse` has compared the types.
      };
      signal?.addEventListener('abort', giveUp);
      this.#pending.set(requestId, { call, settle });
      this.#send({ type: call.request, requestId, ...body } as AgentDown);
    });
  }

  onResponse(response: CallResponse): void {
    const pending = this.#pending.get(response.requestId);
    if (pending?.call.response === response.type) pending.settle(response);
  }

  close(): void {
    this.#isClosed = true;
    for (const { settle } of this.#pending.values()) settle();
  }
}
