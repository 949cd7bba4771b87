// Checks for updates that fail, or take long.

import { expect, test, vi } from 'vitest';
import { findUpdates } from '../../src/features/alerts/find-updates.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { updateLimits } from '../../src/features/updates/limits.ts';
import { RequestedChecks } from '../../src/features/updates/requested-checks.ts';
import type { Checked } from '../../src/features/updates/schema.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { applyingApp } from './app-world.ts';
import { UpdateWorld } from './update-world.ts';

const findingsOf = ({ lab }: UpdateWorld) => [
  ...findUpdates({ view: lab.state, nowMs: lab.time } as unknown as Facts),
];

async function failing(): Promise<UpdateWorld> {
  const world = await UpdateWorld.running({ web: { image: 'web:1' } });
  world.responders['updates.check'] = () => ({ error: 'the registry is down' });
  return world;
}

test('the third failed check in a row raises an alert and is the last to be recorded, and a success ends that', async () => {
  const world = await failing();
  await world.check();
  await world.check();
  expect(findingsOf(world)).toEqual([]);
  await world.check();
  expect(findingsOf(world)).toMatchObject([
    {
      alert: 'update-check-failing',
      subject: 'shop',
      summary: expect.stringContaining('the registry is down'),
    },
  ]);
  const entries = world.lab.log.length;
  await world.check();
  expect(world.lab.log).toHaveLength(entries);
  delete world.responders['updates.check'];
  await world.check();
  expect([findingsOf(world), world.update()]).toEqual([[], {}]);
});

test.each([{ image: 'web:1', update: 'off' }, { image: 'web:2' }])('%j ends the alert', async (web) => {
  const world = await failing();
  for (let checks = 0; checks < updateLimits.failedChecksMax; checks++) await world.check();
  world.run(applyingApp({ web }));
  await world.pass(20);
  expect(findingsOf(world)).toEqual([]);
});

test('a scheduled check that takes long holds up no other app, and is not begun twice', async () => {
  const update = { schedule: '* * * * *' };
  const world = await UpdateWorld.running({ web: { image: 'web:1' } });
  const asked: string[] = [];
  world.responders['updates.check'] = ({ replica }: { replica: { service: string } }) => {
    asked.push(replica.service);
    return replica.service === 'web' ? new Promise(() => {}) : { error: 'down' };
  };
  world.run(applyingApp({ web: { image: 'web:1', update } }));
  world.run(applyingApp({ wiki: { image: 'wiki:1', update } }, { name: 'wiki' }));
  await world.pass(200);
  expect(asked.filter((name) => name === 'web')).toHaveLength(1);
  expect(asked.filter((name) => name === 'wiki').length).toBeGreaterThan(2);
});

test('a requested check goes on across requests, and begins again on another leader', async () => {
  const clock = new FakeClock();
  const requested = new RequestedChecks(clock, () => `id-${clock.monotonicMs()}`);
  const result: Checked = { items: [], problems: [], warnings: ['done'] };
  const ends: ((checked: Checked) => void)[] = [];
  const begin = vi.fn<() => Promise<Checked>>(() => new Promise((resolve) => ends.push(resolve)));
  const ask = (continuation: string | undefined): Promise<Checked> => {
    const response = requested.respond(continuation, begin);
    clock.advance(updateLimits.requestedCheckMs);
    return response;
  };
  const first = await ask(undefined);
  expect(first.problems, 'an earlier client must not report that there are no updates').toHaveLength(1);
  const second = await ask(first.continuation);
  ends[0]?.(result);
  expect(await requested.respond(second.continuation, begin)).toBe(result);
  expect(begin).toHaveBeenCalledOnce();
  await ask('unknown');
  expect(begin).toHaveBeenCalledTimes(2);
});
