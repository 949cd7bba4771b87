// Pairs the leader's requests to one agent with its responses.
// Owns: the pending calls. Each ends with its response, its timeout, its signal or the session.

import { randomInt } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import type { AgentDown, AgentUp } from '../../protocol/agent/agent.ts';
import { dispatcherLimits } from './limits.ts';

const responseTypes = {
  'address.probe': 'address.probed',
  'backups.check': 'backups.checked',
  'backups.list': 'backups.listed',
  'backups.sight': 'backups.sighted',
  'build.order': 'build.report',
  'checks.run': 'checks.results',
  'git.list': 'git.listed',
  'git.prepare': 'git.prepared',
  'git.report': 'git.reported',
  'logs.mask': 'logs.masked',
  'machine.probe': 'machine.probed',
  'state.upload': 'state.uploaded',
  'upgrade.order': 'upgrade.report',
  'usage.read': 'usage.history',
} as const satisfies Partial<Record<AgentDown['type'], AgentUp['type']>>;

type CallType = keyof typeof responseTypes;
type RequestBody<T extends CallType> = Omit<Extract<AgentDown, { type: T }>, 'type' | 'requestId'>;
type Response<T extends CallType = CallType> = Extract<AgentUp, { type: (typeof responseTypes)[T] }>;

interface PendingCall {
  readonly type: CallType;
  readonly settle: (response?: Response) => void;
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

  /** Resolves with undefined if the call ends without a response, or if too many of its type are pending. */
  async ask<T extends CallType>(
    type: T,
    body: RequestBody<T>,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal?: AbortSignal },
  ): Promise<Response<T> | undefined> {
    const pending = [...this.#pending.values()].filter((call) => call.type === type).length;
    if (this.#isClosed || signal?.aborted === true || pending >= dispatcherLimits.agentCallsMax)
      return undefined;
    this.#lastId += 1;
    const requestId = this.#lastId;
    return new Promise((resolve) => {
      const giveUp = (): void => settle();
      const cancel = this.#clock.after(timeoutMs, giveUp);
      const settle = (response?: Response): void => {
        cancel();
        signal?.removeEventListener('abort', giveUp);
        this.#pending.delete(requestId);
        resolve(response as Response<T> | undefined);
      };
      signal?.addEventListener('abort', giveUp);
      this.#pending.set(requestId, { type, settle });
      this.#send({ type, requestId, ...body } as AgentDown);
    });
  }

  onResponse(response: Response): void {
    const call = this.#pending.get(response.requestId);
    if (call !== undefined && responseTypes[call.type] === response.type) call.settle(response);
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#pending.values()) call.settle();
  }
}
