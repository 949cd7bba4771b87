// Trials and undos of an app with a volume that has no copies.

import { expect, test } from 'vitest';
import { planRestore } from '../../src/features/updates/control/way-back.ts';
import { appIn } from '../../src/features/updates/state/facts.ts';
import { trialNodes } from '../../src/features/updates/trial-plan.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { present } from '../../src/lib/assert.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { CopyWorld, mounting } from './copy-world.ts';

const keptAt = '2100-01-01T00:00:00.000Z';

/** It runs on n1, and n2 has the copy of `data`. */
async function running(settings: object) {
  const world = await CopyWorld.with({ services: {} });
  world.applyApp({
    services: { db: { image: 'db:1', ...mounting('data', 'library') } },
    volumes: [{ name: 'library', ...settings }],
  });
  await world.pass(8);
  return { world, facts: { view: world.lab.state, states: world.states } };
}

test.each([
  [{ cache: true }, ['n2', 'n1']],
  [{ copies: 0 }, ['n1']],
])('with %j, the trial runs on %j', async (library, nodes) => {
  const { facts } = await running(library);
  expect(trialNodes(facts, present(appIn(rowsOf(facts.view), 'shop'), 'it runs'))).toEqual(nodes);
});

const refused = expect.stringContaining('no other node has library');
const onHolder = { request: { to: 'n2' } };

test.each([
  [{ copies: 0 }, { n1: ['data', 'library'], n2: ['data'] }, 'up', { request: { to: 'n1' } }],
  [{ copies: 0 }, { n1: ['library'], n2: ['data'] }, 'up', refused],
  [{ copies: 0, keepBeforeRollout: 0 }, { n2: ['data'] }, 'up', refused],
  [{ cache: true }, { n2: ['data'] }, 'up', onHolder],
  [{ cache: true }, { n2: ['data'] }, 'lost', onHolder],
  [{ copies: 0 }, { n2: ['data'] }, 'lost', expect.stringContaining('no connected node')],
])('the undo with %j, kept as %j, while the owner is %s', async (library, kept, owner, plan) => {
  const { world, facts } = await running(library);
  if (owner === 'lost') world.kill('n1');
  await world.pass(20);
  for (const [node, names] of Object.entries(kept)) {
    const entries = names.map((name) => {
      const { uid } = world.row(name).metadata;
      return { name, uid, id: 'kept', rollout: keptAt, time: keptAt, reason: 'rollout', path: '/' } as const;
    });
    world.states.onReport(node, { ...present(world.states.current.get(node), 'it is up'), kept: entries });
  }
  expect({ plan: planRestore(facts, groupIn(facts.view, world.row('data')), keptAt) }).toMatchObject({
    plan,
  });
});
