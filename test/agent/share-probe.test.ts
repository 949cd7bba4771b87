// Which shares the agent tries, given that the options become arguments of a process.

import { expect, test, vi } from 'vitest';
import { probeShare } from '../../agent/runtimes/containers/share-probe.ts';

const tryRun = vi.hoisted(() => vi.fn<() => Promise<object>>());
vi.mock('../../src/platform/process/run.ts', async (original) => ({ ...(await original<object>()), tryRun }));

test.each([
  ['user=me,password=hunter2', false, false],
  ['pass=hunter2', false, false],
  ['user=me,password=hunter2', true, true],
  ['guest', false, true],
])('a share with %s, and Podman %s, is tried: %s', async (o, isPodman, isTried) => {
  tryRun.mockReset().mockResolvedValue({});
  const DriverOpts = { type: 'cifs', device: '//nas/films', o };
  expect(await probeShare({ Name: 'films', Driver: 'local', DriverOpts }, { isPodman })).toBe(true);
  expect(tryRun).toHaveBeenCalledTimes(isTried ? 1 : 0);
});
