// The time from a pulled plug until the only replica of a stateless service responds on another machine, and the memory of an idle
// machine. The systems run at the same time, each on three network namespaces of its own.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { renderTable } from '../../src/cli/output/table.ts';
import { present } from '../../src/lib/assert.ts';
import { request } from '../../test/e2e/http.ts';
import { until } from '../../test/e2e/until.ts';
import type { Box } from '../../test/hosts/box.ts';
import { publishedPort } from '../../test/hosts/failover.ts';
import { canHost, Hosts } from '../../test/hosts/hosts.ts';
import { median } from '../median.ts';
import type { Fleet } from './fleet.ts';
import { startOrion } from './orion.ts';
import { startSwarm } from './swarm.ts';

/** V8 may take this long to shrink its heap. */
const idleMs = 100_000;
const requestEveryMs = 50;

interface Row {
  readonly system: string;
  readonly idleMiB: number;
  /** Seconds, by the role of the lost machine. */
  readonly follower: readonly number[];
  readonly leader: readonly number[];
}

/** Each system loses a follower and the leader in turn, for `seconds`. `otherBuild`: the directory of another build. */
export async function benchPlug(seconds: number, otherBuild: string | undefined): Promise<void> {
  if (!canHost) return;
  const systems = new Map<string, (hosts: Hosts) => Promise<Fleet>>([['orion', startOrion]]);
  if (otherBuild !== undefined) systems.set('other build', (hosts) => startOrion(hosts, otherBuild));
  if (spawnSync('dockerd', ['--version']).status === 0) systems.set('Swarm', startSwarm);
  else process.stderr.write('dockerd is not installed: skipping Swarm\n');
  const rows = await Promise.all([...systems].map(([name, start]) => measureSystem(name, start, seconds)));
  const summary = (times: readonly number[]): string =>
    `${median(times).toFixed(1)}, ${Math.max(...times).toFixed(1)} (${times.length} runs)`;
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'SYSTEM', cell: (row) => row.system },
        { title: 'IDLE MIB', cell: (row) => row.idleMiB.toFixed(0) },
        { title: 'FOLLOWER P50, MAX S', cell: (row) => summary(row.follower) },
        { title: 'LEADER P50, MAX S', cell: (row) => summary(row.leader) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'plug', ...row })}\n`);
}

async function measureSystem(
  system: string,
  start: (hosts: Hosts) => Promise<Fleet>,
  seconds: number,
): Promise<Row> {
  const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
  try {
    const fleet = await start(hosts);
    await fleet.deploy(await fleet.leader()); // Proxies start with the first service.
    await sleep(idleMs);
    const idleMiB = median(hosts.boxes.map(machineMiB)); // that of a follower, which has no replica
    process.stderr.write(`${system}: ${idleMiB.toFixed(0)} MiB\n`);
    const times = { follower: new Array<number>(), leader: new Array<number>() };
    const endMs = performance.now() + seconds * 1_000;
    for (let run = 0; run < 2 || performance.now() < endMs; run += 1) {
      const role = run % 2 === 0 ? 'follower' : 'leader';
      times[role].push(await measureLoss(hosts, fleet, role === 'leader'));
      process.stderr.write(`${system}, ${role}: ${times[role].at(-1)} s\n`);
    }
    return { system, idleMiB, ...times };
  } finally {
    await hosts.close();
  }
}

async function measureLoss({ boxes }: Hosts, fleet: Fleet, leads: boolean): Promise<number> {
  const leader = await fleet.leader();
  const lost = present(
    boxes.find((box) => (box === leader) === leads),
    'there are three machines',
  );
  await fleet.remove();
  await fleet.deploy(lost);
  await firstResponseMs([lost]);
  await sleep(1_000 + Math.random() * 1_000); // at any phase of the heartbeats
  lost.cut();
  const startMs = performance.now();
  const endMs = await firstResponseMs(boxes.filter((box) => box !== lost));
  lost.mend();
  return Math.round((endMs - startMs) / 10) / 100;
}

/** Keeps its pace, so that a request that hangs does not hide a later success. */
async function firstResponseMs(boxes: readonly Box[]): Promise<number> {
  const urls = await Promise.all(boxes.map((box) => box.reach(`http://${box.address}:${publishedPort}`)));
  let firstMs: number | undefined;
  const send = async (url: string): Promise<void> => {
    const response = await request(url, { timeoutMs: 1_000 }).catch(() => undefined);
    if (response?.status === 200) firstMs ??= performance.now();
  };
  const pace = setInterval(() => urls.forEach((url) => void send(url)), requestEveryMs);
  return until('the service responds', () => firstMs).finally(() => clearInterval(pace));
}

/** Counts each mapped file once. PSS would divide the programs' code among all the machines of this benchmark. */
function machineMiB(box: Box): number {
  let anonymousKiB = 0;
  const filesKiB = new Map<string, number>();
  for (const pid of box.pids()) {
    const mappings = readFileSync(`/proc/${pid}/smaps`, 'utf8').matchAll(
      /^[\da-f]+-\S+ \S+ (\S+ \S+ \d+).*?^Rss: +(\d+).*?^Anonymous: +(\d+)/gms,
    );
    for (const [, place = '', resident, anonymous] of mappings) {
      anonymousKiB += Number(anonymous);
      filesKiB.set(place, Math.max(filesKiB.get(place) ?? 0, Number(resident) - Number(anonymous)));
    }
  }
  return [...filesKiB.values()].reduce((sum, one) => sum + one, anonymousKiB) / 1_024;
}
