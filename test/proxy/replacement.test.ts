// A proxy of another build takes over from the one that runs, as after an upgrade of the agent.

import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { version } from '../../src/model/version.ts';
import type * as build from '../../src/platform/build.ts';
import { readLines } from '../../src/platform/net/lines.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import { type FromProxy, linkVersionOf, type ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { until } from '../e2e/until.ts';
import { builtFile } from '../lib/built.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { freePort, serviceRow, startProgram } from './lab.ts';

const program = builtFile('src/proxy/main.ts');
const { buildOf } = (await import(builtFile('src/platform/build.ts'))) as typeof build;

test('connections are accepted all the time, open ones stay, and waiting ones are served', async () => {
  const directory = await tempDirectory();
  const path = join(directory, 'proxy');
  const old = spawn(process.execPath, [program, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  let logged = '';
  old.stdout.on('data', (chunk) => (logged += String(chunk)));
  const hasEnded = once(old, 'exit');
  const ports = { http: await freePort(), https: await freePort(), dns: await freePort() };
  const heard: FromProxy[] = [];
  const namesAt = (): string | undefined => heard.findLast((message) => message.type === 'listening')?.dns;
  const attach = async (build: string): Promise<Socket> => {
    const at = await until('a proxy listens', () => soleSocketOf(path));
    const agent = connect(at);
    heard.length = 0;
    readLines(agent, 1 << 20, (line) => heard.push(JSON.parse(line) as FromProxy));
    onTestFinished(() => void agent.destroy());
    const message: ToProxy = {
      type: 'attach',
      node: 'pi-1',
      clusterId: 'home',
      directory,
      isExposed: false,
      ports,
      version: linkVersionOf(build),
      program,
    };
    agent.write(`${JSON.stringify(message)}\n`);
    return agent;
  };
  const replica = await startProgram((socket) => socket.pipe(socket));
  const datagrams = createSocket('udp4').bind(0, '127.0.0.1');
  await once(datagrams, 'listening');
  datagrams.on('message', (datagram, from) => datagrams.send(datagram, from.port, from.address));
  const [tcp, udp, lazy] = [await freePort(), await freePort(), await freePort()];
  const own = await attach(buildOf(version));
  const rows = {
    'service/db': serviceRow({ publish: tcp }, [{ node: 'pi-1', port: replica.port }]),
    'service/names': serviceRow({ publish: udp, protocol: 'udp' }, [
      { node: 'pi-1', port: datagrams.address().port },
    ]),
  };
  const tellRows = (agent: Socket, number: number, onDemand: 'asleep' | 'awake'): void => {
    const row = { ...serviceRow({ publish: lazy }, [{ node: 'pi-1', port: replica.port }]), onDemand };
    const message: ToProxy = {
      type: 'rows',
      version: { epoch: 1, term: 1, version: number },
      complete: true,
      rows: { ...rows, 'service/lazy': row },
    };
    agent.write(`${JSON.stringify(message)}\n`);
  };
  tellRows(own, 1, 'asleep');
  const ask = async (port = tcp): Promise<string> => {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    socket.end('hello');
    return text(socket);
  };
  await until('the port is open', ask);
  const open = connect({ port: tcp, host: '127.0.0.1', allowHalfOpen: true });
  open.write('before');
  await once(open, 'data');

  const names = await until('the name server listens', namesAt);
  const waiting = ask(lazy);
  await until('it waits', () => heard.some((one) => one.type === 'demand' && 'lazy' in one.demand.used));
  own.destroy();
  const firstSocket = soleSocketOf(path);
  const successor = await attach('another build');
  const hasHandedOver = once(successor, 'close');
  await until('the other build is warm', () => logged.includes('another build'));
  tellRows(successor, 2, 'awake');
  expect(await waiting).toBe('hello');
  await hasHandedOver;
  let asked = 0;
  do {
    expect(await ask()).toBe('hello');
    asked += 1;
  } while (asked < 50);
  expect(soleSocketOf(path)).not.toBe(firstSocket);

  const client = createSocket('udp4');
  onTestFinished(() => void client.close());
  const answered = once(client, 'message');
  client.send('datagram', udp, '127.0.0.1');
  expect(String((await answered)[0])).toBe('datagram');

  expect(old.exitCode).toBeNull();
  open.end('after');
  expect(await text(open)).toBe('after');
  expect(await hasEnded).toEqual([0, null]);

  const last = await attach('another build');
  expect(await until('the name server listens', namesAt)).toBe(names);
  last.write('{"type":"detach"}\n');
  await until('the new one has ended', () => soleSocketOf(path) === undefined);
  datagrams.close();
});
