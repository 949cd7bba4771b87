// The terminal UI renders any view descriptor, with no code for its kind.

import { expect, onTestFinished, test } from 'vitest';
import { kindActions } from '../../src/views/kinds/action-list.ts';
import type { KindAction } from '../../src/views/kinds/kind-view.ts';
import { kindNames, kindView, shownKinds } from '../../src/views/kinds/list.ts';
import { commonActions } from '../../src/views/model/actions.ts';
import { ask, line, write } from '../../src/views/model/questions.ts';
import type { ModelOptions } from '../../tui/model/state.ts';
import { emptyTexts } from '../../tui/model/views/empty-texts.ts';
import { demoJobs, run } from './demo-jobs.ts';
import { Driver, requestsOf } from './driver.ts';

function screenAfter(command: string, options: Partial<ModelOptions> = {}): Driver {
  const driver = Driver.live(options);
  const changes = demoJobs.map((object) => ({ type: 'ADDED', object }) as const);
  driver.take({ kind: 'changes', changes, resourceVersion: '18234' });
  driver.type(command);
  return driver;
}

test.each(shownKinds)('the list of %s opens by its name', (kind) => {
  const { page, empty } = kindView(kind);
  const driver = new Driver({ width: 110 });
  driver.type(`:${page.id}`);
  expect(driver.text()).toContain(`${page.title} [0]`);
  expect(driver.text()).toContain(kind === 'Cluster' ? 'loading' : (emptyTexts[kind] ?? empty)); // the overview is polled
});

test.each(kindNames)('no action of %s takes a key that is in use', (kind) => {
  const actions = [...commonActions, ...kindActions(kind)];
  const keys = [...'0123456789:/?<>jkgGoq'.split(''), ...actions.map(({ key }) => key)];
  expect(keys).toEqual([...new Set(keys)]);
});

test('an action of a kind has a hint, help and a confirmation, and respects --read-only', () => {
  const action: KindAction<unknown> = {
    key: 'Z',
    hint: 'zap',
    description: 'restart the service of the plugin',
    role: 'admin',
    run: ([name]) => ask('Zap', [line(`${name} restarts`)], [write('zap', (client) => client.restart(name))]),
  };
  const actions = kindActions('Plugin') as KindAction<unknown>[];
  actions.push(action);
  onTestFinished(() => void actions.pop());

  const driver = screenAfter(':plugins');
  expect(driver.text()).toContain('Z zap');
  expect(requestsOf(driver.press('Z'))).toEqual([]);
  expect(driver.text()).toContain('chat restarts');
  expect(requestsOf(driver.press('y'))).toEqual([['restart', 'chat']]);
  driver.type(':help zap|plugin');
  expect(driver.row(action.description)).toMatch(/^ Z /);
  expect(requestsOf(screenAfter(':plugins', { readOnly: true }).press('Z', 'y'))).toEqual([]);
});

test('a row has the actions of its owner, except deletion', () => {
  expect(requestsOf(screenAfter(':replicas').press('R', 'y'))).toEqual([['restart', 'api']]);
  for (const list of [':replicas', ':runs', ':events mail', ':revisions api'])
    expect(requestsOf(screenAfter(list).press('ctrl-d', 'y'))).toEqual([]);
});

test('cancelling a finished run leaves the other runs of its job alone', () => {
  const driver = screenAfter(':runs backup-9');
  const object = run('backup-11', 0, { state: 'running' });
  driver.take({ kind: 'changes', changes: [{ type: 'ADDED', object }], resourceVersion: '18235' });
  expect(requestsOf(driver.press('c', 'y'))).toEqual([]);
});

test('the description of a peer names the peer that measured its last contact', () => {
  expect(screenAfter(':describe peer/pi-3').row('Last contact')).toMatch(/ms ago, heard by pi-2/);
});
