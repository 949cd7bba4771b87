// Time without writes under faults. All systems of a run get each fault at the same time, and so share the load of the machine.

import { spawnSync } from 'node:child_process';
import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { namespaceObstacle } from '../../test/chaos/network/namespaces.ts';
import { linksBetween, linksFrom } from '../../test/chaos/network/network.ts';
import { mainFile } from '../../test/e2e/program.ts';
import { buildOf, previousRelease, releasedCommits } from '../../test/released/build.ts';
import { median } from '../median.ts';
import { etcd } from './etcd.ts';
import { orion } from './orion.ts';
import { swarm } from './swarm.ts';
import type { System } from './system.ts';
import { type Fault, type Sample, Testbed } from './testbed.ts';

/** Longer than Swarm's election time-out, which is 10 to 20 s. */
const holdMs = 25_000;

const loss =
  (percent: number): Fault =>
  ({ network, hosts }) =>
    network.drop(linksFrom(hosts, hosts), percent);

const endLeader =
  (signal: NodeJS.Signals): Fault =>
  ({ leader }) => {
    leader.signal(signal);
    return () => leader.restart();
  };

const allFaults: Readonly<Record<string, Fault>> = {
  'leader killed': endLeader('SIGKILL'),
  'leader stopped': endLeader('SIGTERM'),
  'leader paused': ({ leader }) => {
    leader.signal('SIGSTOP');
    return () => leader.signal('SIGCONT');
  },
  'leader cut off': ({ network, hosts, leader }) => network.drop(linksBetween([leader.host], hosts), 100),
  'follower cut off': ({ network, hosts, follower }) =>
    network.drop(linksBetween([follower.host], hosts), 100),
  '30 % loss': loss(30),
};

/** orion beside etcd and Swarm, where their programs are in PATH. */
export function benchOutages(rounds: number): Promise<void> {
  const likeOrion = ['--election-timeout=500', '--pre-vote'];
  const systems = [
    orion('orion', mainFile),
    ...(isInstalled('etcd') ? [etcd('etcd'), etcd('etcd, tuned', likeOrion)] : []),
    ...(isInstalled('dockerd') ? [swarm] : []),
  ];
  return compare(systems, allFaults, rounds);
}

/** This build beside the `main.js` of others, by default that of the release. */
export async function benchLoss(
  rounds: number,
  percent: number,
  mainFiles: readonly string[],
): Promise<void> {
  const others =
    mainFiles.length > 0
      ? mainFiles.map((file) => orion(file, resolve(file)))
      : [orion('release', (await buildOf(releasedCommits[previousRelease])).mainFile)];
  return compare(
    [orion('this build', mainFile), ...others],
    { [`${percent} % loss`]: loss(percent) },
    rounds,
  );
}

function isInstalled(program: string): boolean {
  const isFound = spawnSync(program, ['--version']).status === 0;
  if (!isFound) process.stderr.write(`${program} is not in PATH, and is left out\n`);
  return isFound;
}

async function compare(
  systems: readonly System[],
  faults: Readonly<Record<string, Fault>>,
  rounds: number,
): Promise<void> {
  if (namespaceObstacle !== undefined) throw new Error(namespaceObstacle);
  const entrants = systems.map((system) => ({ system, testbed: new Testbed() }));
  const results = Object.entries(faults).map(([name, fault]) => ({
    name,
    fault,
    cells: entrants.map((entrant) => ({ ...entrant, samples: [] as Sample[] })),
  }));
  try {
    await Promise.all(entrants.map(({ system, testbed }) => testbed.start(system)));
    for (let round = 1; round <= rounds; round += 1) {
      for (const { name, fault, cells } of results) {
        await Promise.all(cells.map(({ testbed }) => testbed.untilHealthy()));
        await Promise.all(
          cells.map(async ({ testbed, samples }) => samples.push(await testbed.measure(fault, holdMs))),
        );
        const outages = cells.map(
          ({ system, samples }) => `${system.name} ${samples.at(-1)?.outageMs.toFixed(0)} ms`,
        );
        process.stderr.write(`${round}, ${name}, load ${loadavg()[0]}: ${outages.join('; ')}\n`);
      }
    }
  } finally {
    await Promise.all(entrants.map(({ testbed }) => testbed.close()));
  }
  const rows = results.flatMap(({ name, cells }) =>
    cells.map(({ system, samples }) => ({ fault: name, system: system.name, ...figuresOf(samples) })),
  );
  console.table(rows);
  for (const row of rows) process.stdout.write(`${JSON.stringify(row)}\n`);
}

function figuresOf(samples: readonly Sample[]): Readonly<Record<string, number>> {
  const outagesMs = samples.map(({ outageMs }) => Math.round(outageMs));
  const latenciesMs = samples.flatMap((sample) => sample.latenciesMs);
  const acknowledged = latenciesMs.filter(Number.isFinite);
  return {
    outageMedianMs: median(outagesMs),
    outageMaxMs: Math.max(...outagesMs),
    acknowledgedPercent: Math.round((100 * acknowledged.length) / latenciesMs.length),
    latencyMedianMs: Math.round(median(acknowledged)),
  };
}
