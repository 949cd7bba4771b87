// Replicas on other machines, which listen on loopback alone: their proxies pass connections and datagrams on.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { Dialler } from '../../src/proxy/dialler.ts';
import { flowOf } from '../../src/proxy/flow.ts';
import { LocalNodes } from '../../src/proxy/local-nodes.ts';
import { chooseRelayPort } from '../../src/proxy/relay-port.ts';
import { RelaySecurity } from '../../src/proxy/relay-security.ts';
import { Relay } from '../../src/proxy/relay.ts';
import { NetworkTable } from '../../src/proxy/table.ts';
import { until } from '../e2e/until.ts';
import { keyOf, testCluster } from '../security/test-cluster.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { freePort, type Machine, serviceRow, startMachine, startProgram } from './lab.ts';

const home = await testCluster();

async function equipped(node: string, cluster = home): Promise<Machine> {
  const directory = await tempDirectory();
  await cluster.equip(directory, { role: 'agent', name: node });
  return startMachine(node, { directory });
}

/** Publishes a program of `to` on `from`. */
async function publish(
  [from, to]: readonly [Machine, Machine],
  programPort: number,
  protocol: 'tcp' | 'udp' = 'tcp',
): Promise<number> {
  const publishedPort = await freePort();
  const row = serviceRow({ publish: publishedPort, protocol }, [{ node: to.node, port: programPort }]);
  const [{ id }] = row.replicas as [(typeof row.replicas)[0]];
  const ports = { tcp: programPort };
  to.tell({
    type: 'replicas',
    replicas: [{ id, service: 'db', index: 0, revision: 1, isReady: true, ports }],
  });
  from.setRows({
    'service/db': row,
    [`node/${to.node}`]: { address: '127.0.0.1', port: to.listening.port ?? 0 },
  });
  return publishedPort;
}

const ask = (port: number): Promise<string> =>
  text(connect({ port, host: '127.0.0.1' }).on('error', () => undefined));

describe.each(['open', 'locked'])('in an %s cluster', (mode) => {
  const start = mode === 'open' ? startMachine : equipped;

  test('a connection reaches a replica of another machine, and both halves end by themselves', async () => {
    const machines = [await start('pi-1'), await start('pi-2')] as const;
    const program = await startProgram((socket) => {
      const heard: Buffer[] = [];
      socket.write('speaks first, ');
      socket.on('data', (data: Buffer) => heard.push(data));
      socket.on('end', () => socket.end(`heard ${Buffer.concat(heard).length}`));
    });
    const port = await publish(machines, program.port);
    const answer = await until('it answers', async () => {
      const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
      client.end(Buffer.alloc(2_000_000));
      return text(client);
    });
    expect(answer).toBe('speaks first, heard 2000000');
  });

  test('under strict isolation, only a proxy with the key reaches a closed service', async () => {
    const [from, to] = [await start('pi-1'), await start('pi-2')];
    const program = await startProgram((socket) => socket.end('secret'));
    const port = await freePort();
    const row = serviceRow({ publish: port }, [{ node: to.node, port: program.port }]);
    to.tell({
      type: 'replicas',
      replicas: row.replicas.map((one) => Object.assign({ service: 'db', isReady: true }, one)),
    });
    const rows = { 'service/db': row, 'node/pi-2': { address: '127.0.0.1', port: to.listening.port ?? 0 } };
    const strict = (relayKey: string, closed = ['db']) => ({
      'segments/all': { closed, segments: [], relayKey },
    });
    const responseWith = async (ofClient: object, ofRelay: object): Promise<string> => {
      from.setRows({ ...rows, ...ofClient });
      to.setRows({ ...ofRelay });
      await Promise.all([from.settle(), to.settle()]);
      return ask(port).catch(() => 'refused');
    };
    expect(await responseWith(strict('key'), strict('key'))).toBe('secret');
    expect(await responseWith({}, strict('key', ['other']))).toBe('secret');
    expect(await responseWith(mode === 'open' ? {} : strict('old'), strict('key'))).toBe('refused');
  });

  test('a reset of a replica reaches the client of another machine', async () => {
    const machines = [await start('pi-1'), await start('pi-2')] as const;
    const program = await startProgram((socket) => void socket.once('data', () => socket.resetAndDestroy()));
    const port = await publish(machines, program.port);
    const code = await until('it is reset', async () => {
      const client = connect({ port, host: '127.0.0.1' });
      await once(client, 'connect');
      client.write('?');
      return once(client, 'close').then(
        () => 'closed',
        (error: NodeJS.ErrnoException) => error.code,
      );
    });
    expect(code).toBe('ECONNRESET');
  });

  test('datagrams reach a replica of another machine, and answers come back', async () => {
    const machines = [await start('pi-1'), await start('pi-2')] as const;
    const program = createSocket('udp4').bind(0, '127.0.0.1');
    await once(program, 'listening');
    program.on('message', (datagram, from) => program.send(`${String(datagram)}!`, from.port, from.address));
    const client = createSocket('udp4');
    onTestFinished(() => {
      program.close();
      client.close();
    });
    const port = await publish(machines, program.address().port, 'udp');
    const answers: string[] = [];
    client.on('message', (datagram) => answers.push(String(datagram)));
    await until('an answer comes', () => {
      client.send('hello', port, '127.0.0.1');
      return answers.includes('hello!');
    });
  });
});

test('machines of another cluster, and programs without a certificate, reach nothing', async () => {
  const [inside, outside] = [await equipped('pi-2'), await equipped('pi-1', await testCluster())];
  let connections = 0;
  const program = await startProgram((socket) => {
    connections += 1;
    socket.end('secret');
  });
  const port = await publish([outside, inside], program.port);
  const refused = await until('the port is open', () =>
    ask(port).then(
      () => 'answered',
      (error: NodeJS.ErrnoException) => error.code === 'ECONNRESET' && 'reset',
    ),
  );
  expect(refused).toBe('reset');
  const preamble = '{"replica":"replica-0","port":"tcp"}\n';
  const plain = connect({ port: inside.listening.port ?? 0, host: '127.0.0.1' });
  plain.write(preamble);
  const anonymous = connectSecurely({ port: inside.listening.port ?? 0, rejectUnauthorized: false });
  anonymous.write(preamble);
  expect(await Promise.all([plain, anonymous].map((socket) => text(socket).catch(() => '')))).toEqual([
    '',
    '',
  ]);
  expect(connections).toBe(0);
});

test('only replicas that the agent has called ready are reached', async () => {
  const machines = [await startMachine('pi-1'), await startMachine('pi-2')] as const;
  const program = await startProgram((socket) => socket.end('ready'));
  const port = await publish(machines, program.port);
  expect(await until('it answers', () => ask(port))).toBe('ready');
  const [, to] = machines;
  const told = { id: 'replica-0', service: 'db', index: 0, revision: 1, ports: { tcp: program.port } };
  // It leaves: connections that are on their way still reach it.
  to.tell({ type: 'replicas', replicas: [{ ...told, isReady: false }] });
  expect(await ask(port)).toBe('ready');
  to.tell({ type: 'replicas', replicas: [{ ...told, id: 'other', isReady: false }] });
  await until('it is refused', () =>
    ask(port).then(
      () => false,
      () => true,
    ),
  );
});

test('while a cluster is being locked, machines with and without credentials reach each other', async () => {
  const program = await startProgram((socket) => socket.end('here'));
  const machineOf = async (name: string) => {
    const directory = await tempDirectory();
    const security = new RelaySecurity();
    security.poll([directory]);
    const lock = async (): Promise<void> => {
      await home.equip(directory, { role: 'agent', name });
      security.poll([directory]);
    };
    return { security, lock };
  };
  const [from, to] = [await machineOf('pi-1'), await machineOf('pi-2')];
  const ports = { tcp: program.port };
  const local = new LocalNodes();
  local.setReplicas('pi-2', [{ id: 'one', service: 'db', index: 0, revision: 1, isReady: true, ports }]);
  const parts = { local, security: to.security, table: new NetworkTable() };
  const relay = new Relay({ serveSlots: () => {}, ...parts, dialler: new Dialler(parts) });
  const flow = flowOf('opaque', 'db', {});
  const { port } = await startProgram((socket) => relay.take(socket));
  const table = new NetworkTable();
  const version = { epoch: 1, term: 1, version: 1 };
  table.update('pi-1', { version, complete: true, rows: { 'node/pi-2': { address: '127.0.0.1', port } } });
  const dialler = new Dialler({ table, local: new LocalNodes(), security: from.security });
  const replica = { id: 'one', service: 'db', index: 0, revision: 1, node: 'pi-2', ports };
  const answer = async (): Promise<string> => text(await dialler.open(replica, 'tcp', { flow }));
  expect(await answer()).toBe('here');
  await from.lock();
  expect(await answer()).toBe('here');
  await to.lock();
  expect(await answer()).toBe('here');
  const late = new Dialler({ table, local: new LocalNodes(), security: new RelaySecurity() });
  expect(await text(await late.open(replica, 'tcp', { flow }))).toBe('here');
});

test('a relay serves the proxies of current members, also those with the key of their agent, until they are removed', async () => {
  const agentOf = (name: string): Promise<Credentials> => home.credentialsOf({ role: 'agent', name });
  const [caller, callee] = [await agentOf('pi-1'), await agentOf('pi-2')];
  const program = await startProgram((socket) => socket.on('error', () => {}).write('here'));
  const ports = { tcp: program.port };
  const version = { epoch: 1, term: 1, version: 1 };
  const partsOf = (credentials: Credentials) => {
    const security = new RelaySecurity();
    security.poll([credentials]);
    return { security, table: new NetworkTable(), local: new LocalNodes() };
  };
  const to = partsOf(await home.proxyOf('pi-2', callee));
  to.local.setReplicas('pi-2', [{ id: 'one', service: 'db', index: 0, revision: 1, isReady: true, ports }]);
  const members = { 'members/all': {}, 'member/pi-1': { key: keyOf(caller) } };
  to.table.update('pi-2', { version, complete: true, rows: members });
  const relay = new Relay({ serveSlots: () => {}, ...to, dialler: new Dialler(to) });
  const { port } = await startProgram((socket) => relay.take(socket));
  const open = (credentials: Credentials) => {
    const from = partsOf(credentials);
    from.table.update('pi-1', {
      version,
      complete: true,
      rows: { 'node/pi-2': { address: '127.0.0.1', port } },
    });
    const replica = { id: 'one', service: 'db', index: 0, revision: 1, node: 'pi-2', ports };
    return new Dialler(from).open(replica, 'tcp', { flow: flowOf('opaque', 'db', {}) });
  };
  const proxy = await home.proxyOf('pi-1', caller);
  const streams = [await open(proxy), await open(caller)];
  await expect(open(await home.proxyOf('pi-1', await agentOf('pi-1')))).rejects.toBeInstanceOf(Error);
  const ends = streams.map((stream) => text(stream).catch(() => ''));
  to.table.update('pi-2', { version, complete: false, rows: { 'member/pi-1': null } });
  await Promise.all(ends);
  await expect(open(proxy)).rejects.toBeInstanceOf(Error);
});

test('a proxy has a port for others also when the disk takes no file', async () => {
  expect(await chooseRelayPort(join(await tempDirectory(), 'missing'), () => false)).toBeGreaterThan(0);
});

test('the port for other proxies gives way to a range that a service publishes', async () => {
  const machine = await startMachine('pi-1');
  const port = await until('it has a port', () => machine.listening.port);
  machine.setRows({ 'service/db': serviceRow({ publish: port - 1, count: 3 }, []) });
  await expect.poll(() => machine.listening.port).toBeGreaterThan(port + 1);
});
