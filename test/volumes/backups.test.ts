// Backups to an S3 server, restore tests and restores, in secure clusters of real processes.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterAll, beforeAll, expect } from 'vitest';
import { MiB } from '../../src/lib/limits.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { versionText } from '../../src/views/explain/history-text.ts';
import { orion } from '../cli/terminal.ts';
import { whyNoNamespaces } from '../hosts/namespace.ts';
import { journey } from '../journey.ts';
import {
  gateUploads,
  rclone,
  s3Credentials,
  type S3Server,
  secretKey,
  serveAppendOnly,
  serveS3,
  systemRestic,
} from './backup-tools.ts';
import { notesService, VolumeRig } from './rig.ts';

const password = 'the-password-of-restic';

const sumsOf = (cwd: string): string => execFileSync('sh', ['-c', 'cksum *'], { cwd, encoding: 'utf8' });

const usedMiB = (directory: string): number =>
  Number.parseInt(spawnSync('du', ['-sm', directory], { encoding: 'utf8' }).stdout);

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

    function deploy(backup: object = {}, env: Record<string, string> = {}): Promise<void> {
      const hooks = { beforeStart: ['sh', '-c', `echo ran >> ${hookFile()}`] };
      const notes = notesService('notes', { hooks });
      const service = { ...notes, env: { ...notes.env, ...env }, health: { ready: { http: '/' } } };
      return rig.apply('notes', [service], sections(backup));
    }

    step('a holder backs up all that was written before the request, and shows no secret', async () => {
      await deploy();
      await rig.untilCopied('notes');
      // The first use of a target asks the nodes in turn, and would wait at the owner while the server is frozen.
      expect(await rig.cli('target', 'test', 'nas')).toMatchObject({ exitCode: 0 });
      await rig.addNote('notes', 'one');
      const holder = rig.agent((await rig.volume('notes')).status.holders?.[0]);
      const showsSecrets = (text: string): boolean => text.includes(password) || text.includes(secretKey);
      const [backup] = await s3.whileFrozen(async () => {
        const started = rig.cli('volume', 'backup', 'notes');
        const processes = await rig.cluster.until('the holder runs restic', () => {
          const list = execFileSync('ps', ['-eww', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' });
          const helper = new RegExp(`(\\d+) +${holder.pid} .*${helperPath('restic')}`).exec(list)?.[1];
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

    step(
      'a developer gets one file back from the backup, and undoes that, while the service runs',
      async () => {
        const token = (
          await rig.cli('token', 'create', '--name', 'dev', '--role', 'developer')
        ).stdout.trim();
        const volume = async (...args: readonly string[]): Promise<string> => {
          const { stdout, stderr } = await orion(['volume', ...args], { ...rig.env, ORION_TOKEN: token });
          return stdout + stderr;
        };
        const idOf = async (kind: string): Promise<string> =>
          (await rig.client.volume('notes').history()).entries.find((one) => one.kind === kind)?.id ?? '';
        const pids = async (): Promise<unknown> =>
          (await rig.cluster.running('notes')).map(({ status }) => status.pid);
        const [notes, running, at] = [
          await rig.addNote('notes', 'later'),
          await pids(),
          await idOf('backup'),
        ];
        expect(await volume('ls', 'notes', '--at', at)).toMatch(/\nfile +4 +\S+ +notes\n$/);
        expect(await volume('export', 'notes', '--at', at, '--path', 'notes')).toBe('one\n');
        expect(await volume('export', 'notes', '--path', 'notes')).toContain('later\n');
        expect(await volume('restore', 'notes', '--at', at, '--path', 'absent')).toContain('has no "absent"');
        expect(await volume('restore', 'notes', '--at', at, '--path', 'notes')).toContain('1 file restored');
        expect(await rig.notes('notes')).toEqual(['one']);

        await rig.succeeds('volume', 'copy', 'notes');
        expect(await volume('export', 'notes', '--at', await idOf('copy'), '--path', 'notes')).toBe('one\n');
        const kept = await idOf('kept');
        expect(await volume('restore', 'notes', '--at', kept)).toContain('has only "notes"');
        expect(await volume('restore', 'notes', '--at', kept, '--path', 'notes')).toContain(
          '1 file restored',
        );
        expect([await rig.notes('notes'), await pids()]).toEqual([notes, running]);
      },
    );

    step('a restore names the version of each entry, and --with-version brings it back', async () => {
      const valueNow = async (): Promise<unknown> => {
        await rig.notes('notes');
        return (await rig.cluster.running('notes')).map(({ spec }) => spec.workload.env['FORMAT']).join();
      };
      const versions = async (): Promise<string[]> =>
        (await rig.client.volume('notes').history()).entries
          .filter((one) => one.kind !== 'kept' || one.only === undefined)
          .map((one) => `${one.kind === 'kept' ? one.reason : one.kind} ${versionText(one)}`)
          .sort();
      const notes = await rig.notes('notes');
      await deploy({}, { FORMAT: '2' });
      await rig.cluster.until('the new version runs', async () => (await valueNow()) === '2');
      await rig.addNote('notes', 'migrated');
      await rig.succeeds('volume', 'copy', 'notes');
      expect(await versions()).toEqual(['backup differs', 'copy current', 'rollout differs']);

      const plain = await rig.cli('volume', 'restore', 'app/notes', '--yes');
      expect(plain.stderr).toContain('warning: notes ran with other values on this data');
      expect([await valueNow(), await rig.notes('notes')]).toEqual(['2', ['one']]);
      const replaced = (await rig.client.volume('notes').history()).entries.find(
        (one) => one.kind === 'kept' && one.reason === 'replaced' && one.only === undefined,
      );
      await rig.succeeds('volume', 'restore', 'app/notes', '--with-version', '--yes');
      expect([await valueNow(), await rig.notes('notes')]).toEqual(['', ['one']]);
      await rig.succeeds('volume', 'restore', 'notes', '--at', replaced?.id ?? '', '--with-version');
      expect([await valueNow(), await rig.notes('notes')]).toEqual(['2', [...notes, 'migrated']]);
    });

    /** More than restic reads ahead of its uploads. */
    const filmMiB = 192;
    const newDirectory = (): string => mkdtempSync(join(rig.cluster.directory, 'files-'));
    const liveOf = async (name: string): Promise<string> =>
      rig.dataOf(name, (await rig.volume(name)).status.node);

    /** Changes both volumes of the album, and waits until the holder has committed that. */
    async function changeAlbum(note: string): Promise<void> {
      const numberOf = async (): Promise<number> =>
        (await rig.volume('album')).status.copies?.[0]?.number ?? 0;
      const [before, films] = [await numberOf(), await liveOf('films')];
      const film = join(films, readdirSync(films)[0] ?? '');
      for (const at of [0, filmMiB - 1])
        execFileSync('dd', [`of=${film}`, 'bs=1M', `seek=${at}`, 'conv=notrunc', 'status=none'], {
          input: note,
        });
      await rig.addNote('album', note);
      await rig.succeeds('volume', 'copy', 'album');
      renameSync(film, join(films, note));
      await rig.succeeds('volume', 'copy', 'album');
      await rig.cluster.until('the copy is newer', async () => (await numberOf()) > before);
    }

    step('copies continue while restic reads, and the backup is one generation', async () => {
      const gate = await gateUploads(await serveAppendOnly(newDirectory()), 'films');
      const names = ['album', 'films'];
      await rig.apply('album', [notesService('album', { mounts: names.map((volume) => ({ volume })) })], {
        together: true,
        backupTargets: [{ name: 'slow', repository: gate.repository, password: 'restic-key' }],
        volumes: names.map((name) => ({ name, backup: { to: 'slow', schedule: '0 0 29 2 *' } })),
      });
      const sums = async (): Promise<string[]> => (await Promise.all(names.map(liveOf))).map(sumsOf);
      await rig.addNote('album', 'one');
      writeFileSync(join(await liveOf('films'), 'one'), randomBytes(filmMiB * MiB));
      for (const name of names) await rig.untilCopied(name);
      const before = await sums();

      const backup = rig.cli('volume', 'backup', 'app/album');
      await rig.cluster.until('restic uploads the film', gate.isReached);
      for (const note of ['two', 'three']) await changeAlbum(note);
      gate.open();
      expect(await backup).toMatchObject({ exitCode: 0 });

      // A failover sends nothing, so it shows what the holder has.
      const [latest, { node }] = [await sums(), (await rig.volume('album')).status];
      await rig.pullPlug(node);
      await rig.untilDown(node);
      const at = (await rig.volume('album')).status.backup?.snapshot ?? '';
      expect(await rig.cli('volume', 'export', 'album', '--at', at, '--path', 'notes')).toMatchObject({
        stdout: 'one\n',
      });
      await rig.succeeds('volume', 'failover', 'album', '--yes');
      expect(await rig.notes('album')).toEqual(['one', 'two', 'three']);
      expect(await sums()).toEqual(latest);
      rig.agent(node).start();

      await rig.succeeds('volume', 'restore', 'app/album', '--yes');
      expect(await rig.notes('album')).toEqual(['one']);
      expect(await sums()).toEqual(before);
    });

    step('a holder exports one generation without a further copy, while copies continue', async () => {
      for (const name of ['album', 'films']) await rig.untilCopied(name);
      const films = await liveOf('films');
      appendFileSync(join(films, 'one'), 'not yet copied');
      const used = (): number => rig.cluster.agents.reduce((sum, { dataDir }) => sum + usedMiB(dataDir), 0);
      const [before, usedBefore, unpacked] = [sumsOf(films), used(), newDirectory()];
      const archive = new PassThrough();
      const exported = rig.client.exportVolume('films', archive);
      await Promise.race([once(archive, 'readable'), exported]);
      await changeAlbum('four');
      const holder = rig.agent((await rig.volume('films')).status.holders?.[0]);
      expect(
        execFileSync('ps', ['-ww', '-o', 'args=', '--ppid', `${holder.pid}`], { encoding: 'utf8' }),
      ).toMatch(/tar --create .*\.copies/);
      expect(used() - usedBefore).toBeLessThan(filmMiB / 10);

      const tar = spawn('tar', ['-x', '-C', unpacked], { stdio: ['pipe', 'ignore', 'inherit'] });
      const exited = once(tar, 'exit');
      archive.pipe(tar.stdin);
      await exported.finally(() => archive.end());
      expect(await exited).toEqual([0, null]);
      expect(sumsOf(unpacked)).toBe(before);
      await rig.succeeds('volume', 'verify', 'films');
    });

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
