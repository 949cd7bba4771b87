// Each condition of early failover, on whole peers. All times are virtual.

import { expect, test } from 'vitest';
import { present } from '../../../src/lib/assert.ts';
import { limits } from '../../../src/lib/limits.ts';
import { FailoverRun } from './failover-run.ts';

/** The earliest time after a fault at which a node can be down. */
const downMs = limits.nodeDownMs - limits.agentHeartbeatMs;

test.each([1, 2, 3].flatMap((seed) => [true, false].map((leads) => ({ seed, leads }))))(
  'a pulled plug moves stateless replicas early, and others after the lease (leader: $leads, seed $seed)',
  async ({ seed, leads }) => {
    const run = await new FailoverRun(seed).start();
    run.pullPlug(
      present(
        run.cluster.peers.find((one) => (one === run.leader) === leads),
        'there are three peers',
      ),
    );
    const { web, db } = await run.pass(14_000);
    // Simulated agents look for a new leader only after their session has timed out.
    expect(web).toBeLessThan(leads ? 5_000 : 3_700);
    expect(db).toBeGreaterThan(downMs);
    expect(run.copies).toHaveLength(3);
  },
);

test('the verdict waits for another node that is briefly silent', async () => {
  const run = await new FailoverRun().start();
  run.cut('node-3');
  run.cut('node-2');
  expect(await run.pass(5_000)).toEqual({});
  run.agent('node-3').mend();
  expect(await run.pass(3_000)).toHaveProperty('web');
});

test('a node that returns before it is down stops its surplus replica, and keeps the other', async () => {
  const run = await new FailoverRun().start();
  run.cut('node-2');
  await run.pass(4_000);
  expect(run.copies).toHaveLength(4);
  run.mend('node-2');
  await run.pass(2_000);
  expect(run.copies).toHaveLength(3);
  expect(run.copies).not.toContain('node-2');
  expect(await run.pass(10_000)).not.toHaveProperty('db');
});

test('a new leader waits for the whole lease of an unreachable node', async () => {
  const run = await new FailoverRun().start();
  run.cut('node-2');
  const { web = NaN } = await run.pass(4_000);
  run.leader.crash('killed');
  const { db = NaN } = await run.pass(14_000);
  expect(4_000 + db - web).toBeGreaterThan(downMs);
});

const doubts: Readonly<Record<string, (run: FailoverRun) => unknown>> = {
  'only its agent has stopped': (run) => run.agent('node-2').kill(),
  'one other node reaches it': (run) => {
    run.cut('node-2');
    run.probes.drops = (from) => from !== 'node-3';
  },
  'only the leader reaches it': (run) => {
    run.cut('node-2');
    run.probes.drops = (from) => from !== run.leader.name;
  },
  'another node is silent, too': (run) => {
    run.cut('node-3');
    run.cut('node-2');
  },
  'another node has no session': (run) => {
    run.agent('node-3').kill();
    run.cut('node-2');
  },
};

test.each(Object.entries(doubts))('replicas stay until their node is down if %s', async (_, strike) => {
  const run = await new FailoverRun().start();
  await strike(run);
  expect((await run.pass(12_000))['web']).toBeGreaterThan(downMs);
});

test('an agent that restarts behind a firewall moves nothing', async () => {
  const run = new FailoverRun();
  run.probes.drops = () => true;
  await run.start();
  run.agent('node-2').kill();
  await run.pass(7_000);
  run.agent('node-2').start();
  expect(await run.pass(5_000)).toEqual({});
});

test('a heartbeat outweighs failed probes', async () => {
  const run = await new FailoverRun().start();
  run.cut('node-2');
  await run.pass(2_000);
  run.agent('node-2').mend();
  expect(await run.pass(12_000)).toEqual({});
});

test('2 s without any packet move nothing, whenever they begin, even while the agent restarts', async () => {
  const run = await new FailoverRun().start();
  for (let offsetMs = 0; offsetMs < 2_000; offsetMs += 170) {
    run.agent('node-2').kill();
    await run.pass(offsetMs);
    run.cut('node-2');
    await run.pass(2_000);
    run.mend('node-2');
    await run.pass(1_000);
    run.agent('node-2').start();
    expect(await run.pass(2_000)).toEqual({});
  }
});

test('while all is well, each peer probes each machine once in minutes', async () => {
  const run = await new FailoverRun().start();
  await run.pass(60_000);
  expect(run.probes.attempts).toBe(9);
});
