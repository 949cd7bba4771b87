// An apply that brings secrets and settings along.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { applying, FollowRig, sealSecret } from '../git/follow-rig.ts';

const web = { name: 'web', image: 'web' };

const deploying = ({
  owner = 'blog',
  secret = 'key',
  seed = 'first',
  isNew = false,
  spec = {},
}): CommandBody => ({
  ...applying(owner, { services: [web], ...spec }),
  values: {
    secrets: [sealSecret(secret, Buffer.from('x'))],
    settings: [{ name: 'seed', data: seed, isGenerated: true }],
  },
  isNew,
});

test('a refused manifest stores no value', () => {
  const rig = new FollowRig();
  expect(
    rig.asDeveloper(deploying({ spec: { services: [{ ...web, env: { A: '${secrets.absent}' } }] } })),
  ).toBe('INVALID');
  expect([rig.state.table('secret').get('key'), rig.state.settings.get('seed')]).toEqual([
    undefined,
    undefined,
  ]);
});

test('a new app takes neither the name of another, nor that of a repository', () => {
  const rig = new FollowRig();
  const codes = ['shop', 'blog', 'blog'].map((owner) => rig.asDeveloper(deploying({ owner, isNew: true })));
  expect(codes).toEqual(['CONFLICT', 'OK', 'CONFLICT']);
});

test('an app replaces only its own values, and no generated one', () => {
  const rig = new FollowRig();
  rig.run({
    ...applying('blog', { secrets: [{ name: 'random', random: 32 }] }),
    candidates: [sealSecret('random', Buffer.from('x'))],
  });
  rig.run(deploying({}));
  const codes = ['key', 'token', 'random'].map((secret) =>
    rig.asDeveloper(deploying({ secret, seed: 'second' })),
  );
  expect(codes).toEqual(['OK', 'CONFLICT', 'CONFLICT']);
  expect(rig.state.settings.get('seed')?.spec.data).toBe('first');
});
