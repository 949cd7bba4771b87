// Which logs the leader requests for a reader who may not see secrets, also from agents that do not know which of theirs have any.

import { expect, test } from 'vitest';
import { parseCapabilities } from '../../src/model/capabilities.ts';
import type { Assignment, Run } from '../../src/model/objects.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import type { LogRequest } from '../../src/protocol/agent/logs.ts';
import { LogStreams } from '../../src/server/dispatcher/log-streams.ts';
import { ServiceLogs } from '../../src/server/dispatcher/service-logs.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { announced, type Release } from '../releases.ts';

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
async function read(release: Release, request: Partial<LogRequest>) {
  const peer = new FakeControlPlane();
  const plain = assignmentRow('new', { node: 'n1', state: 'running' });
  const node = nodeRow('n1');
  peer.write(...[serviceRow('hello'), node, withSecrets('old'), plain, endedRun].map((after) => ({ after })));
  const sent: AgentDown[] = [];
  const notes: string[] = [];
  const streams = new LogStreams((message) => sent.push(message), parseCapabilities(announced[release]));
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

test('an older agent is asked only for replicas that the state knows to have no secrets', async () => {
  const { peer, logs, sent, notes } = await read(3, { follow: true });
  peer.write({ after: withSecrets('later') });
  logs.refresh();
  logs.refresh();
  expect(sent).toMatchObject([{ assignmentId: 'new' }]);
  expect(sent[0]).not.toHaveProperty('withoutSecrets');
  expect(notes).toEqual([expect.stringContaining('old'), expect.stringContaining('later')]);
});

test.each([{ previous: true }, { service: 'run/dump-1' }])(
  'kept logs need an agent that can tell: %j',
  async (request) => {
    expect(await read(3, request)).toMatchObject({ sent: [], notes: [expect.stringContaining('withheld')] });
    expect(await read(4, request)).toMatchObject({ sent: [{ withoutSecrets: true }], notes: [] });
    expect((await read(3, { ...request, maySeeSecrets: true })).sent).toHaveLength(1);
  },
);

test('the log of an app withholds the same replicas', async () => {
  expect(await read(4, { service: 'app/hello' })).toMatchObject({
    sent: [{ assignmentId: 'new', withoutSecrets: true }],
    notes: [expect.stringMatching(/old.*withheld/)],
  });
});
