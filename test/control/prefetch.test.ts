// Which images the leader asks holders to fetch, and when. test/apps/volumes.test.ts has the same with real engines.

import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { planPrefetches } from '../../src/features/prefetch/control/plan.ts';
import { PrefetchController } from '../../src/features/prefetch/controller.ts';
import { assignedSchema } from '../../src/protocol/agent/assigned-schema.ts';
import { BackupWorld, manifest, secret } from './backup-world.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { addMirrors, synchronous } from './mirror-world.ts';

const services = [
  {
    name: 'db',
    image: 'db:1',
    container: { credentials: 'login' },
    env: { A: '${secrets.key}', B: 'hunter2' },
    ...mounting('files'),
  },
  { name: 'web', image: 'web:1', container: { pull: 'always' } },
  { name: 'local', image: 'local:1', container: { pull: 'never' } },
].map((one) => Object.assign(one, { name: `app-${one.name}` }));

async function runningApp(): Promise<{ world: CopyWorld; holder: string }> {
  const { world } = await BackupWorld.with({ data: {} });
  world.run(secret('login'));
  expect(world.run(manifest({ together: true, services }, 'app')).kind).toBe('applied');
  await world.pass(5);
  expect(planPrefetches(world.lab.state)).toEqual([]);
  for (const { name, image } of services) {
    const id = world.rows(name)[0]?.metadata.name ?? '';
    world.run(
      world.lab.reporting(id, 'running', { image: { id: `id-${name}`, digests: [`${image}@sha256:1`] } }),
    );
  }
  const [holder = ''] = world.row('files').status.holders ?? [];
  world.run({ kind: 'node.trust', name: holder, trusted: true });
  return { world, holder };
}

test('a holder gets the pinned images of the whole app, and of its secrets only the login, while it is trusted', async () => {
  const { world, holder } = await runningApp();
  const plan = planPrefetches(world.lab.state);
  expect(
    plan.map(({ node, replica }) => [
      node,
      assignedSchema.parse(replica).pin?.id,
      replica.workload.usedSecrets?.versions,
    ]),
  ).toEqual([
    [holder, 'id-app-db', { login: 'v1' }],
    [holder, 'id-app-web', undefined],
  ]);
  expect(JSON.stringify(plan)).not.toContain('hunter2');
  world.run({ kind: 'node.trust', name: holder, trusted: false });
  expect(planPrefetches(world.lab.state).map(({ replica }) => replica.service)).toEqual(['app-web']);
});

test('an image that fails is retried with a back-off, is reported once, and delays no other', async () => {
  const { world } = await runningApp();
  const asked: string[] = [];
  const onFailure = vi.fn<() => void>();
  let nowMs = 0;
  const controller = new PrefetchController({
    view: world.lab.state,
    propose: async (_term, body) => ({ result: world.run(body) }),
    isConnected: () => true,
    ask: async ({ replica: { service } }) => (
      asked.push(service),
      service === 'app-db' ? { error: '429' } : {}
    ),
    onFailure,
    nowMs: () => nowMs,
    random: () => 0.5,
    onError: (error) => expect.unreachable(String(error)),
  });
  controller.start(1);
  for (; nowMs < 3_600_000; nowMs += 10_000) {
    controller.onChanges([]);
    controller.tick();
    await setImmediate();
  }
  expect(asked.join()).toMatch(/^app-db,app-web(,app-db){5,8}$/);
  expect(onFailure).toHaveBeenCalledOnce();
});

test('the node of a mirror gets the images, too', async () => {
  const world = await CopyWorld.with({ services: {} });
  addMirrors(world);
  world.run(
    manifest(
      { services: [{ name: 'db', image: 'db:1', ...mounting('data') }], volumes: [synchronous] },
      'app',
    ),
  );
  await world.pass(8);
  const id = world.rows('db')[0]?.metadata.name ?? '';
  world.run(world.lab.reporting(id, 'running', { image: { id: 'id', digests: ['db@sha256:1'] } }));
  expect(
    planPrefetches(world.lab.state)
      .map(({ node }) => node)
      .sort(),
  ).toEqual(['n2', 'n3']);
});
