// `orion rehearse`: when it refuses, and how it measures. test/e2e/rehearse.test.ts runs the faults.

import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startProbe } from '../../src/cli/commands/cluster/rehearsal/probe.ts';
import { ManualClock } from '../transport/manual-clock.ts';
import { FakeApi } from './fake-api.ts';
import { orion } from './terminal.ts';

const follower = { id: 'pi-2', voter: true, role: 'follower', replication: 'replicate', level: 2 };
const healthy = { self: 'pi-1', peers: [follower], quorum: { voters: 3, need: 2, have: 3 }, alarms: [] };

test.each([
  ['no voter to spare', 5, { quorum: { voters: 1, need: 1, have: 1 } }, '--yes'],
  ['no voter to spare', 5, { quorum: { voters: 2, need: 2, have: 2 } }, '--yes'],
  ['only 2 of 3 voters answer', 5, { quorum: { voters: 3, need: 2, have: 2 } }, '--yes'],
  ['pi-2 does not follow', 5, { peers: [{ ...follower, role: 'unknown' }] }, '--yes'],
  ['pi-2 does not follow', 5, { peers: [{ ...follower, replication: 'probe' }] }, '--yes'],
  ['an alert is firing (disk-full)', 5, { alarms: [{ kind: 'disk-full' }] }, '--yes'],
  ['pauses for 3 s', 2, {}, '--seconds 3'],
  ['--seconds is at most 10', 2, {}, '--yes --seconds 11'],
  ['--url nonsense fails', 2, {}, '--yes --url nonsense'],
  ['not both', 2, {}, 'app/photos --apps'],
  ['only without an app', 2, {}, 'app/photos --seconds 3'],
])('it changes nothing and says "%s"', async (message, code, difference, flags) => {
  const api = await FakeApi.start({
    'GET /api/cluster/stats': { body: { cluster: { ...healthy, ...difference } } },
  });
  const { stderr, exitCode } = await orion(['rehearse', ...flags.split(' '), '--peers', api.url]);
  expect(stderr).toContain(message);
  expect(exitCode).toBe(code);
  expect(api.asked.filter(({ method }) => method !== 'GET')).toEqual([]);
});

test.each([
  ['the next success', 500, { failed: 3, outageMs: 300 }],
  ['the end', Infinity, { failed: 9, outageMs: 800 }],
])('an outage lasts from the first failure to %s', async (_name, endMs, expected) => {
  const clock = new ManualClock();
  const stop = startProbe(clock, async () => {
    if (clock.monotonicMs() >= 200 && clock.monotonicMs() < endMs) throw new Error('down');
  });
  for (let i = 0; i < 10; i += 1) {
    await turn();
    clock.advance(100);
  }
  expect(await stop()).toMatchObject({ sent: 11, firstError: 'down', ...expected });
});
