// What a repeated `orion git follow` keeps, changes and deletes.

import { expect, test } from 'vitest';
import { deletionsBy, type FollowOptions, mergeOptions } from '../../src/cli/commands/git/follow-options.ts';
import type { Repository } from '../../src/features/git/schema.ts';
import { FollowRig } from './follow-rig.ts';

const previews = { branches: 'feat/*', max: 3, expireSeconds: 86_400 };
const kept = {
  url: 'https://git.example.org/shop.git',
  branch: 'live',
  path: 'app',
  variables: { A: '1', B: '2' },
  everySeconds: 30,
  prune: true,
  credentials: 'token',
  forgeUrl: 'https://forge.example.org',
  previews,
};
const before: Repository['spec'] = { ...kept, role: 'admin', paused: true };

const merged = (options: Partial<FollowOptions>, spec = before): ReturnType<typeof mergeOptions> =>
  mergeOptions(spec, { given: {}, previews: {}, unset: [], unsetVariables: [], ...options });

test.each<[Partial<FollowOptions>, object]>([
  [{ given: { url: kept.url, everySeconds: 300, path: undefined } }, { everySeconds: 300 }],
  [{ given: { variables: { B: '3', C: '' } } }, { variables: { A: '1', B: '3', C: '' } }],
  [{ unsetVariables: ['A'] }, { variables: { B: '2' } }],
  [{ unset: ['env'], given: { variables: { C: '4' } } }, { variables: { C: '4' } }],
  [{ given: { prune: false } }, { prune: false }],
  [{ previews: { max: 9 } }, { previews: { ...previews, max: 9 } }],
  [{ unset: ['previews-max'] }, { previews: { ...previews, max: undefined } }],
  [{ unset: ['previews', 'branch'] }, { previews: undefined, branch: undefined }],
  [{ given: { url: 'https://git.example.org/new.git' } }, { url: 'https://git.example.org/new.git' }],
  [{ given: { forgeUrl: `${kept.forgeUrl}/git` } }, { forgeUrl: `${kept.forgeUrl}/git` }],
])('%j changes nothing else, and repeats no grant', (options, changed) => {
  expect(merged(options)).toEqual({ body: { ...kept, ...changed }, dropped: [] });
});

test.each([
  'https://other.example.org/shop.git',
  'http://git.example.org/shop.git',
  'https://git.example.org:8443/shop.git',
])('the credentials do not follow to %s', (url) => {
  expect(merged({ given: { url } })).toEqual({
    body: { ...kept, url, credentials: undefined, forgeUrl: undefined },
    dropped: ['credentials', 'forge-url'],
  });
});

test.each<[Partial<FollowOptions>, string]>([
  [{ given: { forgeUrl: 'https://other.example.org' } }, '--credentials token'],
  [{ unset: ['preview'] }, 'previews'],
  [{ unset: ['path'], given: { path: 'api' } }, 'both'],
  [{ unsetVariables: ['C'] }, 'no such variable'],
  [{ unset: ['previews'], previews: { max: 2 } }, '--previews GLOB'],
])('%j is refused', (options, hint) => {
  expect(() => merged(options)).toThrow(hint);
});

test('a change names the previews that it would delete', async () => {
  const rig = new FollowRig({ previews });
  for (const branch of ['main', 'feat/cart', 'feat/pay'])
    await rig.push(
      { services: [{ name: 'web', image: 'web', mounts: [{ volume: 'data', target: '/data' }] }] },
      { branch },
    );
  const nowMs = Date.parse(rig.shop.status.deployments.at(-1)!.startedAt) + 3_600_000;
  const volumes = [...rig.state.table('volume').values()];
  const deletedBy = (options: Partial<FollowOptions>): string | undefined =>
    deletionsBy(rig.shop, merged(options, rig.shop.spec).body, volumes, nowMs);
  expect(deletedBy({ given: { everySeconds: 300 }, previews: { max: 1 } })).toBeUndefined();
  expect(deletedBy({ previews: { branches: 'feat/c*' } })).toBe(
    'this deletes the previews of feat/pay, and the data in volume/data--feat-pay',
  );
  expect(deletedBy({ previews: { expireSeconds: 60 } })).toContain('of feat/cart, feat/pay,');
  expect(deletedBy({ unset: ['previews'] })).toContain('of feat/cart, feat/pay,');
  expect(deletedBy({ given: { url: '/srv/git/fork' } })).toContain(
    'data--feat-pay unless the new repository',
  );
});
