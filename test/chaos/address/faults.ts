// Faults of the node that holds the shared address. Each one records what it expects, for checks/address.ts.

import { shutdownSignal } from '../../../src/lib/shutdown-signal.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import type { Daemon } from '../daemon.ts';
import type { Fault } from '../faults/fault.ts';
import type { Fleet } from '../fleet.ts';
import { type EntryOf, nowMs } from '../history.ts';
import { type Heal, linksBetween } from '../network/network.ts';
import type { Site } from './site.ts';

type Strike = (holder: Daemon, site: Site, fleet: Fleet) => Promise<Heal> | Heal;

function holderFault(expects: EntryOf<'address'>['expects'], strike: Strike): Fault {
  return {
    needs: ['namespaces', 'shared address'],
    // A partition may heal just after the takeover. Other faults outlast the lifetime of the address.
    holdSeconds: expects === 'split' ? [0, 4] : expects === 'stays' ? [12, 15] : [5, 7],
    ...(expects === 'stays' && { stopsWrites: true }),
    async inject(stage) {
      const { fleet } = stage;
      const site = stage.site();
      const holder = await site.untilSettled();
      const beginMs = nowMs();
      const heal = await strike(holder, site, fleet);
      return {
        target: holder.id,
        onFault: async () => {
          if (expects === 'stays') return;
          await fleet.until('another node has the address', () =>
            [...site.holders].some((one) => one !== holder),
          );
          if (expects !== 'split') await site.untilServed();
        },
        heal: async () => {
          await heal();
          const healedMs = nowMs();
          await site.untilSettled();
          site.history.push({ kind: 'address', expects, node: holder.id, beginMs, healedMs, endMs: nowMs() });
        },
      };
    },
  };
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // It has exited.
    }
  }
}

function freeze(pids: readonly number[]): Heal {
  signalAll(pids, 'SIGSTOP');
  return () => signalAll(pids, 'SIGCONT');
}

export const addressFaults = {
  'pull-holder': holderFault('unplugged', async (holder, site) => {
    const box = site.hosts.box(holder.id);
    box.cut();
    await holder.kill();
    signalAll(site.pidsOf(holder), 'SIGKILL');
    return () => {
      box.mend();
      holder.start();
    };
  }),
  'freeze-holder': holderFault('fails', (holder, site) => freeze(site.pidsOf(holder))),
  'freeze-holder-proxy': holderFault('fails', (holder, site) =>
    freeze(site.pidsOf(holder).filter((pid) => readOr(`/proc/${pid}/cmdline`).includes('proxy'))),
  ),
  'isolate-holder': holderFault('unplugged', ({ id }, { hosts }) => hosts.split([id])),
  'cut-holder-from-peers': holderFault('fails', ({ host }, _site, { network, peers }) =>
    network.drop(
      linksBetween(
        [host],
        peers.map((peer) => peer.host),
      ),
      100,
    ),
  ),
  'split-holder-and-router': holderFault('split', ({ id }, { hosts }) => hosts.split([id, 'router'])),
  'lose-quorum': holderFault('stays', async (_holder, _site, { peers }) => {
    await Promise.all(peers.slice(1).map((peer) => peer.kill()));
    return () => peers.forEach((peer) => peer.start());
  }),
  'drain-holder': holderFault('planned', async ({ id }, _site, fleet) => {
    await fleet.insist({ method: 'POST', path: `/api/nodes/${id}/drain`, body: { force: true } });
    return () => fleet.insist({ method: 'POST', path: `/api/nodes/${id}/uncordon`, body: {} });
  }),
  'stop-holder-agent': holderFault('planned', async (holder) => {
    await holder.stop();
    return () => holder.start();
  }),
  'shut-down-holder': holderFault('planned', async (holder) => {
    await holder.stop(shutdownSignal);
    return () => holder.start();
  }),
} satisfies Record<string, Fault>;
