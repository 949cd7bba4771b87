// The entries that a killed peer of an earlier release has left after its last flush.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { oldestLevel } from '../../src/model/level.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { migrate, type Migrated } from '../../src/server/offline/migrate.ts';
import { levelIn, levelKey, rowKey } from '../../src/server/state/row.ts';
import type { Applicable } from '../../src/server/state/state.ts';
import { applying, Lab, rowsOf } from '../state/lab.ts';
import { originOf } from './fixtures.ts';

const database = {
  runtime: 'container',
  image: 'postgres:17',
  mounts: [{ source: '/srv/db', target: '/data' }],
} satisfies Partial<ServiceSpec>;

/** A cluster of one node, with a database on a directory of that node. */
function newLab(): Lab {
  const lab = new Lab();
  lab.register('pi-1');
  lab.run(applying('shop', { db: database, web: {} }));
  return lab;
}

/** Migrates the rows of `lab` as if they had `level`, followed by `bodies` in the log alone. */
function migrateWith(lab: Lab, level: number, bodies: readonly CommandBody[]): Migrated {
  const { clusterId, appliedIndex: index } = lab.state;
  const rows = rowsOf(lab.state).set(levelKey, { kind: 'Level', level });
  const tail = bodies.map((body, at): Applicable => {
    const origin = 'fence' in body ? undefined : originOf(`request-${at}`);
    const command = { ...body, schema: 1, requestId: String(at), origin } as const;
    return { index: index + 1 + at, term: lab.term, time: lab.time, payload: { kind: 'command', command } };
  });
  return migrate({ clusterId, index, time: lab.time, rows }, tail);
}

const put = (name: string): CommandBody => ({ kind: 'setting.put', name, data: 'x' });
const secondWriter: CommandBody = { kind: 'service.scale', name: 'db', replicas: 2 };

const stalePlan = ({ fence }: Lab): CommandBody => ({
  kind: 'node.state',
  fence,
  node: 'pi-1',
  resourceVersion: '0',
  state: 'down',
  reason: 'Silent',
});

test('a stale plan is dropped, and the requests around it are applied', () => {
  const lab = newLab();
  const { rows } = migrateWith(lab, 4, [put('a'), stalePlan(lab), put('b')]);
  expect(levelIn(rows)).toBe(oldestLevel);
  expect(rows.get(rowKey('node', 'pi-1'))).toMatchObject({ status: { state: 'ready' } });
  expect(['a', 'b'].map((name) => rows.has(rowKey('setting', name)))).toEqual([true, true]);
});

test('a second writer that was acknowledged is stored, and its service is stopped and named', () => {
  const { rows, stopped } = migrateWith(newLab(), 2, [secondWriter]);
  expect(stopped).toEqual(['db']);
  expect(rows.get(rowKey('service', 'db'))).toMatchObject({ spec: { replicas: 2, stopped: true } });
  expect(rows.get(rowKey('service', 'web'))).not.toHaveProperty('spec.stopped');
});

test('a second writer that its own level has refused stops nothing', () => {
  const { rows, stopped } = migrateWith(newLab(), 4, [secondWriter]);
  expect(stopped).toEqual([]);
  expect(rows.get(rowKey('service', 'db'))).toMatchObject({ spec: { replicas: 1 } });
});

test('a precondition holds although the migration has changed its object', () => {
  const lab = newLab();
  const { resourceVersion } = lab.node('pi-1').metadata;
  const cordon = {
    kind: 'node.schedule',
    name: 'pi-1',
    schedulable: false,
    ifMatch: resourceVersion,
  } as const;
  const { rows } = migrateWith(lab, 3, [cordon]);
  expect(rows.get(rowKey('node', 'pi-1'))).toMatchObject({ spec: { schedulable: false } });
});

test('a request that no level would have accepted is left out', () => {
  const { rows } = migrateWith(newLab(), 2, [{ kind: 'service.delete', name: 'none' }, put('a')]);
  expect(rows.has(rowKey('setting', 'a'))).toBe(true);
});

test('the deletion of a node that is up is left out, unless a dropped plan may have declared it down', () => {
  const lab = newLab();
  const deletion = { kind: 'node.delete', name: 'pi-1' } as const;
  expect(migrateWith(lab, 2, [deletion]).rows.has(rowKey('node', 'pi-1'))).toBe(true);
  expect(() => migrateWith(lab, 2, [stalePlan(lab), deletion])).toThrow(/killed just after a request/);
});

test('any other refusal fails the migration, since the request may have been acknowledged', () => {
  const undo = { kind: 'service.undo', name: 'web', revision: 1 } as const;
  expect(() => migrateWith(newLab(), 2, [undo])).toThrow(/killed just after a request.*stop it cleanly/);
});
