// Shows that a bad network and busy machines move no replica: `node dist/test/hosts/soak-main.js [--minutes 60] [--seed 1]`.
// Three machines lose 5 % of their packets while every core is busy, and one of them pauses for 2 s every few seconds. A pulled plug
// at the end proves that early failover was active.

import { deepStrictEqual } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { assert, present } from '../../src/lib/assert.ts';
import { Prng } from '../../src/lib/prng.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { Cluster } from '../e2e/cluster.ts';
import type { Box } from './box.ts';
import { withBusyCores } from './busy-cores.ts';
import { startCluster } from './cluster.ts';
import { deployWeb, untilSurveyed, untilUnreachable } from './failover.ts';
import { Hosts } from './hosts.ts';

const pauseMs = 2_000;
const betweenPausesMs = { from: 3_000, to: 8_000 };

/** The kernel ends a blackout by itself, so a busy CPU cannot prolong it. */
const lossRules = `table netdev soak {
  set blackout { type ifname; timeout ${pauseMs}ms; }
  chain input {
    type filter hook ingress device eth0 priority 0
    iifname @blackout drop
    numgen random mod 100 < 5 drop
  }
}`;

function signal(pids: readonly number[], name: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, name);
    } catch {
      // It has exited.
    }
  }
}

async function pause(pids: readonly number[]): Promise<void> {
  signal(pids, 'SIGSTOP');
  await sleep(pauseMs);
  signal(pids, 'SIGCONT');
}

const pauses: Readonly<Record<string, (box: Box, cluster: Cluster) => Promise<void>>> = {
  'the peer': (box, cluster) => pause([cluster.peer(box.name).pid]),
  'the agent': (box, { agents }) => pause(agents.filter(({ id }) => id === box.name).map(({ pid }) => pid)),
  'all processes': (box) => pause(box.pids()),
  'all processes and the network': (box) => {
    box.inside.do('nft', 'add element netdev soak blackout { eth0 }');
    return pause(box.pids());
  },
};

const placementOf = (cluster: Cluster): Promise<readonly string[]> =>
  cluster.until('the replicas are listed', async () =>
    (await cluster.list<Assignment>('assignments')).map(
      ({ metadata, spec, status }) => `${metadata.name} on ${spec.node}, pid ${status.pid}`,
    ),
  );

async function soak(hosts: Hosts, cluster: Cluster, minutes: number, prng: Prng): Promise<void> {
  const pick = <T>(all: readonly T[]): T => present(all[prng.int({ from: 0, to: all.length })], 'in range');
  const placement = await placementOf(cluster);
  for (const box of hosts.boxes) box.inside.do('nft', lossRules);
  const endMs = performance.now() + minutes * 60_000;
  const percent = await withBusyCores(async () => {
    for (let count = 1; performance.now() < endMs; count += 1) {
      const [box, [what, strike]] = [pick(hosts.boxes), pick(Object.entries(pauses))];
      process.stdout.write(`${new Date().toISOString()} pause ${count}: ${what} of ${box.name}\n`);
      await strike(box, cluster);
      await sleep(prng.int(betweenPausesMs));
      deepStrictEqual(await placementOf(cluster), placement, `a replica has moved\n${cluster.logs()}`);
    }
  });
  process.stdout.write(`the cores were ${percent} % busy\n`);
  for (const box of hosts.boxes) box.inside.do('nft', 'delete table netdev soak');
}

const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '60' }, seed: { type: 'string', default: '1' } },
});
assert(Number(values.minutes) > 0, '--minutes is a positive number');
const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
try {
  const cluster = await startCluster(hosts, { isSecure: true });
  await cluster.atHighestLevel();
  await deployWeb(cluster, 1); // It starts the proxies, whose ports are surveyed.
  await untilSurveyed(cluster);
  await cluster.ready();
  await deployWeb(cluster, 3);
  const nodes = (await cluster.list<Assignment>('assignments')).map(({ spec }) => spec.node);
  assert(new Set(nodes).size === 3, 'each machine has a replica');
  await soak(hosts, cluster, Number(values.minutes), new Prng(Number(values.seed)));
  await cluster.ready();
  await untilSurveyed(cluster);
  const { id } = await cluster.leader();
  await hosts.box(id).crash();
  await untilUnreachable(cluster, id);
  process.stdout.write(`no replica moved in ${values.minutes} minutes\n1 passed, 0 failed\n`);
} finally {
  await hosts.close();
}
