// A backup target that is a directory, in a secure cluster of real processes: it is damaged, emptied, replaced and accepted.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { journey } from '../journey.ts';
import { madeDirectory } from '../made-directory.ts';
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
        backupTargets: [{ name: 'nas', repository: madeDirectory(at()), password: 'restic-key' }],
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

    const usb = (): string => join(rig.cluster.directory, 'usb');
    const names = async (): Promise<string[]> =>
      [
        ...(await rig.client.listAll('secrets')).items,
        ...(await rig.client.listAll('backuptargets')).items,
      ].map(({ metadata }) => metadata.name);

    step('`target add` leaves nothing behind if it fails', async () => {
      const before = await names();
      const refused = {
        'exists already': ['nas', usb()],
        'does not exist: check the path': ['usb', `${usb()}-typo`],
        'write an absolute path': ['usb', 'usb'],
        AWS_SECRET_ACCESS_KEY: ['usb', 's3:http://127.0.0.1:1/bucket'],
        'was not added': ['usb', join(at('notes', 'config'), 'below-a-file')],
      };
      for (const [text, args] of Object.entries(refused))
        expect((await rig.cli('target', 'add', ...args, '--default')).stderr).toContain(text);
      expect([await names(), fs.existsSync(`${usb()}-typo`)]).toEqual([before, false]);
    });

    step('a default target gets the state and a later app, whose backup outlasts the default', async () => {
      const key = join(rig.cluster.directory, 'key');
      fs.writeFileSync(key, 'the-password-of-usb\n');
      expect(
        await rig.cli('target', 'add', 'usb', madeDirectory(usb()), '--default', '--password-file', key),
      ).toMatchObject({
        exitCode: 0,
        stderr: expect.stringContaining('orion cluster recovery-sheet'),
      });
      expect((await rig.client.get('backuptargets', 'usb')).status.stateRepository).toBeDefined();
      await rig.apply('diary', [notesService('diary')]);
      await rig.untilCopied('diary');
      expect(await rig.cli('volume', 'backup', 'diary')).toMatchObject({ exitCode: 0 });
      expect(await rig.cli('target', 'default', '--none')).toMatchObject({ exitCode: 0 });
      expect(await rig.cli('volume', 'restore', 'diary', '--yes')).toMatchObject({ exitCode: 0 });
    });

    step('a location with backups is added only with their password', async () => {
      await rig.client.delete('backuptargets', 'usb');
      expect((await rig.cli('target', 'add', 'disk', usb())).stderr).toContain('--password-file');
      // The secret of the deleted target has that password.
      expect(await rig.cli('target', 'add', 'usb', usb())).toMatchObject({ exitCode: 0 });
      const { entries } = await rig.client.volume('diary').history();
      expect(entries.filter(({ kind }) => kind === 'backup')).toHaveLength(1);
    });

    step(
      'the same command finishes an earlier one, and names each volume that it begins to back up',
      async () => {
        for (const name of ['films', 'music', 'scans']) await rig.apply(name, [], { volumes: [{ name }] });
        const { exitCode, stderr } = await rig.cli('target', 'add', 'usb', usb(), '--default');
        expect([exitCode, stderr]).toEqual([
          0,
          expect.stringMatching(/diary, films, music, scans.*\n.*`backup: off`/),
        ]);
        expect((await rig.volume('diary')).status.backup?.target, 'it was backed up at once').toBe('usb');
        await rig.cli('target', 'default', '--none');
      },
    );

    step('it finds the password among those that earlier targets of its name have left', async () => {
      const [location, key] = [madeDirectory(`${usb()}-2`), join(rig.cluster.directory, 'key-2')];
      fs.writeFileSync(key, 'the-second-password\n');
      for (const flags of [['--password-file', key], []]) {
        await rig.client.delete('backuptargets', 'usb');
        expect(await rig.cli('target', 'add', 'usb', location, ...flags)).toMatchObject({ exitCode: 0 });
      }
      expect((await rig.client.get('backuptargets', 'usb')).spec.password).toBe('usb-backup-password-2');
    });

    step('--node gives a password only to a location that was never used', async () => {
      const node = (await rig.volume('notes')).status.node ?? '';
      const addOn = async (name: string, location: string): Promise<boolean> => {
        expect(await rig.cli('target', 'add', name, location, '--node', node)).toMatchObject({ exitCode: 0 });
        expect((await rig.client.get('backuptargets', name)).status.identity?.node).toBe(node);
        return fs.existsSync(join(location, '_password'));
      };
      fs.cpSync(at('_target'), join(`${usb()}-used`, '_target'), { recursive: true });
      expect([
        await addOn('used', `${usb()}-used`),
        await addOn('new', madeDirectory(`${usb()}-new`)),
      ]).toEqual([false, true]);
    });
  },
  { skip: systemRestic === undefined },
);
