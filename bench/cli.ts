// How long commands take, beside `node -e 0`. A laptop uses a secure cluster of three machines (network namespaces), first with all of
// them up, then with the first peer of its context unplugged. Builds take turns within each round.

import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { keepAccess } from '../src/cli/connection/keep-access.ts';
import { assert } from '../src/lib/assert.ts';
import { tokenFor } from '../test/e2e/locked.ts';
import { projectRoot } from '../test/e2e/program.ts';
import type { Box } from '../test/hosts/box.ts';
import { startCluster } from '../test/hosts/cluster.ts';
import { Hosts } from '../test/hosts/hosts.ts';
import { median } from './median.ts';

const machines = ['pi-1', 'pi-2', 'pi-3'];
const getServices = ['get', 'services'];
/** These rounds take seconds each. */
const faultRounds = 3;

const urlOf = (host: string): string => `https://${host}:6060`;

/** `others`: the directories of further builds. */
export async function benchCli(rounds: number, others: readonly string[]): Promise<void> {
  delete process.env['NODE_EXTRA_CA_CERTS']; // It slows down `node -e 0`, which would flatter the ratios.
  const hosts = await Hosts.start([...machines, 'laptop'], { ownHostsFiles: true });
  process.env['XDG_RUNTIME_DIR'] = hosts.directory; // As in a login session.
  try {
    const laptop = hosts.box('laptop');
    const peers = machines.map((name) => hosts.box(name));
    const cluster = await startCluster(hosts, { isSecure: true, peers, nodes: peers.slice(0, 1) });
    const token = await tokenFor(cluster, 'bench');
    const logIn = (first: Box, host = first.address): void => {
      const urls = [host, ...peers.filter((one) => one !== first).map(({ address }) => address)].map(urlOf);
      keepAccess('home', { peers: urls, credentials: { token } }, { HOME: laptop.directory });
    };
    const rows: object[] = [];
    const measure = async (
      name: string,
      count: number,
      args: readonly string[],
      prepare: () => unknown,
    ): Promise<void> => {
      const builds = [projectRoot, ...others].map((build) => ({
        build,
        times: [] as number[],
        ratios: [] as number[],
      }));
      for (let round = 0; round < count; round += 1) {
        for (const { build, times, ratios } of builds) {
          const bareMs = await timeNode(laptop, ['-e', '0']);
          await prepare();
          const ms = await timeNode(laptop, [resolve(build, 'dist/src/main.js'), ...args]);
          times.push(ms);
          ratios.push(ms / bareMs);
        }
      }
      for (const { build, times, ratios } of builds)
        rows.push({ name, build, ms: median(times), timesNode: Number(median(ratios).toFixed(1)) });
    };

    let first = hosts.box((await cluster.leader()).id);
    logIn(first);
    await deploy(laptop);
    await measure('--help', rounds, ['--help'], () => {});
    await measure('get services', rounds, getServices, () => {});
    await measure('first peer led until now', faultRounds, getServices, async () => {
      first.mend();
      await cluster.ready();
      first = hosts.box((await cluster.leader()).id);
      logIn(first);
      first.cut();
    });
    await measure('first peer is off', faultRounds, getServices, () => logIn(first));
    useDnsServer(laptop, first);
    await measure('its name gets no response', faultRounds, getServices, () =>
      logIn(first, `${first.name}.test`),
    );

    console.table(rows);
    for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'cli', ...row })}\n`);
  } finally {
    await hosts.close();
  }
}

async function deploy(laptop: Box): Promise<void> {
  const workload = { runtime: 'command', path: '/', command: ['sleep', 'infinity'] };
  const services = Array.from({ length: 10 }, (_, i) => ({ name: `app-${i}`, ...workload }));
  const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'apps' }, spec: { services } };
  writeFileSync(join(laptop.directory, 'orion.json'), JSON.stringify(manifest));
  const { exitCode, stderr } = await laptop.orion('apply', '-f', 'orion.json');
  assert(exitCode === 0, `the services are applied: ${stderr}`);
}

/** Lookups give up after 2 s. */
function useDnsServer(laptop: Box, server: Box): void {
  const file = join(laptop.directory, 'resolv.conf');
  writeFileSync(file, `nameserver ${server.address}\noptions timeout:2 attempts:1\n`);
  laptop.inside.do('mount', '--bind', file, '/etc/resolv.conf');
}

/** In milliseconds. A shell measures it, which excludes entering the namespace. */
async function timeNode(laptop: Box, args: readonly string[]): Promise<number> {
  const script = 'TIMEFORMAT=%R; time "$0" "$@"';
  const { exitCode, stderr } = await laptop.run('bash', ['-c', script, process.execPath, ...args]);
  assert(exitCode === 0, `the command succeeds: ${stderr}`);
  return Math.round(Number(stderr.trim().split('\n').at(-1)) * 1_000);
}
