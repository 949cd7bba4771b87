// The grouping of problems by their cause, and the sentence for each.

import { expect, test } from 'vitest';
import type { OrionObject } from '../../src/model/objects.ts';
import { headlineOf } from '../../src/views/explain/headline.ts';
import { causesOf } from '../../src/views/model/causes.ts';
import { refText } from '../../src/views/model/refs.ts';
import { World } from '../../src/views/model/world.ts';
import { ago, demoMs, metadata, node, replica, service } from './demo.ts';

function causesIn(...items: readonly OrionObject[]): Record<string, string[]> {
  const world = new World();
  world.reset(items, 1);
  return Object.fromEntries(
    causesOf(world, demoMs).map((cause) => [
      headlineOf(cause, world),
      cause.effects.map(({ ref }) => refText(ref)).sort(),
    ]),
  );
}

const unready = (name: string, type: string, reason: string, more = {}): OrionObject => {
  const conditions = [{ type, reason, status: 'False', message: name, lastTransitionTime: ago(1) } as const];
  const row = service(name, { replicas: 1, ready: 0, running: 0, revision: 1, conditions, more });
  return { ...row, metadata: metadata(name, { owner: 'wiki' }) };
};
const blocked = (name: string, by: string) =>
  unready(name, 'Progressing', 'DependencyFailed', { dependsOn: [by] });

const volume = (name: string, status: object): OrionObject => ({
  kind: 'Volume',
  metadata: metadata(name, { owner: 'wiki' }),
  spec: {},
  status: { phase: 'ready', epoch: 1, usedBy: [], node: 'pi-1', ...status },
});

const alert = (name: string, ...subjects: string[]): OrionObject => ({
  kind: 'Alert',
  metadata: metadata(name),
  spec: {},
  status: {
    state: 'firing',
    incidents: subjects.map((subject) => ({
      id: subject,
      subject,
      state: 'firing',
      severity: 'warning',
      summary: `${name} of ${subject}. More.`,
      since: ago(9),
    })),
  },
});

const nodes = [node('pi-1'), node('pi-2', { state: 'down' })];

test('a machine that is down is one problem, with all its effects', () => {
  expect(
    causesIn(
      ...nodes,
      volume('pages', { node: 'pi-2', outage: 'its node is down' }),
      volume('copied', { warnings: ['the copy on pi-2 is 9 min old'] }),
      unready('db', 'Placed', 'NoNode', { volumes: [{ volume: 'pages' }] }),
      blocked('web', 'db'),
      alert('node-down', 'pi-2'),
      alert('service-unavailable', 'web'),
    ),
  ).toEqual({
    'The machine pi-2 is down, which affects wiki': [
      'alert/node-down',
      'alert/service-unavailable',
      'service/db',
      'service/web',
      'volume/copied',
      'volume/pages',
    ],
  });
});

test('it hides no problem that has another cause', () => {
  expect(
    causesIn(
      ...nodes,
      service('api', { replicas: 2, ready: 0, running: 0, revision: 1 }),
      replica('api', 0, { node: 'pi-1', state: 'failed', restarts: 4, message: 'exited with code 1' }),
      replica('api', 1, { node: 'pi-2', state: 'lost' }),
      volume('pages', { warnings: ['the last backup failed'] }),
      alert('crash-loop', 'api', 'mail'),
      alert('disk-filling', 'pi-1'),
      alert('update-available', 'api'),
    ),
  ).toEqual({
    'The machine pi-2 is down': [],
    'The service api has failed': ['alert/crash-loop'],
    'The volume pages is at risk': [],
    'crash-loop of mail': [],
    'disk-filling of pi-1': [],
  });
});

test('services that wait for each other are one problem', () => {
  expect(causesIn(blocked('a', 'b'), blocked('b', 'a'))).toEqual({
    'The service b is blocked': ['service/a'],
  });
});
