import { expect, test } from 'vitest';
import type { Token } from '../../../src/model/objects.ts';
import { offerFor } from '../../../src/views/model/actions.ts';
import { deleteKey } from '../../../src/views/model/questions.ts';
import { World } from '../../../src/views/model/world.ts';
import { setting } from '../../cli/objects.ts';

const token = (name: string, role: Token['spec']['role'], labels = {}): Token => ({
  kind: 'Token',
  metadata: { ...setting(name, '').metadata, labels },
  spec: { role },
  status: {},
});

test.each([
  ['ci', /loses access$/],
  ['ann', /You are logged in with it/],
  ['pi-1', /on pi-1 stops working.*keep running\. No other token has the role admin/],
])('revoking the token %s says what will stop', (name, effect) => {
  const world = new World();
  world.reset(
    [token('ci', 'developer'), token('ann', 'developer'), token('pi-1', 'admin', { machine: 'pi-1' })],
    1,
  );
  world.restrict({ name: 'ann', role: 'admin', items: [] });
  expect(offerFor(deleteKey, [{ kind: 'Token', name }], world)?.outcome).toMatchObject({
    question: { lines: [{ text: expect.stringMatching(effect) }] },
  });
});
