// Backups of the state to voters, a directory and an S3 server, and the way back, with real processes.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Backup } from '../../src/model/objects.ts';
import { newRecoveryKey, parseRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { stateRepository } from '../../src/platform/pki/sealed-backup.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { mainFile } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { madeDirectory } from '../made-directory.ts';
import { rclone, s3Credentials, type S3Server, serveS3, systemRestic } from './backup-tools.ts';
import { VolumeRig } from './rig.ts';

journey(
  'the state, with rclone serve s3',
  (step) => {
    let s3: S3Server;
    let rig: VolumeRig;
    const at = (name: string): string => join(rig.cluster.directory, name);

    beforeAll(async () => {
      s3 = await serveS3();
      rig = await VolumeRig.start({ peers: 3, agents: 1 });
      await rig.client.putSecret('restic-key', 'only for volumes');
      await rig.client.putSecret('nas-s3', s3Credentials);
      await rig.client.putSetting('large', randomBytes(100_000).toString('hex'));
      writeFileSync(at('key'), rig.recoveryKey);
      writeFileSync(at('s3.env'), s3Credentials);
    });

    afterAll(async () => {
      await rig.stop();
      await s3.stop();
    });

    const setTarget = (repository: string): Promise<void> =>
      rig.apply('targets', [], {
        backupTargets: [{ name: 'nas', repository, password: 'restic-key', credentials: 'nas-s3' }],
      });

    const fetchBackup = (key: string, ...args: readonly string[]): Promise<Outcome> =>
      orion(['cluster', 'fetch-backup', '--key', at(key), ...args], { PATH: process.env['PATH'] ?? '' });

    /** A voter that is slow to respond may count as failed before it reports its copy. */
    async function backUp(): Promise<Backup> {
      const { metadata } = JSON.parse((await rig.cli('cluster', 'backup', '-o', 'json')).stdout) as Backup;
      return rig.cluster.until('the backup is complete', async () => {
        const backup = await rig.client.get('backups', metadata.name);
        expect(backup.status.copies.filter(({ state }) => state !== 'stored')).toEqual([]);
        return backup;
      });
    }

    step('a developer cannot take one', async () => {
      const { token } = await rig.client.createToken({ name: 'dev', role: 'developer' });
      const env = { ...rig.env, ORION_TOKEN: token };
      expect((await orion(['cluster', 'backup'], env)).stderr).toContain('admin');
    });

    step(
      'the recovery key and access to the target are enough to restore',
      async () => {
        await setTarget(s3.repository);
        await backUp();
        expect((await rig.cli('cluster', 'status')).stdout).toMatch(/last backup \w+ ago: peer /);
        expect(
          await fetchBackup('key', s3.repository, at('fetched'), '--credentials', at('s3.env')),
        ).toMatchObject({ exitCode: 0 });
        const where = [
          '--config',
          rig.cluster.configFile,
          '--id',
          rig.cluster.peers[0]!.id,
          '--data-dir',
          at('restored'),
        ];
        const program = [mainFile, 'restore', at('fetched'), '--key', at('key'), ...where];
        await promisify(execFile)(process.execPath, program, { env: { HOME: at('home') } });
        expect(existsSync(at('restored/credentials.json'))).toBe(true);
      },
      300_000,
    );

    step(
      'each place keeps young backups, and those of another cluster',
      async () => {
        await setTarget(madeDirectory(at('nas')));
        const names = [(await backUp()).metadata.name];
        const { name, password } = stateRepository(parseRecoveryKey(rig.recoveryKey).publicKey);
        const other = [
          '--host',
          'orion',
          '--tag',
          'uid:other,manual,name:old',
          '--time',
          '2020-01-01 00:00:00',
        ];
        await promisify(execFile)(
          systemRestic!,
          ['--no-cache', '-r', at(`nas/${name}`), 'backup', ...other, at('s3.env')],
          { env: { RESTIC_PASSWORD: password } },
        );
        names.push((await backUp()).metadata.name, (await backUp()).metadata.name);
        const { metadata, status } = await backUp();
        const kept = [metadata.name, ...names.toReversed()];
        expect((await fetchBackup('key', at('nas'))).stdout.match(/\S+$/gm)).toEqual([...kept, 'old']);
        for (const { location } of status.copies.slice(0, 3))
          expect(readdirSync(dirname(location!))).toEqual(
            expect.arrayContaining(kept.map((one) => `${one}.backup`)),
          );
        expect((await fetchBackup('key', at('nas'), at('chosen'))).stderr).toContain('Choose one with --at');
        expect(await fetchBackup('key', at('nas'), at('chosen'), '--at', names[1]!)).toMatchObject({
          exitCode: 0,
        });
        writeFileSync(at('other-key'), newRecoveryKey().text);
        expect((await fetchBackup('other-key', at('nas'))).stderr).toContain(
          'recovery key is of this cluster',
        );
      },
      600_000,
    );

    step('a failed target and a dead voter are reported, and the voter catches up', async () => {
      await rig.client.putSecret('nas-s3', 'nonsense');
      const follower = (await rig.cluster.followers())[0]!;
      await follower.kill();
      const { exitCode, stderr } = await rig.cli('cluster', 'backup');
      expect(exitCode).toBe(1);
      expect(stderr).toContain(`peer ${follower.id}: the peer does not respond`);
      follower.start();
      await rig.cluster.until('only the target has failed', async () => {
        const { stdout } = await rig.cli('cluster', 'status');
        return stdout.includes('backup failed for target nas') && !stdout.includes('backup failed for peer');
      });
    });
  },
  { skip: rclone === undefined || systemRestic === undefined },
);
