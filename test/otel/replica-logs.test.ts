// The lines of real log files that an agent exports.

import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Logs } from '../../agent/logs/logs.ts';
import { ReplicaLogs } from '../../agent/otel/replica-logs.ts';
import { Masking } from '../../agent/secrets/masking.ts';
import type { SecretOpening } from '../../agent/secrets/opening.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

function agentWith(service: string, env: Record<string, string> = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'orion-otel-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'logs'));
  const owner = {
    assignmentId: 'a',
    service,
    index: 0,
    revision: 1,
    workload: { env, args: [] },
  } as unknown as Assigned;
  const log = (): never => expect.unreachable();
  const logs = new Logs({
    directory,
    fileBytesMax: 100_000,
    pollMs: 0,
    onRetire: (one) => replicas.follow(one),
    log,
  });
  const seen = { records: [] as unknown[], dropped: 0 };
  const replicas: ReplicaLogs = new ReplicaLogs({
    logs,
    assigned: () => [owner],
    masking: new Masking(directory, { givenTo: () => [] } as unknown as SecretOpening, log),
    exporter: {
      add: ({ json }) => void seen.records.push(JSON.parse(json)),
      countDropped: (count) => void (seen.dropped += count),
      isBehind: false,
    },
    sinceMs: 1_000,
    node: () => ({}),
    isExcluded: (name) => name === 'collector',
    log,
  });
  return {
    write(text: string, timeMs = 2_000): void {
      const file = logs.open('a');
      appendFileSync(file.path, text);
      file.poll(timeMs);
    },
    remove: () => logs.retire(owner),
    exported(): typeof seen {
      for (let i = 0; i < 20; i += 1) replicas.pump(); // Each call reads at least 100 lines.
      return seen;
    },
  };
}

test('passwords are masked, also in the last lines of a replica', async () => {
  const agent = agentWith('web', { DB_PASSWORD: 'open-sesame', MODE: 'production' });
  agent.write('open-sesame in production\n');
  agent.remove();
  await expect
    .poll(() => agent.exported().records, { timeout: 60_000 })
    .toMatchObject([{ body: { stringValue: '*** in production' } }]);
});

test('new lines are exported with their level and trace, and history is not', () => {
  const agent = agentWith('web');
  const ids = { traceId: 'a1'.repeat(16), spanId: 'b2'.repeat(8) };
  agent.write('history\n', 999);
  agent.write(`${JSON.stringify({ level: 50, trace_id: ids.traceId, span_id: ids.spanId })}\n`);
  expect(agent.exported().records).toMatchObject([
    { ...ids, severityNumber: 17, timeUnixNano: '2000000000' },
  ]);
});

test.each(['web', 'job/nightly'])(
  'a replica of %s that is removed at once keeps its last line',
  (service) => {
    const agent = agentWith(service);
    agent.write('no newline', Date.now());
    agent.remove();
    expect(agent.exported().records).toMatchObject([{ body: { stringValue: 'no newline' } }]);
  },
);

test('lines that leave the file unread are counted', () => {
  const agent = agentWith('web');
  agent.write('first\n');
  agent.exported();
  agent.write(`${'x'.repeat(99)}\n`.repeat(2_000));
  const { records, dropped } = agent.exported();
  expect(dropped).toBeGreaterThan(0);
  expect(records.length + dropped).toBe(2_001);
});

test('neither an excluded service nor the echo of an export is exported', () => {
  const collector = agentWith('collector');
  collector.write('received\n');
  expect(collector.exported().records).toEqual([]);
  const unknown = agentWith('sink');
  unknown.write('listening\n');
  unknown.write(`${JSON.stringify(unknown.exported().records)}\n`);
  expect(unknown.exported().records).toHaveLength(1);
});
