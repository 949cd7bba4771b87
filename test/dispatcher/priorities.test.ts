import { expect, test } from 'vitest';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { reprioritizedBy, withPriority } from '../../src/server/dispatcher/priorities.ts';
import { applyingApp, AppWorld } from '../control/app-world.ts';

test('a replica gets the priority of another service of its app', async () => {
  const world = new AppWorld();
  const { lab } = world;
  await world.deployApp({ web: {}, db: {} });
  const sent = (): Assigned => withPriority({ service: 'db' } as Assigned, lab.state);
  expect(sent()).not.toHaveProperty('priority');

  const { changes } = lab.entry(applyingApp({ web: { priority: 7 }, db: {} }));
  expect(sent().priority).toBe(7);
  expect(
    reprioritizedBy(changes, lab.state)
      .map(({ spec }) => spec.service)
      .toSorted(),
  ).toEqual(['db', 'web']);
});
