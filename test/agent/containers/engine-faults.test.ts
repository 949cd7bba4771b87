// Moments that a real container engine does not show at will: here a test plays the engine, on a socket in a temporary folder.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Lease } from '../../../agent/replicas/lease.ts';
import { AddressBook } from '../../../agent/runtimes/containers/address-book.ts';
import { AppNetworks } from '../../../agent/runtimes/containers/app-networks.ts';
import { runCommandContainer } from '../../../agent/runtimes/containers/command-container.ts';
import { writeRun } from '../../../agent/runtimes/containers/container-run.ts';
import { ContainerRuntime } from '../../../agent/runtimes/containers/container-runtime.ts';
import { runInContainer } from '../../../agent/runtimes/containers/exec.ts';
import { wasInterrupted } from '../../../agent/runtimes/containers/interruption.ts';
import { LogPositionFile } from '../../../agent/runtimes/containers/log-position.ts';
import { podmanNamesProblem } from '../../../agent/runtimes/containers/podman-names.ts';
import { bootId, identify, markOf } from '../../../agent/runtimes/process/process-table.ts';
import { present } from '../../../src/lib/assert.ts';
import { Engine, EngineGone } from '../../../src/platform/engine/engine.ts';
import {
  agentFor,
  assigned,
  gateway,
  impatient,
  leaseFileOf,
  quick,
  script,
  temporaryDirectory,
} from '../rig.ts';
import { RuntimeRig } from '../runtime-suite.ts';

// As root, the agent would change the firewall of this machine.
vi.mock('../../../agent/runtimes/containers/bridge-firewall.ts', () => ({
  closeBridges: async () => undefined,
  forgetBridge: async () => undefined,
}));

const workload = script('', { runtime: 'container', image: 'me/web:3', path: '/', restart: 'never' });

/** `answers`: by the beginning of a path. Everything else is not there. */
async function play(
  answers: Readonly<Record<string, (response: ServerResponse) => void>>,
): Promise<{ readonly server: Server; readonly socket: string }> {
  const socket = join(temporaryDirectory(), 'engine.sock');
  const server = createServer(({ url = '' }, response) => {
    const answer = Object.entries({ '/_ping': saying('OK'), ...answers }).find(([path]) =>
      url.startsWith(path),
    )?.[1];
    if (answer === undefined) response.writeHead(404).end('{"message":"it is not there"}');
    else answer(response);
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { server, socket };
}

const saying =
  (value: unknown) =>
  (response: ServerResponse): void =>
    void response.end(JSON.stringify(value));

test.for([
  { version: '4.3.1', actions: ['die', 'cleanup'], expected: false },
  { version: '4.3.1', actions: ['die', 'cleanup', 'cleanup'], expected: true },
  { version: '4.3.1', actions: ['kill', 'die', 'cleanup'], expected: true },
  { version: '5.4.0', actions: [], StoppedByUser: true, expected: true },
])(
  'a stop from outside on Podman $version: $actions',
  async ({ version, actions, StoppedByUser, expected }) => {
    const { socket } = await play({
      '/_ping': (response) => void response.setHeader('libpod-api-version', version).end('OK'),
      '/v4.0.0/libpod/containers/a/json': saying({
        State: { StartedAt: '2026-01-01T00:00:00Z', StoppedByUser },
      }),
      '/events': (response) =>
        void response.end(actions.map((Action) => JSON.stringify({ Action })).join('\n')),
    });
    expect(await wasInterrupted(new Engine(() => socket), 'a')).toBe(expected);
  },
);

test('an agent fetches the image of a service before a replica starts, and tells why it cannot', async () => {
  const { socket } = await play({
    '/containers/json': saying([]),
    '/images/create?fromImage=docker.io%2Fme%2Fweb&tag=3': saying({
      errorDetail: { message: 'manifest unknown' },
    }),
  });
  process.env['CONTAINER_HOST'] = `unix://${socket}`;
  const leader = await gateway();
  leader.desire(assigned('a', workload));
  await agentFor(leader);
  const { message } = await leader.status('a', { state: 'failed' });
  expect(message).toBe('there is no image me/web:3: check its name and its tag (manifest unknown)');
});

test.each(['localhost/web:3', 'orion.invalid/stored-image:3', 'oci-archive:/srv/web'])(
  'the engine is never asked to pull %s',
  async (image) => {
    const pull = vi.fn<(response: ServerResponse) => void>(saying({}));
    const { socket } = await play({ '/containers/json': saying([]), '/images/create': pull });
    const make = (options: RuntimeRig['options']): ContainerRuntime =>
      new ContainerRuntime(options, () => [socket]);
    const rig = new RuntimeRig(make, { ...workload, image });
    expect(await make(rig.options).obtain(rig.assigned, () => true)).toContain(image);
    expect(pull).not.toHaveBeenCalled();
  },
);

test('a replica says that it waits for its image', async () => {
  const { socket } = await play({
    '/containers/json': saying([]),
    '/images/create': (response) => response.flushHeaders(),
  });
  process.env['CONTAINER_HOST'] = `unix://${socket}`;
  const leader = await gateway();
  leader.desire(assigned('a', workload));
  await agentFor(leader, { timing: impatient });
  const { state, message } = await leader.status('a', { reason: 'WAITING' });
  expect({ state, message }).toEqual({ state: 'starting', message: 'it waits for its image' });
});

test('a start is guarded before the engine hears of it, and no longer once it has failed', async () => {
  let onAsked = (_response: ServerResponse): void => {};
  const asked = new Promise<ServerResponse>((resolve) => (onAsked = resolve));
  const { socket } = await play({
    '/info': saying({}),
    '/version': saying({}),
    '/containers/json': saying([]),
    '/images/': saying({ Id: 'i', Config: {} }),
    '/containers/create': (response) => onAsked(response),
  });
  process.env['CONTAINER_HOST'] = `unix://${socket}`;
  const leader = await gateway();
  leader.desire({ ...assigned('a', workload), onIsolation: 'stop' });
  await agentFor(leader, { timing: { ...quick, lease: { overMs: 600_000, killMs: 600_000 } } });
  const response = await asked;
  const [leaseFile = ''] = [...leader.agentIds].map(leaseFileOf);
  const file = `${leaseFile}-guard`;
  expect(existsSync(file)).toBe(true);
  response.writeHead(500).end('{"message":"no room"}');
  await leader.status('a', { state: 'failed' });
  expect(existsSync(file)).toBe(false);
});

test('a hook that is ended while its container starts is stopped once it runs', async () => {
  const ended = new AbortController();
  let starting: ServerResponse | undefined;
  let isStarted = false;
  let stop = (): void => {};
  const stopped = new Promise<void>((resolve) => (stop = resolve));
  const { socket } = await play({
    '/containers/c/start': (response) => {
      starting = response;
      ended.abort();
    },
    '/containers/c/stop': (response) => {
      response.end();
      if (isStarted) stop();
      isStarted = true;
      starting?.end();
    },
    '/containers/c/logs': (response) => void stopped.then(() => response.end()),
    '/containers/c/json': saying({ State: { Running: false, ExitCode: 137 } }),
  });
  const command = { container: 'c', logFile: '/dev/null', onStarted: () => {} };
  const answer = await runCommandContainer(new Engine(() => socket), command, ended.signal);
  expect(answer).toEqual({ hasPassed: false, words: 'was ended', output: '' });
});

test('a container that exits while Podman describes it has its exit code', async () => {
  let descriptions = 0;
  const { socket } = await play({
    '/containers/c/start': saying({}),
    '/containers/c/logs': (response) => void response.end(),
    '/containers/c/json': (response) => {
      if (++descriptions > 1) saying({ State: { Running: false, ExitCode: 0 } })(response);
      else response.writeHead(500).end('{"message":"read /proc/31988/cgroup: no such process"}');
    },
  });
  const command = { container: 'c', logFile: '/dev/null', onStarted: () => {} };
  const answer = await runCommandContainer(new Engine(() => socket), command, new AbortController().signal);
  expect(answer.hasPassed).toBe(true);
});

test('a hook whose container cannot be made leaves only the record of its image, which goes with the replica', async () => {
  const { socket } = await play({
    '/containers/json': saying([]),
    '/images/': saying({}),
    '/containers/create': (response) => void response.writeHead(400).end('{"message":"no such folder"}'),
  });
  const make = (options: RuntimeRig['options']): ContainerRuntime =>
    new ContainerRuntime(options, () => [socket]);
  const rig = new RuntimeRig(make, { ...workload, files: [{ setting: 'a', path: 'own', data: 'x' }] });
  const hook = { assigned: rig.assigned, ports: {}, argv: ['true'], variables: {}, logFile: '/dev/null' };
  const { words } = await make(rig.options).runHook(hook, new AbortController().signal);
  expect(words).toBe('could not run: no such folder');
  const left = (): string[] => readdirSync(join(rig.directory, 'replicas'));
  expect(left()).toEqual([expect.stringMatching(/\.run\.image$/)]);
  make(rig.options).remove(rig.assigned);
  expect(left()).toEqual([]);
});

test('a health check that was ended holds no connection, even if its program cannot be killed', async () => {
  const { server, socket } = await play({
    '/containers/c/exec': saying({ Id: 'e' }),
    '/exec/e/json': saying({ Running: true, ExitCode: null, Pid: 0 }),
  });
  const engine = new Engine(() => socket);
  const end = runInContainer({ engine, container: 'c', argv: ['true'] }, () => expect.fail('it was ended'));
  const [, connection] = (await once(server, 'upgrade')) as [unknown, Socket];
  connection.write('HTTP/1.1 101 UPGRADED\r\nconnection: Upgrade\r\nupgrade: tcp\r\n\r\n');
  const ended = once(connection.resume(), 'end');
  end();
  await ended;
  connection.destroy();
});

test('an upload that its user breaks off ends at the engine, too', async () => {
  const { server, socket } = await play({ '/files': () => {} });
  const data = new PassThrough();
  data.write('a part');
  const engine = new Engine(() => socket);
  await engine.kind();
  const answer = engine.perform({ method: 'PUT', path: '/files', data });
  await once(server, 'request');
  data.destroy();
  await expect(answer).rejects.toThrow(EngineGone);
});

test('a container is guarded while there is no engine', async () => {
  const rig = new RuntimeRig((options) => new ContainerRuntime(options, () => []), workload);
  const child = spawn('sleep', ['1000'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = once(child, 'exit');
  const handle = present(identify(child.pid ?? 0), 'it runs');
  const run = { format: 1, boot: bootId, container: 'c', process: handle } as const;
  writeRun(rig.options.runFileOf(rig.assigned.assignmentId), run);
  const lease = new Lease('agent', { overMs: 0, killMs: 0 }, () => {}, rig.directory);
  lease.guard.takeCharge();
  lease.enforce(
    { ...rig.assigned, onIsolation: 'stop' },
    new ContainerRuntime(rig.options, () => []).guardTarget(rig.assigned, handle),
  );
  expect(await ended).toEqual([null, 'SIGKILL']);
});

test('output that could not be written is copied as a whole to a log that was shortened since', () => {
  const [log, path] = [join(temporaryDirectory(), 'log'), join(temporaryDirectory(), 'position')];
  writeFileSync(log, 'x'.repeat(100));
  const position = { second: 5, entries: 1, total: 7 };
  writeFileSync(path, JSON.stringify({ ...position, size: 100 }));
  truncateSync(log, 50);
  expect(new LogPositionFile(path).read(log)).toEqual({ position, arrived: 0 });
});

test('requests name a version that the engine has, also after it was upgraded', async () => {
  let [oldest, newest] = [12, 41];
  const { socket } = await play({
    '/_ping': (response) => void response.writeHead(200, { 'api-version': `1.${newest}` }).end(),
    '/v1.': (response) => {
      const { url = '' } = response.req;
      if (Number(/^\/v1\.(\d+)/.exec(url)?.[1]) < oldest)
        response.writeHead(400).end('{"message":"client version 1.41 is too old"}');
      else saying({ url, MinAPIVersion: `1.${oldest}` })(response);
    },
  });
  const engine = new Engine(() => socket);
  const urls: string[] = [];
  for (const versions of [
    [12, 41],
    [44, 52],
    [50, 60],
  ] as const) {
    [oldest, newest] = versions;
    urls.push((await engine.ask<{ url: string }>({ path: '/info' })).url);
  }
  expect(urls).toEqual(['/v1.41/info', '/v1.44/info', '/v1.50/info']);
});

const emptyBook = (): AddressBook => new AddressBook(join(temporaryDirectory(), 'addresses.json'));

test('an engine without a free address range is explained', async () => {
  const message = 'could not find an available, non-overlapping IPv4 address pool among the defaults';
  const { socket } = await play({
    '/networks/create': (response) => void response.writeHead(404).end(JSON.stringify({ message })),
  });
  const networks = new AppNetworks(new Engine(() => socket), 'agent', emptyBook(), () => false);
  await expect(networks.provide([{ app: 'shop', part: '' }])).rejects.toThrow('default-address-pools');
});

test.each([
  [{ networkBackend: 'netavark' }, [], 'aardvark-dns'],
  [{ networkBackend: 'netavark' }, ['usr/libexec/podman/aardvark-dns'], undefined],
  [{ networkBackend: 'cni' }, ['usr/libexec/podman/aardvark-dns'], 'dnsname'],
  [{ networkBackend: 'netavark', networkBackendInfo: { dns: {} } }, [], 'aardvark-dns'],
  [{ networkBackend: 'netavark', networkBackendInfo: { dns: { path: '/nix/aardvark-dns' } } }, [], undefined],
])('Podman with %j and the files %j lacks %s', async (host, files, missing) => {
  const { socket } = await play({ '/v4.0.0/libpod/info': saying({ host }) });
  const root = temporaryDirectory();
  for (const file of files) mkdirSync(join(root, file), { recursive: true });
  const found = await podmanNamesProblem(new Engine(() => socket), root);
  expect(found?.hint).toEqual(missing && expect.stringContaining(missing));
});

test("the engine's warnings are in the status of a running replica", async () => {
  const warning = 'Your kernel does not support memory limit capabilities. Limitation discarded.';
  let state = {};
  const children: ChildProcess[] = [];
  onTestFinished(() => children.forEach((child) => child.kill('SIGKILL')));
  const { socket } = await play({
    '/containers/json': saying([]),
    '/images/': saying({ Id: 'i', Config: {} }),
    '/containers/create': saying({ Id: 'c', Warnings: [warning] }),
    '/containers/c/json': (response) => saying({ Id: 'c', State: state })(response),
    '/containers/c/start': (response) => {
      const mark = markOf([...leader.agentIds].join(), 'a');
      const script = `ulimit -x ${mark} && echo && exec sleep 1000`;
      const child = spawn('bash', ['-c', script], { stdio: ['ignore', 'pipe', 'ignore'] });
      children.push(child);
      state = { Running: true, Pid: child.pid };
      child.once('exit', () => (state = { Running: false, ExitCode: 143 }));
      child.stdout.once('data', () => response.end());
    },
  });
  process.env['CONTAINER_HOST'] = `unix://${socket}`;
  const leader = await gateway();
  leader.desire(assigned('a', workload));
  await agentFor(leader);
  expect((await leader.status('a', { state: 'running' })).message).toBe(`warning: ${warning}`);
});

test('a network that is busy does not keep the others', async () => {
  const deleted: string[] = [];
  const nameOf = (app: string): string => networks.nameOf({ app, part: '' });
  const { socket } = await play({
    '/containers/json': saying([]),
    '/networks?': (response) =>
      saying(['a', 'b'].map((app) => ({ Name: nameOf(app), Labels: { 'orion.app': app } })))(response),
    '/networks/': (response) => {
      deleted.push(response.req.url ?? '');
      response.writeHead(403).end('{"message":"it has active endpoints"}');
    },
  });
  const networks = new AppNetworks(new Engine(() => socket), 'agent', emptyBook(), () => false);
  await expect(networks.removeUnused()).rejects.toThrow('active endpoints');
  expect(deleted).toEqual(['a', 'b'].map((app) => `/networks/${nameOf(app)}`));
});
