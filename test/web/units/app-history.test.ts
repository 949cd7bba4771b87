// The history and the undo of an app, from revisions that apply has made.

import { expect, test } from 'vitest';
import type { OrionClient } from '../../../src/client/client.ts';
import { automaticActor } from '../../../src/model/actors.ts';
import { changesText, readAppHistory } from '../../../src/views/apps/history.ts';
import { subjectOf } from '../../../src/views/apps/subject.ts';
import { planUndo } from '../../../src/views/apps/undo.ts';
import { World } from '../../../src/views/model/world.ts';
import { applying, Lab } from '../../state/lab.ts';
import { asDeveloper } from '../../state/roles.ts';

/** The second version of `web` has failed, and the leader has reverted it. */
function reverted(): { readonly lab: Lab; readonly client: OrionClient } {
  const lab = new Lab();
  lab.register('node1');
  asDeveloper(lab, applying('shop', { web: { entry: 'good', replicas: 1 } }));
  lab.report(lab.place('web', 0, 'node1'), 'running');
  lab.run(lab.saying('web', 'complete'));
  asDeveloper(lab, applying('shop', { web: { entry: 'bad', replicas: 1 } }));
  const { name: service, uid: serviceUid, generation } = lab.service('web').metadata;
  const plan = { service, serviceUid, generation, revision: 2, target: 1, message: 'it crashed' };
  lab.run({ kind: 'rollout.revert', fence: lab.fence, ...plan });
  const client = {
    revisions: async (name: string) => ({ items: lab.state.revisionsOf(name).toReversed() }),
    appUpdates: () => ({ planUndo: () => Promise.reject(new Error('refused')) }),
  };
  return { lab, client: client as unknown as OrionClient };
}

const appIn = (lab: Lab) => ({ name: 'shop', services: [lab.service('web')], jobs: [] });

test('a revert names the entry that it returns to, and the cluster as its author', async () => {
  const { lab, client } = reverted();
  const history = await readAppHistory(client, appIn(lab));
  const created = history.at(-1)?.revision;
  expect(created).toBeGreaterThan(1);
  expect(history.map((one) => [changesText(one), one.actor, one.isRunning])).toEqual([
    [`web (reverted to ${created})`, automaticActor, true],
    [expect.stringContaining('entry'), 'dev', undefined],
    ['web (created)', 'dev', true],
  ]);
});

test('after a revert to the first version, the undo says so, and offers nothing', async () => {
  const { lab, client } = reverted();
  const subject = subjectOf(appIn(lab), { view: undefined, world: new World(), nowMs: 0 });
  const failed = lab.state.revisionsOf('web')[1]?.index;
  expect(await planUndo(client, subject)).toEqual({
    summary: expect.stringMatching(new RegExp(`Revision ${failed} .* reverted already`)),
    warnings: [],
    ways: [],
  });
});
