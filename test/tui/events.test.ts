import { expect, test } from 'vitest';
import { eventsOf } from '../../src/views/pages/events.ts';

test("a service's events include those of its former replicas, and none of a service with a similar name", () => {
  const names = ['api-0-1z', 'api-0-0-1z', 'api-v2-0-1z'];
  const events = new Map(names.map((name) => [name, { spec: { regarding: { kind: 'Assignment', name } } }]));
  const context = {
    world: { events, assignmentsOfService: () => [] },
    subject: { kind: 'Service', name: 'api' },
  };
  expect(eventsOf(context as never).map(({ spec }) => spec.regarding.name)).toEqual(['api-0-1z']);
});
