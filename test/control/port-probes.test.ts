// The probes between nodes, with the real state. The test plays the agents and the network.

import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PortController } from '../../src/features/port-probes/controller.ts';
import type { PortOutcome } from '../../src/model/network/machine-probe.ts';
import { blockedPorts } from '../../src/model/scheduling/node.ts';
import type { PeerView } from '../../src/protocol/api/api.ts';
import { diagnose } from '../../src/views/explain/diagnosis.ts';
import { applying, Lab, ownCapabilities } from '../state/lab.ts';

const peerAt = (id: string, lastContactMs: number | null = 0): PeerView =>
  ({ id, api: `https://${id}.lan:6060`, raft: `${id}.lan:7060`, lastContactMs }) as PeerView;

class Fleet {
  readonly lab = new Lab();
  peers: PeerView[] = [];
  /** By `HOST:PORT`. Other ports are open. */
  outcomes: Record<string, PortOutcome> = {};
  isConnected = true;
  /** The probes of the last round, by node. */
  asked: Record<string, string[]> = {};
  #nowMs = 0;
  readonly controller = new PortController({
    view: this.lab.state,
    cluster: () => ({ peers: this.peers, alarms: [] }),
    agentPorts: new Map([['n2', { copies: 9_061 }]]),
    ask: async (node, addresses) => {
      const asked = (this.asked[node] = addresses.map(({ host, port }) => `${host}:${port}`));
      return this.isConnected ? asked.map((one) => this.outcomes[one] ?? 'open') : undefined;
    },
    propose: async (_, command) => this.lab.run(command),
    nowMs: () => this.#nowMs,
    onError: (error) => expect.unreachable(String(error)),
  });

  constructor(count: number) {
    for (let number = 1; number <= count; number += 1) this.add(`n${number}`);
    this.controller.start(this.lab.term);
  }

  add(node: string): void {
    const { fence } = this.lab;
    const facts = { labels: {}, capacity: { cpu: 1, memory: 1 }, capabilities: ownCapabilities, running: [] };
    this.lab.run({
      kind: 'node.register',
      fence,
      node,
      address: `${node}.lan`,
      runtimes: ['node'],
      ...facts,
    });
    this.lab.run({ kind: 'node.proxy', fence, node, proxy: { port: 8_060 } });
  }

  /** Returns the number of entries that they wrote. */
  async rounds(count: number): Promise<number> {
    const before = this.lab.state.appliedIndex;
    for (let round = 0; round < count; round += 1) {
      this.asked = {};
      this.#nowMs += 10_000;
      this.controller.tick();
      await setImmediate();
    }
    return this.lab.state.appliedIndex - before;
  }

  problemOf(node: string): string | undefined {
    return blockedPorts(this.lab.node(node))?.message;
  }
}

test('each node probes the ports that it needs, and a healthy cluster writes nothing', async () => {
  const fleet = new Fleet(2);
  fleet.peers = [peerAt('n1'), peerAt('p')];
  expect(await fleet.rounds(3)).toBe(0);
  expect(fleet.asked).toEqual({
    n1: ['n2.lan:8060', 'n2.lan:9061', 'p.lan:6060', 'p.lan:7060'],
    n2: ['n1.lan:8060', 'n1.lan:6060', 'p.lan:6060'],
  });
});

test.each([
  [1, 0],
  [40, 9],
])('of %i nodes, none probes more than %i ports', async (count, most) => {
  const fleet = new Fleet(count);
  await fleet.rounds(1);
  expect(Math.max(0, ...Object.values(fleet.asked).map(({ length }) => length))).toBe(most);
});

test.each(['silent', 'refused'] as const)(
  'a port that is %s twice is named until it opens, also by a new leader',
  async (outcome) => {
    const fleet = new Fleet(3);
    fleet.outcomes = { 'n2.lan:8060': outcome };
    expect(await fleet.rounds(1)).toBe(0);
    expect(await fleet.rounds(3)).toBe(1);
    expect(fleet.problemOf('n2')).toMatch(/^port 8060 of n2 .* from n1, n3.*orion doctor --fix/);
    fleet.controller.start(fleet.lab.term);
    for (const isConnected of [false, true]) {
      fleet.isConnected = isConnected;
      expect(await fleet.rounds(3)).toBe(0);
    }
    fleet.outcomes = {};
    await fleet.rounds(1);
    expect(fleet.problemOf('n2')).toBeUndefined();
  },
);

test('a stopped peer or a lost machine is no blocked port, but a peer that only refuses Raft is', async () => {
  const fleet = new Fleet(3);
  fleet.peers = [peerAt('n1'), peerAt('n2', null), peerAt('n3', null)];
  fleet.outcomes = { 'n2.lan:6060': 'refused', 'n2.lan:7060': 'refused', 'n3.lan:6060': 'silent' };
  for (const state of ['unknown', 'down'] as const) {
    fleet.lab.nodeState('n3', state);
    expect(await fleet.rounds(3)).toBe(0);
  }
  fleet.outcomes = { 'n2.lan:7060': 'refused' };
  await fleet.rounds(2);
  expect(fleet.problemOf('n2')).toContain('port 7060 of n2');
});

test('the port of a peer without a node is named on the node that cannot reach it', async () => {
  const fleet = new Fleet(1);
  fleet.peers = [peerAt('p')];
  fleet.outcomes = { 'p.lan:6060': 'silent' };
  await fleet.rounds(2);
  expect(fleet.problemOf('n1')).toContain('port 6060 of p');
});

test('why names the port only for a service on that node', async () => {
  const fleet = new Fleet(2);
  const { lab } = fleet;
  lab.run(applying('ann', { near: {}, far: {} }));
  lab.run(lab.creation('near', 0, 'n1'));
  lab.run(lab.creation('far', 0, 'n2'));
  fleet.outcomes = { 'n2.lan:8060': 'silent' };
  await fleet.rounds(2);
  const { nodes, assignments } = lab.state;
  const objects = {
    services: [],
    jobs: [],
    events: [],
    wallMs: 0,
    nodes: [...nodes.values()],
    assignments: [...assignments.values()],
  };
  expect(diagnose(lab.service('near'), objects).notes).toEqual([]);
  expect(diagnose(lab.service('far'), objects).notes.join()).toContain('port 8060 of n2');
});
