// Copies, moves and failovers of a volume in a secure cluster of real processes.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { copierLimits } from '../../agent/volumes/copier/limits.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from './rig.ts';

let rig: VolumeRig;

beforeAll(async () => {
  rig = await VolumeRig.start();
});

afterAll(() => rig.stop());

const otherThan = (node: string | undefined): string => (node === 'node-1' ? 'node-2' : 'node-1');

const isOfPlace = (path: string): boolean => /\/volumes\/\.(place|sights)\.json$/.test(path);

function filesOn(node: string): string[] {
  return readdirSync(join(rig.agent(node).dataDir, 'volumes'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
}

async function copyOf(name: string, file: string): Promise<string> {
  const { metadata, status } = await rig.volume(name);
  const { dataDir } = rig.agent(status.copies?.[0]?.node);
  return readFileSync(join(dataDir, 'volumes', '.copies', metadata.uid, 'data', file), 'utf8');
}

journey('a volume is copied, moved, failed over and deleted', (step) => {
  step('a mount is enough to get a copy on another node', async () => {
    await rig.apply('notes', [notesService('notes')]);
    await rig.addNote('notes', 'one');
    const { status } = await rig.untilCopied('notes');
    expect(status.copies).toMatchObject([{ node: otherThan(status.node) }]);

    expect(await rig.cli('volume', 'copy', 'notes')).toMatchObject({ exitCode: 0 });
    expect(await copyOf('notes', 'notes')).toBe('one\n');
  });

  step('a path that stops the copies is an obstacle with its cause, until it is removed', async () => {
    const data = rig.dataOf('notes', (await rig.volume('notes')).status.node);
    const obstacles = async (): Promise<string> =>
      JSON.stringify((await rig.client.apps())[0]?.status.obstacles);
    mkdirSync(join(data, 'd/'.repeat(300)), { recursive: true }); // The later steps take it along.
    await rig.succeeds('volume', 'copy', 'notes');
    execFileSync('mkdir', ['-p', `deep/${`${'x'.repeat(250)}/`.repeat(140)}`], { cwd: data });
    try {
      expect((await rig.cli('volume', 'copy', 'notes')).stderr).toContain('longer than 32 KiB');
      await rig.cluster.until('it is an obstacle', async () =>
        /have stopped.*deep.*longer than 32 KiB/.test(await obstacles()),
      );
      const { stdout } = await rig.cli('status');
      expect(stdout.replaceAll(/\s+/g, ' ')).toContain('exclude one of its directories');
    } finally {
      execFileSync('rm', ['-r', 'deep'], { cwd: data });
    }
    await rig.cluster.until('copies continue', async () => !(await obstacles()).includes('have stopped'));
  });

  step('a move takes the last write along', async () => {
    const from = (await rig.volume('notes')).status.node;
    await rig.addNote('notes', 'two');
    expect(await rig.cli('volume', 'move', 'notes', otherThan(from))).toMatchObject({ exitCode: 0 });

    expect(await rig.notes('notes')).toEqual(['one', 'two']);
    const { status } = await rig.untilCopied('notes');
    expect(status).toMatchObject({ node: otherThan(from), epoch: 2, copies: [{ node: from }] });
    await rig.cluster.until('the old directory is gone', () => !existsSync(rig.dataOf('notes', from)));
  });

  step('a failover continues from the copy, and the returning node keeps what was lost', async () => {
    const from = (await rig.volume('notes')).status.node;
    await rig.addNote('notes', 'lost');
    await rig.pullPlug(from);
    await rig.untilDown(from);
    const outcome = await rig.cli('volume', 'failover', 'notes', '--yes');
    expect(outcome).toMatchObject({ exitCode: 0 });
    expect(outcome.stderr).toMatch(/from a copy that is \d+ s old/);
    expect(await rig.addNote('notes', 'three')).toEqual(['one', 'two', 'three']);

    rig.agent(from).start();
    await rig.untilCopied('notes');
    const { entries } = await rig.client.volume('notes').history();
    const kept = entries.filter((one) => one.kind === 'kept').find(({ reason }) => reason === 'failover');
    expect(readFileSync(join(kept?.path ?? '', 'notes'), 'utf8')).toBe('one\ntwo\nlost\n');
  });

  step('deleting a volume removes its directory, its copies and its kept data on every node', async () => {
    expect(await rig.cli('delete', 'service', 'notes', '--yes')).toMatchObject({ exitCode: 0 });
    await rig.cluster.until(
      'nothing mounts it',
      async () => (await rig.cluster.list('assignments')).length === 0,
    );
    expect(await rig.cli('delete', 'volume', 'notes', '--yes')).toMatchObject({ exitCode: 0 });
    await rig.cluster.until('no file is left', () => {
      const left = rig.cluster.agents.flatMap(({ id }) => filesOn(id)).filter((path) => !isOfPlace(path));
      if (left.length > 0) throw new Error(left.join(' '));
      return true;
    });
  });

  step('an unchanged volume gets younger copies without a write to a disk or to its record', async () => {
    await rig.apply('idle', [notesService('idle')], { volumes: [{ name: 'idle', everySeconds: 2 }] });
    await rig.addNote('idle', 'one');
    const untilCopyAfter = (timeMs: number): Promise<unknown> =>
      rig.untilVolume(
        'idle',
        'has a later copy',
        ({ copies }) => Date.parse(copies?.[0]?.time ?? '') > timeMs,
      );
    const observe = async (): Promise<object> => ({
      volume: (await rig.volume('idle')).metadata.resourceVersion,
      generation: (await rig.volume('idle')).status.copies?.[0]?.number,
      changes: rig.cluster.agents.flatMap(({ id }) =>
        filesOn(id).map((path) => [path, statSync(path).ctimeMs]),
      ),
    });
    // A copy reads a file again until its time stamps are old enough to be trusted.
    await untilCopyAfter(Date.now() + copierLimits.settleMs);
    // The holder can report that copy before the owner has recorded it. The next one starts after both.
    await untilCopyAfter(Date.now());
    const before = await observe();
    await untilCopyAfter(Date.now());
    expect(await observe()).toEqual(before);
  });
});
