// The agents as features see them, over sessions that a test scripts.

import type { AgentCall } from '../../src/protocol/agent/agent.ts';
import type { BodyOf, ResultOf } from '../../src/protocol/agent/declare.ts';
import { AgentHub, type Agents, type AgentSession } from '../../src/server/dispatcher/agents.ts';

const idleSession: AgentSession = {
  term: 1,
  isClosed: false,
  proxyBuild: undefined,
  calls: { ask: async () => undefined },
  send: () => true,
  sendAfterAssignments: () => true,
  redirect: () => {},
};

/** `sessionOf` returns what differs from an idle agent of this release, or undefined for a node without a session. */
export const fakeAgents = (sessionOf: (node: string) => Partial<AgentSession> | undefined): Agents =>
  new AgentHub((node) => {
    const session = sessionOf(node);
    return session && { ...idleSession, ...session };
  });

export const noAgents = fakeAgents(() => undefined);

/** The calls of an agent that responds only to `served`. */
export function serving<Call extends AgentCall>(
  served: Call,
  respond: (body: BodyOf<Call>) => ResultOf<Call> | undefined,
): AgentSession['calls'] {
  const ask = async (call: AgentCall, body: BodyOf<Call>) => (call === served ? respond(body) : undefined);
  return { ask } as AgentSession['calls'];
}
