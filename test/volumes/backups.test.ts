// Backups to an S3 server, restore tests and restores, in secure clusters of real processes.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { orion } from '../cli/terminal.ts';
import { whyNoNamespaces } from '../hosts/namespace.ts';
import { journey } from '../journey.ts';
import { rclone, s3Credentials, type S3Server, secretKey, serveS3, systemRestic } from './backup-tools.ts';
import { notesService, VolumeRig } from './rig.ts';

const password = 'the-password-of-restic';

journey(
  'backups to rclone serve s3',
  (step) => {
    let s3: S3Server;
    let rig: VolumeRig;

    async function startCluster(agents: number): Promise<void> {
      rig = await VolumeRig.start({ agents });
      await rig.client.putSecret('restic-key', password);
      await rig.client.putSecret('nas-s3', s3Credentials);
    }

    beforeAll(async () => {
      s3 = await serveS3();
      await startCluster(2);
    });

    afterAll(async () => {
      await rig.stop();
      await s3.stop();
    });

    const sections = (backup: object = {}): object => ({
      backupTargets: [
        { name: 'nas', repository: s3.repository, password: 'restic-key', credentials: 'nas-s3' },
      ],
      volumes: [{ name: 'notes', backup: { to: 'nas', schedule: '0 0 29 2 *', ...backup } }],
    });

    const hookFile = (): string => join(rig.cluster.directory, 'hooks');

    function deploy(backup: object = {}): Promise<void> {
      const hooks = { beforeStart: ['sh', '-c', `echo ran >> ${hookFile()}`] };
      const service = { ...notesService('notes', { hooks }), health: { ready: { http: '/' } } };
      return rig.apply('notes', [service], sections(backup));
    }

    step('a holder backs up all that was written before the request, and shows no secret', async () => {
      await deploy();
      await rig.untilCopied('notes');
      await rig.addNote('notes', 'one');
      const holder = rig.agent((await rig.volume('notes')).status.holders?.[0]);
      const showsSecrets = (text: string): boolean => text.includes(password) || text.includes(secretKey);
      const [backup] = await s3.whileFrozen(async () => {
        const started = rig.cli('volume', 'backup', 'notes');
        const processes = await rig.cluster.until('the holder runs restic', () => {
          const list = execFileSync('ps', ['-eww', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' });
          const helper = new RegExp(`(\\d+) +${holder.pid} .*restic-main`).exec(list)?.[1];
          return list.includes(` ${helper} restic `) && list;
        });
        expect(showsSecrets(processes)).toBe(false);
        return [started];
      });
      expect(await backup).toMatchObject({ exitCode: 0 });
      expect((await rig.volume('notes')).status.backup).toMatchObject({ sizeBytes: 4, target: 'nas' });
      const search = ['-rlF', '-D', 'skip', '-e', password, '-e', secretKey, rig.cluster.directory];
      expect(spawnSync('grep', search, { encoding: 'utf8' }).stdout).toBe('');
    });

    step.skipIf(whyNoNamespaces !== undefined)(
      'a restore test runs the service on the backup, without its hooks, network and files',
      async () => {
        await rig.addNote('notes', 'two');
        const outside = join(rig.cluster.directory, 'outside');
        const script = `const fs = require('node:fs');
        const ask = (url, init) => fetch(url, init).then((response) => response.text(), () => 'unreachable');
        (async () => {
          fs.writeFileSync(${JSON.stringify(outside)}, '');
          const own = 'http://127.0.0.1:' + process.env.PORT;
          const seen = [await ask(own), await ask(process.argv[1])];
          fs.writeFileSync(process.env.ORION_VOLUME_NOTES + '/scribble', '');
          console.log(JSON.stringify(seen));
          process.exitCode = 3;
        })();`;
        const command = [process.execPath, '-e', script, s3.repository.slice('s3:'.length)];
        await deploy({ test: { command } });
        const failed = await rig.cli('volume', 'test', 'notes');
        expect(failed.exitCode).not.toBe(0);
        expect(failed.stderr).toContain(JSON.stringify(['one\n', 'unreachable']));

        await deploy();
        expect(await rig.cli('volume', 'test', 'notes')).toMatchObject({ exitCode: 0 });
        const { node, test: tested } = (await rig.volume('notes')).status;
        expect(tested).toBeDefined();
        expect(await rig.notes('notes')).toEqual(['one', 'two']);
        expect(readdirSync(rig.dataOf('notes', node))).toEqual(['notes']);
        expect([existsSync(outside), readFileSync(hookFile(), 'utf8')]).toEqual([false, 'ran\n']);
        expect(readdirSync(join(rig.agent(node).dataDir, 'volumes', '.scratch'))).toEqual([]);
      },
    );

    step('a backup is restored after all machines were wiped', async () => {
      await rig.stop();
      expect(existsSync(rig.cluster.directory)).toBe(false);
      await startCluster(1);

      await rig.apply('notes', [], sections());
      const developer = (await rig.cli('token', 'create', '--name', 'dev', '--role', 'developer')).stdout;
      const refused = await orion(['volume', 'restore', 'notes'], {
        ...rig.env,
        ORION_TOKEN: developer.trim(),
      });
      expect(refused.stderr).toContain('of an earlier volume named "notes"');
      expect(await rig.cli('volume', 'restore', 'notes')).toMatchObject({ exitCode: 0 });
      await deploy();
      expect(await rig.addNote('notes', 'three')).toEqual(['one', 'three']);
    });
  },
  { skip: rclone === undefined || systemRestic === undefined },
);
