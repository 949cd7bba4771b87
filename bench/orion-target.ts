// orion as a target: three real peers, no agent.

import type { ChildProcess } from 'node:child_process';
import { present } from '../src/lib/assert.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { startLocked } from '../test/e2e/locked.ts';
import type { Peer } from '../test/e2e/peer.ts';
import { breakSyncs, canTrace, endTracer } from '../test/e2e/strace.ts';
import { settingWrite, type Cause, type FailoverTarget } from './target.ts';

const portOf = (peer: Peer): number => Number(new URL(peer.api).port);

export async function startOrion(isLocked = false): Promise<FailoverTarget> {
  const size = { peers: 3, agents: 0 };
  const cluster = isLocked ? (await startLocked(size)).cluster : await Cluster.start(size);
  let struck: Peer | undefined;
  let tracer: ChildProcess | undefined;
  const always: readonly Cause[] = ['killed', 'stopped', 'paused'];
  return {
    name: isLocked ? 'locked' : 'orion',
    security: cluster.security,
    members: async () => {
      const leader = await cluster.leader();
      return {
        leader: portOf(leader),
        followers: cluster.peers.filter((peer) => peer !== leader).map(portOf),
      };
    },
    write: settingWrite,
    pids: () => cluster.peers.map(({ pid }) => pid),
    causes: canTrace ? [...always, 'disk hangs'] : always,
    strike: async (cause) => {
      const leader = await cluster.leader();
      struck = leader;
      if (cause === 'disk hangs') tracer = await breakSyncs(leader.pid, 'hangs');
      else process.kill(leader.pid, signals[cause]);
      const atMs = performance.now();
      const other = present(
        cluster.peers.find((peer) => peer !== leader),
        'there are others',
      );
      const isFollowedUp = async (): Promise<boolean> => {
        const { leader: now } = await cluster.clusterView(other);
        return now !== null && now !== leader.id;
      };
      return { atMs, isFollowedUp };
    },
    heal: async () => {
      const peer = present(struck, 'a leader was struck');
      if (tracer !== undefined) await endTracer(tracer);
      tracer = undefined;
      await peer.kill();
      peer.start();
      await cluster.ready();
    },
    stop: () => cluster.stop(),
  };
}

const signals = { killed: 'SIGKILL', stopped: 'SIGTERM', paused: 'SIGSTOP' } as const;
