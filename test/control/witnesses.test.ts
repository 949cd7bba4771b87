// Witnesses: how a machine becomes one, what it never gets, and how it gives the leadership away.

import { expect, test } from 'vitest';
import { openNodes } from '../../src/features/apps/control/misfits.ts';
import { handOverLimits, WitnessHandOver } from '../../src/features/witnesses/hand-over.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { isWitness, isWitnessNamed, storingPeers } from '../../src/model/scheduling/witness.ts';
import type { ClusterView, PeerView } from '../../src/protocol/api/api.ts';
import { applying, type Lab } from '../state/lab.ts';
import { joinMachine, lockedLab } from '../state/locked-lab.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { DataWorld, mount } from './data-world.ts';
import { OperationWorld } from './operation-world.ts';
import { drained } from './world.ts';

const witness = (name: string, isOn = true): CommandBody => ({ kind: 'node.witness', name, witness: isOn });

function cluster(): Lab {
  const lab = lockedLab();
  joinMachine(lab, 'a', 'peer');
  lab.register('a');
  return lab;
}

test('an invited witness is one from its join, and stays one after a reinstall until a user ends that', () => {
  const lab = cluster();
  joinMachine(lab, 'w', 'peer', { isWitness: true });
  expect(isWitnessNamed(lab.state, 'w')).toBe(true);
  expect(lab.register('w')).toMatchObject({ created: true, object: { spec: { witness: true } } });
  joinMachine(lab, 'w', 'peer');
  lab.register('w');
  lab.run({ kind: 'node.schedule', name: 'w', schedulable: true });
  expect(openNodes({ view: lab.state })).toEqual(['a']);

  lab.run(witness('w', false));
  lab.register('w');
  expect(openNodes({ view: lab.state })).toEqual(['a', 'w']);
  joinMachine(lab, 'w', 'peer', { isWitness: true });
  expect(isWitness(lab.node('w'))).toBe(true);
});

test('witnesses need a peer and another node', () => {
  const lab = cluster();
  expect(lab.run(witness('a'))).toMatchObject({ message: expect.stringContaining('the last node') });
  joinMachine(lab, 'b');
  lab.register('b');
  expect(lab.run(witness('b'))).toMatchObject({ message: expect.stringContaining('has no peer') });
  joinMachine(lab, 'c', 'agent', { role: 'peer', isWitness: true });
  expect(lab.state.security.credential('agent', 'c')).toBeUndefined();
});

test('a member gives up its replicas, also those for every node, and takes some again afterwards', async () => {
  const world = new DataWorld();
  const nodesOf = (service: string): string[] =>
    [...new Set(world.running(service).map(({ spec }) => spec.node))].sort();
  world.run(applying('app', { web: { replicas: 3 }, exporter: { everyNode: true } }));
  await world.settle();
  expect(world.run(witness('n3'))).toMatchObject({ object: { spec: { drain: { forWitness: true } } } });
  for (let second = 0; second < 30; second += 1) await world.tick(1_000).then(() => world.settle());
  expect(world.lab.node('n3').spec).toEqual({ schedulable: true, witness: true });
  expect([nodesOf('web'), nodesOf('exporter'), world.running('web').length]).toEqual([
    ['n1', 'n2'],
    ['n1', 'n2'],
    3,
  ]);
  world.run(witness('n3', false));
  await world.settle();
  expect(nodesOf('exporter')).toEqual(['n1', 'n2', 'n3']);
});

test('a member with data outside volumes is refused', async () => {
  const world = new DataWorld();
  world.run(applying('app', { db: { runtime: 'container', image: 'db', mounts: [mount] } }));
  await world.settle();
  const result = world.run(witness(world.running('db')[0]?.spec.node ?? ''));
  expect(result).toMatchObject({ code: 'CONFLICT', message: expect.stringContaining('"db" has data') });
});

test('an owner moves its volume away first, and never to a witness', async () => {
  const world = await OperationWorld.with({ db: mounting('data') });
  world.run(witness('n2'));
  expect(world.begin({ operation: 'move', name: 'data', to: 'n2' })).toMatchObject({
    message: expect.stringContaining('n2 is a witness'),
  });
  expect(world.run(witness('n1'))).toMatchObject({ message: expect.stringContaining('need 2 machines') });
  world.connect('n4');
  world.run(witness('n1'));
  await world.settle();
  expect([isWitness(world.lab.node('n1')), world.volume().operation?.to]).toEqual([false, 'n3']);
  world.run(witness('n1', false));
  await world.settle();
  expect([world.lab.node('n1').spec, world.volume().operation]).toEqual([{ schedulable: true }, undefined]);
});

test('a holder keeps its copy until its successor has one, even past a deadline, and never gets one again', async () => {
  const world = await CopyWorld.with();
  world.lagging.add('n3');
  world.run(witness('n2'));
  world.run({ kind: 'node.drain', name: 'n2', deadlineSeconds: 1 });
  await world.pass(10);
  expect([isWitness(world.lab.node('n2')), world.copies()]).toEqual([false, ['n2']]);
  world.lagging.clear();
  await world.pass(10);
  expect([isWitness(world.lab.node('n2')), world.copies()]).toEqual([true, ['n3']]);
  world.applyApp({ volumes: [{ name: 'data', copies: 2 }] });
  await world.pass(10);
  expect(world.status().holders).toEqual(['n3']);
});

test('a learner stores files in place of a witness, and only then', () => {
  const [voter, learner, small] = [
    { voter: true },
    { voter: false },
    { voter: true, witness: true },
  ] as const;
  expect(storingPeers([voter, learner])).toEqual([voter]);
  expect(storingPeers([learner, voter, small, small])).toEqual([voter, learner]);
});

/** A witness that leads `a`, which is dead, and `b`. Its transfers change nothing. */
function leadingWitness(b: Partial<PeerView>): (ms: number) => Promise<readonly number[]> {
  let nowMs = 0;
  const transfers: number[] = [];
  const fit = { voter: true, replication: 'replicate', match: 500, lastContactMs: 10 };
  const handOver = new WitnessHandOver({
    isWitness: () => true,
    cluster: () => {
      const peers = [
        { ...fit, id: 'a', lastContactMs: 9_000 },
        { ...fit, id: 'b', ...b },
      ];
      return { peers, alarms: [], commitIndex: 500 } as unknown as ClusterView;
    },
    transfer: async (to) => {
      expect(to).toBe('b');
      transfers.push(nowMs);
    },
    nowMs: () => nowMs,
    onError: (error) => expect.unreachable(String(error)),
  });
  handOver.start(1);
  return async (ms) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 1_000) {
      handOver.tick();
      await drained();
    }
    return transfers;
  };
}

test.each<Partial<PeerView>>([
  { match: 1 },
  { replication: 'snapshot' },
  { lastContactMs: null },
  { voter: false },
  { witness: true },
])('a witness leads on while the other peer has %j', async (b) => {
  expect(await leadingWitness(b)(60_000)).toEqual([]);
});

test('a witness hands over once the other voter has caught up, and ever more rarely if that fails', async () => {
  const b = { match: 1 };
  const pass = leadingWitness(b);
  await pass(10_000);
  b.match = 500;
  const firstMs = 10_000 + handOverLimits.settleMs;
  expect(await pass(60_000)).toEqual([0, 5_000, 15_000, 35_000].map((ms) => firstMs + ms));
});
