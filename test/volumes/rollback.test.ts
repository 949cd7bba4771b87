// A machine that boots from an old snapshot while all others are off. It cannot tell that from a power cut.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { notesService, VolumeRig } from './rig.ts';

test('it starts its app, stops it once a newer copy is back, and loses neither version', async () => {
  const rig = await VolumeRig.start();
  onTestFinished(() => rig.stop());
  const { cluster } = rig;
  const service = notesService('db');
  const alone = join(cluster.directory, 'alone');
  const script = `${service.script} if (fs.existsSync('${alone}')) fs.appendFileSync(file, 'fork\\n');`;
  await rig.apply('db', [{ ...service, script }]);
  await rig.addNote('db', 'monday');
  const { metadata, status } = await rig.untilCopied('db');
  const [owner, holder] = [rig.agent(status.node), rig.agent(status.copies?.[0]?.node)];
  await rig.client.volume('db').copy();
  const snapshot = join(cluster.directory, 'snapshot');
  await rig.pullPlug(owner.id);
  execFileSync('cp', ['-a', owner.dataDir, snapshot]);
  owner.start();
  await rig.addNote('db', 'tuesday');
  await rig.client.volume('db').copy();

  for (const peer of cluster.peers) await peer.kill();
  for (const { id } of [holder, owner]) await rig.pullPlug(id);
  for (const name of fs.readdirSync(owner.dataDir)) fs.rmSync(join(owner.dataDir, name), { recursive: true });
  execFileSync('cp', ['-aT', snapshot, owner.dataDir]);
  const notesIn = (data: string): string => fs.readFileSync(join(data, 'notes'), 'utf8');
  fs.writeFileSync(alone, '');
  owner.start();
  await cluster.until('the app writes', () => notesIn(rig.dataOf('db', owner.id)) === 'monday\nfork\n');
  fs.rmSync(alone);

  for (const program of [holder, ...cluster.peers]) program.start();
  await rig.untilVolume('db', 'is held back', ({ heldBack }) => heldBack === true);
  await cluster.until('the app has stopped', () => cluster.servicePids(owner).length === 0);
  expect((await rig.cli('status')).stdout).toContain(`older than the copy on ${holder.id}`);
  expect(notesIn(join(holder.dataDir, 'volumes/.copies', metadata.uid, 'data'))).toBe('monday\ntuesday\n');

  await rig.succeeds('volume', 'failover', 'db', '--yes');
  expect(await rig.notes('db')).toEqual(['monday', 'tuesday']);
  const kept = join(owner.dataDir, 'volumes/.kept');
  await cluster.until('the writes after the rollback are set aside', () =>
    fs.readdirSync(kept).some((id) => notesIn(join(kept, id, 'data')) === 'monday\nfork\n'),
  );
});
