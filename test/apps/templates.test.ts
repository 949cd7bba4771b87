// Every template of `orion init` runs with the commands that it prints, first in an insecure cluster and then in a secure one.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { parseEnvFile } from '../../src/project/env-file.ts';
import { withAuthorities } from '../authorities.ts';
import { journey } from '../journey.ts';
import { postgresPrograms } from '../machines/supplies.ts';
import { AppLab, canRunApps } from './app-lab.ts';
import { giteaImage, loadImage, postgresImage, redisImage } from './images.ts';

const images = {
  'docker.io/library/postgres:17': postgresImage,
  'docker.io/library/redis:7': redisImage,
  'docker.io/gitea/gitea:1-rootless': giteaImage,
};

journey(
  'templates',
  (step) => {
    let lab: AppLab;
    /** The options that give access to the cluster once it is secure. */
    let access: readonly string[] = [];
    beforeAll(async () => {
      lab = await AppLab.start();
      for (const [name, image] of Object.entries(images))
        if (image.isAvailable) loadImage(lab.node.engine, image, name);
    });
    afterAll(() => lab.close());

    async function run(directory: string, ...args: readonly string[]): Promise<string> {
      const { exitCode, stdout, stderr } = await lab.orionIn(directory, ...args, ...access);
      if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
      return stdout;
    }

    /** Writes and applies a template. `then`: the words after `orion` of the command that it suggests. */
    async function start(template: string, name = template, prepare?: (directory: string) => void) {
      const directory = join(lab.directory, name);
      mkdirSync(directory);
      const printed = await run(directory, 'init', '--template', template);
      prepare?.(directory);
      await run(directory, 'apply', '-f', 'orion.yaml', '--wait');
      return { directory, next: /^Then: orion (.*)/m.exec(printed)?.[1]?.split(' ') ?? [] };
    }

    const isOpenToLan = async (port: number): Promise<boolean> =>
      (await lab.stranger.run('busybox', ['nc', '-w', '3', lab.node.box.address, `${port}`, '-e', 'true']))
        .exitCode === 0;

    const responseAt = (path: string): Promise<string> =>
      lab.cluster.until(`${path} responds`, () =>
        lab.fetch(lab.stranger, `http://${lab.node.box.address}:3000${path}`),
      );

    step('postgres takes only its password, only from its node, and keeps its data', async () => {
      const { directory, next } = await start('postgres');
      await run(directory, ...next, '-c', 'create table kept as select 42');
      await run(directory, 'restart', 'postgres', '--wait');
      const { POSTGRES_PASSWORD } = parseEnvFile(readFileSync(join(directory, 'passwords.env'), 'utf8'), '');
      const query = (password = '') =>
        lab.node.box.run(`${postgresPrograms()}/psql`, [
          `postgres://app:${password}@127.0.0.1/app`,
          '-wAtc',
          'table kept',
        ]);
      await lab.cluster.until(
        'it has the row',
        async () => (await query(POSTGRES_PASSWORD)).stdout === '42\n',
      );
      expect((await query('wrong')).stderr).toContain('password authentication failed');
      expect(await isOpenToLan(5432)).toBe(false);
    });

    step('redis needs its password, is closed to other machines, and keeps its data', async () => {
      const { directory, next } = await start('redis');
      expect(await run(directory, ...next)).toBe('PONG\n');
      await lab.exec('redis', 'redis-cli set kept 42');
      await run(directory, 'restart', 'redis', '--wait');
      expect((await lab.exec('redis', 'redis-cli get kept')).stdout).toBe('42\n');
      expect((await lab.exec('redis', 'unset REDISCLI_AUTH; redis-cli get kept')).stdout).toContain('NOAUTH');
      expect(await isOpenToLan(6379)).toBe(false);
    });

    step.skipIf(!giteaImage.isAvailable)(
      'gitea is installed, and keeps its first user in PostgreSQL',
      async () => {
        const { directory, next } = await start('gitea');
        await run(directory, ...next);
        expect(JSON.parse(await responseAt('/api/v1/users/owner'))).toMatchObject({ login: 'owner' });
        expect((await lab.exec('gitea-db', `psql -U gitea -Atc 'select name from "user"'`)).stdout).toBe(
          'owner\n',
        );
        expect([await isOpenToLan(2222), await isOpenToLan(5432)]).toEqual([true, false]);
        await run(directory, 'delete', 'service', 'gitea', '--yes');
      },
    );

    step('node counts visits in its database, with a password that a secure cluster generates', async () => {
      const locking = await run(lab.directory, 'cluster', 'lock');
      access = ['--context', /^Context (\S+)/m.exec(locking)?.[1] ?? ''];
      await run(lab.directory, 'cluster', 'lock', '--finish', '--yes');
      const { directory } = await start('node', 'shop', (cwd) => {
        // The node has no registry, so it gets the packages with the files.
        execFileSync('npm', ['install', '--no-audit'], {
          cwd,
          stdio: 'pipe',
          env: { ...process.env, ...withAuthorities },
        });
        writeFileSync(join(cwd, '.orionignore'), '');
        writeFileSync(join(cwd, '.npmrc'), 'offline=true\naudit=false\n');
      });
      expect(existsSync(join(directory, 'passwords.env'))).toBe(false);
      expect(await run(directory, 'get', 'secrets')).toContain('shop-db-password');
      expect(await responseAt('/')).toMatch(/^Visit number \d+/);
      expect(await isOpenToLan(15_432)).toBe(false);
    });
  },
  { skip: !canRunApps || !postgresImage.isAvailable || !redisImage.isAvailable },
);
