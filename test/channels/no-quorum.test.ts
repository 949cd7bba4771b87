// The alert that peers send without a leader.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { incidentFile } from '../../src/features/channels/incident-file.ts';
import { QuorumWatch } from '../../src/features/channels/no-quorum.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { ChannelWorld, url } from './world.ts';

const all = ['p1', 'p2', 'p3', 'p4', 'p5'];
const log = (): void => undefined;
let world: ChannelWorld;
let directory: string;
let linked: readonly string[];
let voters: readonly string[];

beforeEach(async () => {
  world = new ChannelWorld({ name: 'a', webhook: url }, { name: 'alive', heartbeat: url });
  directory = await tempDirectory();
  linked = ['p2', 'p4'];
  voters = all;
});

function start(id: string, { hadLeader = true, file = id } = {}): QuorumWatch {
  const peers = (): unknown =>
    all.map((one) => ({
      id: one,
      voter: voters.includes(one),
      role: voters.includes(one) ? (linked.includes(one) ? 'follower' : 'unknown') : 'learner',
      level: linked.includes(one) ? 5 : null,
    }));
  return new QuorumWatch({
    ...world.options,
    id,
    peer: {
      quorumProblem: () => (linked.length < 3 ? 'too few voters' : undefined),
      cluster: () => ({ peers: peers() }) as ClusterView,
      freshness: () => ({ index: 0, leader: undefined, lastContactMs: hadLeader ? 0 : undefined }),
    },
    store: incidentFile(join(directory, file), log),
    log,
  });
}

test('one of the linked peers sends it after 60 s, once, and resolves it after a restart', async () => {
  const [p2, p4] = [start('p2'), start('p4')];
  await world.pass(59, p2, p4);
  expect(world.received).toEqual([]);
  await world.pass(1, p2, p4);
  expect(world.received).toEqual(['a: firing p2']);
  await world.pass(200, start('p2'), p4);
  linked = all;
  await world.pass(10, start('p2'), p4);
  expect(world.received).toEqual(['a: firing p2', 'a: resolved p2']);
  expect(readdirSync(directory)).toEqual([]);
});

test('the next peer takes over from one that dies before sending', async () => {
  const p4 = start('p4');
  await world.pass(50, start('p2'), p4);
  linked = ['p4'];
  await world.pass(60, p4);
  expect(world.received).toEqual(['a: firing p4']);
});

test('short outages do not add up', async () => {
  const p2 = start('p2');
  for (linked of [['p2'], all, ['p2']]) await world.pass(50, p2);
  expect(world.received).toEqual([]);
});

test('a cluster has three minutes to boot', async () => {
  const p2 = start('p2', { hadLeader: false });
  await world.pass(179, p2);
  expect(world.received).toEqual([]);
  await world.pass(1, p2);
  expect(world.received).toEqual(['a: firing p2']);
});

test('a channel that was unreachable during the outage gets both messages', async () => {
  const p2 = start('p2');
  world.faults.set('a', { error: 'refused' });
  for (linked of [['p2'], all]) await world.pass(70, p2);
  world.faults.clear();
  await world.pass(40, p2);
  expect(world.received).toEqual(['a: firing p2', 'a: resolved p2']);
});

test('a silence holds it back, and expires without a leader', async () => {
  world.lab.run({ kind: 'silence.put', silence: { alert: 'no-quorum', forSeconds: 100 } });
  const p2 = start('p2');
  await world.pass(90, p2);
  expect(world.received).toEqual([]);
  await world.pass(20, p2);
  expect(world.received).toEqual(['a: firing p2']);
});

test.each(['damaged', 'damaged/unwritable'])('it is sent once although its file is %s', async (file) => {
  writeFileSync(join(directory, 'damaged'), '[{');
  await world.pass(130, start('p2', { file }));
  expect(world.received).toEqual(['a: firing p2']);
});

test('without a voter, the first connected learner names it and the takeover, and reports its return', async () => {
  voters = ['p1'];
  const watches = [start('p2'), start('p4')];
  await world.pass(200, ...watches);
  expect(world.received).toEqual(['a: firing p2']);
  expect(incidentFile(join(directory, 'p2'), log).load()[0]?.summary).toMatch(
    /no quorum\. Unreachable: p1\..*orion cluster takeover/,
  );
  linked = all;
  await world.pass(10, ...watches);
  expect(world.received).toEqual(['a: firing p2', 'a: resolved p2']);
});

test('a learner leaves it to a voter that it reaches', async () => {
  voters = ['p3', 'p4', 'p5'];
  await world.pass(200, start('p2'), start('p4'));
  expect(world.received).toEqual(['a: firing p4']);
});
