// Schedules on whole simulated peers and agents, under crashes, pauses, partitions, clock jumps and a total power loss.
// `TICKS=1000` and `SEEDS=10` make it longer.

import './bounds.ts';
import { expect, test } from 'vitest';
import { present } from '../../../src/lib/assert.ts';
import { Prng } from '../../../src/lib/prng.ts';
import { TickLedger } from '../../control/tick-ledger.ts';
import { applyingJobs } from '../../protocol/job-manifests.ts';
import { Trace } from '../trace.ts';
import { AgentNemesis } from './agent-nemesis.ts';
import { WholeCluster } from './cluster.ts';
import { soundWholeParts } from './machine.ts';
import { WholeNemesis } from './nemesis.ts';
import { drawWholePlan, quiet } from './plan.ts';
import { wallStartMs } from './process.ts';
import { runUntil } from './run.ts';
import { originOf } from './workload.ts';

const ticks = Number(process.env['TICKS'] ?? 30);
const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, at) => at + 1);
/** Each job has the name of its `overlap`; copies.ts judges what runs at the same time. */
const names = ['allow', 'forbid', 'replace'];
const jumpsMs = [86_400_000, -5_000, 8_000, -86_400_000];

test.each(seeds)('seed %i: every tick fires once, or is reported as missed', async (seed) => {
  const prng = new Prng(seed);
  const stall = { everyMs: 15_000, lastsMs: { from: 100, to: 5_000 } };
  const plan = { ...quiet(drawWholePlan(prng), prng), stall, clients: 0 };
  const ledgers = names.map((name) => new TickLedger(name));
  const cluster: WholeCluster = new WholeCluster({
    prng,
    plan,
    trace: new Trace(undefined),
    parts: soundWholeParts,
    onChanges: (changes) => {
      for (const { after } of changes)
        for (const ledger of ledgers) if (after !== undefined) ledger.observe(after, trueMs());
    },
  });
  const trueMs = (): number => wallStartMs + cluster.time.now;
  const leader = () => cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined);
  const pass = (ms: number) => runUntil(cluster, ms, () => false);
  const reach = async (isDone: () => boolean): Promise<void> =>
    expect(await runUntil(cluster, 120_000, isDone)).toBe(true);

  cluster.user.stop();
  for (const peer of cluster.peers) peer.start();
  await reach(() => leader() !== undefined);
  const jobs = Object.fromEntries(
    names.map((overlap) => [overlap, { schedule: '* * * * * *', overlap, startWithinSeconds: 5, keep: 2 }]),
  );
  leader()?.peer?.propose(applyingJobs(jobs), originOf('jobs')).catch(cluster.onBroken);
  await reach(() => ledgers.every(({ firstTick }) => firstTick !== undefined));
  const fromMs = present(ledgers[0]?.firstTick, 'a tick has fired');
  const toMs = fromMs + ticks * 1_000;

  const nemeses = [
    new WholeNemesis({ cluster, plan, prng, setsClocks: false }),
    new AgentNemesis(cluster, prng),
  ];
  for (const nemesis of nemeses) nemesis.start();
  for (let round = 0; trueMs() < toMs; round += 1) {
    await pass(12_000);
    await reach(() => leader() !== undefined);
    const jumping = leader();
    const jumpMs = jumpsMs[round % jumpsMs.length] ?? 0;
    jumping?.jump(jumpMs);
    await pass(3_000);
    jumping?.jump(-jumpMs);
    if (round % 10 !== 1) continue;
    for (const peer of cluster.peers) peer.crash('power');
    for (const agent of cluster.agents) agent.losePower();
    await pass(8_000);
    for (const machine of [...cluster.peers, ...cluster.agents]) if (machine.isDown) machine.start();
  }
  cluster.heal();
  for (const nemesis of nemeses) nemesis.stop();
  const healedMs = trueMs();
  await reach(() => {
    const succeeded = [...(leader()?.peer?.view.table('run').values() ?? [])].filter(
      ({ spec, status }) =>
        status.state === 'succeeded' &&
        Date.parse(spec.tick ?? '') > healedMs &&
        Date.parse(spec.tick ?? '') <= trueMs(),
    );
    return new Set(succeeded.map(({ spec }) => spec.job)).size === names.length;
  });

  const counts = ledgers.map((ledger) => ledger.count(fromMs, toMs));
  process.stdout.write(
    `seed ${seed}: ${counts.map(({ fired, missed }, at) => `${names[at]} fired ${fired}, missed ${missed}`).join('; ')}\n`,
  );
  expect(counts.flatMap(({ violations }) => violations)).toEqual([]);
});
