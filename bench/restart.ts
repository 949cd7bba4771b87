// Starts a single-peer cluster from a data directory, and prints the time and memory that it took.

import { randomUUID } from 'node:crypto';
import { raftDefaults } from '../raft/config.ts';
import { systemClock } from '../src/lib/clock.ts';
import { hash128 } from '../src/lib/hash.ts';
import { limits } from '../src/lib/limits.ts';
import { supportedLevel } from '../src/model/level.ts';
import { Peer } from '../src/server/peer/peer.ts';
import type { Transport } from '../src/server/peer/ports.ts';
import { compactionDefaults } from '../src/server/peer/snapshots/compactor.ts';
import { openStorage } from '../src/server/storage/open.ts';
import { historyPeer } from './history.ts';

const MiB = 1024 * 1024;

/** Nobody to talk to. */
const transport: Transport = {
  start: () => Promise.resolve(),
  setPeers: () => undefined,
  send: () => false,
  reconnect: () => undefined,
  stop: () => Promise.resolve(),
};

const startedMs = performance.now();
const since = (ms: number): number => Math.round(performance.now() - ms);
const { peerId, clusterName, api, raft } = historyPeer;
const storage = await openStorage({ directory: process.argv[2] ?? '', peerId });
const peer = await Peer.open({
  clusterName,
  founders: [{ peerId, api, raft }],
  peerId,
  joins: false,
  version: '0',
  supportedLevel,
  raftConfig: { ...raftDefaults, tickMs: limits.tickMs },
  compaction: compactionDefaults,
  log: storage.log,
  seenRuns: storage.seenRuns,
  savedPlaces: storage.savedPlaces,
  mismatchFlag: storage.mismatchFlag,
  stateStore: storage.state,
  codec: storage.codec,
  transport,
  clock: systemClock,
  seed: 1,
  requestId: () => randomUUID(),
  hash: hash128,
  logger: () => undefined,
  onFatal: (error) => {
    throw error;
  },
});
const openMs = since(startedMs);
const from = peer.view.appliedIndex;
await peer.start();
for (let isReady = false; !isReady;)
  isReady = await peer.readBarrier().then(
    () => true,
    () => false,
  );
const readyMs = since(startedMs);
const memory = process.memoryUsage();
const figures = {
  openMs,
  readyMs,
  applied: peer.view.appliedIndex - from,
  rssMiB: Math.round(memory.rss / MiB),
  peakMiB: Math.round(process.resourceUsage().maxRSS / 1024),
};
await peer.stop();
await storage.close();
process.stdout.write(`${JSON.stringify(figures)}\n`);
