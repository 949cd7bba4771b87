// Keys and commands on jobs and runs. golden.test.ts has their screens.

import { expect, test } from 'vitest';
import type { Run } from '../../src/model/objects.ts';
import type { ModelOptions } from '../../tui/model/state.ts';
import { demoJobs, run } from './demo-jobs.ts';
import { Driver, requestsOf } from './driver.ts';

function screenAfter(command: string, options: Partial<ModelOptions> = {}): Driver {
  const driver = Driver.live(options);
  driver.take({ kind: 'reset', items: demoJobs, resourceVersion: '1' });
  driver.type(`:${command}`);
  return driver;
}

test.each([
  ['jobs', ['r'], ['runJob', 'backup', {}]],
  ['runs', ['r'], ['runJob', 'sync', {}]],
  ['run report', [], ['runJob', 'report', {}]],
  ['jobs sync', ['c'], ['cancelRun', 'sync-7']],
  ['schedule', ['c'], ['cancelRun', 'sync-7']],
  ['cancel sync-7', [], ['cancelRun', 'sync-7']],
  ['jobs', ['ctrl-d'], ['delete', 'jobs', 'backup']],
])(':%s %j asks before it writes, and never writes on a read-only screen', (command, keys, write) => {
  for (const readOnly of [false, true]) {
    const driver = screenAfter(command, { readOnly });
    driver.press(...keys);
    expect(requestsOf(driver.effects)).toEqual([]);
    driver.press('y');
    expect(requestsOf(driver.effects)).toEqual(readOnly ? [] : [write]);
  }
});

test.each([
  ['run', 'name a job'],
  ['run nope', 'there is no job/nope'],
  ['cancel backup-9', 'there is no active run'],
])(':%s is refused', (command, text) => {
  expect(screenAfter(command).text()).toContain(text);
});

test.each([
  ['jobs', ['l'], 'job/backup'],
  ['jobs', ['enter', 'l'], 'run/backup-10'],
  ['logs sync', [], 'job/sync'],
])(':%s %j opens the logs of %s', (command, keys, service) => {
  const driver = screenAfter(command);
  driver.press(...keys);
  expect(driver.effects).toContainEqual(expect.objectContaining({ kind: 'logs.open', service }));
  expect(driver.text()).toContain(`Logs ${service}`);
});

test('a failed job is a problem until a run succeeds', () => {
  const driver = screenAfter('pulse');
  const states: readonly Run['status']['state'][] = ['running', 'cancelled', 'succeeded'];
  const shown = states.map((state, at) => {
    const object = run('backup-11', 0, { state });
    driver.take({
      kind: 'changes',
      changes: [{ type: 'MODIFIED', object }],
      resourceVersion: String(at + 2),
    });
    return driver.text().includes('job backup has failed: backup-10: it exited with code 3');
  });
  expect(shown).toEqual([true, true, false]);
  expect(driver.text()).toContain('plugin chat is failing');
});
