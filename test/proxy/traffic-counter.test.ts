// What a proxy tells of its work: each request and byte once.

import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { TrafficCounter } from '../../src/proxy/traffic-counter.ts';
import { until } from '../e2e/until.ts';
import { startProgram } from './lab.ts';

const answered = {
  service: 'web',
  method: 'GET',
  host: 'web',
  url: '/',
  protocol: 'HTTP/1.1',
  client: '127.0.0.1',
  atMs: 0,
  bytesIn: 10,
  bytesOut: 100,
};

test('answers are counted by status and latency, and told once', () => {
  let nowMs = 0;
  const traffic = new TrafficCounter(() => nowMs);
  for (const [status, durationMs] of [
    [200, 5],
    [204, 6],
    [503, 20_000],
    [0, 1],
  ] as const) {
    traffic.answered({ ...answered, status, durationMs });
  }
  traffic.answered({ ...answered, service: undefined, status: 404, durationMs: 1 });
  nowMs = 5_000;
  expect(traffic.take()).toEqual({
    seconds: 5,
    services: {
      web: {
        answers: [0, 2, 0, 0, 1],
        latencies: [1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1],
        latencyMs: 20_011,
        connections: 0,
        bytesIn: 40,
        bytesOut: 400,
      },
    },
  });
  expect(traffic.take()).toEqual({ seconds: 0, services: {} });
});

test('the bytes of a connection count while it is open', async () => {
  const traffic = new TrafficCounter(() => 0);
  const { port } = await startProgram((socket) => {
    traffic.passed('db', socket);
    socket.pipe(socket);
  });
  const client = connect(port, '127.0.0.1');
  const pass = async (text: string): Promise<void> => {
    client.write(text);
    await once(client, 'data');
  };
  await pass('hello');
  expect(traffic.take().services['db']).toMatchObject({ connections: 1, bytesIn: 5, bytesOut: 5 });
  await pass('!');
  client.end();
  await until('it is closed', () => traffic.take().services['db']?.connections === 0);
  expect(traffic.take().services).toEqual({});
});

test('a client that leaves without its answer takes nothing off the count', async () => {
  const traffic = new TrafficCounter(() => 0);
  const { port } = await startProgram((socket) => {
    traffic.passed('db', socket);
    for (let sent = 0; sent < 20_000; sent += 1) socket.write(Buffer.alloc(1_000));
  });
  const client = connect(port, '127.0.0.1').pause();
  await until('bytes wait', () => (traffic.take().services['db']?.bytesOut ?? 0) > 0);
  client.resetAndDestroy();
  const last = await until('it is closed', () => {
    const { db } = traffic.take().services;
    return db?.connections === 0 && db;
  });
  expect(last.bytesOut).toBe(0);
});
