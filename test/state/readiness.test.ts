import { expect, test } from 'vitest';
import { isReady } from '../../src/model/services/replica.ts';
import { applying, Lab } from './lab.ts';

const health = { ready: { http: '/healthz' } };

function placed({ spec = {} } = {}) {
  const lab = new Lab();
  lab.register('a');
  lab.run(applying('shop', { web: spec }));
  const id = lab.place('web', 0, 'a');
  const report = (sequence: number, ready: boolean | undefined): unknown =>
    lab.run({
      kind: 'assignment.report',
      fence: lab.fence,
      node: 'a',
      reports: [{ assignmentId: id, state: 'running', sequence, ports: {}, restarts: 0, ready }],
    });
  return { lab, id, report };
}

const now = (lab: Lab): string => new Date(lab.time).toISOString();

test('a replica is ready since the entry that said so, until one says otherwise', () => {
  const { lab, id, report } = placed();
  report(1, false);
  expect(isReady(lab.assignment(id))).toBe(false);
  expect(lab.service('web').status).toMatchObject({
    running: 1,
    ready: 0,
    conditions: expect.arrayContaining([
      expect.objectContaining({
        type: 'Available',
        message: '0 of 1 replica(s) are available; 1 run without being ready',
      }),
    ]),
  });
  report(2, true);
  const readySince = now(lab);
  report(3, true);
  expect(lab.assignment(id).status).toMatchObject({ ready: true, readySince });
  expect(lab.service('web').status.ready).toBe(1);
  report(4, false);
  expect(lab.assignment(id).status.readySince).toBeUndefined();
});

test('a replica whose agent does not speak of readiness is ready while it runs', () => {
  const { lab, id, report } = placed();
  report(1, undefined);
  expect(lab.assignment(id).status).toMatchObject({ state: 'running', readySince: now(lab) });
  expect(lab.assignment(id).status).not.toHaveProperty('ready');
});

test('a replica that is asked to stop is not ready from the same entry on', () => {
  const { lab, id, report } = placed();
  report(1, true);
  lab.run({ kind: 'service.delete', name: 'web' });
  const { spec, status } = lab.assignment(id);
  expect([spec.desired, status.ready, status.readySince]).toEqual(['stopped', false, undefined]);
  report(2, true);
  expect(lab.assignment(id).status.ready).toBe(false);
});

test('a changed health check reaches the running replicas, and makes no revision', () => {
  const { lab, id } = placed({ spec: { health } });
  expect(lab.assignment(id).spec.health).toEqual(health);
  lab.run(applying('shop', { web: { health: { live: { tcp: 'http' } } } }));
  expect(lab.assignment(id).spec.health).toEqual({ live: { tcp: 'http' } });
  lab.run(applying('shop', { web: {} }));
  expect(lab.assignment(id).spec).not.toHaveProperty('health');
  expect(lab.service('web').status.revision).toBe(1);
});
