// Which logs the leader requests for a reader who may not see secrets, also from agents that do not know which of theirs have any.

import { expect, test } from 'vitest';
import type { Assignment, Run } from '../../src/model/objects.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import type { LogRequest } from '../../src/protocol/agent/logs.ts';
import { LogStreams } from '../../src/server/dispatcher/log-streams.ts';
import { ServiceLogs } from '../../src/server/dispatcher/service-logs.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';

function withSecrets(name: string): Assignment {
  const row = assignmentRow(name, { node: 'n1', state: 'running' });
  const usedSecrets = { env: {}, files: [], versions: { key: '1' }, bytes: 0 };
  return { ...row, spec: { ...row.spec, workload: { ...row.spec.workload, usedSecrets } } };
}

const endedRun: Run = {
  kind: 'Run',
  metadata: serviceRow('dump-1').metadata,
  spec: { job: 'dump', jobUid: '', number: 1, startedBy: { kind: 'user' }, tasks: 1, retries: 0 },
  status: {
    state: 'succeeded',
    attempts: 1,
    history: [{ assignment: 'dump-1-0', task: 0, number: 1, node: 'n1', state: 'succeeded' }],
  },
};

/** The service has no secrets now, but a replica of its earlier revision has. */
async function read(request: Partial<LogRequest>) {
  const peer = new FakeControlPlane();
  const plain = assignmentRow('new', { node: 'n1', state: 'running' });
  const node = nodeRow('n1');
  peer.write(...[serviceRow('hello'), node, withSecrets('old'), plain, endedRun].map((after) => ({ after })));
  const sent: AgentDown[] = [];
  const notes: string[] = [];
  const streams = new LogStreams((message) => sent.push(message));
  const logs = new ServiceLogs({
    view: peer.view,
    streamsOf: () => streams,
    clock: new FakeClock(),
    openStreams: () => 0,
  });
  logs.open(
    { service: 'hello', replica: undefined, tail: 10, follow: false, maySeeSecrets: false, ...request },
    { onLines: async (lines) => void notes.push(...lines.map(({ line }) => line)), onEnd: () => {} },
  );
  await Promise.resolve();
  return { peer, logs, sent, notes };
}

test.each([{ previous: true }, { service: 'run/dump-1' }])(
  'the agent decides about kept logs: %j',
  async (request) => {
    expect(await read(request)).toMatchObject({ sent: [{ withoutSecrets: true }], notes: [] });
  },
);

test('the log of an app withholds the same replicas', async () => {
  expect(await read({ service: 'app/hello' })).toMatchObject({
    sent: [{ assignmentId: 'new', withoutSecrets: true }],
    notes: [expect.stringMatching(/old.*withheld/)],
  });
});

test('the earlier runs of an app are asked for by service, and withheld alike', async () => {
  expect(await read({ service: 'app/hello', previous: true })).toMatchObject({
    sent: [{ type: 'logs.previous', service: 'hello', withoutSecrets: true }],
  });
});
