// The ports benchmark, which docs/internals/benchmarks.md describes. ports.ts starts this program: DIRECTORY PAIRS SECONDS.
// One machine runs the servers and a client under Compose. Two more are a secure cluster, with the servers on the first and a client on each.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { renderTable } from '../../src/cli/output/table.ts';
import { present } from '../../src/lib/assert.ts';
import { dockerCommand } from '../../test/apps/docker.ts';
import { importOptions, packImage } from '../../test/apps/images.ts';
import { until } from '../../test/e2e/until.ts';
import { programs } from '../../test/machines/engines.ts';
import { currentBuild } from '../../test/released/build.ts';
import { orionCpuMs } from '../homelab/cost.ts';
import { createSwitch, diskPath, type Machine, machinesIn, shell } from '../homelab/machine.ts';
import { installOrion, orionOn } from '../homelab/orion.ts';
import { median } from '../median.ts';
import {
  connections,
  datagrams,
  download,
  type Load,
  loadImage,
  type Server,
  serverPorts,
  upload,
} from './loads.ts';

assert.equal(process.pid, 1, 'start it with `npm run bench -- ports`, which isolates it');
const directory = present(process.argv[2], 'a directory is given');
const [pairs, seconds] = [Number(process.argv[3]), Number(process.argv[4])];

const sides = machinesIn(directory);
const plain = present(sides.compose[0], 'Compose has a machine');
const home = present(sides.orion[0], 'orion has a machine');
const other = present(sides.orion[1], 'orion has a second machine');
const nodes = [home, other];

const image = 'localhost/load:1';
const imageFile = join(directory, 'load.tar');

/** The way from a client to the servers. */
interface Path {
  readonly hostOf: (server: Server) => string;
  /** Runs a shell command as the client. */
  readonly run: (command: string) => Promise<string>;
}

interface Case {
  readonly name: string;
  readonly loads: readonly Load[];
  readonly compose: Path;
  readonly orion: Path;
}

interface Row {
  readonly case: string;
  readonly load: string;
  readonly compose: number;
  readonly orion: number;
  /** Of orion's rate to Compose's, in each pair. */
  readonly ratios: readonly number[];
  /** Of one core, in orion's processes on both nodes. */
  readonly cpuPercent: number;
}

function say(text: string): void {
  process.stderr.write(`[${Math.round(process.uptime())} s] ${text}\n`);
}

const service = (command: Server | 'idle', ports: readonly string[] = []): object => ({
  image,
  pull_policy: 'never',
  command,
  ports,
});

const published = (port: number): string => `${port}:${port}`;
const servers = {
  iperf: service('iperf', [published(serverPorts.iperf), `${published(serverPorts.iperf)}/udp`]),
  web: service('web', [published(serverPorts.web)]),
};
const clients = { client: service('idle') };

async function createMachine(machine: Machine): Promise<void> {
  await machine.create();
  await machine.run(...dockerCommand, 'import', ...importOptions(loadImage), imageFile, image);
}

/** Writes a project, and runs `command` in its directory. */
async function deploy(
  machine: Machine,
  name: string,
  services: object,
  command: readonly string[],
): Promise<void> {
  mkdirSync(join(machine.disk, name));
  writeFileSync(
    join(machine.disk, name, 'compose.yaml'),
    JSON.stringify({ services, 'x-orion': { reachable: 'cluster' } }),
  );
  await machine.run('env', '-C', join(diskPath, name), ...command);
}

async function startCompose(): Promise<void> {
  await createMachine(plain);
  const up = [join(programs, 'compose/bin/docker-compose'), 'up', '-d'];
  await deploy(plain, 'plain', { ...servers, ...clients }, up);
}

async function startOrion(): Promise<void> {
  await Promise.all(nodes.map(createMachine));
  await installOrion(nodes, currentBuild);
  const orion = (words: string): readonly string[] => orionOn(home, currentBuild, words);
  const start = orion('start compose.yaml --wait');
  await home.run(...orion(`node cordon ${other.name}`));
  await deploy(home, 'servers', servers, start);
  await deploy(home, 'near', clients, start);
  await home.run(...orion(`node uncordon ${other.name}`));
  await home.run(...orion(`node cordon ${home.name}`));
  await deploy(home, 'far', clients, start);
}

/**
 * The client uses its ports again within seconds. A container would take a connection through one node for a late packet of one through
 * the other, so each node is called from its own ports.
 */
const atAddressOf = (machine: Machine): Path => ({
  hostOf: (): string => machine.address,
  run: (command: string): Promise<string> =>
    shell(
      `echo ${machine === other ? '10000 35000' : '35001 60000'} > /proc/sys/net/ipv4/ip_local_port_range; ${command}`,
    ),
});

/** From the container on `machine` that has `label`. */
async function byName(machine: Machine, label: string, hostOf: Path['hostOf']): Promise<Path> {
  const id = (await machine.run(...dockerCommand, 'ps', '--quiet', '--filter', `label=${label}`)).trim();
  assert.match(id, /^\w+$/, `${machine.name} has one container with ${label}`);
  return {
    hostOf,
    run: (command: string): Promise<string> => machine.run(...dockerCommand, 'exec', id, 'sh', '-c', command),
  };
}

async function listCases(): Promise<readonly Case[]> {
  const ports = { loads: [upload, download, datagrams, connections], compose: atAddressOf(plain) };
  const names = {
    loads: [upload, connections],
    compose: await byName(plain, 'com.docker.compose.service=client', String),
  };
  const nameOf = (server: Server): string => `servers-${server}.orion`;
  return [
    { name: "port, at the container's node", ...ports, orion: atAddressOf(home) },
    { name: 'port, through another node', ...ports, orion: atAddressOf(other) },
    { name: 'name, on one node', ...names, orion: await byName(home, 'orion.app=near', nameOf) },
    { name: 'name, across two nodes', ...names, orion: await byName(other, 'orion.app=far', nameOf) },
  ];
}

function untilOpen({ hostOf, run }: Path): Promise<unknown> {
  const url = `http://${hostOf('web')}:${serverPorts.web}/`;
  return until(`${url} responds`, () => run(`timeout 2 busybox wget -Y off -qO- ${url}`));
}

/** Resolves with the result of `act`, and the share of a core that orion took meanwhile. */
async function withCpuPercent<T>(act: () => Promise<T>): Promise<readonly [T, number]> {
  const [beforeMs, beganMs] = [orionCpuMs(nodes), performance.now()];
  const result = await act();
  const elapsedMs = performance.now() - beganMs;
  return [result, (100 * (orionCpuMs(nodes) - beforeMs)) / elapsedMs];
}

async function measure({ name, compose, orion }: Case, load: Load): Promise<Row> {
  say(`${name}: ${load.name}`);
  const rateOn = async ({ hostOf, run }: Path): Promise<number> =>
    load.rateIn(await run(load.command(hostOf(load.server), seconds)));
  const runs: Record<'base' | 'rate' | 'cpuPercent', number>[] = [];
  for (let pair = 0; pair < pairs; pair += 1) {
    const base = await rateOn(compose);
    const [rate, cpuPercent] = await withCpuPercent(() => rateOn(orion));
    runs.push({ base, rate, cpuPercent });
  }
  return {
    case: name,
    load: load.name,
    compose: Math.round(median(runs.map(({ base }) => base))),
    orion: Math.round(median(runs.map(({ rate }) => rate))),
    ratios: runs.map(({ base, rate }) => Number((rate / base).toFixed(2))),
    cpuPercent: Math.round(median(runs.map(({ cpuPercent }) => cpuPercent))),
  };
}

function report(rows: readonly Row[], idleCpuPercent: number): void {
  const table = renderTable<Row>(
    [
      { title: 'CASE', cell: (row) => row.case },
      { title: 'LOAD', cell: (row) => row.load },
      { title: 'COMPOSE', cell: (row) => String(row.compose) },
      { title: 'ORION', cell: (row) => String(row.orion) },
      { title: '× COMPOSE', cell: ({ ratios }) => median(ratios).toFixed(2) },
      { title: 'RANGE', cell: ({ ratios }) => `${Math.min(...ratios)} to ${Math.max(...ratios)}` },
      { title: 'CPU OF ORION', cell: (row) => `${row.cpuPercent} %` },
    ],
    rows,
  );
  process.stdout.write(`${table}Without load, orion takes ${idleCpuPercent} % of a core.\n`);
  for (const row of rows)
    process.stdout.write(`${JSON.stringify({ bench: 'ports', ...row, idleCpuPercent })}\n`);
}

await createSwitch();
packImage(loadImage, imageFile);
say('starting the servers under Compose and under orion');
await Promise.all([startCompose(), startOrion()]);
const cases = await listCases();
for (const { compose, orion } of cases) await Promise.all([compose, orion].map(untilOpen));
const rows: Row[] = [];
for (const one of cases) for (const load of one.loads) rows.push(await measure(one, load));
const [, idleCpuPercent] = await withCpuPercent(() => sleep(5_000));
report(rows, Math.round(idleCpuPercent));
say('done');
