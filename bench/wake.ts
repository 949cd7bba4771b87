// Scale to zero: time to the first response of a sleeping service, compared with the same program started by hand.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../src/client/index.ts';
import type { Service } from '../src/model/objects.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { median } from './median.ts';

/** Prints a line once it listens. */
const scriptOf = (delayMs: number): string => `import { createServer } from 'node:http';
  const server = createServer((request, response) => response.end('{}'));
  setTimeout(() => server.listen(process.env.PORT, '127.0.0.1', () => console.log('listening')), ${delayMs});`;

/** `delayMs`: how long the program waits before it listens. */
export async function benchWake(pairs: number, delayMs: number): Promise<void> {
  const [publish = 0, direct = 0, dns = 0] = await freePorts(3);
  const cluster = await Cluster.start({ agentArgs: ['--dns-port', `${dns}`] });
  try {
    await cluster.atHighestLevel();
    const client = new OrionClient({ peers: cluster.peerUrls() });
    const more = { scale: { min: 0, max: 1, downSeconds: 0 }, ports: [{ name: 'http', publish }] };
    const manifest = cluster.manifest('web', [{ name: 'web', script: scriptOf(delayMs), more }]);
    await client.apply(JSON.stringify(manifest), { format: 'json' });
    const times = { byHand: [] as number[], woken: [] as number[], difference: [] as number[] };
    for (let pair = 1; pair <= pairs; pair += 1) {
      await untilAsleep(cluster);
      const byHand = await startByHand(join(cluster.directory, 'services/web/main.mjs'), direct);
      const woken = await answerMs(publish, performance.now());
      times.byHand.push(byHand);
      times.woken.push(woken);
      times.difference.push(woken - byHand);
      process.stderr.write(`pair ${pair}: ${byHand} ms by hand, ${woken} ms woken\n`);
    }
    const rows = Object.entries(times).map(([firstResponse, all]) => ({
      firstResponse,
      medianMs: median(all),
      maxMs: Math.max(...all),
    }));
    console.table(rows);
    for (const row of rows) process.stdout.write(`${JSON.stringify(row)}\n`);
  } finally {
    await cluster.stop();
  }
}

export async function untilAsleep(cluster: Cluster): Promise<void> {
  await cluster.until('the service sleeps', async () => {
    const [service] = await cluster.list<Service>('services');
    return service?.spec.replicas === 0 && (await cluster.list('assignments')).length === 0;
  });
  await sleep(500); // The agent removes the files of the last replica.
}

async function startByHand(file: string, port: number): Promise<number> {
  const sinceMs = performance.now();
  const program = spawn(process.execPath, [file], { env: { PORT: `${port}` } });
  try {
    await once(program.stdout, 'data');
    return await answerMs(port, sinceMs);
  } finally {
    program.kill();
    await once(program, 'exit');
  }
}

export async function answerMs(port: number, sinceMs: number): Promise<number> {
  const { status } = await request(`http://127.0.0.1:${port}/`, { timeoutMs: 60_000 });
  if (status !== 200) throw new Error(`port ${port} answered ${status}`);
  return Math.round(performance.now() - sinceMs);
}
