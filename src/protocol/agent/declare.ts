// How a feature declares its calls to agents, and the messages that have no response. agent.ts lists the declarations.

import { z } from 'zod';

interface CallDeclaration<Request, Response, Body, Result> {
  /** The type of the leader's message. */
  readonly request: Request;
  /** The type of the agent's message. */
  readonly response: Response;
  /** The fields of the request. */
  readonly body: Body;
  /** The fields of the response. */
  readonly result: Result;
  /** How long the leader waits for the response. */
  readonly timeoutMs: number;
  /** The agent ends its work when the leader stops waiting. Absent: only the end of the session ends it. */
  readonly isCancellable?: true;
}

/** Declares a request of the leader and the response of an agent. Both messages also have `type` and the same `requestId`. */
export function agentCall<
  Request extends string,
  Response extends string,
  Body extends z.ZodRawShape,
  Result extends z.ZodRawShape,
>({ body, result, ...call }: CallDeclaration<Request, Response, Body, Result>) {
  return {
    ...call,
    requestSchema: z.strictObject({ type: z.literal(call.request), requestId: z.int(), ...body }),
    responseSchema: z.strictObject({ type: z.literal(call.response), requestId: z.int(), ...result }),
  };
}

interface CallSchemas {
  readonly requestSchema: z.ZodType;
  readonly responseSchema: z.ZodType;
}

export type RequestOf<Call extends CallSchemas> = z.infer<Call['requestSchema']>;
export type BodyOf<Call extends CallSchemas> = Omit<RequestOf<Call>, 'type' | 'requestId'>;
export type ResultOf<Call extends CallSchemas> = Omit<z.infer<Call['responseSchema']>, 'type' | 'requestId'>;

interface MessageDeclaration<Type, Body> {
  readonly type: Type;
  readonly body: Body;
}

/** Declares a report of an agent or an order of the leader. Neither is part of a call. */
export function agentMessage<Type extends string, Body extends z.ZodRawShape>({
  body,
  ...message
}: MessageDeclaration<Type, Body>) {
  return { ...message, schema: z.strictObject({ type: z.literal(message.type), ...body }) };
}
