// Which agents are asked for their keys while an open cluster is being locked, and in which order.

import { expect, test } from 'vitest';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import type { NewMachine } from '../../src/protocol/api/machines.ts';
import { type AgentLocking, AgentEnrolment } from '../../src/server/dispatcher/enrolment.ts';
import type { Session } from '../../src/server/dispatcher/session.ts';

interface FakeSession {
  readonly node: string;
  readonly session: Session;
  readonly received: AgentDown[];
  close(): void;
}

function sessionOf(node: string, capabilities = ['level2'], certified?: string): FakeSession {
  const received: AgentDown[] = [];
  const session = {
    isLive: true,
    isClosed: false,
    node: certified,
    capabilities: new Set(capabilities),
    send: (message: AgentDown) => received.push(message),
  };
  const close = (): void => void Object.assign(session, { isLive: false, isClosed: true });
  return { node, session: session as unknown as Session, received, close };
}

const machine = { role: 'agent', name: 'n2' } as NewMachine; // judged by who gives credentials

test('agents get credentials one after the other, except those that have some', async () => {
  const sessions = [
    sessionOf('n2'),
    sessionOf('n3', undefined, 'n3'),
    sessionOf('n4'),
    sessionOf('n5'),
  ] as const;
  const [second, , fourth, fifth] = sessions;
  const equipped: string[] = [];
  const locking: AgentLocking & { mayEnrolAgents: boolean } = {
    mayEnrolAgents: false,
    isWaiting: (_role, node) => node !== 'n5',
    enrolAgent: async (node) => {
      equipped.push(node);
      return { certificate: 'PEM', authorities: ['CA'], crosses: [] };
    },
  };
  let nowMs = 0;
  const equipping = new AgentEnrolment({
    locking,
    sessions: () => sessions,
    nowMs: () => nowMs,
    log: () => {},
  });
  const asked = (): readonly string[] =>
    sessions.filter(({ received }) => received.length > 0).map(({ node }) => node);

  equipping.look(); // peers come first
  expect(asked()).toEqual([]);
  locking.mayEnrolAgents = true;
  equipping.look();
  equipping.look();
  expect(asked()).toEqual(['n2']);
  await equipping.onOffer(fourth.session, 'n4', machine); // which nobody asked for
  const offer = (): Promise<void> => equipping.onOffer(second.session, 'n2', machine);
  await Promise.all([offer(), offer()]); // the second one gets nothing
  expect(equipped).toEqual(['n2']);
  expect(second.received.map(({ type }) => type)).toEqual(['credentials.ask', 'credentials']);
  second.close();
  equipping.look();
  expect(asked()).toEqual(['n2', 'n4']);
  nowMs = 60_000; // it does not answer
  equipping.look();
  expect(fourth.received).toHaveLength(1);
  expect(fifth.received).toEqual([]);
});
