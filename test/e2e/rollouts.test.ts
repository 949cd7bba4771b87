// Rollouts of a real service under constant requests: to a version that works, and to one that never becomes ready.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import type { RevisionView } from '../../src/protocol/api/api.ts';
import { Cluster } from './cluster.ts';
import { ReadyLoad } from './ready-load.ts';
import { versionScript } from './services.ts';
import { Shell } from './shell.ts';

let cluster: Cluster;

interface Rollout {
  readonly version: string;
  readonly isIntact?: boolean;
  readonly replicas?: number;
}

/** Applies a version of the service `web`, and follows its rollout. */
function apply(shell: Shell, { version, isIntact = true, replicas = 3 }: Rollout): ReturnType<Shell['run']> {
  const file = join(cluster.directory, 'shop.json');
  const script = versionScript({ version, isIntact });
  const env = { VERSION: version };
  const more = {
    health: { ready: { http: '/', everySeconds: 0.2 } },
    rollout: { healthySeconds: 1, deadlineSeconds: 10 },
  };
  const service = { name: 'web', script, replicas, ports: ['http'], env, more };
  writeFileSync(file, JSON.stringify(cluster.manifest('shop', [service])));
  return shell.run('apply', '-f', file, '--wait');
}

test('a version that never becomes ready is reverted, and no request to a ready replica ever fails', async () => {
  cluster = await Cluster.start({ peers: 3, agents: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const shell = new Shell(cluster);
  expect((await apply(shell, { version: 'one' })).exitCode).toBe(0);
  const load = new ReadyLoad(new OrionClient({ peers: cluster.peerUrls() }), 'web');
  try {
    await cluster.until('the load has begun', () => load.answered > 0);
    expect((await apply(shell, { version: 'two' })).exitCode).toBe(0);
    const before = await cluster.untilRuns('web', 3);
    const failed = await apply(shell, { version: 'three', isIntact: false });
    expect(failed.exitCode).toBe(1);
    expect(failed.stderr).toMatch(/replica 0 on node-\d .*not ready.* 10 s/);
    await cluster.until('the rollout has gone back', async () => {
      const { items } = (await cluster.get<{ items: RevisionView[] }>('/api/services/web/revisions')).body;
      const [newest, last] = items;
      return newest?.reverts === 3 && newest.result === 'complete' && last?.result === 'failed';
    });
    const after = await cluster.untilRuns('web', 3);
    expect(after.map(({ metadata }) => metadata.name)).toEqual(before.map(({ metadata }) => metadata.name));
    const answered = load.answered;
    await cluster.until('the load goes on', () => load.answered > answered);
  } finally {
    await load.stop();
  }
  expect(load.failures).toEqual([]);
  expect([...load.answers].toSorted()).toEqual(['one', 'two']);
});

test('rollouts during which a leader and an agent are killed go on, and no request fails', async () => {
  cluster = await Cluster.start({ peers: 3, agents: 3 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const shell = new Shell(cluster);
  expect((await apply(shell, { version: 'v0', replicas: 4 })).exitCode).toBe(0);
  const load = new ReadyLoad(new OrionClient({ peers: cluster.peerUrls() }), 'web');
  try {
    await cluster.until('the load has begun', () => load.answered > 0);
    for (const [round, agent] of cluster.agents.entries()) {
      const version = `v${round + 1}`;
      const rollout = apply(shell, { version, replicas: 4 });
      await cluster.until('the rollout is under way', () => load.answers.has(version));
      const leader = await cluster.leader();
      await Promise.all([leader.kill(), agent.kill()]);
      leader.start();
      agent.start();
      const { exitCode, stderr } = await rollout;
      expect([exitCode, stderr]).toEqual([0, expect.any(String)]);
      await cluster.ready();
    }
  } finally {
    await load.stop();
  }
  expect(load.failures).toEqual([]);
  expect([...load.answers].toSorted()).toEqual(['v0', 'v1', 'v2', 'v3']);
});

test('a stop-first rollout keeps the old replica through a failed or slow build, and brings it back after a crash', async () => {
  cluster = await Cluster.start({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const shell = new Shell(cluster);
  const source = join(cluster.directory, 'app');
  mkdirSync(source);
  writeFileSync(join(source, 'main.js'), 'setInterval(() => {}, 1000)');
  const deploy = (build: string, healthySeconds = 0): ReturnType<Shell['run']> => {
    const file = join(cluster.directory, 'app.json');
    const rollout = { strategy: 'recreate', deadlineSeconds: 10, healthySeconds };
    const spec = { services: [{ name: 'app', source, entry: 'main.js', build, rollout }] };
    writeFileSync(
      file,
      JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'app' }, spec }),
    );
    return shell.run('apply', '-f', file, '--wait');
  };
  expect((await deploy('true')).exitCode).toBe(0);
  const [old] = await cluster.untilRuns('app', 1);

  const failed = await deploy('echo syntax error; false');
  expect(failed).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('syntax error') });

  // The build fails if the old process ends before it does.
  const slow = await deploy(
    `for step in $(seq 13); do echo $step; sleep 1; done; kill -0 ${old?.status.pid}`,
  );
  expect(slow.exitCode).toBe(0);
  const revisions = await cluster.get<{ items: RevisionView[] }>('/api/services/app/revisions');
  expect(revisions.body.items.map(({ result }) => result)).toEqual(['complete', 'failed', 'complete']);

  writeFileSync(join(source, 'main.js'), 'console.error("no such table"); process.exit(1)');
  // On a busy machine, Node runs for over a second before it gets to that line.
  expect(await deploy('true', 8)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('no such table'),
  });
  await cluster.until('the last good version runs again', async () => {
    const { items } = (await cluster.get<{ items: Assignment[] }>('/api/assignments')).body;
    return items.length === 1 && items.every((one) => isReady(one) && one.spec.revision === 3);
  });
  expect((await shell.run('why', 'app')).stdout).toMatch(/no such table.*orion restart app/s);
});
