import { expect, test } from 'vitest';
import type { Alert, Silence } from '../../src/features/alerts/schema.ts';
import { setting } from '../cli/objects.ts';
import { Driver, requestsOf } from './driver.ts';

const { metadata } = setting('node-down', '');
const since = metadata.createdAt;
const alert: Alert = {
  kind: 'Alert',
  metadata,
  spec: {},
  status: {
    state: 'firing',
    incidents: [
      { id: '1', subject: 'pi-9', state: 'firing', severity: 'critical', summary: 'pi-9 is down', since },
    ],
  },
};
const silence: Silence = {
  kind: 'Silence',
  metadata,
  spec: { alert: 'node-down', until: since, createdBy: 'alice' },
  status: {},
};

function showing(command: string, ...objects: readonly (Alert | Silence)[]): Driver {
  const driver = Driver.live({ width: 110, height: 40 });
  const changes = objects.map((object) => ({ type: 'ADDED' as const, object }));
  driver.take({ kind: 'changes', changes, resourceVersion: '18235' });
  driver.type(command);
  return driver;
}

test('the first page lists a firing alert', () => {
  expect(showing(':pulse', alert).text()).toContain('● pi-9 is down');
});

test('S silences an alert, and U ends the silence', () => {
  const driver = showing(':alerts', alert, silence);
  expect(requestsOf(driver.press('S', 'enter'))).toEqual([
    ['silence', { alert: 'node-down', forSeconds: 7_200 }],
  ]);
  expect(requestsOf(driver.press('U', 'y'))).toEqual([['delete', 'silences', 'node-down']]);
});

test('a built-in alert cannot be deleted', () => {
  expect(requestsOf(showing(':alerts', alert).press('ctrl-d', 'y'))).toEqual([]);
});
