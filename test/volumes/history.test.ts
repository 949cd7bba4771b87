// Kept data, restores, imports and exports in a secure cluster of real processes.

import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { HistoryEntry } from '../../src/model/volumes/history-schema.ts';
import { timeText } from '../../src/views/time.ts';
import { orion } from '../cli/terminal.ts';
import type { ScriptService } from '../e2e/cluster.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from '../e2e/mounts.ts';
import { mainFile } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from './rig.ts';

const MiB = 1 << 20;

let rig: VolumeRig;

beforeAll(async () => {
  rig = await VolumeRig.start();
});

afterAll(() => rig.stop());

/** Each version after the first overwrites the notes when it starts. */
function version(name: string, number: number): ScriptService {
  const service = notesService(name, { rollout: { healthySeconds: 0 } });
  const migration = `if (process.env.VERSION > 1) (await import('node:fs')).writeFileSync(
    process.env[process.env.DIRECTORY] + '/notes', 'version ' + process.env.VERSION + '\\n');`;
  return { ...service, script: migration + service.script, env: { ...service.env, VERSION: `${number}` } };
}

/** Returns its output. */
async function succeeds(...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await rig.cli(...args);
  expect(exitCode, `stderr: ${stderr}`).toBe(0);
  return stdout;
}

async function clientAs(name: string, role: string): Promise<OrionClient> {
  const token = (await succeeds('token', 'create', '--name', name, '--role', role)).trim();
  return new OrionClient({ peers: rig.cluster.peerUrls(), ca: rig.env['ORION_CA'] ?? '', token });
}

type Kept = Extract<HistoryEntry, { kind: 'kept' }>;

/** The newest, once its node has reported it. */
const untilKept = (name: string, reason: Kept['reason']): Promise<Kept> =>
  rig.cluster.until(`${name} has kept data`, async () => {
    const { entries } = await rig.client.volume(name).history();
    const kept = entries.filter((one): one is Kept => one.kind === 'kept' && one.reason === reason);
    return kept.find(({ path }) => fs.existsSync(path));
  });

const notesIn = (directory: string): string => fs.readFileSync(join(directory, 'notes'), 'utf8');

/** What rsync would change to make `copy` equal to `source`. */
const differences = (source: string, copy: string): string =>
  execFileSync('rsync', ['-aHXni', '--checksum', '--delete', `${source}/`, copy], { encoding: 'utf8' });

function directory(name: string): string {
  const path = join(rig.cluster.directory, name);
  fs.mkdirSync(path);
  return path;
}

journey('data is kept, restored, imported and exported', (step) => {
  step('a bad migration is undone with the data that its rollout has kept', async () => {
    await rig.apply('db', [version('db', 1)], { volumes: [{ name: 'db', copies: 0 }] });
    await succeeds('rollout', 'status', 'db');
    await rig.addNote('db', 'precious');
    await rig.apply('db', [version('db', 2)]);
    await succeeds('rollout', 'status', 'db');
    expect(await rig.notes('db')).toEqual(['version 2']);

    await succeeds('rollout', 'undo', 'db');
    await succeeds('rollout', 'status', 'db');
    const { id, time } = await untilKept('db', 'rollout');
    expect(await succeeds('volume', 'history', 'db')).toMatch(new RegExp(`${id} .* kept before a rollout`));
    await succeeds('volume', 'restore', 'db', '--at', time.replace(/\.\d+/, ''));
    expect(await rig.notes('db')).toEqual(['precious']);
    expect(notesIn((await untilKept('db', 'replaced')).path)).toBe('version 2\n');
  });

  step('on a terminal a restore names the data and asks, and forget deletes kept data', async () => {
    const { id, path, time } = await untilKept('db', 'replaced');
    const declined = { isInputTerminal: true, input: 'n\n' };
    const { exitCode, stderr } = await orion(['volume', 'restore', 'db', '--at', id], rig.env, {}, declined);
    expect([exitCode, stderr]).toEqual([
      2,
      expect.stringMatching(new RegExp(`${timeText(time)} .* restarts db`)),
    ]);

    expect(await rig.cli('volume', 'forget', 'db', id)).toMatchObject({ exitCode: 2 });
    await succeeds('volume', 'forget', 'db', id, '--yes');
    expect([fs.existsSync(path), await rig.notes('db')]).toEqual([false, ['precious']]);
    expect(await succeeds('volume', 'history', 'db')).not.toContain(id);
  });

  step('a copy is restored into a new volume, or in place on its node', async () => {
    await rig.apply('db', [version('db', 1)], { volumes: [{ name: 'db', everySeconds: 3_600 }] });
    await rig.untilCopied('db');
    const began = new Date().toISOString();
    await succeeds('volume', 'copy', 'db');
    const { status } = await rig.volume('db');
    const { id, node } = await rig.cluster.until('the history has that copy', async () => {
      const { entries } = await rig.client.volume('db').history();
      return entries.find(
        (one): one is Extract<HistoryEntry, { kind: 'copy' }> => one.kind === 'copy' && one.time >= began,
      );
    });
    await rig.addNote('db', 'a mistake');

    await succeeds('volume', 'restore', 'db', '--at', id, '--as', 'earlier');
    await rig.apply('earlier', [version('earlier', 1)]);
    expect(await rig.notes('earlier')).toEqual(['precious']);
    expect(await rig.notes('db')).toEqual(['precious', 'a mistake']);

    await succeeds('volume', 'restore', 'db', '--at', id);
    expect([await rig.notes('db'), (await rig.volume('db')).status.node]).toEqual([['precious'], node]);
    const replaced = await untilKept('db', 'replaced');
    expect([replaced.node, notesIn(replaced.path)]).toEqual([status.node, 'precious\na mistake\n']);
  });

  step(
    'a service and a job without volumes have the data of their app kept before they migrate it',
    async () => {
      await rig.apply('shop', [version('shop', 1)], { volumes: [{ name: 'shop', copies: 0 }] });
      await rig.addNote('shop', 'precious');
      const { node } = (await rig.volume('shop')).status;
      const [project, notes] = [directory('shop'), join(rig.dataOf('shop', node), 'notes')];
      /** Its files count as its image. It writes to the volume without a mount, as a client of a database does. */
      const program = (name: string, number: number, rest = ''): object => {
        const migration = number > 1 ? `fs.appendFileSync(${JSON.stringify(notes)}, '${name}\\n');` : '';
        fs.mkdirSync(join(project, name), { recursive: true });
        fs.writeFileSync(
          join(project, name, 'main.mjs'),
          `import * as fs from 'node:fs'; ${migration} ${rest}`,
        );
        return { name, source: name, runtime: 'node', entry: 'main.mjs' };
      };
      const deploy = async (web: number, job: number): Promise<void> => {
        const manifest = rig.cluster.manifest('shop', [version('shop', 1)]) as {
          spec: { services: object[] };
        };
        const server = {
          ...program('web', web, 'setInterval(() => {}, 1e6);'),
          rollout: { healthySeconds: 0 },
        };
        const spec = { services: [...manifest.spec.services, server], jobs: [program('migrate', job)] };
        fs.writeFileSync(join(project, 'orion.json'), JSON.stringify({ ...manifest, spec }));
        await succeeds('apply', '-f', join(project, 'orion.json'));
        await succeeds('rollout', 'status', 'web');
      };
      const untilNotes = (count: number): Promise<boolean> =>
        rig.cluster.until('the data is migrated', async () => (await rig.notes('shop')).length === count);
      await deploy(1, 1);
      await deploy(2, 1);
      await untilNotes(2);
      await deploy(2, 2);
      await succeeds('run', 'migrate');
      await untilNotes(3);
      const kept = await rig.cluster.until('both entries are reported', async () => {
        const { entries } = await rig.client.volume('shop').history();
        return (
          entries.length === 2 && entries.flatMap((one) => (one.kind === 'kept' ? notesIn(one.path) : []))
        );
      });
      expect(kept).toEqual(['precious\nweb\n', 'precious\n']);
    },
  );

  step(
    "a file is uploaded while its app is stopped, and comes back in a tar of the holder's copy",
    async () => {
      await rig.apply('site', [notesService('site')]);
      await rig.untilCopied('site');
      await rig.addNote('site', 'old');
      await succeeds('stop', 'site');
      await rig.cluster.until('it has stopped', async () => (await rig.cluster.running('site')).length === 0);
      const site = rig.client.volume('site');
      const { sha256: replaces } = await site.text('notes');
      await rig.client.writeVolumeFile('site', { path: 'notes', bytes: 4, replaces }, [Buffer.from('new\n')]);
      const began = new Date().toISOString();
      await succeeds('volume', 'copy', 'site');
      const { id: at } = await rig.cluster.until('the history has that copy', async () =>
        (await site.history()).entries.find(({ kind, time }) => kind === 'copy' && time >= began),
      );
      const input = await buffer(site.download({ at, path: '', format: 'tar' }));
      expect(execFileSync('tar', ['-xO', './notes'], { input, encoding: 'utf8' })).toBe('new\n');
    },
  );

  step('an upload that is cancelled leaves nothing', async () => {
    const { node } = (await rig.volume('site')).status;
    const scratch = join(rig.agent(node).dataDir, 'volumes', '.scratch');
    const isStaged = (): boolean => spawnSync('grep', ['-rqF', 'cancelled', scratch]).status === 0;
    async function* content(): AsyncGenerator<Buffer> {
      yield Buffer.alloc(MiB, 'cancelled');
      await rig.cluster.until('the node has its first part', isStaged);
      throw new Error('cancelled');
    }
    const file = { path: 'notes', bytes: 2 * MiB, replaces: 'any' };
    await expect(rig.client.writeVolumeFile('site', file, content())).rejects.toThrow('cancelled');
    await rig.cluster.until('that part is gone', () => !isStaged());
    const data = rig.dataOf('site', node);
    expect([fs.readdirSync(data), notesIn(data)]).toEqual([['notes'], 'new\n']);
  });

  step('an upload needs the role developer, and admin for the volume of a privileged app', async () => {
    const [viewer, developer] = [await clientAs('viewer', 'readonly'), await clientAs('editor', 'developer')];
    const upload = (client: OrionClient, path: string): Promise<void> =>
      client.writeVolumeFile('site', { path, bytes: 1 }, [Buffer.from('x')]);
    await expect(upload(viewer, 'refused')).rejects.toMatchObject({ code: 'FORBIDDEN' });
    await upload(developer, 'allowed');
    const mounts = [
      { volume: 'site', target: '/data' },
      { source: '/etc', target: '/host' },
    ];
    const services = ['site', 'root'].map((name) => ({ name, image: name, replicas: 0, mounts }));
    await rig.apply('site', [], { services });
    await expect(upload(developer, 'refused')).rejects.toMatchObject({ code: 'FORBIDDEN' });
    await expect(developer.volume('site').text('notes')).rejects.toMatchObject({ code: 'FORBIDDEN' });
    await upload(rig.client, 'by-admin');
    const data = rig.dataOf('site', (await rig.volume('site')).status.node);
    expect(fs.readdirSync(data)).toEqual(['allowed', 'by-admin', 'notes']);
  });

  step('an imported directory is exported as a tar file that GNU tar unpacks to the same files', async () => {
    const [source, unpacked] = [directory('source'), directory('unpacked')];
    const script = `mkdir -m 700 private && echo old > notes && ln notes private/same && ln -s /etc/passwd link
    echo odd > "$(printf 'a\\nb\\377')" && touch ${'n'.repeat(200)} && truncate -s 8M sparse && echo end >> sparse
    if [ "$(id -u)" = 0 ]; then chown -R 999:998 private; fi`;
    execFileSync('sh', ['-ec', script], { cwd: source });
    fs.writeFileSync(join(source, 'large'), randomBytes(48 * MiB));
    await succeeds('volume', 'import', 'old', '--from', `node-2:${source}`);

    const pipeline = `"$0" "$1" volume export old | tar -xp --xattrs --numeric-owner -C "$2"`;
    const args = ['-o', 'pipefail', '-c', pipeline, process.execPath, mainFile, unpacked];
    const { status, stderr } = spawnSync('bash', args, {
      env: { ...process.env, ...rig.env },
      encoding: 'utf8',
    });
    expect([status, stderr]).toEqual([0, expect.stringMatching(/receiving.*volume\/old exported/s)]);
    expect(differences(source, unpacked)).toBe('');
    expect(fs.statSync(join(unpacked, 'sparse')).blocks * 512).toBeLessThan(MiB);

    await rig.apply('old', [version('old', 1)], {
      volumes: [{ name: 'old', copies: 0, keepBeforeRollout: 0 }],
    });
    expect(await rig.notes('old')).toEqual(['old']);
  });

  step('a failed import changes nothing, and a developer may not import', async () => {
    const { status } = await rig.volume('old');
    for (const [path, reason] of [
      [join(rig.cluster.directory, 'absent'), 'does not exist on this node'],
      [rig.dataOf('db', (await rig.volume('db')).status.node), 'belongs to orion'],
    ] as const) {
      const { exitCode, stderr } = await rig.cli('volume', 'import', 'old', '--from', `node-2:${path}`);
      expect([exitCode, stderr]).toEqual([5, expect.stringContaining(reason)]);
    }
    expect([(await rig.volume('old')).status.epoch, await rig.notes('old')]).toEqual([status.epoch, ['old']]);

    const client = await clientAs('dev', 'developer');
    const source = { kind: 'path', path: join(rig.cluster.directory, 'source') } as const;
    await expect(client.volume('old').import({ node: 'node-2', source })).rejects.toMatchObject({
      code: 'FORBIDDEN',
    });
  });

  step.for(['client', 'agent'])(
    'an export that loses its %s fails, and leaves no files on the node',
    async (lost) => {
      const agent = rig.agent('node-2');
      const stop = new AbortController();
      const parts: Buffer[] = [];
      const to = new Writable({
        write(part: Buffer, _encoding, done) {
          if (parts.push(part) > 1) done();
          else if (lost === 'agent') void agent.kill().then(() => done());
          else stop.abort();
        },
      });
      await expect(rig.client.exportVolume('old', to, { signal: stop.signal })).rejects.toThrow(
        /abort|node-2/,
      );
      expect(spawnSync('tar', ['-t'], { input: Buffer.concat(parts) }).status).toBe(2);
      if (lost === 'agent') agent.start();
      const scratch = join(agent.dataDir, 'volumes', '.scratch');
      await rig.cluster.until('its generation is gone', () => fs.readdirSync(scratch).length === 0);
    },
  );

  step.skipIf(!canMountTmpfs)(
    'a full disk fails only a rollout that requires the keep, and stops nothing',
    async () => {
      await rig.stop();
      rig = await VolumeRig.start({ agents: 1 });
      const agent = rig.agent('node-1');
      const disk = join(agent.dataDir, 'volumes');
      // A node without volumes leaves its directory unused, so a disk may still be mounted there.
      rig.cluster.closers.push(mountTmpfs(disk, 64));
      const apply = (number: number, rule: object): Promise<void> =>
        rig.apply('big', [version('big', number)], { volumes: [{ name: 'big', copies: 0, ...rule }] });
      await apply(1, {});
      await succeeds('rollout', 'status', 'big');
      const source = directory('source');
      for (const path of [source, rig.dataOf('big', agent.id)])
        fs.writeFileSync(join(path, 'large'), randomBytes(16 * MiB));
      const free = fillUp(disk, 12 * MiB);

      await apply(2, {});
      await succeeds('rollout', 'status', 'big');
      await rig.untilVolume('big', 'has a warning', ({ warnings }) =>
        /rollout went on.*too large/.test(`${warnings?.[0]}`),
      );
      const imported = await rig.cli('volume', 'import', 'big', '--from', `${agent.id}:${source}`);
      expect(imported.stderr).toContain('not enough space');
      const exported = await rig.cluster.until('the volume has settled, and is read in place', async () => {
        const { exitCode, stdout } = await rig.cli('volume', 'export', 'big');
        return exitCode === 0 && stdout;
      });
      expect(exported.includes('version 2')).toBe(true);

      const running = await rig.cluster.running('big');
      await apply(3, { keepBeforeRollout: 1 });
      await rig.cluster.until('the new replica fails', async () =>
        (await rig.cluster.list<Assignment>('assignments')).some(
          ({ status }) => status.reason === 'KEEP_FAILED',
        ),
      );
      expect((await rig.cluster.running('big')).map(({ status }) => status.pid)).toEqual([
        running[0]?.status.pid,
      ]);

      free();
      await apply(4, { keepBeforeRollout: 1 });
      await succeeds('rollout', 'status', 'big');
      expect(notesIn((await untilKept('big', 'rollout')).path)).toBe('version 2\n');
      await rig.untilVolume('big', 'has no warning', ({ warnings = [] }) => warnings.length === 0);
    },
  );
});
