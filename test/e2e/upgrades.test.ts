// The API of upgrades, in a secure cluster that is not installed. test/machines/release-upgrade.ts switches real machines.

import { createHash } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { caIn } from '../../src/cli/connection/credentials.ts';
import { OrionClient } from '../../src/client/index.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { startLocked, tokenFor } from './locked.ts';
import { until } from './until.ts';

test('an upgrade needs admin and installed machines', async () => {
  const { cluster } = await startLocked({ peers: 1, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const clientOf = (token: string) =>
    new OrionClient({ peers: cluster.peerUrls(), token, ca: caIn(token), deadlineMs: 60_000 });
  const admin = clientOf(await tokenFor(cluster, 'admin'));
  const developer = clientOf((await admin.createToken({ name: 'dev', role: 'developer' })).token);
  const tarball = Buffer.from('never unpacked');
  const digest = `sha256:${createHash('sha256').update(tarball).digest('hex')}`;
  const release = {
    version: '9.0.0',
    build: '9.0.0+1',
    level: supportedLevel + 1,
    arch: 'x64',
    node: '24.0.0',
  } as const;
  await admin.uploadRelease({ ...release, digest, bytes: tarball.length }, async function* () {
    yield tarball;
  });
  const digests = [digest];

  await expect(developer.upgrade({ digests })).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await expect(admin.upgrade({})).rejects.toMatchObject({ code: 'INVALID' });
  await until('the agent has connected, and refuses', async () => {
    await expect(admin.upgrade({ digests })).rejects.toThrow('does not run as root in orion-agent');
    return true;
  });
  cluster.agents[0]!.pause();
  await expect(admin.upgrade({ digests, force: true })).rejects.toThrow('its agent is not connected');
  cluster.agents[0]!.resume();
  expect((await admin.listAll('upgrades')).items).toEqual([]);

  const nodes = (await admin.listAll('nodes')).items.map(({ metadata }) => metadata.name);
  const skip = [...nodes, (await admin.cluster()).self];
  for (const attempt of [1, 2]) {
    expect((await admin.upgrade({ digests, skip })).spec).toMatchObject({ attempt, machines: [] });
    await until(
      'it is complete',
      async () => (await admin.get('upgrades', 'cluster')).status.state === 'complete',
    );
  }
  await expect(developer.delete('upgrades', 'cluster')).rejects.toMatchObject({ code: 'FORBIDDEN' });
  await admin.delete('upgrades', 'cluster');
});
