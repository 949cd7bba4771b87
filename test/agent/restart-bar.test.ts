// A replica on whose data a later image has run and failed.

import { expect, test } from 'vitest';
import { agentFor, assigned, gateway, script } from './rig.ts';

test('it keeps running, does not start again after a crash, and does so once the bar is lifted', async () => {
  const leader = await gateway();
  const replica = assigned('old', script('setInterval(() => {}, 1000)'));
  leader.desire(replica);
  await agentFor(leader);
  const { pid = Number.NaN } = await leader.status('old', { state: 'running' });

  // The start of another replica shows that the agent has this set.
  leader.desire({ ...replica, mustNotRestart: true }, assigned('other', replica.workload, 1));
  await leader.status('other', { state: 'running' });
  expect(process.kill(pid, 'SIGKILL')).toBe(true);
  const { message } = await leader.status('old', { reason: 'IMAGE_FAILED' });
  expect(message).toContain('a later image has run on its data');

  const after = leader.statuses.length;
  leader.desire(replica);
  await leader.status('old', { state: 'running' }, after);
});
