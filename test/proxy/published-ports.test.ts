// Published ports with real sockets: what passes, how it ends, and what happens when a port or a replica cannot be had.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { proxyLimits } from '../../src/lib/limits.ts';
import { addressOfService } from '../../src/model/network/service-address.ts';
import { until } from '../e2e/until.ts';
import { freePort, type Machine, serviceRow, startMachine, startProgram } from './lab.ts';

const dial = (port: number, host = '127.0.0.1') => connect({ port, host, allowHalfOpen: true });

/** Publishes a program on `machine`. */
async function publish(machine: Machine, programPort: number): Promise<number> {
  const port = await freePort();
  machine.setRows({
    'service/db': serviceRow({ publish: port }, [{ node: machine.node, port: programPort }]),
  });
  await until('the port is open', () => accepts(port));
  return port;
}

async function accepts(port: number): Promise<boolean> {
  const socket = dial(port);
  try {
    await once(socket, 'connect');
    return true;
  } finally {
    socket.destroy();
  }
}

test('a client ends its half of a connection, and still gets the whole answer', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => {
    const question: Buffer[] = [];
    socket.on('data', (data: Buffer) => question.push(data));
    socket.on('end', () => socket.end(Buffer.concat([...question, ...question])));
  });
  const client = dial(await publish(machine, program.port));
  const question = Buffer.alloc(3_000_000, 'orion');
  client.end(question);
  expect((await buffer(client)).equals(Buffer.concat([question, question]))).toBe(true);
});

test('a reset of either side reaches the other as a reset', async () => {
  const machine = await startMachine('pi-1');
  const errors: unknown[] = [];
  const program = await startProgram((socket) => {
    socket.on('error', (error) => errors.push(error));
    socket.on('data', (data) => (String(data) === 'reset' ? socket.resetAndDestroy() : socket.write(data)));
  });
  const port = await publish(machine, program.port);
  const reset = dial(port);
  reset.write('reset');
  await expect(once(reset, 'close')).rejects.toMatchObject({ code: 'ECONNRESET' });
  const resetting = dial(port);
  resetting.write('hello');
  await once(resetting, 'data');
  resetting.resetAndDestroy();
  await until('the program sees the reset', () => errors.length > 0);
  expect(errors).toMatchObject([{ code: 'ECONNRESET' }]);
});

test('a service is reached at its own address, too, also by programs that wait for the server to speak first', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => socket.end('welcome'), '::1');
  const row = serviceRow({ name: 'http', port: 8_123 }, [{ node: 'pi-1', port: program.port }]);
  machine.setRows({ 'service/mail': row });
  const answer = await until('it answers', () => text(dial(8_123, addressOfService('mail'))));
  expect(answer).toBe('welcome');
});

test('a client that begins late speaks HTTP with every replica, one after the other', async () => {
  const machine = await startMachine('pi-1');
  const programs = await Promise.all(
    ['a', 'b'].map((name) =>
      startProgram((socket) => {
        socket.on('end', () => socket.end());
        socket.on('data', () => socket.write(`HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n${name}`));
      }),
    ),
  );
  const port = await freePort();
  const replicas = programs.map((program) => ({ node: 'pi-1', port: program.port }));
  machine.setRows({ 'service/web': serviceRow({ name: 'http', publish: port }, replicas) });
  await until('the port is open', () => accepts(port));
  const client = dial(port);
  await sleep(3 * proxyLimits.firstBytesMs); // in other protocols, the program would speak first
  const answers = new Set<string>();
  await until('each replica has answered', async () => {
    client.write('GET / HTTP/1.1\r\nhost: web\r\n\r\n');
    const [answer] = (await once(client, 'data')) as [Buffer];
    answers.add(String(answer).slice(-1));
    return answers.has('a') && answers.has('b');
  });
});

test('a port in use is a problem, and is opened once it is free', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => socket.end('here'));
  const other = createServer().listen(0, '127.0.0.1');
  await once(other, 'listening');
  const { port } = other.address() as { port: number };
  machine.setRows({ 'service/db': serviceRow({ publish: port }, [{ node: 'pi-1', port: program.port }]) });
  const told = (): string => machine.listening.problems.join('\n');
  const problem = `service db cannot listen on TCP port ${port} on this machine: process ${process.pid} (`;
  await until('it is told', () => told().includes(problem));
  expect(told()).toContain('listens there. Stop that program, or choose another port.');
  other.close();
  expect(await until('the program answers', () => text(dial(port)))).toBe('here');
  await until('the problem is gone', () => !told().includes(problem));
});

test('a port with an address is open only there, and another address can lead to another service', async () => {
  const machine = await startMachine('pi-1');
  const port = await freePort();
  const rowAt = async (address: string) => {
    const program = await startProgram((socket) => socket.end(address));
    return serviceRow({ port, only: { address, port } }, [{ node: 'pi-1', port: program.port }]);
  };
  machine.setRows({ 'service/db': await rowAt('127.0.0.1'), 'service/web': await rowAt('127.0.0.2') });
  for (const address of ['127.0.0.1', '127.0.0.2']) {
    expect(await until('the program answers', () => text(dial(port, address)))).toBe(address);
  }
  await expect(text(dial(port, '127.0.0.3'))).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('a proxy that other machines may not reach narrows a wildcard address to loopback', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => socket.end('here'));
  const port = await freePort();
  const only = { address: '0.0.0.0', port };
  machine.setRows({ 'service/db': serviceRow({ port, only }, [{ node: 'pi-1', port: program.port }]) });
  expect(await until('the program answers', () => text(dial(port)))).toBe('here');
  await expect(text(dial(port, '127.0.0.2'))).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('a port that is not published any more accepts nothing, and its connections go on', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => socket.pipe(socket));
  const port = await publish(machine, program.port);
  const client = dial(port);
  client.write('one');
  await once(client, 'data');
  machine.setRows({});
  await until('nobody listens', () =>
    accepts(port).then(
      () => false,
      () => true,
    ),
  );
  client.end('two');
  expect(await text(client)).toBe('two');
});

test('another replica takes the connections of one that refuses them', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => socket.end('alive'));
  const port = await freePort();
  const replicas = [await freePort(), program.port, await freePort()].map((one) => ({
    node: 'pi-1',
    port: one,
  }));
  machine.setRows({ 'service/db': serviceRow({ publish: port }, replicas) });
  await until('the port is open', () => accepts(port));
  const answers = await Promise.all(Array.from({ length: 20 }, () => text(dial(port))));
  expect(new Set(answers)).toEqual(new Set(['alive']));
});

test('a replica that resets a silent connection resets that of the client', async () => {
  const machine = await startMachine('pi-1');
  const program = await startProgram((socket) => void setTimeout(() => socket.resetAndDestroy(), 200));
  const port = await freePort();
  const row = serviceRow({ name: 'http', publish: port }, [{ node: 'pi-1', port: program.port }]);
  machine.setRows({ 'service/web': row });
  await until('the port is open', () => accepts(port));
  await expect(once(dial(port), 'close')).rejects.toMatchObject({ code: 'ECONNRESET' });
});
