import { expect, test } from 'vitest';
import type { Service } from '../../../src/model/objects.ts';
import { deploymentOf } from '../../../src/views/apps/deployment.ts';
import { World } from '../../../src/views/model/world.ts';
import { ago, service } from '../../tui/demo.ts';

const response = {
  resourceVersion: '5',
  changes: [{ kind: 'Service', name: 'blog', action: 'updated' }],
} as const;

function titleOf(services: readonly Service[], version = 5): string {
  const world = new World();
  world.reset(services, version);
  return deploymentOf(world, 'blog', response).title;
}

function blog(status: 'True' | 'False', reason: string, more: Partial<Service['spec']> = {}): Service {
  const running = more.stopped === true ? 0 : 1;
  const conditions = [{ type: 'Progressing', status, reason, message: '', lastTransitionTime: ago(1) }];
  const one = service('blog', { replicas: 1, ready: running, running, revision: 2, conditions, more });
  return { ...one, metadata: { ...one.metadata, owner: 'blog' } };
}

test.each([
  ['blog is ready', [blog('True', 'Complete')]],
  ['Updating blog…', [blog('True', 'RollingOut')]],
  ['blog is stopped', [blog('True', 'Complete', { stopped: true })]],
  ['blog is paused', [blog('True', 'Paused')]],
  ['The change of blog failed, and was reverted', [blog('False', 'Reverted')]],
  ['blog is failing', [blog('False', 'ReplicaFailed')]],
  ['blog was deleted', []],
])('after a deployment, the page says: %s', (title, services) => {
  expect(titleOf(services)).toBe(title);
});

test('the state from before the write says nothing', () => {
  expect([titleOf([blog('True', 'Complete')], 4), titleOf([], 4)]).toEqual([
    'Deploying blog…',
    'Deploying blog…',
  ]);
});
