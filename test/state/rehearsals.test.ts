// Who may request a rehearsal. test/control/rehearsals.test.ts has its course.

import { expect, test } from 'vitest';
import { applyingApp, type Members } from '../control/app-world.ts';
import { mounting } from '../control/copy-world.ts';
import { asDeveloper, secure } from './roles.ts';

const privileged = { container: { privileged: true } };

test.each<[string, Members, string]>([
  ['an ordinary app', { web: mounting('data') }, 'OK'],
  ['the volume of a privileged service', { web: { ...mounting('data'), ...privileged } }, 'FORBIDDEN'],
  ['a privileged app without volumes', { web: privileged }, 'FORBIDDEN'],
])('a developer who rehearses %s', (_name, services, code) => {
  const lab = secure();
  expect(lab.refusal(applyingApp(services))).toBeUndefined();
  expect(asDeveloper(lab, { kind: 'rehearsal.start', name: 'shop', id: 'one' })).toBe(code);
});

test('an app without services is refused', () => {
  const lab = secure();
  expect(lab.refusal(applyingApp({}, { jobs: { cron: {} } }))).toBeUndefined();
  expect(lab.refusal({ kind: 'rehearsal.start', name: 'shop', id: 'one' })).toBe('CONFLICT');
  expect(lab.refusal({ kind: 'rehearsal.start', name: 'other', id: 'two' })).toBe('NOT_FOUND');
});
