// From a recovery sheet to the data of an app on a new machine, with restic and an S3 server.

import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { stopAgent } from '../../agent/stopping.ts';
import { until } from '../e2e/until.ts';
import { currentBuild } from '../released/build.ts';
import { accessTo, clientFor, Machine, orionOf } from '../released/installed.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { rclone, s3Credentials, secretKey, serveS3, systemRestic } from './backup-tools.ts';

/** Each start adds a line to its volume, and copies that file to where the test reads it. */
const script = `import * as fs from 'node:fs';
  const file = process.env[process.env.DIRECTORY] + '/starts';
  fs.appendFileSync(file, process.env.VERSION + '\\n', { flush: true });
  fs.copyFileSync(file, process.env.REPORT);
  setInterval(() => {}, 60_000);`;

async function newMachine(
  id: string,
): Promise<{ root: string; machine: Machine; stop: () => Promise<void> }> {
  const root = await tempDirectory();
  const machine = new Machine({ root, id, address: `127.86.${randomInt(256)}.${randomInt(1, 255)}:16060` });
  const stop = (): Promise<void> =>
    stopAgent(join(machine.directory, 'agent'), { services: true }).then(() => machine.stop());
  onTestFinished(stop);
  return { root, machine, stop };
}

test.skipIf(rclone === undefined || systemRestic === undefined)(
  'one command brings back what has a backup, and starts nothing on empty data',
  async () => {
    const s3 = await serveS3();
    onTestFinished(() => s3.stop());
    const old = await newMachine('pi');
    const at = (name: string): string => join(old.root, name);
    const orion = (...args: string[]): Promise<string> => orionOf(currentBuild, old.root, ...args);
    const [key = ''] = /\w{7}(-\w{7}){7}/.exec(await old.machine.start(currentBuild, ['init'])) ?? [];
    const client = clientFor(accessTo(old.root, [old.machine]));
    await client.putSecret('restic-key', 'only for volumes');
    await client.putSecret('nas-s3', s3Credentials);
    mkdirSync(at('app'));
    writeFileSync(at('app/main.mjs'), script);
    const startsOf = (name: string): string => readFileSync(at(`${name}.starts`), 'utf8');
    const deploy = async (name: string, version: string, more: object = {}): Promise<void> => {
      const env = {
        DIRECTORY: `ORION_VOLUME_${name.toUpperCase()}`,
        VERSION: version,
        REPORT: at(`${name}.starts`),
      };
      const services = [
        { name, path: at('app'), runtime: 'node', entry: 'main.mjs', env, mounts: [{ volume: name }] },
      ];
      const manifest = {
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name },
        spec: { services, ...more },
      };
      await client.apply(JSON.stringify(manifest), { format: 'json' });
      await until(`${name} has started`, () => startsOf(name).endsWith(`${version}\n`));
    };
    const saved = {
      backupTargets: [
        { name: 'nas', repository: s3.repository, password: 'restic-key', credentials: 'nas-s3' },
      ],
      volumes: [{ name: 'saved', backup: { to: 'nas' } }],
    };
    await deploy('saved', 'v1', saved);
    await deploy('unsaved', 'v1');
    await orion('volume', 'backup', 'saved');
    expect((await client.listAll('backups')).items).toMatchObject([{ status: { state: 'complete' } }]);
    await deploy('saved', 'v2', saved);
    await orion('cluster', 'backup');

    expect(await orion('cluster', 'status')).toContain('no recovery sheet');
    const sheet = await orion('cluster', 'recovery-sheet');
    expect(sheet).toContain(secretKey);
    expect(sheet).toContain('would be lost: unsaved');
    expect(await orion('get', 'events')).toContain('printed a recovery sheet');
    expect(await orion('cluster', 'status')).not.toContain('recovery sheet');
    await client.putSecret('nas-s3', 'AWS_ACCESS_KEY_ID=expired\nAWS_SECRET_ACCESS_KEY=expired');
    expect(await orion('cluster', 'status')).toContain('is outdated');
    await expect(orion('status')).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringContaining('The recovery sheet is outdated'),
    });

    writeFileSync(
      at('sheet.txt'),
      `\uFEFF${sheet.replace(/_{20,}/, key).replaceAll('\n', '\r\n')}`,
      'utf16le',
    );
    const { root, machine } = await newMachine('new');
    const restore = (): Promise<string> =>
      machine.start(currentBuild, ['init', '--restore', at('sheet.txt')]);
    await expect(restore()).rejects.toThrow('still responds');
    expect(existsSync(join(machine.directory, 'peer'))).toBe(false);

    await old.stop();
    const table = await restore();
    expect(table).toMatch(/^volume\/saved +back +\d{4}-/m);
    expect(table).toMatch(/^app\/saved +back/m);
    expect(table).toMatch(/^volume\/unsaved +not back .*no backup/m);
    await until('the version of the backup runs on its data', () => startsOf('saved') === 'v1\nv1\n');
    expect(await orionOf(currentBuild, root, 'get', 'nodes', '-o', 'name')).toBe('node/new\n');

    await machine.stop();
    const repeated = await restore();
    expect(repeated).toMatch(/^app\/unsaved +not back/m);
    expect(repeated).toContain(/^volume\/saved +back +\S+ \S+/m.exec(table)?.[0]);
    expect(repeated).not.toContain('restoring');
    expect([startsOf('saved'), startsOf('unsaved')]).toEqual(['v1\nv1\n', 'v1\n']);
  },
  600_000,
);
