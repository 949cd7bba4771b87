// What a commit may take from the running app, and from which files it is deployed.

import { expect, test } from 'vitest';
import { repositoryView } from '../../src/features/git/view.ts';
import { World } from '../../src/views/model/world.ts';
import { applying, following, FollowRig } from './follow-rig.ts';

const app = (volume: string, env: object = {}): object => ({
  services: [{ name: 'web', image: 'web', env, mounts: [{ volume, target: '/data' }] }],
});

function atLevel4(...body: ConstructorParameters<typeof FollowRig>): FollowRig {
  const rig = new FollowRig(...body);
  return rig;
}

const idIn = (message = ''): string => /--accept (\w+)/.exec(message)?.[1] ?? '';

test('consent covers the losses that were shown, for one deployment', async () => {
  const rig = atLevel4();
  const accept = (id: string): string => rig.asDeveloper({ kind: 'repository.accept', name: 'shop', id });
  rig.run(applying('shop', app('photos', { PASSWORD: 'hunter2' })));
  const first = await rig.push(app('photos'));
  expect(first).toMatchObject({ state: 'failed', losses: ['web: PASSWORD would be removed'] });
  expect(first?.message).not.toContain('hunter2');

  expect(accept(idIn(first?.message))).toBe('OK');
  const second = await rig.push(app('pictures'));
  expect(second?.losses).toEqual(['web: /data would be the volume pictures instead of the volume photos']);
  expect(rig.lab.service('web').status.revision).toBe(1);
  expect(accept(idIn(first?.message))).toBe('CONFLICT');

  expect(accept(idIn(second?.message))).toBe('OK');
  await rig.pass();
  expect(rig.lab.service('web').spec).toMatchObject({ volumes: [{ volume: 'pictures' }] });
  expect(rig.shop.status.deployments[0]).not.toHaveProperty('accepted');
});

test('a Compose file is not deployed beside the data that Compose has on a node', async () => {
  const rig = new FollowRig();
  rig.composeData = { containers: [], volumes: ['shop_db'] };
  expect(await rig.push(app('shop-db'), { basis: 'compose' })).toMatchObject({
    state: 'failed',
    message: expect.stringMatching(/on a \(volume shop_db\).*`orion start/),
  });
  expect(rig.state.services.size).toBe(0);
  rig.composeData = { containers: [], volumes: [] };
  await rig.push(app('shop-db'), { basis: 'compose' });
  expect(rig.state.services.size).toBe(1);
});

test('the UIs show that a commit needs consent, and the command that gives it', async () => {
  const rig = atLevel4();
  rig.run(applying('shop', app('photos', { PASSWORD: 'hunter2' })));
  const command = `orion git sync shop --accept ${idIn((await rig.push(app('photos')))?.message)}`;
  expect(repositoryView.problem?.(rig.shop, new World(), 0)?.why).toBe(
    `needs consent (${command}): web: PASSWORD would be removed`,
  );
  const facts = repositoryView.facts(rig.shop, { nowMs: 0 });
  expect(facts.find(({ title }) => title === 'Failure')?.value).toContain(command);
});

test('a developer gives no consent for a repository with the role admin, not even before the grant', async () => {
  const rig = atLevel4();
  rig.run(applying('shop', app('photos', { PASSWORD: 'hunter2' })));
  const id = idIn((await rig.push(app('photos')))?.message);
  expect(rig.asDeveloper({ kind: 'repository.accept', name: 'shop', id })).toBe('OK');
  rig.run(following('shop', { role: 'admin' }));
  await rig.pass();
  expect(rig.shop.status.deployments[0]).toMatchObject({ state: 'failed' });
  expect(rig.asDeveloper({ kind: 'repository.accept', name: 'shop', id })).toBe('FORBIDDEN');
});

test('after a takeover that changed nothing, a commit may remove a variable', async () => {
  const rig = atLevel4();
  rig.run(applying('shop', app('photos', { MODE: 'fast' })));
  await rig.push(app('photos', { MODE: 'fast' }));
  expect(await rig.push(app('photos'))).toMatchObject({ state: 'deploying' });
});

const askedFiles = (rig: FollowRig): unknown => rig.git.prepare.mock.lastCall?.[2].files;

test('the first files stay, also for previews and after a rejection, until the user changes them', async () => {
  const previews = { branches: 'feat' };
  const rig = atLevel4({ previews });
  await rig.push(app('photos'), { files: ['Dockerfile'] });
  expect(askedFiles(rig)).toEqual([]);
  await rig.push({ services: [] });
  await rig.push(app('photos'), { branch: 'feat', files: ['Dockerfile'] });
  expect(askedFiles(rig)).toEqual(['Dockerfile']);
  rig.run(following('shop', { files: ['orion.yaml'] }));
  await rig.push(app('photos'), { files: ['orion.yaml'] });
  expect(askedFiles(rig)).toEqual(['orion.yaml']);
  rig.run(following('shop', { path: 'api' }));
  await rig.pass();
  expect(askedFiles(rig)).toEqual([]);
});

test.each([
  ['compose.yaml', ['package.json']],
  ['orion.yaml', []],
])('a program that was started by hand is taken over from a commit with %s by %j', async (file, files) => {
  const rig = atLevel4();
  const services = [{ name: 'shop', labels: { 'started-from': 'laptop' }, path: '/srv/shop', entry: 'a.js' }];
  rig.run(applying('shop', { services }));
  await rig.push({ services }, { files: [file] });
  expect(askedFiles(rig)).toEqual(files);
});
