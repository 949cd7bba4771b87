// Memory of static sites: the first one of a node, and each further one, with their shims and log relays.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readStat } from '../agent/runtimes/process/process-table.ts';
import { OrionClient } from '../src/client/index.ts';
import { namesIn } from '../src/platform/fs/directories.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { mainFile } from '../test/e2e/program.ts';

type Memory = Readonly<Record<'pss' | 'rss', number>>;

const requestsPerSite = 50;

/** `others`: the main.js of other builds. */
export async function benchSites(sites: number, others: readonly string[]): Promise<void> {
  const rows: object[] = [];
  for (const program of [mainFile, ...others])
    rows.push({ build: program, ...(await measure(sites, program)) });
  console.table(rows);
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'sites', ...row })}\n`);
}

async function measure(sites: number, program: string): Promise<object> {
  const [dns = 0, ...ports] = await freePorts(sites + 1);
  const cluster = await Cluster.start({ peers: 1, mainFile: program, agentArgs: ['--dns-port', `${dns}`] });
  try {
    await cluster.atHighestLevel();
    const client = new OrionClient({ peers: cluster.peerUrls() });
    const path = join(cluster.directory, 'site');
    mkdirSync(path);
    writeFileSync(join(path, 'index.html'), '<p>hello</p>\n'.repeat(1_000));
    const agent = cluster.agents[0]?.pid ?? 0;
    const used: Memory[] = [];
    for (const port of ports) {
      const name = `site-${port}`;
      const services = [{ name, runtime: 'static', path, ports: [{ name: 'http', port }] }];
      await client.apply(JSON.stringify({ ...cluster.manifest(name, []), spec: { services } }), {
        format: 'json',
      });
      await cluster.untilRuns(name, 1);
      for (let sent = 0; sent < requestsPerSite; sent += 1)
        await (await fetch(`http://127.0.0.1:${port}/`)).text();
      const pids = sitesBelow(agent);
      used.push({ pss: sumMiB(pids, 'Pss'), rss: sumMiB(pids, 'Rss') });
    }
    const first = (kind: keyof Memory): number => used[0]?.[kind] ?? 0;
    const further = (kind: keyof Memory): number =>
      Number((((used.at(-1)?.[kind] ?? 0) - first(kind)) / (sites - 1)).toFixed(1));
    return {
      firstPssMiB: Math.round(first('pss')),
      furtherPssMiB: further('pss'),
      furtherRssMiB: further('rss'),
    };
  } finally {
    await cluster.stop();
  }
}

const read = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, 'utf8');

const childrenOf = (pid: number): number[] =>
  namesIn('/proc')
    .map(Number)
    .filter((other) => readStat(other)?.parent === pid);

const treeOf = (pid: number): number[] => [pid, ...childrenOf(pid).flatMap(treeOf)];

const sitesBelow = (agent: number): number[] =>
  childrenOf(agent)
    .filter((pid) => /keeper|static\/host/.test(read(pid, 'cmdline')))
    .flatMap(treeOf);

function sumMiB(pids: readonly number[], field: 'Pss' | 'Rss'): number {
  const pattern = new RegExp(String.raw`^${field}:\s+(\d+)`, 'm');
  return pids.reduce((sum, pid) => sum + Number(pattern.exec(read(pid, 'smaps_rollup'))?.[1]) / 1_024, 0);
}
