// One wrong version replaces no good one, in a secure cluster of real processes: damage, a collapse, a shutdown and a restore.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { stopAgent } from '../../agent/stopping.ts';
import type { KeptCause } from '../../src/model/volumes/status-schema.ts';
import { rot } from '../copier/rig.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from './rig.ts';

let rig: VolumeRig;

beforeAll(async () => {
  rig = await VolumeRig.start();
  await rig.apply('db', [notesService('db')], { volumes: [{ name: 'db', everySeconds: 3_600 }] });
  await rig.addNote('db', 'one');
});

afterAll(() => rig.stop());

/** After a new copy. */
async function places(): Promise<Record<'owner' | 'holder' | 'data' | 'copy', string>> {
  await rig.untilCopied('db');
  const { metadata, status } = await rig.client.volume('db').copy();
  const [owner, holder] = [status.node ?? '', status.holders?.[0] ?? ''];
  const copy = join(rig.agent(holder).dataDir, 'volumes', '.copies', metadata.uid, 'data');
  return { owner, holder, data: rig.dataOf('db', owner), copy };
}

const photoIn = (data: string): string => fs.readFileSync(join(data, 'photo'), 'utf8');

const untilKept = (cause: KeptCause): Promise<{ id: string; path: string }> =>
  rig.cluster.until(`db has kept data with the cause ${cause}`, async () => {
    const { entries } = await rig.client.volume('db').history();
    return entries.flatMap((one) => (one.kind === 'kept' && one.cause === cause ? one : []))[0];
  });

const untilShown = (kind: string, pattern: RegExp): Promise<unknown> =>
  rig.cluster.until(`${kind} show ${pattern}`, async () => pattern.test((await rig.cli('get', kind)).stdout));

const untilWarning = (text: string): Promise<unknown> =>
  rig.untilVolume('db', `warns of ${text}`, ({ warnings = [] }) =>
    warnings.some((one) => one.includes(text)),
  );

journey('a volume keeps its good version', (step) => {
  step('a verification names a damaged file of the copy, and repairs it', async () => {
    fs.writeFileSync(join((await places()).data, 'photo'), 'intact');
    const { copy } = await places();
    rot(copy, 'photo');
    expect(await rig.cli('volume', 'verify', 'db')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('"photo"'),
    });
    expect([await rig.cli('volume', 'verify', 'db'), photoIn(copy)]).toMatchObject([
      { exitCode: 0 },
      'intact',
    ]);
    await untilShown('events', /VolumeDamaged.*"photo"/);
  });

  step('a damaged copy is not restored, and a move repairs it first', async () => {
    const { holder, copy } = await places();
    rot(copy, 'photo');
    const at = (await rig.client.volume('db').history()).entries.find(({ kind }) => kind === 'copy')?.id;
    await expect(rig.client.volume('db').restore({ at })).rejects.toThrow('"photo"');
    await rig.client.volume('db').move(holder);
    expect([await rig.notes('db'), photoIn(rig.dataOf('db', holder))]).toEqual([['one'], 'intact']);
    expect((await rig.client.volume('db').history()).entries.filter(({ kind }) => kind === 'kept')).toEqual(
      [],
    );
  });

  step('an emptied volume is restored from the generation before', async () => {
    const album = join((await places()).data, 'album');
    fs.mkdirSync(album);
    for (let file = 0; file < 100; file++) fs.writeFileSync(join(album, String(file)), String(file));
    await places();
    fs.rmSync(album, { recursive: true });
    expect(fs.existsSync(join((await places()).copy, 'album'))).toBe(false);
    const { id } = await untilKept('collapse');
    await untilWarning(id);
    await untilShown('events', /VolumeCollapsed/);

    const { status } = await rig.client.volume('db').restore({ at: id });
    await rig.notes('db');
    expect(fs.readdirSync(join(rig.dataOf('db', status.node), 'album'))).toHaveLength(100);
    expect(fs.existsSync(join((await untilKept('superseded')).path, 'album'))).toBe(false);
  });

  step('a shutdown without a leader loses no write, and the failover reports damage', async () => {
    const { owner, holder, copy } = await places();
    await rig.addNote('db', 'last');
    rot(copy, 'photo');
    const [peer] = rig.cluster.peers;
    await peer?.kill();
    await stopAgent(rig.agent(owner).dataDir, { services: true });
    peer?.start();
    await rig.untilDown(owner);
    await rig.cluster.until('it fails over', () => rig.client.volume('db').failover());
    expect(await rig.notes('db')).toEqual(['one', 'last']);
    await untilWarning('"photo"');

    fs.writeFileSync(join(rig.dataOf('db', holder), 'photo'), 'replaced');
    rig.agent(owner).start();
    await places();
    expect(await rig.cli('volume', 'verify', 'db')).toMatchObject({ exitCode: 0 });
  });

  step('a restore without the owner keeps the newer copy, which can be restored', async () => {
    const { owner } = await places();
    await rig.pullPlug(owner);
    await rig.untilDown(owner);
    const volume = rig.client.volume('db');
    const { node: holder = '' } = (await rig.volume('db')).status.copies?.[0] ?? {};
    const source = join(rig.cluster.directory, 'empty');
    fs.mkdirSync(source);
    await volume.import({ node: holder, source: { kind: 'path', path: source } });
    expect(await rig.notes('db')).toEqual([]);
    const at = await rig.cluster.until('the copy is kept', async () => {
      const { entries } = await volume.history();
      return entries.find((one) => one.kind === 'kept' && one.node === holder && one.cause === 'superseded')
        ?.id;
    });
    await volume.restore({ at });
    expect(await rig.notes('db')).toEqual(['one', 'last']);
  });
});
