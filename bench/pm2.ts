// Compares orion with PM2: the first start of many services, the restart of a killed one, and the memory of the
// supervisor while one service logs 1 GB. Both run the same program, which records when it listens. PM2 is installed
// from npm into a temporary directory.

import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { renderTable } from '../src/cli/output/table.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { projectRoot } from '../test/e2e/program.ts';
import { until } from '../test/e2e/until.ts';
import { median } from './median.ts';

const run = promisify(execFile);
const pm2Package = 'pm2@7';
const MiB = 1024 * 1024;
const loggedBytes = 1024 * MiB;
/** For a start of many services, in milliseconds. */
const patienceMs = 600_000;
/** Before a service is killed, so that it counts as stable for both, in milliseconds. */
const stableMs = 12_000;

/** Extra certificates slow down each start of Node, and only PM2 would pass them on to services. */
const shellEnv = { ...process.env, NODE_EXTRA_CA_CERTS: undefined };

/** What keeps services running. */
interface Keeper {
  readonly name: string;
  /** Of the process that starts services. */
  readonly pid: () => number;
  /** Starts services of the program at `script`, each with its name in the variable NAME. */
  readonly start: (names: readonly string[], script: string) => Promise<void>;
  readonly stop: () => Promise<void>;
}

interface Row {
  readonly keeper: string;
  readonly services: number;
  readonly firstStartMs: number;
  readonly restartMs: number;
  readonly restarts: number;
  readonly memoryMiB: number;
  readonly memoryAfterLogsMiB: number;
}

export async function benchPm2(services: number, restarts: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-bench-pm2-'));
  const keepers: Keeper[] = [];
  try {
    keepers.push(await startPm2(directory, installPm2(directory)));
    keepers.push(await startOrion(directory, projectRoot));
    const firstStartMs: number[] = [];
    const all = keepers.map(({ name }) => Array.from({ length: services }, (_, i) => `${name}-${i}`));
    for (const [i, keeper] of keepers.entries()) {
      firstStartMs.push(await firstStart(keeper, directory, all[i] ?? []));
      process.stderr.write(`${keeper.name}: all listen after ${firstStartMs.at(-1)} ms\n`);
    }
    await sleep(stableMs);
    const restartMs = keepers.map((): number[] => []);
    for (let i = 0; i < restarts; i += 1) {
      for (const [at] of keepers.entries()) {
        restartMs[at]?.push(await restart(directory, all[at]?.[i % services] ?? ''));
      }
    }
    process.stderr.write(`listens again after, in ms: ${JSON.stringify(restartMs)}\n`);
    const rows: Row[] = [];
    for (const [at, keeper] of keepers.entries()) {
      const memoryMiB = memoryOf(keeper.pid());
      await keeper.start([`${keeper.name}-writer`], writer(directory));
      await until('it has written', () => starts(directory, `${keeper.name}-writer`).length > 0, patienceMs);
      await sleep(stableMs);
      rows.push({
        keeper: keeper.name,
        services,
        firstStartMs: firstStartMs[at] ?? NaN,
        restartMs: median(restartMs[at] ?? []),
        restarts,
        memoryMiB,
        memoryAfterLogsMiB: memoryOf(keeper.pid()),
      });
    }
    show(rows);
  } finally {
    for (const keeper of keepers) await keeper.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Only the first start of 50 services, with new daemons in each round. `others`: the directories of further builds. */
export async function benchPm2Start(rounds: number, others: readonly string[]): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'orion-bench-pm2-'));
  const names = Array.from({ length: 50 }, (_, i) => `app-${i}`);
  const times = new Map(['pm2', projectRoot, ...others].map((name): [string, number[]] => [name, []]));
  try {
    const pm2 = installPm2(root);
    for (let round = 0; round < rounds; round += 1) {
      for (const [name, all] of times) {
        const directory = mkdtempSync(join(root, 'round-'));
        const keeper = await (name === 'pm2' ? startPm2(directory, pm2) : startOrion(directory, name));
        try {
          all.push(await firstStart(keeper, directory, names));
        } finally {
          await keeper.stop();
        }
      }
    }
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
  const rows = [...times].map(([name, all]) => {
    const ratios = all.map((ms, round) => ms / (times.get('pm2')?.[round] ?? NaN));
    return { name, ms: median(all), timesPm2: Number(median(ratios).toFixed(2)), rounds: all.join(' ') };
  });
  console.table(rows);
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'pm2-start', ...row })}\n`);
}

/** From the command until all services listen, in milliseconds. */
async function firstStart(keeper: Keeper, directory: string, names: readonly string[]): Promise<number> {
  const atMs = Date.now();
  await keeper.start(names, program(directory));
  await until('all listen', () => names.every((name) => starts(directory, name).length > 0), patienceMs);
  return Math.max(...names.map((name) => starts(directory, name)[0]?.atMs ?? NaN)) - atMs;
}

/** Answers HTTP on a port of its own, and notes when it listens. */
function program(directory: string): string {
  const path = join(directory, 'program.cjs');
  const text = `const server = require('node:http').createServer((_, response) => response.end('ok'));
server.listen(0, '127.0.0.1', () => {
  require('node:fs').appendFileSync(${JSON.stringify(directory)} + '/' + process.env.NAME, process.pid + ' ' + Date.now() + '\\n');
});`;
  writeFileSync(path, text);
  return path;
}

/** Writes its lines as fast as they are taken, and notes when it has. */
function writer(directory: string): string {
  const path = join(directory, 'writer.cjs');
  const text = `const lines = ('x'.repeat(99) + '\\n').repeat(640);
let left = ${loggedBytes};
const write = () => {
  if (left <= 0) {
    require('node:fs').appendFileSync(${JSON.stringify(directory)} + '/' + process.env.NAME, process.pid + ' ' + Date.now() + '\\n');
    setInterval(() => {}, 1e9);
    return;
  }
  left -= lines.length;
  process.stdout.write(lines, () => setImmediate(write));
};
write();`;
  writeFileSync(path, text);
  return path;
}

/** Every time that a service began to listen. */
function starts(directory: string, name: string): { readonly pid: number; readonly atMs: number }[] {
  try {
    const lines = readFileSync(join(directory, name), 'utf8').trim().split('\n');
    return lines.map((line) => {
      const [pid, atMs] = line.split(' ').map(Number);
      return { pid: pid ?? NaN, atMs: atMs ?? NaN };
    });
  } catch {
    return []; // It has not started yet.
  }
}

/** From its death until it listens again, in milliseconds. */
async function restart(directory: string, name: string): Promise<number> {
  const before = starts(directory, name);
  const atMs = Date.now();
  process.kill(before.at(-1)?.pid ?? NaN, 'SIGKILL');
  const after = await until(`${name} listens again`, () => starts(directory, name)[before.length]);
  return after.atMs - atMs;
}

/** Returns the file of its command. */
function installPm2(directory: string): string {
  const home = join(directory, 'pm2');
  mkdirSync(home);
  process.stderr.write(`installing ${pm2Package}\n`);
  execFileSync(
    'npm',
    ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--prefix', home, pm2Package],
    {
      stdio: ['ignore', 'ignore', 'inherit'],
    },
  );
  return join(home, 'node_modules/pm2/bin/pm2');
}

async function startPm2(directory: string, command: string): Promise<Keeper> {
  const home = mkdtempSync(join(directory, 'home-'));
  writeFileSync(join(home, 'touch'), ''); // Otherwise PM2 reports a new installation to its makers.
  const env = { ...shellEnv, PM2_DISABLE_VERSION_CHECK: 'true', PM2_HOME: home, HOME: home };
  const pm2 = (...args: readonly string[]): Promise<unknown> =>
    run(process.execPath, [command, ...args], { env, maxBuffer: 64 * MiB });
  await pm2('ping'); // Starts its daemon.
  const pid = (): number => Number(readFileSync(join(home, 'pm2.pid'), 'utf8'));
  return {
    name: 'pm2',
    pid,
    start: async (names, script) => {
      const file = join(directory, 'ecosystem.config.json');
      writeFileSync(
        file,
        JSON.stringify({ apps: names.map((name) => ({ name, script, env: { NAME: name } })) }),
      );
      await pm2('start', file);
    },
    stop: async () => {
      const daemon = pid();
      process.kill(daemon, 'SIGTERM'); // It ends its services first.
      await until('PM2 has ended', () => !isThere(daemon));
    },
  };
}

async function startOrion(directory: string, build: string): Promise<Keeper> {
  const mainFile = resolve(build, 'dist/src/main.js');
  const cluster = await Cluster.start({ peers: 1, agents: 1, mainFile });
  return {
    name: 'orion',
    pid: () => cluster.agents[0]?.pid ?? NaN,
    start: async (names, script) => {
      const services = names.map((name) => ({
        name,
        path: directory,
        runtime: 'node',
        entry: script,
        env: { NAME: name },
      }));
      const metadata = { name: names[0] };
      const file = join(directory, 'orion.json');
      writeFileSync(
        file,
        JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata, spec: { services } }),
      );
      await run(process.execPath, [mainFile, 'apply', '-f', file, '--peers', cluster.peerUrls().join(',')], {
        env: shellEnv,
      });
    },
    stop: () => cluster.stop(),
  };
}

function isThere(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

const memoryOf = (pid: number): number =>
  Math.round(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024);

function show(rows: readonly Row[]): void {
  process.stdout.write(
    renderTable<Row>(
      [
        { title: 'KEEPER', cell: (row) => row.keeper },
        { title: 'FIRST START MS', cell: (row) => String(row.firstStartMs) },
        { title: 'RESTART MS', cell: (row) => String(row.restartMs) },
        { title: 'MEMORY MIB', cell: (row) => String(row.memoryMiB) },
        { title: 'AFTER 1 GB OF LOGS', cell: (row) => String(row.memoryAfterLogsMiB) },
      ],
      rows,
    ),
  );
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'pm2', ...row })}\n`);
}
