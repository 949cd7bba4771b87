// After a restore of the cluster, an agent starts no member of an app before the leader has checked the version of its data.

import { expect, test } from 'vitest';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { assigned, script } from './rig.ts';
import { VolumeRig } from './volume-rig.ts';

const orders = (version: number, fields: object): AgentDown => ({
  type: 'volumes.orders',
  version: { epoch: 0, term: 1, version },
  wallMs: Date.now(),
  groups: [],
  discard: [],
  ...fields,
});

const replicaOf = (service: string): Assigned => ({ ...assigned(service, script('')), service });

test('a member without volumes waits from before the first orders until those release it', async () => {
  const rig = await VolumeRig.start();
  const { leader } = rig;
  await rig.restart();
  leader.broadcast({ type: 'versions.awaited', members: ['web'] });
  leader.desire(replicaOf('web'), replicaOf('other'));
  await leader.status('other', ({ state }) => state === 'exited');
  const waiting = await leader.status(
    'web',
    ({ message, state }) => message !== undefined || state === 'exited',
  );
  expect(waiting.message).toBe('it waits for the leader to check the version of its data');
  rig.order(orders(1, { awaitingVersion: ['web'] }));
  rig.order(orders(2, {}));
  await leader.status('web', ({ state }) => state === 'exited');
});
