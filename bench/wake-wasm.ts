// The time to the first response of examples/wasm while it sleeps. Builds take turns within each round.

import { basename, dirname, resolve } from 'node:path';
import { OrionClient } from '../src/client/index.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { projectRoot } from '../test/e2e/program.ts';
import { median } from './median.ts';
import { answerMs, untilAsleep } from './wake.ts';

/** `file`: the built component. `others`: the directories of further builds. */
export async function benchWakeWasm(file: string, rounds: number, others: readonly string[]): Promise<void> {
  const builds: { build: string; cluster: Cluster; port: number; times: number[] }[] = [];
  try {
    for (const build of [projectRoot, ...others]) {
      const [port = 0, dns = 0] = await freePorts(2);
      const mainFile = resolve(build, 'dist/src/main.js');
      const cluster = await Cluster.start({ peers: 1, agentArgs: ['--dns-port', `${dns}`], mainFile });
      builds.push({ build, cluster, port, times: [] });
      await deploy(cluster, resolve(file), port);
    }
    for (let round = 0; round < rounds; round += 1) {
      for (const { cluster, port, times } of builds) {
        await untilAsleep(cluster);
        times.push(await answerMs(port, performance.now()));
      }
    }
    for (const { build, times } of builds)
      process.stdout.write(
        `${JSON.stringify({ bench: 'wake-wasm', build, medianMs: median(times), times })}\n`,
      );
  } finally {
    for (const { cluster } of builds) await cluster.stop();
  }
}

async function deploy(cluster: Cluster, file: string, publish: number): Promise<void> {
  await cluster.atHighestLevel();
  const service = {
    name: 'web',
    path: dirname(file),
    entry: basename(file),
    ports: [{ name: 'http', publish }],
    health: { ready: { http: '/' } },
    scale: { min: 0, max: 1, downSeconds: 0 },
  };
  const manifest = { ...cluster.manifest('web', []), spec: { services: [service] } };
  await new OrionClient({ peers: cluster.peerUrls() }).apply(JSON.stringify(manifest), { format: 'json' });
  await untilAsleep(cluster);
}
