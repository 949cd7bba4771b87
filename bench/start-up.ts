// How long `orion peer start` takes until the peer is ready, with an empty state and with many settings. The peer is alone in its cluster,
// and was stopped in order. Builds start in turn, each on data that it wrote.

import { resolve } from 'node:path';
import { renderTable } from '../src/cli/output/table.ts';
import { assert, present } from '../src/lib/assert.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import type { Peer } from '../test/e2e/peer.ts';
import { mainFile } from '../test/e2e/program.ts';
import { median } from './median.ts';
import { memoryMiB, processorUse } from './process-use.ts';

const runs = 5;
const writers = 64;

interface Figures {
  /** Until the API answers. */
  readonly listensMs: number;
  /** That, and an election. */
  readonly readyMs: number;
  readonly processorMs: number;
  readonly peakMiB: number;
}

type Row = Figures & { readonly build: string; readonly objects: number };

/** `others`: the main.js of further builds. */
export async function benchStartUp(objects: number, others: readonly string[]): Promise<void> {
  const clusters = new Map<string, Cluster>();
  const rows: Row[] = [];
  try {
    for (const build of ['this', ...others]) {
      const file = build === 'this' ? mainFile : resolve(build);
      clusters.set(build, await Cluster.start({ peers: 1, agents: 0, mainFile: file }));
    }
    for (const count of [0, objects]) {
      for (const cluster of clusters.values()) await writeSettings(cluster, count);
      rows.push(...(await measureRestarts(clusters, count)));
    }
  } finally {
    for (const cluster of clusters.values()) await cluster.stop();
  }
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'BUILD', cell: (row) => row.build },
        { title: 'OBJECTS', cell: (row) => String(row.objects) },
        { title: 'LISTENS MS', cell: (row) => String(row.listensMs) },
        { title: 'READY MS', cell: (row) => String(row.readyMs) },
        { title: 'PROCESSOR MS', cell: (row) => String(row.processorMs) },
        { title: 'PEAK MIB', cell: (row) => String(row.peakMiB) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'start-up', ...row })}\n`);
}

const peerOf = (cluster: Cluster): Peer => present(cluster.peers[0], 'a cluster has a peer');

async function writeSettings(cluster: Cluster, count: number): Promise<void> {
  const writer = async (_: unknown, first: number): Promise<void> => {
    for (let number = first; number < count; number += writers) {
      const url = `${peerOf(cluster).api}/api/settings/setting-${number}`;
      const body = { data: `${number}`.padEnd(256, 'x') };
      await cluster.until('a setting is written', async () => {
        return (await request(url, { method: 'PUT', body })).status < 300;
      });
    }
  };
  await Promise.all(Array.from({ length: writers }, writer));
}

/** Medians. */
async function measureRestarts(clusters: ReadonlyMap<string, Cluster>, objects: number): Promise<Row[]> {
  const all: Row[] = [];
  for (let run = 0; run < runs; run += 1) {
    for (const [build, cluster] of clusters) {
      all.push({ build, objects, ...(await restart(cluster)) });
      process.stderr.write(`${JSON.stringify(all.at(-1))}\n`);
    }
  }
  return [...clusters.keys()].map((build) => {
    const of = (figure: keyof Figures): number =>
      median(all.filter((row) => row.build === build).map((row) => row[figure]));
    return {
      build,
      objects,
      listensMs: of('listensMs'),
      readyMs: of('readyMs'),
      processorMs: of('processorMs'),
      peakMiB: of('peakMiB'),
    };
  });
}

async function restart(cluster: Cluster): Promise<Figures> {
  const peer = peerOf(cluster);
  await peer.kill('SIGTERM');
  assert((await peer.exited) === 'exit code 0', 'the peer stops in order');
  const beganMs = performance.now();
  peer.start();
  await cluster.until('the API listens', () => request(`${peer.api}/livez`));
  const listensMs = Math.round(performance.now() - beganMs);
  await cluster.ready();
  return {
    listensMs,
    readyMs: Math.round(performance.now() - beganMs),
    processorMs: Math.round(processorUse(peer.pid).ms),
    peakMiB: Math.round(memoryMiB(peer.pid, 'VmHWM')),
  };
}
