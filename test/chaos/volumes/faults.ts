// Faults of the two nodes of a copy, a move or a failover. They follow a phase (phases.ts), which chooses the nodes.

import { present } from '../../../src/lib/assert.ts';
import type { Daemon } from '../daemon.ts';
import type { Fault, Need, Stage } from '../faults/fault.ts';
import { type Heal, linksBetween } from '../network/network.ts';
import { copierOf, signal } from './processes.ts';

type Strike = (stage: Stage, node: Daemon) => Promise<Heal> | Heal;

export function isolate({ fleet }: Stage, node: Daemon): Promise<Heal> {
  const others = [...fleet.peers, ...fleet.agents].map(({ host }) => host);
  return fleet.network.drop(linksBetween([node.host], others), 100);
}

const killCopier: Strike = (_, node) => {
  signal(copierOf(node), 'SIGKILL');
  return () => {}; // its agent starts the next one
};

const killAgent: Strike = async (_, node) => {
  await node.kill();
  return () => node.start();
};

const fill: Strike = ({ fleet }, { host }) =>
  fleet.until('the disk is full', () => fleet.machines.fillDisk(host));

const on = (end: 'sender' | 'receiver', strike: Strike, need?: Need): Fault => ({
  needs: need === undefined ? ['volumes'] : ['volumes', need],
  // A cut may or may not last until the node is declared down.
  holdSeconds: need === 'namespaces' ? [2, 14] : [0.5, 3],
  async inject(stage) {
    const node = present(stage.ledger().route, 'a phase has chosen the nodes')[end];
    return { target: node.id, heal: await strike(stage, node) };
  },
});

export const volumeFaults = {
  'kill-sender': on('sender', killCopier),
  'kill-receiver': on('receiver', killCopier),
  'kill-sender-agent': on('sender', killAgent),
  'kill-receiver-agent': on('receiver', killAgent),
  'fill-sender': on('sender', fill, 'tmpfs'),
  'fill-receiver': on('receiver', fill, 'tmpfs'),
  'cut-sender': on('sender', isolate, 'namespaces'),
  'cut-receiver': on('receiver', isolate, 'namespaces'),
} satisfies Record<string, Fault>;
