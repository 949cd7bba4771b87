// Previews next to the objects of other owners.

import { expect, test } from 'vitest';
import { applying, FollowRig, puttingSecret } from './follow-rig.ts';

const services = [{ name: 'web', image: 'web', ports: [{ name: 'http', target: 80 }] }];
const route = { host: 'shop.test', service: 'web' };
const redirect = 'https://example.org';

async function withProduction(): Promise<FollowRig> {
  const rig = new FollowRig({ previews: { branches: '*' } });
  await rig.push({ services });
  return rig;
}

test.each([
  ['a path of its host', applying('other', { routes: [{ host: 'api.shop.test', path: '/v1', redirect }] })],
  ['a wildcard for its host', applying('other', { routes: [{ host: '*.shop.test', redirect }] })],
  ['the name of its generated secret', puttingSecret('key--api')],
])('a preview is refused if another owner has %s', async (_what, command) => {
  const rig = await withProduction();
  rig.run(command);
  const spec = { services, routes: [route], secrets: [{ name: 'key', random: 32 }] };
  expect((await rig.push(spec, { branch: 'api' }))?.message).toContain('that the preview needs');
  expect(rig.state.services.get('web--api')).toBeUndefined();
});

test('a branch without routes gets those of production, and fails until it has its own passwords', async () => {
  const rig = await withProduction();
  rig.run(puttingSecret('users'));
  rig.run(applying('edge', { routes: [{ ...route, auth: 'users' }] }));
  expect((await rig.push({ services }, { branch: 'x' }))?.message).toContain('shop-preview-users');
  rig.run(puttingSecret('shop-preview-users'));
  rig.run({ kind: 'repository.retry', name: 'shop' });
  await rig.pass();
  expect(rig.state.table('route').get('x-shop-test')).toMatchObject({
    metadata: { owner: 'shop-x' },
    spec: { host: 'x.shop.test', service: 'web--x', auth: 'shop-preview-users' },
  });
});

test('a preview goes with its branch while the commit of production cannot be fetched', async () => {
  const rig = await withProduction();
  expect(await rig.push({ services }, { branch: 'x' })).toMatchObject({ state: 'deploying' });
  rig.git.prepare.mockResolvedValue({ kind: 'failed', message: 'no such submodule' });
  rig.heads.delete('x');
  await rig.push({ services });
  expect(rig.state.services.get('web--x')).toBeUndefined();
  expect(rig.controller.lastPoll('shop')?.error).toContain('no such submodule');
});

test("a preview has its own volume for an image's VOLUME, which goes with it", async () => {
  const rig = await withProduction();
  const { lab } = rig;
  lab.register('a', { runtimes: ['container'] });
  const spec = { services, imageVolumes: { failover: 'auto' } };
  await rig.push(spec, { branch: 'x' });
  lab.run({ kind: 'app.place', fence: lab.fence, app: 'shop-x', node: 'a' });
  const assignmentId = lab.place('web--x', 0, 'a');
  rig.run({ kind: 'volume.provide', fence: lab.fence, node: 'a', assignmentId, paths: ['/data'] });
  expect(await rig.push(spec, { branch: 'x' })).not.toMatchObject({ state: 'failed' });
  const volumes = (): unknown[] => [...rig.state.table('volume').values()];
  expect(volumes()).toMatchObject([
    { metadata: { owner: 'shop-x' }, spec: { copies: 0 }, status: { usedBy: ['web--x'] } },
  ]);
  rig.heads.delete('x');
  await rig.pass();
  expect(volumes()).toEqual([]);
});
