// Whether a machine can be lost: its voter, its volumes and its services together.

import { expect, test } from 'vitest';
import { planVolumeLoss } from '../../src/features/volumes/control/loss.ts';
import { present } from '../../src/lib/assert.ts';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { servicesWithout } from '../../src/server/control/machine-loss.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { verdictOf } from '../../src/views/explain/loss.ts';
import { quorumWithout } from '../../src/views/explain/quorum.ts';
import { node } from '../cli/objects.ts';
import { applying } from '../state/lab.ts';
import { demoCluster } from '../tui/demo-cluster.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { finish } from './finish.ts';

test.each([
  ['three voters', '10.0.0.1', 'a@10.0.0.1 b@10.0.0.2 c@10.0.0.3', 'holds'],
  ['another voter is down', '10.0.0.1', 'a@10.0.0.1 b@10.0.0.2 down@10.0.0.3', 'lost'],
  ['its own voter is already down', '10.0.0.1', 'down@10.0.0.1 b@10.0.0.2 c@10.0.0.3', 'holds'],
  ['two voters share its address', '10.0.0.1', 'x@10.0.0.1 y@10.0.0.1 c@10.0.0.3', 'lost'],
  ['the only voter has its name', '10.0.0.1', 'a@a.lan', 'lost'],
  ['the only voter is elsewhere', '10.0.0.1', 'x@10.0.0.9', 'holds'],
  ['the only voter has a host name', '10.0.0.1', 'x@x.lan', 'unknown'],
  ['any of three voters may be lost', '10.0.0.1', 'x@x.lan y@y.lan z@z.lan', 'holds'],
  ['a development cluster', '127.0.0.1', 'x@127.0.0.1 y@127.0.0.1 z@127.0.0.1', 'holds'],
])('the quorum without the node a: %s', (_name, address, members, outcome) => {
  const peers = members.split(' ').map((member) => {
    const [id = '', host] = member.split('@');
    const own = {
      id,
      api: `http://${host}:6060`,
      raft: `${host}:7060`,
      lastContactMs: id === 'down' ? 9_000 : 0,
    };
    return Object.assign({}, present(demoCluster.peers[0], 'the demo has a peer'), own);
  });
  const quorum = { voters: peers.length, need: Math.floor(peers.length / 2) + 1, have: null };
  const lost = node('a', address);
  expect(quorumWithout(lost, [lost], { ...demoCluster, peers, quorum }).outcome).toBe(outcome);
});

test.each([
  { together: false, target: 'free', fits: true },
  { together: true, target: 'free', fits: true },
  { together: false, target: 'cordoned', fits: true },
  { together: true, target: 'cordoned', fits: true },
  { together: false, target: 'full', fits: false },
  { together: true, target: 'full', fits: false },
])(
  'the plan predicts a failover to a $target node (together: $together)',
  async ({ together, target, fits }) => {
    const resources = { cpu: 3, memory: 0 };
    const world = await CopyWorld.with({
      services: { db: { ...mounting('data'), resources } },
      volumes: [{ name: 'data', failover: { afterSeconds: 10 } }],
      together,
    });
    if (target === 'full') world.run(applying('other', { other: { replicas: 2, resources } }));
    if (target === 'cordoned') world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
    await world.pass(3);
    const { failovers } = planVolumeLoss('n1', world.facts);
    const placement = finish(
      planLoss(world.lab.state, 'n1', { liveNodes: undefined, wallMs: world.lab.time, failovers }),
    );
    expect(placement).toMatchObject([{ service: 'db', node: fits ? 'n2' : null }]);
    world.kill('n1');
    await world.pass(25);
    expect([world.status().node, world.where().includes('db@n2')]).toEqual([fits ? 'n2' : 'n1', fits]);
  },
);

test('the last copy of an unavailable volume cannot be lost', async () => {
  const world = await CopyWorld.with({ volumes: [{ name: 'data', copies: 2 }] });
  const outcomes = [];
  for (const dead of ['n1', 'n3']) {
    world.kill(dead);
    await world.pass(13);
    outcomes.push(planVolumeLoss('n2', world.facts).volumes[0]?.outcome);
  }
  expect(outcomes).toEqual(['losesCopy', 'lost']);
});

test.each([
  { end: 'service.stop', volume: {}, answer: 'yes' },
  { end: 'service.delete', volume: {}, answer: 'yes' },
  { end: 'service.delete', volume: { cache: true, copies: 0 }, answer: 'yes' },
  { end: 'service.stop', volume: { copies: 0 }, answer: 'no' },
] as const)(
  'after $end, a volume with $volume counts only if its data is lost',
  async ({ end, volume, answer }) => {
    const world = await CopyWorld.with({ volumes: [{ name: 'data', ...volume }] });
    const verdict = (): string => {
      const { volumes } = planVolumeLoss('n1', world.facts);
      return verdictOf({ placement: [], quorum, volumes }).answer;
    };
    expect(verdict()).toBe('no');
    world.run({ kind: end, name: 'db' });
    await world.pass(3);
    expect(verdict()).toBe(answer);
  },
);

const quorum = { outcome: 'holds', left: 2, need: 2, voters: 3 } as const;

test('a service with automatic failover stops on any node when the quorum is lost', async () => {
  const { facts } = await CopyWorld.with({ volumes: [{ name: 'data', failover: 'auto' }] });
  const plans = (['holds', 'lost'] as const).map((outcome) =>
    servicesWithout('n3', facts.view, { placement: [], quorum: { ...quorum, outcome } }),
  );
  expect(plans).toEqual([
    { continuing: ['db'], ending: [] },
    { continuing: [], ending: ['db'] },
  ]);
});

const unplaced = [{ service: 'web', index: 0, node: null }];

test.each<[string, Partial<LossResponse>]>([
  ['yes: web would restart on another node', { placement: [{ service: 'web', index: 0, node: 'b' }] }],
  ['mostly: web would have fewer replicas', { placement: unplaced, continuing: ['web'] }],
  ['no: web would be down', { placement: unplaced }],
  ['no: dns would be down', { ending: ['dns'] }],
  ['no: the cluster would lose its quorum', { quorum: { ...quorum, outcome: 'lost' } }],
  ['no: no node would hold the shared address', { address: { address: '10.0.0.9', outcome: 'lost' } }],
  ['unknown: the quorum could not be checked', { quorum: undefined }],
])('%s', (text, plan) => {
  const { answer, reason } = verdictOf({ placement: [], quorum, ...plan });
  expect(`${answer}: ${reason}`).toBe(text);
});
