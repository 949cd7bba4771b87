// `orion dev`, as a user sees it: the built binary in a folder of its own.

import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { readDevState, type DevState } from '../../src/cli/dev/dev-state.ts';
import { isAlive as lives } from '../../src/cli/dev/process-identity.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { canHost } from '../hosts/hosts.ts';
import { killHard, pidsWritingBelow, removeTestDirectory } from './leftovers.ts';
import { freePorts } from './ports.ts';
import { mainFile } from './program.ts';
import { echoScript } from './services.ts';
import { until } from './until.ts';

let directory = '';
const devs: Dev[] = [];

beforeEach(() => {
  directory = realpathSync(mkdtempSync(join(tmpdir(), 'orion-dev-e2e-')));
  writeFileSync(join(directory, 'main.mjs'), echoScript());
  writeFileSync(
    join(directory, 'orion.yaml'),
    'apiVersion: orion/v1\nkind: Config\nmetadata: { name: app }\nspec:\n  services:\n' +
      '    - { name: echo, runtime: node, entry: main.mjs, replicas: 2, ports: [{ name: http }] }\n',
  );
});

afterEach(async () => {
  for (const dev of devs.splice(0)) dev.process.kill('SIGKILL');
  await until('nothing of it is left', () => {
    const pids = pidsWritingBelow(directory);
    for (const pid of pids) killHard(pid);
    return pids.length === 0;
  });
  await removeTestDirectory(directory);
});

const isAlive = (pid: number): boolean => lives({ pid, started: '' });

/** One run of `orion dev` in the test's folder. */
class Dev {
  readonly process: ChildProcess;
  readonly exit: Promise<unknown[]>;
  output = '';

  /** `prefix` runs the command after it under the same pid. */
  constructor(args: readonly string[], prefix: readonly string[] = ['env']) {
    const [program = '', ...rest] = [...prefix, process.execPath, mainFile, 'dev', ...args];
    this.process = spawn(program, rest, { cwd: directory });
    this.exit = once(this.process, 'exit');
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output += text;
      });
    }
    devs.push(this);
  }

  /** The first match of `pattern` in what it printed. */
  async printed(pattern: RegExp): Promise<string> {
    return until(
      `dev prints ${String(pattern)}`,
      () => {
        const match = pattern.exec(this.output);
        if (match !== null) return match[1] ?? match[0];
        throw new Error(this.output);
      },
      60_000,
    );
  }

  get state(): DevState {
    return present(readDevState(join(directory, '.orion/dev')), 'dev.json is there');
  }
}

interface Run {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Any other command in the same folder: it finds the cluster by itself. */
async function orion(...args: string[]): Promise<Run> {
  const child = spawn(process.execPath, [mainFile, ...args], { cwd: directory });
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const [code] = (await once(child, 'close')) as [number];
  return { code, stdout, stderr };
}

/** Pids of the replicas, in the order of their indexes. */
async function servicePids(): Promise<number[]> {
  const { stdout, stderr } = await orion('get', 'assignments', '-o', 'json');
  if (stdout === '') throw new Error(stderr);
  return (JSON.parse(stdout) as { items: Assignment[] }).items
    .sort((a, b) => a.spec.index - b.spec.index)
    .map((one) => one.status.pid ?? 0);
}

test('dev runs a service, prints how to break it, outlives its leader, and takes everything along at the end', async () => {
  const dev = new Dev(['--apply', 'orion.yaml']);
  const url = await dev.printed(/curl (http:\S+)\n/);
  // A replica counts as running once its process lives, which may be before it listens.
  await until('the service answers', async () => (await fetch(url)).status === 200);
  expect(dev.output).toContain('service/echo created');

  const leaderPid = Number(await dev.printed(/kill -9 (\d+)\n/));
  const leader = present(
    dev.state.peers.find((peer) => peer.pid === leaderPid),
    'dev.json names it',
  );
  process.kill(leaderPid, 'SIGKILL');
  const restart = await dev.printed(/ended: SIGKILL\. Start it again:\n {2}(.+)\n/);
  expect(dev.state.peers.find((peer) => peer.id === leader.id)).toEqual({ ...leader, running: false });
  const scaled = await until('the others take writes', async () => {
    const run = await orion('scale', 'echo', '3');
    if (run.code === 0) return run;
    throw new Error(run.stderr);
  });
  expect(scaled.stdout).toBe('service/echo scaled to 3\n');
  expect((await fetch(url)).status).toBe(200);

  const byHand = spawn('sh', ['-c', `exec ${restart}`], { cwd: directory, stdio: 'ignore' });
  await until('the peer started by hand leads or follows', async () => {
    const view = await orion('cluster', 'status', '--peers', leader.api, '-o', 'json');
    return (JSON.parse(view.stdout) as { leader: string | null }).leader !== null;
  });

  const pids = dev.state.peers.map((peer) => peer.pid).concat(dev.state.agents.map((agent) => agent.pid));
  dev.process.kill('SIGINT');
  expect(await dev.exit).toEqual([0, null]);
  expect(pids.filter(isAlive)).toEqual([]);
  expect(pidsWritingBelow(join(directory, '.orion/dev/node-1'))).toEqual([]);
  expect(isAlive(byHand.pid ?? 0)).toBe(true);
  byHand.kill('SIGTERM');
  await once(byHand, 'exit');
});

/** Runs a script as the user `nobody`. */
const asNobody = (script: string): ChildProcessWithoutNullStreams =>
  spawn(process.execPath, ['-e', script], { uid: 65_534, gid: 65_534, cwd: '/' });

test.runIf(process.getuid?.() === 0)(
  'another user can neither call dev, nor pose as its peer (needs root)',
  async () => {
    const dev = new Dev(['--peer-count', '1']);
    await dev.printed(/Stop it all/);
    const { api, raft, pid } = present(dev.state.peers[0], 'it has a peer');
    const [port, raftPort] = [api, `tcp://${raft}`].map((url) => new URL(url).port);
    const responseAt = (at: string | undefined, request: string): Promise<string> =>
      text(
        asNobody(
          `const socket = net.connect(${at}, '127.0.0.1').on('error', () => {});
        socket.write(${JSON.stringify(request)});
        socket.pipe(process.stdout);`,
        ).stdout,
      );
    const request = `GET /api/services HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\nconnection: close\r\n\r\n`;
    expect(await responseAt(port, request)).toMatch(/^HTTP\/1.1 403 .*only the user who started it/s);
    expect(await responseAt(raftPort, 'x'), 'a peer greets every other caller').toBe('');
    expect((await orion('get', 'services')).code).toBe(0);

    process.kill(pid, 'SIGKILL');
    await dev.printed(/ended: SIGKILL/);
    const impostor = asNobody(
      `net.createServer((socket) => {
      const end = (what) => (console.log(what), process.exit());
      socket.on('data', () => end('data')).on('error', () => {}).on('close', () => end('nothing'));
    }).listen(${port}, '127.0.0.1');`,
    );
    onTestFinished(() => void impostor.kill());
    expect(await text(impostor.stdout), 'the agent sends it').toBe('nothing\n');
  },
);

test('the example of a cluster.toml gives a secure cluster', async () => {
  const ports = await freePorts(6);
  const example = readFileSync(join(import.meta.dirname, '../../cluster.example.toml'), 'utf8');
  const config = example.replaceAll(/10\.0\.0\.\d:\d+/g, () => `127.0.0.1:${ports.pop()}`);
  writeFileSync(join(directory, 'cluster.toml'), config);
  const urls = config.match(/https:\/\/127[^"]+/g) ?? [];
  const start = (args: string): ChildProcessWithoutNullStreams => {
    const env = { ...process.env, XDG_CONFIG_HOME: directory, ORION_NAMES: 'off' };
    const child = spawn(process.execPath, [mainFile, ...args.split(' ')], { cwd: directory, env });
    onTestFinished(() => void child.kill('SIGKILL'));
    child.stderr.resume();
    return child;
  };
  const init = start('cluster init --config cluster.toml --data-dir keys');
  const exit = once(init, 'exit');
  expect(String(await once(init.stdout, 'data'))).toContain('recovery key');
  for (const id of ['pi-1', 'pi-2', 'pi-3'])
    start(`peer start --config cluster.toml --id ${id} --data-dir keys/${id}/peer`);
  start(`agent start --peers ${urls.join(',')} --node-id pi-3 --data-dir keys/pi-3/agent`);
  expect(await exit).toEqual([0, null]);
  await until(
    'the node is ready',
    async () => /pi-3 +ready/i.test(await text(start('get nodes').stdout)),
    60_000,
  );
  for (const url of urls)
    expect((await fetch(`${url.replace('https', 'http')}/api/services`)).ok).toBe(false);
});

test('a service that crashes is told at once, with what it wrote, the others run, and edits are deployed', async () => {
  const manifest = join(directory, 'orion.yaml');
  writeFileSync(manifest, readFileSync(manifest, 'utf8').replace('runtime: node', 'source: .'));
  const bad = '    - { name: bad, runtime: command, command: [sh, -c, "echo no database; exit 3"] }\n';
  writeFileSync(join(directory, 'bad.yaml'), readFileSync(join(directory, 'orion.yaml'), 'utf8') + bad);
  const dev = new Dev(['--peer-count', '1', '--apply', 'bad.yaml', '--watch']);
  await dev.printed(/Stop it all/);
  const summary = dev.output.indexOf('PROCESS');
  expect(dev.output.slice(0, summary)).toMatch(
    /service\/bad: replica 0 .*node-1: CRASH_LOOP: .*code 3.*\n {4}no database\n/,
  );
  expect(dev.output).toContain('more: orion logs bad; orion why bad');
  expect(dev.output.slice(summary)).toMatch(/^echo\/1 +node-1 +running/m);
  await dev.printed(/watching for changes/);
  writeFileSync(join(directory, 'main.mjs'), echoScript('edited'));
  writeFileSync(join(directory, 'bad.yaml'), readFileSync(manifest));
  await dev.printed(/everything runs as asked/);
  expect(dev.output).toMatch(/^changed: bad.yaml, main.mjs$/m);
  const { stdout } = await orion('get', 'assignments', '-o', 'json');
  const { items } = JSON.parse(stdout) as { items: Assignment[] };
  const echo = items.find(({ spec }) => spec.service === 'echo' && spec.desired === 'running');
  const answer = await fetch(`http://127.0.0.1:${echo?.status.ports['http']}`);
  expect(await answer.json()).toMatchObject({ marker: 'edited' });
  dev.process.kill('SIGINT');
  expect(await dev.exit).toEqual([0, null]);
});

test('a dev that was killed takes its peers along, leaves services running, and finds them and its data again', async () => {
  const first = new Dev(['--peer-count', '1', '--apply', 'orion.yaml']);
  await first.printed(/Stop it all/);
  const { peers, agents } = first.state;
  const before = await servicePids();
  first.process.kill('SIGKILL');
  await until('its children have ended', () => ![...peers, ...agents].some(({ pid }) => isAlive(pid)));
  expect(before.filter(isAlive)).toEqual(before);

  const second = new Dev([]);
  await second.printed(/Stop it all/);
  expect(second.state.peers.map((peer) => peer.api)).toEqual(peers.map((peer) => peer.api));
  expect(await servicePids()).toEqual(before);
  expect(before.filter(isAlive)).toEqual(before);

  const third = new Dev([]);
  expect(await third.exit).toEqual([5, null]);
  expect(third.output).toContain('orion dev runs in .orion/dev already');
});

test('a dev whose peers and agents were all killed goes on, and ends in order', async () => {
  const dev = new Dev(['--peer-count', '1']);
  await dev.printed(/Stop it all/);
  const { peers, agents } = dev.state;
  const lost = [...peers, ...agents];
  for (const { pid } of lost) process.kill(pid, 'SIGKILL');
  for (const { pid } of lost) await dev.printed(new RegExp(`\\(pid ${pid}\\) ended: SIGKILL`));
  expect((await orion('get', 'services')).code).toBe(3);
  dev.process.kill('SIGINT');
  expect(await dev.exit).toEqual([0, null]);
  expect(dev.output).toContain('stopped; the data stays');
});

test('the services of a killed agent end with dev, too', async () => {
  const dev = new Dev(['--peer-count', '1', '--apply', 'orion.yaml']);
  await dev.printed(/Stop it all/);
  const services = await servicePids();
  process.kill(dev.state.agents[0]?.pid ?? 0, 'SIGKILL');
  await dev.printed(/node-1 \(pid \d+\) ended/);
  expect(services.filter(isAlive)).toEqual(services);
  dev.process.kill('SIGTERM');
  expect(await dev.exit).toEqual([0, null]);
  expect(services.filter(isAlive)).toEqual([]);
});

test.skipIf(!canHost).each([
  ['leaves the hosts file alone', '-u ORION_NAMES', false],
  ['writes names to the hosts file on request', 'ORION_NAMES=on', true],
])('dev as root %s', async (_, variable, isWritten) => {
  const hostsFile = join(directory, 'hosts');
  writeFileSync(hostsFile, '127.0.0.1 localhost\n');
  const before = statSync(hostsFile).ctimeMs;
  const script = `ip link set lo up && mount --bind hosts /etc/hosts && exec env ${variable} "$@"`;
  const dev = new Dev(['--apply', 'orion.yaml'], ['unshare', '--net', '--mount', 'sh', '-c', script, 'sh']);
  await dev.printed(/curl http:/);
  if (isWritten) await until('it has the name', () => readFileSync(hostsFile, 'utf8').includes('echo.orion'));
  dev.process.kill('SIGINT');
  expect(await dev.exit).toEqual([0, null]);
  expect(statSync(hostsFile).ctimeMs !== before).toBe(isWritten);
});
