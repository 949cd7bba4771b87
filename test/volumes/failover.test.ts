// Failovers of a group of two volumes and a cache in a secure cluster of real processes: automatic ones, and one after a disk was wiped.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from './rig.ts';

let rig: VolumeRig;

beforeAll(async () => {
  rig = await VolumeRig.start();
  const failover = { afterSeconds: 10, maxAgeSeconds: 3_600 };
  await rig.apply(
    'shop',
    [notesService('shop', { mounts: [{ volume: 'shop' }, { volume: 'uploads' }, { volume: 'thumbs' }] })],
    {
      volumes: [
        { name: 'shop', failover },
        { name: 'uploads', failover, exclude: ['cache'] },
        { name: 'thumbs', cache: true },
      ],
    },
  );
});

afterAll(() => rig.stop());

journey('a group of volumes loses one node after the other', (step) => {
  step('a group fails over by itself, after the services of its silent node have stopped', async () => {
    await rig.addNote('shop', 'one');
    const from = (await rig.untilVolume('shop', 'is fenced', ({ fence }) => fence?.acknowledged === true))
      .status.node;
    for (const file of ['photo', 'cache']) writeFileSync(join(rig.dataOf('uploads', from), file), file);
    writeFileSync(join(rig.dataOf('thumbs', from), 'small'), '');
    await rig.client.volume('shop').copy();

    const silent = rig.agent(from);
    silent.pause();
    const { status } = await rig.untilVolume('shop', 'has failed over', ({ node }) => node !== from);
    expect(rig.cluster.servicePids(silent)).toEqual([]);
    expect(await rig.addNote('shop', 'two')).toEqual(['one', 'two']);
    expect(readFileSync(join(rig.dataOf('uploads', status.node), 'photo'), 'utf8')).toBe('photo');
    expect(() => readFileSync(join(rig.dataOf('uploads', status.node), 'cache'))).toThrow('ENOENT');
    expect(readdirSync(rig.dataOf('thumbs', status.node))).toEqual([]);
    expect((await rig.cli('get', 'events')).stdout).toMatch(/VolumeFailedOver.* old/);

    silent.resume();
    await rig.untilCopied('shop');
    await rig.untilCopied('uploads');
    await rig.cluster.until('the former cache is set aside', async () =>
      (await rig.client.volume('thumbs').history()).entries.some(({ kind }) => kind === 'kept'),
    );
    expect(rig.cluster.servicePids(silent)).toEqual([]);
  });

  step('a node with a wiped disk starts nothing empty, and replaces no copy', async () => {
    await rig.client.volume('shop').copy();
    const { node: from, epoch } = (await rig.volume('shop')).status;
    await rig.pullPlug(from);
    rmSync(join(rig.agent(from).dataDir, 'volumes'), { recursive: true });
    rig.agent(from).start();

    // On a slow machine, the node is away for long enough to fail over by itself.
    const { status } = await rig.untilVolume(
      'shop',
      'is missing',
      ({ outage, node }) => outage?.includes('missing') === true || node !== from,
    );
    if (status.node === from) await rig.client.volume('shop').failover();
    expect(await rig.notes('shop')).toEqual(['one', 'two']);
    expect((await rig.volume('uploads')).status).toMatchObject({ epoch: epoch + 1 });
  });
});
