// The view that routes get. test/e2e/marks.test.ts checks the routes themselves.

import { expect, test } from 'vitest';
import { tableNames } from '../../src/model/kinds.ts';
import type { Event } from '../../src/model/objects.ts';
import { redactedView } from '../../src/server/api/resources/redacted-view.ts';
import type { View } from '../../src/server/state/view.ts';
import { Lab } from '../state/lab.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { assignmentRow, createdAt, settingRow } from './fake-rows.ts';

/** The result of each way to read objects. */
const everything = (view: View): readonly string[] =>
  [
    [...view.settings.values(), view.settings.get('db')],
    [...view.assignments.values()],
    view.assignmentsOfService('hello'),
    view.assignmentsOfNode('n1'),
    tableNames.map((name) => Array.from(view.table(name).values())),
    [...view.changesSince(view.windowStart)],
    view.objectAt('setting', 'db', view.appliedIndex),
    [...view.valuesAt('assignment', view.appliedIndex)],
  ].map((result) => JSON.stringify(result));

test('no way to read the state gives readonly the value of a setting', () => {
  const peer = new FakeControlPlane();
  const row = assignmentRow('hello-0', { node: 'n1' });
  const workload = { ...row.spec.workload, env: { DB: 'hunter2' } };
  peer.write({ after: settingRow('db', 'hunter2') }, { after: { ...row, spec: { ...row.spec, workload } } });
  for (const text of everything(redactedView(peer.view, { role: 'developer', isHub: false })))
    expect(text).toContain('hunter2');
  for (const text of everything(redactedView(peer.view, { role: 'readonly', isHub: false }))) {
    expect(text).toContain('(hidden)');
    expect(text).not.toContain('hunter2');
  }
});

test('an event is hidden with the object that it is about', () => {
  const peer = new FakeControlPlane();
  for (const kind of ['Cluster', 'Peer', 'Secret', 'Token']) {
    const after: Event = {
      kind: 'Event',
      metadata: settingRow(kind, '').metadata,
      spec: {
        regarding: { kind, name: 'a', uid: '' },
        type: 'Normal',
        reason: '',
        message: '',
        source: 'peer',
      },
      status: { count: 1, firstSeen: createdAt, lastSeen: createdAt },
    };
    peer.write({ after });
  }
  const seenBy = (viewer: Parameters<typeof redactedView>[1]): readonly string[] =>
    Array.from(redactedView(peer.view, viewer).events.values(), ({ metadata }) => metadata.name);
  expect(seenBy({ role: 'readonly', isHub: false })).toEqual(['Cluster', 'Peer']);
  expect(seenBy({ role: 'developer', isHub: true })).toEqual(['Peer', 'Secret']);
});

test('a hub does not see the audit of the members of its member', () => {
  const lab = new Lab();
  const paths = ['/api/settings/a', '/api/clusters', '/api/clusters/far', '/api/settings/b'];
  for (const path of paths) {
    const origin = { actor: 'ann', agent: '', from: '', method: 'POST', path, operation: path };
    lab.entry({ kind: 'setting.delete', name: 'a' }, origin);
  }
  const seenBy = (isHub: boolean): unknown => {
    const view = redactedView(lab.state, { role: 'developer', isHub });
    const page = view.operationsBefore(Number.POSITIVE_INFINITY, 2).map(({ path }) => path);
    return [page, view.operation('/api/clusters')?.path];
  };
  expect(seenBy(true)).toEqual([['/api/settings/b', '/api/settings/a'], undefined]);
  expect(seenBy(false)).toEqual([['/api/settings/b', '/api/clusters/far'], '/api/clusters']);
});
