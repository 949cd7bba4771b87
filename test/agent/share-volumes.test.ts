// The volumes with which the engine mounts shares.

import { expect, test } from 'vitest';
import { shareVolumesOf } from '../../agent/runtimes/containers/share-volumes.ts';
import type { Workload } from '../../src/model/objects.ts';

test.each([
  [':/films', 'addr=nas.lan,ro', 'nas.lan:/films'],
  [':/films', 'clientaddr=fd00::9,addr=fd00::5', '[fd00::5]:/films'],
  ['nas:/films', 'addr=192.0.2.20', 'nas:/films'],
  [':/films', undefined, ':/films'],
])('the device %s with the options %s names its server as %s', (device, options, expected) => {
  const workload = {
    container: { shares: [{ type: 'nfs', device, options, target: '/films' }] },
  } as Workload;
  expect(shareVolumesOf(workload).map(({ body }) => body.DriverOpts.device)).toEqual([expected]);
});
