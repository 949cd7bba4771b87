// What the header says about the loss of a machine, and which drains the quorum permits.

import { expect, test } from 'vitest';
import type { Node } from '../../src/model/objects.ts';
import type { ClusterView, PeerView } from '../../src/protocol/api/api.ts';
import { drainRefusal, toleranceOf } from '../../src/views/explain/quorum.ts';
import { demoCluster } from './demo-cluster.ts';
import { node } from './demo.ts';

const specs: Readonly<Record<string, Node['spec']>> = {
  witness: { witness: true },
  drained: { drain: { since: '' } },
  retiring: { drain: { since: '', forWitness: true } },
};

/** A word for each machine, from pi-1 on. An `agent` has no peer, and a `guest` is a voter on pi-1. */
function clusterOf(machines: string): readonly [ClusterView, readonly Node[]] {
  const peers: PeerView[] = [];
  const nodes: Node[] = [];
  for (const [at, word] of machines.split(' ').entries()) {
    const [id, isDead] = [`pi-${at + 1}`, word.startsWith('dead')];
    const host = `10.0.0.${word === 'guest' ? 1 : at + 1}`;
    const place = { id, api: `http://${host}:6060`, raft: `${host}:7060` };
    const contact = { voter: word !== 'learner', lastContactMs: isDead ? 90_000 : 10 };
    if (!word.endsWith('agent')) peers.push({ ...demoCluster.peers[0], ...place, ...contact } as PeerView);
    const spec = specs[word] ?? {};
    if (word !== 'guest') nodes.push({ ...node(id, { state: isDead ? 'down' : 'ready' }), spec });
  }
  const voters = peers.filter(({ voter }) => voter);
  const have = voters.filter(({ lastContactMs }) => lastContactMs === 10).length;
  const quorum = { voters: voters.length, have, need: Math.floor(voters.length / 2) + 1 };
  return [{ ...demoCluster, peers, quorum }, nodes];
}

test.each([
  ['voter', 'plain: Cannot lose a machine: there is only one'],
  ['voter learner', 'plain: Cannot lose pi-1, the only voter'],
  ['voter agent agent', 'plain: Cannot lose pi-1, the only voter'],
  ['voter voter', 'plain: Cannot lose a machine without a third voter'],
  ['voter voter voter', 'good: Can lose a machine'],
  ['voter voter witness', 'good: Can lose a machine'],
  ['voter witness witness', 'warn: Cannot lose pi-1: no other node runs apps'],
  ['voter guest voter', 'warn: Cannot lose pi-1: too few voters would be left'],
  ['voter voter dead', 'bad: Cannot lose another machine: pi-3 is down'],
  ['voter dead witness', 'bad: Cannot lose another machine: pi-2 is down'],
  ['voter dead-agent', 'bad: Cannot lose another machine: pi-2 is down'],
  ['voter voter voter dead-agent', 'good: Can lose a machine'],
  ['voter voter voter voter dead', 'good: Can lose a machine'],
  ['voter dead', 'bad: No quorum: nothing can fail over'],
])('%s', (machines, text) => {
  const tolerance = toleranceOf(...clusterOf(machines));
  expect(`${tolerance.tone}: ${tolerance.text}`).toBe(text);
});

test.each([
  ['voter', undefined],
  ['voter voter witness', undefined],
  ['agent voter', undefined],
  ['dead voter drained', undefined],
  ['voter retiring voter', undefined],
  ['voter voter voter voter dead', undefined],
  ['voter agent', 'the cluster has 1 voter'],
  ['voter voter', 'the cluster has 2 voters'],
  ['voter voter dead', 'pi-3 is down'],
  ['voter drained voter', 'pi-2 is drained'],
])('a drain of the first of: %s', (machines, cause) => {
  const [cluster, nodes] = clusterOf(machines);
  expect(drainRefusal(nodes[0] as Node, nodes, cluster)?.match(/because (.*?)\./)?.[1]).toBe(cause);
});
