// A proxy in front of a service that scales to zero: what it holds, and what it reports.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Demand } from '../../src/protocol/agent/traffic.ts';
import { DemandTracker } from '../../src/proxy/demand.ts';
import { httpLimits } from '../../src/proxy/http/limits.ts';
import { WaitingRoom } from '../../src/proxy/http/waiting-room.ts';
import { NetworkTable } from '../../src/proxy/table.ts';
import { until } from '../e2e/until.ts';
import { freePort, serviceRow, startMachine, startProgram } from './lab.ts';

/** The service `db` sleeps, and its replica at `port` has not been stopped yet. */
async function sleeping(protocol: 'tcp' | 'udp', port: number) {
  const machine = await startMachine('pi-1');
  const publish = await freePort();
  const row = serviceRow({ protocol, publish }, [{ node: machine.node, port }]);
  const set = (onDemand: 'asleep' | 'awake'): void => machine.setRows({ 'service/db': { ...row, onDemand } });
  const reports = (demand: Demand): Promise<boolean> =>
    until('the proxy reports', () => {
      expect(machine.heard.findLast((one) => one.type === 'demand')?.demand).toEqual(demand);
      return true;
    });
  set('asleep');
  await reports({ used: {}, drained: ['db'] });
  return { publish, set, reports };
}

test('a connection waits until its service is awake, and the service is drained only after its end', async () => {
  let accepted = 0;
  const program = await startProgram((socket) => {
    accepted += 1;
    socket.pipe(socket);
  });
  const { publish, set, reports } = await sleeping('tcp', program.port);
  const client = connect(publish, '127.0.0.1');
  client.write('hello');
  await reports({ used: { db: 1 }, drained: [] });
  expect(accepted).toBe(0);
  set('awake');
  expect(String(await once(client, 'data'))).toBe('hello');
  set('asleep');
  client.end();
  await reports({ used: {}, drained: ['db'] });
});

test('a datagram waits until its service is awake', async () => {
  const [program, client] = [createSocket('udp4'), createSocket('udp4')];
  onTestFinished(() => [program, client].forEach((socket) => socket.close()));
  await once(program.bind(0, '127.0.0.1'), 'listening');
  const { publish, set, reports } = await sleeping('udp', program.address().port);
  client.send('hello', publish, '127.0.0.1');
  await reports({ used: { db: 1 }, drained: [] });
  set('awake');
  expect(String((await once(program, 'message'))[0])).toBe('hello');
});

test('held requests are bounded in number and time, and count as use until they end', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const table = new NetworkTable();
  const rows = { 'service/db': { ...serviceRow({}, []), onDemand: 'asleep' as const } };
  table.update('pi-1', { version: { epoch: 1, term: 1, version: 1 }, complete: true, rows });
  const demand = new DemandTracker(table, () => undefined);
  const room = new WaitingRoom(demand);
  let refused = 0;
  const giveUp = (): void => void (refused += 1);
  const sinceMs = performance.now() - httpLimits.wakeWaitMs + httpLimits.replicaWaitMs * 2;
  const pass = (): Demand => {
    vi.advanceTimersByTime(httpLimits.replicaWaitMs);
    demand.sweep();
    demand.sweep();
    return demand.current;
  };
  for (let i = 0; i <= httpLimits.waitingMax; i += 1)
    room.wait({ service: 'db', sinceMs, poll: () => false, giveUp });
  expect(pass()).toEqual({ used: { db: httpLimits.waitingMax }, drained: [] });
  expect(refused).toBe(1);
  expect(pass()).toEqual({ used: {}, drained: ['db'] });
  expect(refused).toBe(httpLimits.waitingMax + 1);
});
