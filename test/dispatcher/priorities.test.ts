import { expect, test } from 'vitest';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { reprioritizedBy, withPriority } from '../../src/server/dispatcher/priorities.ts';
import { applyingApp, AppWorld } from '../control/app-world.ts';

test.each([
  [4, undefined, []],
  [5, 7, ['db', 'web']],
])(
  'at level %i, a replica gets the priority %s from another service of its app',
  async (level, priority, resent) => {
    const world = new AppWorld(level);
    const { lab } = world;
    await world.deployApp({ web: {}, db: {} });
    const sent = (): Assigned => withPriority({ service: 'db' } as Assigned, lab.state);
    expect(sent()).not.toHaveProperty('priority');

    const { changes } = lab.entry(applyingApp({ web: { priority: 7 }, db: {} }));
    expect(sent().priority).toBe(priority);
    expect(
      reprioritizedBy(changes, lab.state)
        .map(({ spec }) => spec.service)
        .toSorted(),
    ).toEqual(resent);
  },
);
