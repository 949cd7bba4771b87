// Rollouts on three boxes under constant requests to ready replicas, while a leader and an agent are killed in each.
//   ROLLOUTS=10 npx vitest run --config test/vitest.config.ts test/hosts/rollouts.test.ts     rolls out ten versions

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import type { RevisionView } from '../../src/protocol/api/api.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { versionScript } from '../e2e/services.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';
import { BoxLoad } from './load.ts';

/** Each takes about half a minute. */
const rollouts = Number(process.env['ROLLOUTS'] ?? 1);
const replicas = 4;

/** A user at a box, with a service `web` of {@link replicas} replicas. */
class User {
  readonly box: Box;
  /** URLs. */
  readonly peers: readonly string[];
  readonly #cluster: Cluster;

  constructor(among: Hosts, cluster: Cluster) {
    this.box = among.boxes[0] as Box;
    this.peers = among.boxes.map(({ address }) => `http://${address}:6060`);
    this.#cluster = cluster;
  }

  /** Applies a version and follows its rollout. */
  apply(version: string, { isIntact }: { readonly isIntact: boolean }): Promise<Outcome> {
    const file = join(this.#cluster.directory, 'shop.json');
    const script = versionScript({ version, isIntact, host: '0.0.0.0' });
    const env = { VERSION: version };
    const more = {
      health: { ready: { http: '/', everySeconds: 0.2 } },
      rollout: { healthySeconds: 1, deadlineSeconds: 10 },
    };
    const service = { name: 'web', script, replicas, ports: ['http'], env, more };
    writeFileSync(file, JSON.stringify(this.#cluster.manifest('shop', [service])));
    return this.box.orion('apply', '-f', file, '--wait', '--peers', this.peers.join(','));
  }
}

/** Kills the leader and one agent once a replica of revision `revision` is placed; both are started again. */
async function strike(cluster: Cluster, revision: number): Promise<void> {
  await cluster.until(`revision ${revision} is under way`, async () =>
    (await cluster.list<Assignment>('assignments')).some(({ spec }) => spec.revision === revision),
  );
  const leader = await cluster.leader();
  const agent = cluster.agents[revision % cluster.agents.length]!;
  await Promise.all([leader.kill(), agent.kill()]);
  leader.start();
  agent.start();
}

test.skipIf(!canHost)(
  `no request fails in ${rollouts} rollout${rollouts === 1 ? '' : 's'} and a reverted one, though leaders and agents are killed`,
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
    onTestFinished(() => hosts.close());
    const cluster = await startCluster(hosts);
    await cluster.atHighestLevel();
    const user = new User(hosts, cluster);
    expect(await user.apply('v1', { isIntact: true })).toMatchObject({ exitCode: 0 });
    const load = new BoxLoad(hosts, user.box, { peers: user.peers, service: 'web' });
    await cluster.until('the load has begun', () => load.seen.answered > 0);

    const newest = rollouts + 1;
    for (let revision = 2; revision <= newest; revision += 1) {
      const rollout = user.apply(`v${revision}`, { isIntact: true });
      await strike(cluster, revision);
      expect(await rollout).toMatchObject({ exitCode: 0 });
      await cluster.ready();
    }

    const rollout = user.apply('broken', { isIntact: false });
    await strike(cluster, newest + 1);
    const { exitCode, stderr } = await rollout;
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/was not ready within 10 s/)]);
    await cluster.until('the rollout has gone back', async () => {
      const { items } = (await cluster.get<{ items: RevisionView[] }>('/api/services/web/revisions')).body;
      return items[0]?.reverts === newest + 1 && items[0].result === 'complete';
    });
    await cluster.untilRuns('web', replicas);
    const { answered } = load.seen;
    await cluster.until('the load goes on', () => load.seen.answered > answered);

    const seen = await load.stop();
    expect(seen.failures).toEqual([]);
    expect(seen.answers.toSorted()).toEqual(
      Array.from({ length: newest }, (_, index) => `v${index + 1}`).toSorted(),
    );
    process.stdout.write(`${seen.answered} requests were answered, none failed\n`);
  },
);
