// A backup target that is a directory, in a secure cluster of real processes: it is damaged, emptied, replaced and accepted.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { journey } from '../journey.ts';
import { systemRestic } from './backup-tools.ts';
import { notesService, VolumeRig } from './rig.ts';

journey(
  'a target that is a directory',
  (step) => {
    let rig: VolumeRig;
    const at = (...parts: readonly string[]): string => join(rig.cluster.directory, 'nas', ...parts);
    const backUp = (): ReturnType<VolumeRig['cli']> => rig.cli('volume', 'backup', 'notes');
    const untilFiring = (alert: string): Promise<unknown> =>
      rig.cluster.until(
        `${alert} fires`,
        async () => (await rig.client.get('alerts', alert)).status.state === 'firing',
      );

    beforeAll(async () => {
      rig = await VolumeRig.start();
      await rig.client.putSecret('restic-key', 'the-password-of-restic');
      await rig.apply('notes', [notesService('notes')], {
        backupTargets: [{ name: 'nas', repository: at(), password: 'restic-key' }],
        volumes: [{ name: 'notes', backup: { to: 'nas', schedule: '0 0 29 2 *', keep: { daily: 1 } } }],
        alerts: [{ name: 'busy', metric: 'node.cpuPercent', above: 1_000 }],
      });
      await rig.untilCopied('notes');
    });

    afterAll(() => rig.stop());

    step('two nodes confirm its identity, and a second backup leaves the first', async () => {
      await rig.addNote('notes', 'one');
      expect([await backUp(), await backUp()]).toMatchObject([{ exitCode: 0 }, { exitCode: 0 }]);
      expect((await rig.client.get('backuptargets', 'nas')).status.identity?.seenBy).toHaveLength(2);
      const { entries } = await rig.client.volume('notes').history();
      expect(entries.filter(({ kind }) => kind === 'backup')).toHaveLength(2);
    });

    step('an apply tests the targets that it saves, and names a wrong password', async () => {
      const file = join(rig.cluster.directory, 'again.json');
      const spec = { backupTargets: [{ name: 'again', repository: at(), password: 'typo' }] };
      fs.writeFileSync(
        file,
        JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'again' }, spec }),
      );
      await rig.client.putSecret('typo', 'another-password');
      const stderr = expect.stringContaining('the secret "typo" is not the password');
      expect(await rig.cli('apply', '-f', file)).toMatchObject({ exitCode: 0, stderr });
      expect(await rig.cli('apply', '-f', file)).toMatchObject({ stderr: '' });
      await rig.client.putSecret('typo', 'the-password-of-restic');
      expect(await rig.cli('target', 'test', 'again')).toMatchObject({ exitCode: 0 });
      await rig.client.delete('backuptargets', 'again');
    });

    step('a check finds a flipped byte, and alerts until it is repaired', async () => {
      const names = fs.readdirSync(at('notes', 'data'), { recursive: true, encoding: 'utf8' });
      const pack = at('notes', 'data', names.find((name) => name.length > 60) ?? '');
      const intact = fs.readFileSync(pack);
      fs.chmodSync(pack, 0o600);
      fs.writeFileSync(
        pack,
        intact.map((byte, offset) => (offset === 20 ? byte ^ 1 : byte)),
      );
      expect(await rig.cli('target', 'check', 'nas')).toMatchObject({ exitCode: 1 });
      await untilFiring('backup-check-failed');
      fs.writeFileSync(pack, intact);
      expect(await rig.cli('target', 'check', 'nas')).toMatchObject({ exitCode: 0 });
    });

    step('a repository that has vanished is not created again', async () => {
      fs.rmSync(at('notes'), { recursive: true });
      expect(await backUp()).toMatchObject({
        stderr: expect.stringContaining('orion target accept nas'),
      });
      expect(fs.existsSync(at('notes'))).toBe(false);
    });

    step('nothing is created or restored while it is missing', async () => {
      fs.rmSync(at(), { recursive: true });
      const failed = { stderr: expect.stringContaining('is missing') };
      expect(await backUp()).toMatchObject(failed);
      expect(await rig.cli('cluster', 'backup')).toMatchObject(failed);
      expect(await rig.cli('volume', 'test', 'notes')).toMatchObject(failed);
      expect(await rig.cli('volume', 'restore', 'notes', '--yes')).toMatchObject(failed);
      expect(await rig.cli('target', 'test', 'nas')).toMatchObject({
        exitCode: 1,
        stderr: expect.stringContaining('is mounted'),
      });
      await untilFiring('backup-target-missing');
      expect(await rig.cli('target', 'accept', 'nas')).toMatchObject({ exitCode: 2 });
      expect(fs.existsSync(at())).toBe(false);
    });

    step('backups go on once it is accepted', async () => {
      expect(await rig.cli('target', 'accept', 'nas', '--yes')).toMatchObject({ exitCode: 0 });
      expect([await backUp(), await rig.cli('cluster', 'backup')]).toMatchObject([
        { exitCode: 0 },
        { exitCode: 0 },
      ]);
      expect((await rig.volume('notes')).status.warnings).toBeUndefined();
    });
  },
  { skip: systemRestic === undefined },
);
