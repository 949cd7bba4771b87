// The handlers for the leader's messages, and the calls that they are serving.
//
// H1. Each type of message has exactly one handler before the first session.
// H2. A call is aborted when its session ends or the leader cancels it, and then gets no response. The next leader asks again.
// H3. A call whose handler fails is logged, and gets no response. A result has its own field for an expected failure.

import { assert, present } from '../../src/lib/assert.ts';
import { isInconclusive, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import {
  type AgentCall,
  type AgentDown,
  agentDownSchema,
  type CallResponse,
} from '../../src/protocol/agent/agent.ts';
import type { RequestOf, ResultOf } from '../../src/protocol/agent/declare.ts';

/** The session handles these itself. */
const sessionTypes = ['welcome', 'redirect', 'peers', 'refused'] as const;

type Message = Exclude<AgentDown, { type: (typeof sessionTypes)[number] }>;
type OrderType = Exclude<Message['type'], AgentCall['request']>;

/** It returns a reason to close the session, or nothing. */
type Handler<Of> = (message: Of) => string | void;
type CallHandler<Call extends AgentCall> = (
  request: RequestOf<Call>,
  signal: AbortSignal,
) => ResultOf<Call> | Promise<ResultOf<Call>>;

export class MessageHandlers {
  readonly #send: (response: CallResponse) => void;
  readonly #log: Log;
  readonly #byType = new Map<string, Handler<Message>>();
  /** With the id of each request. */
  readonly #running = new Map<AbortController, number>();

  constructor(send: (response: CallResponse) => void, log: Log) {
    this.#send = send;
    this.#log = log;
    this.on('call.cancel', ({ requestId }) => {
      for (const [controller, id] of this.#running)
        if (id === requestId) controller.abort(new Error('the leader has cancelled it')); // H2
    });
  }

  /** Handles messages that have no response. */
  readonly on = <Type extends OrderType>(
    types: Type | readonly Type[],
    handler: Handler<Extract<Message, { type: Type }>>,
  ): void => {
    for (const type of typeof types === 'string' ? [types] : types) this.#add(type, handler);
  };

  /** Responds to each request of `call` with the result of `handler`. */
  readonly serve = <Call extends AgentCall>(call: Call, handler: CallHandler<Call>): void => {
    this.#add(call.request, (request: RequestOf<Call>) => void this.#respond(call, request, handler));
  };

  /** The types that have no handler yet (H1). */
  get missing(): readonly string[] {
    const known = new Set([...sessionTypes, ...this.#byType.keys()]);
    return agentDownSchema.options.map(({ shape }) => shape.type.value).filter((type) => !known.has(type));
  }

  /** Returns a reason to close the session, if any. */
  dispatch(message: Message): string | undefined {
    try {
      const reason = present(this.#byType.get(message.type), 'each message has a handler')(message);
      return typeof reason === 'string' ? reason : undefined;
    } catch (error) {
      if (isInconclusive(error)) return messageOf(error); // The next session repeats the orders.
      throw error;
    }
  }

  onSessionEnd(): void {
    for (const controller of this.#running.keys()) controller.abort(new Error('the session has ended')); // H2
  }

  #add(type: string, handler: Handler<never>): void {
    assert(!this.#byType.has(type), `${type} has only one handler`);
    this.#byType.set(type, handler as Handler<Message>); // `dispatch` passes it only messages of this type.
  }

  async #respond<Call extends AgentCall>(
    call: Call,
    request: RequestOf<Call>,
    handler: CallHandler<Call>,
  ): Promise<void> {
    const controller = new AbortController();
    this.#running.set(controller, request.requestId);
    try {
      const result = await handler(request, controller.signal);
      if (!controller.signal.aborted)
        this.#send({ type: call.response, requestId: request.requestId, ...result } as CallResponse);
    } catch (error) {
      this.#log({ call: call.request, error: messageOf(error) }, 'failed to respond to the leader'); // H3
    } finally {
      this.#running.delete(controller);
    }
  }
}
