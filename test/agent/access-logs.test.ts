// Access logs: what the proxy writes about its answers, on the way to a reader.

import { statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { accessLogOf } from '../../src/protocol/agent/access-logs.ts';
import { AccessLog } from '../../src/proxy/access-log.ts';
import type { Answered } from '../../src/proxy/observer.ts';
import { until } from '../e2e/until.ts';
import { agentFor, gateway } from './rig.ts';

const answered: Answered = {
  service: 'web',
  replica: 'web-0-7',
  method: 'GET',
  host: 'shop.example.org',
  url: '/cart?id="1"\n',
  protocol: 'HTTP/1.1',
  client: '10.0.0.7',
  status: 200,
  atMs: Date.parse('2026-01-02T03:04:05.678Z'),
  durationMs: 12.3,
  bytesIn: 0,
  bytesOut: 512,
};
const line =
  '2026-01-02T03:04:05.678Z 10.0.0.7 "GET /cart?id=\\"1\\"\\n HTTP/1.1" "shop.example.org" 200 512 0.012 web-0-7';

test('a reader gets the requests for a service, and those that follow', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  await until('a session', () => leader.messages.some(({ type }) => type === 'heartbeat'));
  const log = new AccessLog({
    directory: () => dataDir,
    log: (_fields, message) => {
      throw new Error(message);
    },
  });
  const lines = (streamId: number): string[] =>
    leader.messages.flatMap((message) =>
      message.type === 'logs.chunk' && message.streamId === streamId
        ? message.lines.map((one) => one.line)
        : [],
    );
  const isOver = (streamId: number): boolean =>
    leader.messages.some(
      (message) => message.type === 'logs.chunk' && message.streamId === streamId && message.end,
    );
  const open = (streamId: number, follow: boolean) =>
    leader.broadcast({ type: 'logs.access', streamId, service: 'web', tail: 10, follow, credit: 100 });
  open(1, true); // there is no log yet
  open(2, false);
  await until('nothing is there', () => isOver(2));
  log.add(answered);
  log.add({ ...answered, service: undefined });
  await until('the first request', () => lines(1).length === 1);
  log.add({ ...answered, status: 503, replica: undefined, problem: 'no replica of web is ready' });
  await until('the second one', () => lines(1).length === 2);
  expect(lines(1)[0]).toBe(line);
  expect(lines(1)[1]).toMatch(/ 503 512 0\.012 - "no replica of web is ready"$/);
  open(3, false);
  await until('the end', () => isOver(3));
  expect(lines(3)).toEqual(lines(1));
  expect(lines(2)).toEqual([]);
  expect(statSync(accessLogOf(dataDir, 'web')).mode & 0o077).toBe(0);
});
