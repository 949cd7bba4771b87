// Remembered devices and invitations in the state.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { deviceUseMs, loginsOf, type TokenRef } from '../../src/model/security/logins.ts';
import { hasEnded, type Session } from '../../src/model/security/sessions.ts';
import { contentsOf } from '../../src/server/state/contents.ts';
import { stateLimits } from '../../src/server/state/limits.ts';
import { Lab, rowsOf } from './lab.ts';

const session = (id: string): Session => ({ id, startedMs: 1, endsMs: Number.MAX_SAFE_INTEGER });
const add = (token: TokenRef, id: string): CommandBody => ({
  kind: 'device.add',
  token,
  device: { browser: 'Firefox', session: session(id) },
});
const use = (id: string): CommandBody => ({ kind: 'device.use', token: 'ann', id });
const invite = (id: string, more: object = {}): CommandBody => ({
  kind: 'invitation.create',
  name: 'ann',
  role: 'readonly',
  id,
  ...more,
});
const accept = (token: TokenRef, id: string): CommandBody => ({
  kind: 'invitation.use',
  token,
  invitation: session(id),
});
const idsIn = (lab: Lab): string[] => loginsOf(lab.state, 'ann', lab.time).devices.map(({ id }) => id);

function newToken(lab: Lab, name = 'ann', ttlSeconds?: number): TokenRef {
  lab.run(invite('unused', { name, ttlSeconds }));
  return { name, uid: present(lab.state.table('token').get(name), 'it was created').metadata.uid };
}

function setUp(ttlSeconds?: number): { readonly lab: Lab; readonly ann: TokenRef } {
  const lab = new Lab();
  return { lab, ann: newToken(lab, 'ann', ttlSeconds) };
}

test('neither a late use nor its session brings a revoked device back', () => {
  const { lab, ann } = setUp();
  lab.run(add(ann, 'a'));
  expect(contentsOf(rowsOf(lab.state).values()).security.logins('ann')?.devices).toHaveLength(1);
  lab.time += deviceUseMs;
  lab.run({ kind: 'device.revoke', token: 'ann', id: 'a' });
  lab.run(use('a'));
  expect([lab.refusal(add(ann, 'a')), idsIn(lab)]).toEqual(['CONFLICT', []]);
});

test('a new token of the same name gets no device or invitation of the deleted one', () => {
  const { lab, ann } = setUp();
  lab.run(add(ann, 'a'));
  lab.run(invite('i'));
  lab.run({ kind: 'token.delete', name: 'ann' });
  newToken(lab);
  expect([lab.refusal(add(ann, 'b')), lab.refusal(accept(ann, 'i'))]).toEqual(['CONFLICT', 'CONFLICT']);
  expect(lab.state.security.logins('ann')).toMatchObject({ devices: [], invitation: 'unused' });
});

test('a restored cluster has no device or invitation of its backup', () => {
  const { lab, ann } = setUp();
  lab.run(add(ann, 'a'));
  lab.run(invite('i'));
  const restored = loginsOf({ clusterId: 'restored', security: lab.state.security }, 'ann', lab.time);
  expect([restored.devices, restored.invitation]).toEqual([[], undefined]);
});

test('a full token forgets its least recently used device', () => {
  const { lab, ann } = setUp();
  for (let n = 0; n < stateLimits.tokenDevicesMax; n += 1) lab.run(add(ann, `d${n}`));
  lab.run(use('d1')); // Too early to count.
  lab.time += deviceUseMs;
  lab.run(use('d0'));
  lab.run(add(ann, 'new'));
  expect(idsIn(lab)).toHaveLength(stateLimits.tokenDevicesMax);
  expect([idsIn(lab)[0], ...idsIn(lab).slice(-2)]).toEqual(['d2', 'd0', 'new']);
});

test('a full cluster refuses a device until others have expired', () => {
  const { lab, ann } = setUp();
  for (let count = 0; count < stateLimits.devicesMax; count += stateLimits.tokenDevicesMax) {
    const token = newToken(lab, `user-${count}`);
    for (let n = 0; n < stateLimits.tokenDevicesMax; n += 1) lab.run(add(token, `d${n}`));
  }
  expect(lab.refusal(add(ann, 'a'))).toBe('CONFLICT');
  lab.time += 31 * deviceUseMs;
  expect(lab.refusal(add(ann, 'a'))).toBeUndefined();
});

test('only the latest invitation works, and only once', () => {
  const { lab, ann } = setUp();
  lab.run(invite('first'));
  lab.run(invite('second'));
  const results = ['first', 'second', 'second'].map((id) => lab.refusal(accept(ann, id)));
  expect(results).toEqual(['CONFLICT', undefined, 'CONFLICT']);
  expect(hasEnded(session('second'), lab.state.security.endedSessions('ann'))).toBe(true);
});

test('an invitation changes no existing token, and revives no expired one', () => {
  const { lab } = setUp(3_600);
  const before = lab.state.table('token').get('ann');
  expect(lab.run(invite('i'))).toMatchObject({ created: false });
  for (const change of [{ role: 'admin' }, { ttlSeconds: 60 }])
    expect(lab.refusal(invite('j', change))).toBe('CONFLICT');
  lab.time += 3_600_000;
  expect(lab.refusal(invite('j'))).toBe('CONFLICT');
  expect(lab.state.table('token').get('ann')).toEqual(before);
});

test.each([{}, { machine: 'pi-1' }])(
  'an invitation is refused for a token that no invitation created: %j',
  (more) => {
    const { lab } = setUp();
    lab.run({ kind: 'token.create', name: 'root', role: 'admin', ...more });
    expect(lab.refusal(invite('i', { name: 'root', role: 'admin' }))).toBe('CONFLICT');
  },
);
