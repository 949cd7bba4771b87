import { expect, test } from 'vitest';
import type { Service } from '../../src/model/objects.ts';
import type { HookRun } from '../../src/model/services/hooks.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { assignmentRow, serviceRow } from '../api/fake-rows.ts';
import { clock, events, joined, peer, until, useGateway } from './harness.ts';

useGateway();

/** A service with a run of a hook that `node` has. */
function serviceWith(node?: string): Service {
  const service = serviceRow('web');
  const run: HookRun = { id: 'r1', hook: 'afterDeploy', revision: 2, actions: [{ command: ['warm'] }] };
  const given = node === undefined ? run : { ...run, node, assignment: 'web-0' };
  return { ...service, status: { ...service.status, hooks: [given] } };
}

const ends = (): readonly object[] => peer.proposed.filter(({ kind }) => kind === 'hook.end');
const end = { kind: 'ended', hasPassed: true, words: 'warm exited with code 0', output: '', seconds: 1 };
const asked = {
  type: 'hook.run',
  service: 'web',
  assignmentId: 'web-0',
  run: { id: 'r1', hook: 'afterDeploy', revision: 2, actions: [{ command: ['warm'] }] },
} satisfies AgentDown;

test('an agent hears of a run when it gets it, and on each connection until its end is known', async () => {
  const agent = await joined('n1');
  const other = await joined('n2');
  const [waiting, given] = [serviceWith(), serviceWith('n1')];
  peer.write({ after: waiting });
  peer.write({ before: waiting, after: given });
  expect(await agent.next('hook.run')).toEqual(asked);
  peer.write({ before: given, after: { ...given, metadata: { ...given.metadata, labels: { a: 'b' } } } });
  agent.say({ type: 'goodbye' });
  await agent.closed;
  const again = await joined('n1');
  expect(await again.next('hook.run')).toEqual(asked);
  const old = await joined('n3');
  for (const one of [agent, other, old]) {
    expect(one.received.filter(({ type }) => type === 'hook.run')).toHaveLength(one === agent ? 1 : 0);
  }
});

test('the end of a run is written until it is in the state; of a run that its node does not have, nothing is', async () => {
  peer.write({ after: serviceWith('n1') });
  const other = await joined('n2');
  const agent = await joined('n1');
  const told = { type: 'hook.end', service: 'web', assignmentId: 'web-0', run: 'r1', end };
  other.say(told);
  agent.say({ ...told, run: 'r0' });
  peer.failures.push('BUSY');
  agent.say(told);
  await until(() => ends().length === 1);
  await until(() => {
    clock.advance(100);
    return ends().length === 2;
  });
  expect(ends()[1]).toMatchObject({ node: 'n1', service: 'web', run: 'r1', end });
});

test('the end of `beforeStart` is an event of the service', async () => {
  peer.write({ after: assignmentRow('web-0', { node: 'n1' }) });
  const agent = await joined('n1');
  agent.say({ type: 'hook.end', service: 'web', assignmentId: 'none', end });
  agent.say({ type: 'hook.end', service: 'web', assignmentId: 'web-0', end: { ...end, hasPassed: false } });
  await until(() => events.length > 0);
  expect(events).toMatchObject([
    {
      type: 'Warning',
      reason: 'HookFailed',
      message: 'beforeStart of replica 0 on n1 failed after 1 s: warm exited with code 0',
    },
  ]);
});
