// Writes in the moment in which a new cluster leaves level 1, and its nodes have no capabilities yet.

import { expect, onTestFinished, test } from 'vitest';
import type { Node } from '../../src/model/objects.ts';
import type { PeerView } from '../../src/protocol/api/api.ts';
import { apiLimits } from '../../src/server/api/limits.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { nodeRow } from './fake-rows.ts';
import { clusterAt } from './fake-stats.ts';
import { buildTestApi } from './rig.ts';

const setting = { method: 'PUT', url: '/api/settings/a', body: { data: 'x' } } as const;
const survey = {
  method: 'POST',
  url: '/api/nodes/n1/survey',
  body: { originals: [{ source: { kind: 'path', path: '/srv' } }] },
} as const;

/** A cluster at `level`, whose peers support `supported`. Null is a peer that is not connected. */
function rig(level: number, supported: readonly (number | null)[] = [4]) {
  const clock = new FakeClock();
  const peer = new FakeControlPlane();
  peer.cluster = () => ({ ...clusterAt(1), peers: supported.map((one) => ({ level: one }) as PeerView) });
  peer.view.level = level;
  const report = (status: Partial<Node['status']>): void => {
    const row = nodeRow('n1');
    peer.write({ after: { ...row, status: { ...row.status, capabilities: undefined, ...status } } });
  };
  report({});
  const { app } = buildTestApi({ controlPlane: peer, clock });
  onTestFinished(() => app.close());
  const send = async (request: typeof setting | typeof survey): Promise<string | number> => {
    const response = await app.inject(request);
    return response.json<{ code?: string }>().code ?? response.statusCode;
  };
  /** Resolves once the request waits. */
  const hold = async (request: typeof setting | typeof survey) => {
    const { timers } = clock;
    const outcome = send(request);
    await expect.poll(() => clock.timers, { interval: 1 }).toBeGreaterThan(timers);
    return { outcome };
  };
  return { clock, peer, report, send, hold };
}

test('a write waits until the level has risen and the agents have registered again', async () => {
  const { clock, peer, report, hold } = rig(1);
  const { outcome } = await hold(setting);
  peer.view.level = 4;
  clock.advance(apiLimits.levelPollMs);
  expect([clock.timers, peer.proposed]).toEqual([1, []]);
  report({ capabilities: ['level4'] });
  clock.advance(apiLimits.levelPollMs);
  expect(await outcome).toBe(201);
});

test('a write does not wait for a peer that is old or away, or for a node that is down', async () => {
  expect(await rig(1, [4, 1]).send(setting)).toBe(201);
  expect(await rig(1, [4, null]).send(setting)).toBe(201);
  const { report, send } = rig(4);
  report({ state: 'down' });
  expect(await send(setting)).toBe(201);
});

test('while an agent takes longer, a conflict is not final, and other writes go on', async () => {
  const { clock, peer, hold } = rig(4);
  const late = async (request: typeof setting | typeof survey): Promise<string | number> => {
    const { outcome } = await hold(request);
    clock.advance(apiLimits.levelWaitMs);
    return outcome;
  };
  expect(await late(survey)).toBe('BUSY');
  expect(await late(setting)).toBe(201);
  peer.answer = () => ({ kind: 'refused', code: 'CONFLICT', message: 'n1 is too old', issues: [] });
  expect(await late(setting)).toBe('BUSY');
  expect(peer.proposed).toHaveLength(1);
});

test('an agent that has reported an old release is refused, and at level 1 the cluster is', async () => {
  const { report, send } = rig(4);
  report({ capabilities: [] });
  expect(await send(survey)).toBe('CONFLICT');
  expect(await rig(1, [4, null]).send(survey)).toBe('LEVEL_TOO_LOW');
});
