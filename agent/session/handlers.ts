// The type of a table of handlers for the leader's messages. A message type without a handler does not compile.

import type { AgentDown } from '../../src/protocol/agent/agent.ts';

type MessageType = AgentDown['type'];
type Messages = { [Type in MessageType]: AgentDown & { readonly type: Type } };

/** A handler returns a reason to close the session, or nothing. */
export type Handlers<Types extends MessageType> = {
  readonly [Type in Types]: (message: Messages[Type]) => string | void;
};

/** The session handles these itself. */
export type SessionMessageType = 'welcome' | 'redirect' | 'peers' | 'refused';

/** Handlers for all other messages, which are valid only after the welcome. */
export type MessageHandlers = Handlers<Exclude<MessageType, SessionMessageType>>;

export const isHandledBy = <Types extends MessageType>(
  handlers: Handlers<Types>,
  message: AgentDown,
): message is Extract<AgentDown, { type: Types }> => Object.hasOwn(handlers, message.type);

export function dispatch<Type extends MessageType>(
  handlers: Handlers<Type>,
  type: Type,
  message: Messages[Type],
): string | undefined {
  const reason = handlers[type](message);
  return typeof reason === 'string' ? reason : undefined;
}
