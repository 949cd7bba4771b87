// Scheduled runs on a node that loses contact.

import { expect, test } from 'vitest';
import { jobAlarms } from '../../src/server/peer/job-alarms.ts';
import { JobWorld } from './job-world.ts';

const schedule = '* * * * *';

/** Run `a-1` was running on `n1`, which has been down for two ticks. */
async function afterLoss(fields: object = {}): Promise<JobWorld> {
  const world = await JobWorld.with({ a: { schedule, ...fields } }, ['n1', 'n2']);
  await world.pass(30);
  await world.report('a-1', { state: 'running' });
  await world.lose('n1');
  await world.pass(120);
  return world;
}

test('a run may continue without contact, so the next tick waits, and an alarm names the way out', async () => {
  const world = await afterLoss();
  const message = expect.stringContaining('`orion cancel a-1`');
  expect(world.attempts('a-1').map(({ spec }) => spec.onIsolation)).toEqual([undefined]);
  expect(world.status('a-2')).toMatchObject({ state: 'pending', attempts: 0, message });
  expect(world.job('a').status).toMatchObject({ runs: 2, missed: [{ reason: 'Overlap' }] });
  expect([...jobAlarms(world.state)]).toMatchObject([{ kind: 'job-blocked', peer: 'n1', message }]);
  expect([...world.state.events.values()]).toMatchObject([{ spec: { reason: 'JobBlocked', message } }]);
  expect(world.why('a')).toMatchObject({ isHealthy: false, summary: message });

  await world.submit({ kind: 'run.cancel', name: 'a-1' });
  expect(world.attempts('a-2')).toHaveLength(1);
  expect([...jobAlarms(world.state)]).toEqual([]);
});

test('if the node returns with the run, the waiting one starts after its end', async () => {
  const world = await afterLoss();
  await world.connect('n1', { running: world.attempts('a-1').map(({ metadata }) => metadata.name) });
  expect([...jobAlarms(world.state)]).toEqual([]);
  expect(world.attempts('a-2')).toEqual([]);
  await world.exit('a-1', 0);
  expect(world.status('a-1').state).toBe('succeeded');
  expect(world.attempts('a-2')).toHaveLength(1);
});

test.each([{ onIsolation: 'stop' }, { overlap: 'allow' }])('with %o, nothing waits', async (fields) => {
  const world = await afterLoss(fields);
  expect(world.attempts('a-2')).toHaveLength(1);
  expect([...jobAlarms(world.state)]).toEqual([]);
});
