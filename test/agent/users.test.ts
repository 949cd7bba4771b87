// The flags `--run-as` and `--proxy-as`. test/e2e/run-as.test.ts runs a root agent with them.

import { userInfo } from 'node:os';
import { dirname } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Machine } from '../../agent/fingerprint/machine.ts';
import { resolveUsers } from '../../agent/users/users.ts';
import { script } from './rig.ts';

function pretendUid(uid: number): void {
  const spy = vi.spyOn(process as { getuid: () => number }, 'getuid').mockReturnValue(uid);
  onTestFinished(() => spy.mockRestore());
}

test("without the flags, or with the agent's own user, nothing changes its user", () => {
  const none = { workloads: undefined, proxy: undefined };
  expect(resolveUsers({})).toEqual(none);
  expect(resolveUsers({ runAs: userInfo().username })).toEqual(none);
});

test('an unknown user is refused with a hint', () => {
  for (const runAs of ['no-such-user', '', '--help'])
    expect(() => resolveUsers({ runAs })).toThrow('useradd');
});

test('an agent that is not root refuses another user', () => {
  pretendUid(4_242);
  expect(() => resolveUsers({ runAs: 'nobody' })).toThrow('--run-as nobody needs root');
  expect(() => resolveUsers({ proxyAs: 'root' })).toThrow('--proxy-as root needs root');
});

test('a user is found by name or uid, and services cannot share it with the proxy', () => {
  pretendUid(0);
  const { workloads, proxy } = resolveUsers({ runAs: '65534', proxyAs: 'daemon' });
  expect([workloads?.name, proxy?.name]).toEqual(['nobody', 'daemon']);
  expect(() => resolveUsers({ runAs: 'nobody', proxyAs: '65534' })).toThrow('cannot share the user nobody');
});

test("the agent's Node is on the PATH of every workload, and first for those that it runs", () => {
  const machine = new Machine('/nowhere');
  const node = dirname(process.execPath);
  expect(machine.pathFor(script(''), '/a:/b')).toBe(`/a:/b:${node}`);
  expect(machine.pathFor(script('', { runtime: 'node' }), '/a:/b')).toBe(`${node}:/a:/b`);
  expect(machine.pathFor(script('', { runtime: 'node' }), `/a:${node}`)).toBe(`/a:${node}`);
});
