// What is checked when an update or an undo with data begins. test/control/updates.test.ts has their steps.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { applyingApp, type Members } from '../control/app-world.ts';
import type { Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

const web = { image: 'web:1' };
const privileged = { ...web, container: { privileged: true } };

/** Each version has completed its rollout. */
function labWith(...commands: readonly CommandBody[]): Lab {
  const lab = secure();
  for (const command of commands) {
    expect(lab.refusal(command)).toBeUndefined();
    for (const { metadata } of lab.state.services.values()) lab.run(lab.saying(metadata.name, 'complete'));
  }
  return lab;
}

const shop = (services: Members, options = {}): CommandBody => applyingApp(services, options);
const undo = (lab: Lab): CommandBody => ({
  kind: 'update.undo',
  id: 'undo',
  name: 'shop',
  revision: lab.state.revisionsOf('web')[0]?.index ?? 0,
});
const targets = [{ service: 'web', image: `web:1@sha256:${'2'.repeat(64)}` }];
const start: CommandBody = { kind: 'update.start', id: 'update', name: 'shop', targets };

test('a developer updates an app, and undoes a change with its data', () => {
  expect(asDeveloper(labWith(shop({ web })), start)).toBe('OK');
  const lab = labWith(shop({ web }), shop({ web: { image: 'web:2' } }));
  expect(asDeveloper(lab, undo(lab))).toBe('OK');
});

test('a developer does not return to a privileged revision', () => {
  const lab = labWith(shop({ web: privileged }), shop({ web }));
  expect(asDeveloper(lab, { kind: 'service.restart', name: 'web' })).toBe('OK');
  expect(asDeveloper(lab, undo(lab))).toBe('FORBIDDEN');
});

test('a developer neither updates an app with a privileged job, nor has it updated automatically', () => {
  const jobs = { cron: privileged };
  const lab = labWith(shop({ web }, { jobs }));
  expect(asDeveloper(lab, start)).toBe('FORBIDDEN');
  expect(asDeveloper(lab, shop({ web: { ...web, update: 'auto' } }, { jobs }))).toBe('FORBIDDEN');
  expect(asDeveloper(lab, shop({ web: { ...web, update: 'off' } }, { jobs }))).toBe('OK');
});

test('an undo whose revision cannot run any more is refused before it stops the app', () => {
  const lab = labWith(
    { kind: 'setting.put', name: 'mode', data: '1' },
    shop({ web: { ...web, env: { MODE: '${settings.mode}' } } }),
    shop({ web }),
    { kind: 'setting.delete', name: 'mode' },
  );
  expect(lab.refusal(undo(lab))).toBe('INVALID');
  expect(lab.service('web').spec.stopped).toBeUndefined();
});
