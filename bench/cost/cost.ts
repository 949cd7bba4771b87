// What one write costs on the leader and on a follower: CPU time, system calls and allocations, in total and by component.
// Given another build, both clusters run side by side and are loaded in turn, and ratios are taken pair by pair.
//
// The totals come from runs without a profiler. The shares of the components come from one more run for each profiler.
// `COST_PROFILES=FOLDER` keeps their profiles.

import { join, resolve } from 'node:path';
import { renderTable } from '../../src/cli/output/table.ts';
import { present } from '../../src/lib/assert.ts';
import { Cluster } from '../../test/e2e/cluster.ts';
import type { Peer } from '../../test/e2e/peer.ts';
import { mainFile } from '../../test/e2e/program.ts';
import { median } from '../median.ts';
import { runLoad } from '../run-load.ts';
import { settingWrite } from '../target.ts';
import { type Counters, countersOf, sum, usedEach } from './counters.ts';
import { type ByComponent, componentNames, inspectable, Profiler } from './profiler.ts';

const runMs = 3_000;
/** Enough for the compiler to finish, and for the window of changes to fill. */
const warmWrites = 30_000;
const roles = ['leader', 'follower'] as const;
type Role = (typeof roles)[number];

interface Run {
  readonly writesPerSecond: number;
  readonly p99Ms: number;
  readonly used: Readonly<Record<Role, Counters>>;
}

interface Build {
  readonly name: string;
  readonly cluster: Cluster;
  readonly runs: Run[];
}

/** `otherMain`: `dist/src/main.js` of the build to compare with. */
export async function benchCost(pairs: number, connections: number, otherMain?: string): Promise<void> {
  const builds: Build[] = [];
  try {
    await addBuild(builds, 'this', mainFile);
    if (otherMain !== undefined) await addBuild(builds, 'other', resolve(otherMain));
    for (let pair = 0; pair < pairs; pair += 1) {
      for (const build of pair % 2 === 0 ? builds : builds.toReversed()) {
        build.runs.push(await measure(build.cluster, connections));
      }
    }
    process.stdout.write(`Per write with ${connections} connections, medians of ${pairs} runs\n`);
    process.stdout.write(renderTotals(builds));
    for (const build of builds) process.stdout.write(`\n${await renderComponents(build, connections)}`);
    for (const { name, runs } of builds)
      process.stdout.write(`${JSON.stringify({ bench: 'cost', build: name, connections, runs })}\n`);
  } finally {
    for (const { cluster } of builds) await cluster.stop();
  }
}

async function addBuild(builds: Build[], name: string, main: string): Promise<void> {
  const cluster = await Cluster.create({ peers: 3, agents: 0, mainFile: main });
  builds.push({ name, cluster, runs: [] });
  for (const peer of cluster.peers) peer.env = inspectable;
  await cluster.startAll();
  for (let writes = 0; writes < warmWrites;) writes += countOf(await measure(cluster, 64));
}

const countOf = ({ writesPerSecond }: Pick<Run, 'writesPerSecond'>): number =>
  (writesPerSecond * runMs) / 1_000;

async function peersOf(cluster: Cluster): Promise<Record<Role, Peer>> {
  const [follower] = await cluster.followers();
  return { leader: await cluster.leader(), follower: present(follower, 'there are three peers') };
}

async function measure(cluster: Cluster, connections: number): Promise<Run> {
  const peers = await peersOf(cluster);
  const members = async () => ({ leader: Number(new URL(peers.leader.api).port), followers: [] });
  const before = { leader: countersOf(peers.leader.pid), follower: countersOf(peers.follower.pid) };
  const load = await runLoad({ members, write: settingWrite }, { connections, warmupMs: 0, runMs });
  const usedBy = (role: Role): Counters => usedEach(before[role], countersOf(peers[role].pid), countOf(load));
  if ((await cluster.leader()) !== peers.leader)
    throw new Error('the leader changed: the machine is too busy');
  const { writesPerSecond, p99Ms } = load;
  return { writesPerSecond, p99Ms, used: { leader: usedBy('leader'), follower: usedBy('follower') } };
}

function renderTotals(builds: readonly Build[]): string {
  type Figure = readonly [name: string, of: (run: Run) => number];
  const figures: Figure[] = [
    ['writes/s', (run) => run.writesPerSecond],
    ['p99 ms', (run) => run.p99Ms],
    ...roles.flatMap((role): Figure[] => [
      [`${role}: µs, all threads`, (run) => run.used[role].cpuUs],
      [`${role}: µs, event loop`, (run) => run.used[role].mainUs],
      [`${role}: reads and writes`, (run) => run.used[role].calls],
      [`${role}: wake-ups`, (run) => run.used[role].wakeUps],
    ]),
  ];
  const [own, other] = builds;
  const ratioOf = ([, of]: Figure): string =>
    median(own?.runs.map((run, at) => of(run) / of(present(other?.runs[at], 'a pair'))) ?? []).toFixed(2);
  return renderTable<Figure>(
    [
      { title: 'FIGURE', cell: ([name]) => name },
      ...builds.map(({ name, runs }) => ({
        title: name.toUpperCase(),
        cell: ([, of]: Figure) => rounded(median(runs.map(of))),
      })),
      ...(other === undefined ? [] : [{ title: 'RATIO', cell: ratioOf }]),
    ],
    figures,
  );
}

async function renderComponents({ name, cluster, runs }: Build, connections: number): Promise<string> {
  const peers = await peersOf(cluster);
  const directory = process.env['COST_PROFILES'];
  const fileOf = (role: Role, type: string): string | undefined =>
    directory === undefined ? undefined : join(directory, `${name}-${role}.${type}`);
  const profilers = await Promise.all(
    roles.map(async (role) => ({ role, profiler: await Profiler.attach(peers[role]) })),
  );
  const columns: { title: string; sums: ByComponent; factor: number }[] = [];
  for (const { profiler } of profilers) await profiler.startCpu();
  await measure(cluster, connections);
  for (const { role, profiler } of profilers) {
    const sums = await profiler.stopCpu(fileOf(role, 'cpuprofile'));
    const factor = median(runs.map(({ used }) => used[role].mainUs)) / sum(sums.values());
    columns.push({ title: `${role} µs`, sums, factor });
  }
  for (const { profiler } of profilers) await profiler.startAllocations();
  const writes = countOf(await measure(cluster, connections));
  for (const { role, profiler } of profilers) {
    const sums = await profiler.stopAllocations(fileOf(role, 'heapprofile'));
    columns.push({ title: `${role} bytes`, sums, factor: 1 / writes });
    profiler.close();
  }
  return renderTable<string>(
    [
      { title: `EVENT LOOP OF ${name.toUpperCase()}`, cell: (component) => component },
      ...columns.map(({ title, sums, factor }) => ({
        title: title.replaceAll(/[a-z]{2,}/g, (word) => word.toUpperCase()),
        cell: (component: string) =>
          rounded(factor * (component === 'all' ? sum(sums.values()) : (sums.get(component) ?? 0))),
      })),
    ],
    [...componentNames, 'all'],
  );
}

const rounded = (value: number): string => value.toFixed(value >= 100 ? 0 : value >= 10 ? 1 : 2);
