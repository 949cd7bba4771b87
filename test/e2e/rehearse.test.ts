// `orion rehearse` and its pause, in a locked cluster of real processes.

import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { trackEffects } from '../../src/cli/commands/cluster/rehearsal/effects.ts';
import { dispensableLeader, type FaultReport } from '../../src/cli/commands/cluster/rehearsal/rehearsal.ts';
import { OrionClient } from '../../src/client/index.ts';
import { orion } from '../cli/terminal.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;

beforeAll(async () => {
  const locked = await startLocked({ peers: 3, agents: 1 });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const [token, ca] = [await tokenFor(cluster, 'ann'), locked.signer.certificate];
  env = { ORION_TOKEN: token, ORION_CA: ca };
  client = new OrionClient({ peers: cluster.peerUrls(), ca, token, deadlineMs: 60_000 });
  const manifest = cluster.manifest('shop', [{ name: 'web', script: 'setInterval(() => {}, 1000);' }]);
  await client.apply(JSON.stringify(manifest), { format: 'json' });
});

beforeEach(async () => {
  await cluster.untilRuns('web', 1);
  await cluster.until('the cluster is fit', () => dispensableLeader(client));
});

afterAll(() => cluster.stop());

test('a rehearsal replaces the leader twice, reports both faults and leaves nothing behind', async () => {
  const { term } = await client.cluster();
  const { stdout, stderr } = await orion(
    ['rehearse', '--yes', '-o', 'json', '--peers', cluster.peerUrls().join()],
    env,
  );
  expect(stderr).toMatch(/leadership moved from .*\nleader peer-\d paused for 5 s/);
  const { faults } = JSON.parse(stdout) as { faults: FaultReport[] };
  expect(faults.flatMap(({ probes }) => probes.map(({ sent, failed }) => sent > failed))).toEqual([
    true,
    true,
  ]);
  expect((await client.cluster()).term).toBeGreaterThanOrEqual(term + 2);
  expect(cluster.peers.filter((peer) => peer.log().includes('pausing for a rehearsal'))).toHaveLength(1);
  expect((await client.list('settings')).items).toEqual([]);
});

test('a replica that died is reported, although it runs again', async () => {
  const [replica] = await cluster.untilRuns('web', 1);
  const effectsUntil = await trackEffects(client);
  process.kill(replica!.status.pid!, 'SIGKILL');
  await cluster.until('it runs again', async () =>
    (await cluster.running('web')).some(({ status }) => status.restarts > 0),
  );
  const { metadata } = await client.putSetting('end', '');
  onTestFinished(() => client.delete('settings', 'end'));
  expect(await effectsUntil(metadata.resourceVersion)).toContain(
    `replica 0 of web on ${replica!.spec.node} restarted`,
  );
});

test.each([0, 1.5, 11])('the leader refuses a pause of %d s', async (seconds) => {
  await expect(client.pauseLeader(seconds)).rejects.toMatchObject({ code: 'INVALID' });
});

test('the successor of a paused leader refuses to pause', async () => {
  const paused = await cluster.leader();
  paused.pause();
  onTestFinished(() => paused.resume());
  await expect(client.pauseLeader(1)).rejects.toMatchObject({ code: 'QUORUM_AT_RISK' });
});
