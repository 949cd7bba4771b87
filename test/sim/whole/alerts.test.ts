// Each fault gives exactly one alert and one resolution, and changes of the leader give none. All times are virtual.
// ALERT_SEEDS=N runs more seeds.

import { describe, expect, test } from 'vitest';
import { AlertRun, type Defect, machineOf } from './alert-run.ts';

const seeds = Array.from({ length: Number(process.env['ALERT_SEEDS'] ?? 1) }, (_, at) => at + 1);

interface Injected {
  readonly alert: string;
  readonly summary: string;
  readonly repair: () => unknown;
}

const faults: Readonly<Record<string, (run: AlertRun) => Promise<Injected>>> = {
  "the leader's machine loses power": async (run) => {
    const { leader } = run;
    const name = machineOf(leader.name);
    leader.crash('power');
    run.agent(name).losePower();
    return {
      alert: `node-down ${name}`,
      summary: `Node ${name} is down. 2 of 3 peers are up: one more loss ends the quorum. Affected: peer ${name}, service web.`,
      repair: () => [leader, run.agent(name)].forEach((one) => one.start()),
    };
  },
  'a node is cut off': async (run) => {
    const agent = run.agent('node-2');
    agent.cut(run.cluster.peers.map(({ name }) => name));
    return { alert: 'node-down node-2', summary: 'Affected: service web.', repair: () => agent.mend() };
  },
  'a peer dies': async ({ follower }) => {
    follower.crash('killed');
    return {
      alert: `peer-down ${machineOf(follower.name)}`,
      summary: 'quorum',
      repair: () => follower.start(),
    };
  },
  'the disk of a peer is full': async (run) => {
    const { follower } = run;
    follower.fill(true);
    await run.deploy({ name: 'db', version: 'good', replicas: 1 });
    return {
      alert: `peer-disk-full ${machineOf(follower.name)}`,
      summary: 'Free up space',
      repair: () => follower.fill(false),
    };
  },
  'the disk of a node fills': async ({ diskPercent }) => {
    diskPercent.set('node-3', 93);
    return { alert: 'disk-filling node-3', summary: 'is 93 % full', repair: () => diskPercent.clear() };
  },
  'a new service crashes': async (run) => {
    await run.deploy({ name: 'db', version: 'crashing', replicas: 1 });
    return {
      alert: 'crash-loop db',
      summary: 'crash loop',
      repair: () => run.deploy({ name: 'db', version: 'good', replicas: 1 }),
    };
  },
  'a rollout is reverted': (run) => failRollout(run, 'deaf', 'revert'),
  'a rollout stops with crashing replicas': (run) => failRollout(run, 'crashing', 'stop'),
  'all replicas fail their checks': async (run) => {
    for (const { box } of run.cluster.agents) box.failCheck(150_000);
    return { alert: 'service-unavailable web', summary: 'its check fails', repair: () => {} };
  },
};

async function failRollout(
  run: AlertRun,
  version: 'deaf' | 'crashing',
  onFailure: 'revert' | 'stop',
): Promise<Injected> {
  await run.deploy({ name: 'web', version, replicas: 3, rollout: { strategy: 'recreate', onFailure } });
  return {
    alert: 'rollout-failed web',
    summary: 'replica',
    repair: () => run.deploy({ name: 'web', version: 'good', replicas: 3 }),
  };
}

/** One alert fires before the kills. Two more begin during them, and each needs longer than any leader lasts. */
async function killLeaders(
  seed: number,
  defect?: Defect,
): Promise<Readonly<Record<string, readonly string[]>>> {
  const run = await AlertRun.start(seed, defect);
  await run.configure('rules', {
    alerts: [{ name: 'disk', metric: 'node.diskPercent', above: 50, forSeconds: 30 }],
  });
  run.diskPercent.set('node-1', 70);
  const before = await run.after(35);
  for (let kill = 0; kill < 20; kill += 1) {
    const { leader } = run;
    leader.crash(kill % 2 === 0 ? 'killed' : 'power');
    if (kill === 3) run.diskPercent.set('node-2', 70);
    if (kill === 6) run.agent('node-3').losePower();
    await run.pass(1 + (kill % 7));
    leader.start();
    await run.pass(5);
  }
  const during = run.transcript.take();
  run.diskPercent.clear();
  run.agent('node-3').start();
  return { before, during, after: await run.after(40) };
}

const undisturbed = {
  before: ['firing disk node-1'],
  during: ['firing disk node-2', 'firing node-down node-3'],
  after: ['resolved disk node-1', 'resolved disk node-2', 'resolved node-down node-3'],
};

describe.each(seeds)('seed %i', (seed) => {
  test.each(Object.entries(faults))('%s', async (_name, inject) => {
    const run = await AlertRun.start(seed);
    const { alert, summary, repair } = await inject(run);
    expect(await run.after(55)).toEqual([`firing ${alert}`]);
    expect(run.transcript.lastSummary).toContain(summary);
    expect(await run.after(90)).toEqual([]);
    await repair();
    expect(await run.after(60)).toEqual([`resolved ${alert}`]);
  });

  test('twenty leader kills give no false alert, and lose none', async () => {
    expect(await killLeaders(seed)).toEqual(undisturbed);
  });
});

test('the kills expose a controller that keeps pending incidents in memory', async () => {
  const { before, during } = await killLeaders(1, (options) => ({
    ...options,
    propose: (term, command) => {
      if (command.kind !== 'alert.update') return options.propose(term, command);
      const updates = command.updates.map((one) => ({
        ...one,
        open: one.open.filter(({ state }) => state === 'firing'),
      }));
      return options.propose(term, { ...command, updates });
    },
  }));
  expect({ before, during }).toEqual({ before: undisturbed.before, during: [] });
});
