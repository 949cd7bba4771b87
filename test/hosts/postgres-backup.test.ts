// A backup, a restore test and a restore of PostgreSQL in Podman.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AppLab, canRunApps } from '../apps/app-lab.ts';
import { loadImage, postgresImage } from '../apps/images.ts';
import { madeDirectory } from '../made-directory.ts';
import { systemRestic } from '../volumes/backup-tools.ts';

const image = 'localhost/postgres:1';
const psql = ['psql', '-U', 'postgres', '-At', '-v', 'ON_ERROR_STOP=1', '-c'];

/** Succeeds only on the backup, with a network that has no default route, and with the file of the host. */
const check = `[ "$(${psql.join(' ')} 'select sum(n) from rows')" = 5050 ] && [ -e /sys/class/net/eth0 ] &&
  ! grep -q '^eth0.00000000' /proc/net/route && [ -e /host/file ] && ${psql.join(' ')} 'drop table rows'`;

test.skipIf(!canRunApps || !postgresImage.isAvailable || systemRestic === undefined)(
  'a restore test starts PostgreSQL on its backup alone, and a restore brings its rows back',
  async () => {
    const lab = await AppLab.start();
    onTestFinished(() => lab.close());
    loadImage(lab.node.engine, postgresImage, image);
    const orion = async (...args: readonly string[]): Promise<string> => {
      const { exitCode, stdout, stderr } = await lab.orion(...args);
      if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stderr}`);
      return stdout;
    };
    const context = /^Context (\S+)/m.exec(await orion('cluster', 'lock'))?.[1] ?? '';
    const admin = (...args: readonly string[]): Promise<string> => orion(...args, '--context', context);
    const query = (sql: string): Promise<string> =>
      orion('exec', '--context', context, 'db', '--', ...psql, sql);
    await admin('cluster', 'lock', '--finish', '--yes');

    const db = {
      name: 'db',
      image,
      env: { POSTGRES_PASSWORD: '${secrets.db-password}' },
      ports: [{ name: 'sql', target: 5432 }],
      health: { ready: { command: ['pg_isready'] } },
      mounts: [
        { volume: 'db', target: '/var/lib/postgresql/data' },
        { source: join(lab.directory, 'file'), target: '/host/file', readOnly: true },
      ],
    };
    const spec = {
      services: [db],
      secrets: ['db-password', 'restic-key'].map((name) => ({ name, random: 32 })),
      backupTargets: [
        { name: 'nas', repository: madeDirectory(join(lab.directory, 'nas')), password: 'restic-key' },
      ],
      volumes: [
        { name: 'db', backup: { to: 'nas', schedule: '0 0 29 2 *', test: { command: ['sh', '-c', check] } } },
      ],
    };
    const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'db' }, spec };
    writeFileSync(join(lab.directory, 'file'), '');
    writeFileSync(join(lab.directory, 'db.json'), JSON.stringify(manifest));
    await admin('apply', '-f', 'db.json', '--wait');
    await query('create table rows as select generate_series(1, 100) as n');
    await admin('volume', 'backup', 'db');
    await query('delete from rows where n > 1');

    await admin('volume', 'test', 'db');
    expect(await query('select sum(n) from rows')).toBe('1\n');
    expect(lab.node.engine.cli('ps', '--all', '--quiet').trim().split('\n')).toHaveLength(1);

    await admin('volume', 'restore', 'db');
    expect(await lab.cluster.until('it runs again', () => query('select sum(n) from rows'))).toBe('5050\n');
  },
);
