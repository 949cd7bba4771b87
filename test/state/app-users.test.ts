// Which user the processes of each app get, and when agents hear of it.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { Identities } from '../../src/server/dispatcher/identities.ts';
import { identitiesIn } from '../../src/server/state/app-users.ts';
import { applying, Lab, newState } from './lab.ts';

const userOf = ({ state }: Lab, service: string): Assigned['user'] => identitiesIn(state).get(service)?.user;

function labWith(apps: Record<string, Record<string, Partial<ServiceSpec>>>, lab = new Lab()): Lab {
  for (const [owner, services] of Object.entries(apps)) {
    lab.time += 1_000;
    expect(lab.refusal(applying(owner, services))).toBeUndefined();
  }
  return lab;
}

test('the services of an owner share an id that depends on its name alone', () => {
  const lab = labWith({ blog: { blog: {} }, shop: { web: {}, worker: {} } });
  const { id } = userOf(labWith({ shop: { other: {} } }), 'other') ?? {};
  expect(['web', 'worker', 'blog'].map((name) => userOf(lab, name)?.id === id)).toEqual([true, true, false]);
});

test('of two apps whose names lead to one id, the older keeps it', () => {
  const alone = ['app-4511', 'app-6942'].map((name) => userOf(labWith({ [name]: { web: {} } }), 'web')?.id);
  expect(alone[0]).toBe(alone[1]);
  const lab = labWith({ 'app-6942': { old: {} }, 'app-4511': { new: {} } });
  expect(['old', 'new'].map((name) => userOf(lab, name)?.id === alone[0])).toEqual([true, false]);
});

test('apps whose processes share a volume get the user of the oldest', () => {
  const volumes = [{ volume: 'data' }];
  const lab = labWith({
    shop: { db: { volumes } },
    backup: { dump: { volumes: [{ volume: 'data', readOnly: true }] }, mail: {} },
    blog: { blog: {} },
  });
  expect(['dump', 'mail', 'blog'].map((name) => userOf(lab, name)?.app)).toEqual(['shop', 'shop', 'blog']);
});

test('agents get users once the level is raised, and only an earlier app inherits the shared home', () => {
  const lab = labWith({ shop: { web: {} } }, new Lab(newState(), 5));
  const identities = new Identities();
  const sent = (service: string): Assigned['user'] => identities.add({ service } as Assigned, lab.state).user;
  expect(sent('web')).toBeUndefined();
  lab.raiseLevel(6);
  identities.changedBy([], lab.state);
  expect(sent('web')).toMatchObject({ app: 'shop', hadSharedUser: true });
  identities.changedBy(lab.entry(applying('blog', { blog: {} })).changes, lab.state);
  expect(sent('blog')).toEqual({ id: expect.any(Number), app: 'blog', containerVolumes: [] });
});
