// Volumes in a cluster of this build in which one agent still runs the last release.

import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { Cluster } from '../e2e/cluster.ts';
import { buildOf, isInHistory, releasedCommits } from '../released/build.ts';
import { notesService } from './rig.ts';

const release = releasedCommits['0.2.0'];

test.skipIf(!isInHistory(release))(
  'an agent from the git history gets volumes and copies once it is upgraded',
  async () => {
    const cluster = await Cluster.start({ peers: 1, agents: 1 });
    onTestFinished(() => cluster.stop());
    const old = cluster.addAgent();
    const { mainFile } = old;
    old.mainFile = (await buildOf(release)).mainFile;
    old.start();
    await cluster.ready();
    await cluster.atHighestLevel();
    const client = new OrionClient({ peers: cluster.peerUrls() });
    await client.apply(JSON.stringify(cluster.manifest('notes', [notesService('notes')])), {
      format: 'json',
    });
    const [replica] = await cluster.untilRuns('notes', 1);
    expect(replica?.spec.node).not.toBe(old.id);
    await cluster.until('the volume has a warning', async () =>
      (await client.get('volumes', 'notes')).status.warnings
        ?.join()
        .includes('no other node can keep a copy'),
    );
    await expect(client.volume('notes').move(old.id)).rejects.toThrow(/cannot copy volumes: upgrade it/);

    await old.kill('SIGTERM');
    old.mainFile = mainFile;
    old.start();
    await cluster.until(
      'the upgraded node has a copy',
      async () => (await client.get('volumes', 'notes')).status.copies?.[0]?.node === old.id,
    );
    expect((await client.volume('notes').move(old.id)).status.node).toBe(old.id);
  },
);
