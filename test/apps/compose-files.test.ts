// `orion start` with files next to a Compose file: from a node, from a machine that is not one, and with the data of Compose.

import { linkSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { Outcome } from '../cli/terminal.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { packBusybox } from './engines.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');

describe.skipIf(!canRunApps)('files next to a Compose file', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
  });
  afterAll(() => lab.close());

  function project(name: string, mount: string, port: number): string {
    const directory = join(lab.directory, name);
    mkdirSync(join(directory, 'site'), { recursive: true });
    writeFileSync(join(directory, 'site/index.html'), `${name}\n`);
    const web = {
      image,
      ports: [`${port}:80`],
      volumes: [mount],
      healthcheck: { test: 'wget -qO- localhost' },
    };
    writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services: { web } }));
    return directory;
  }

  test('started on a node, an unprotected app with a writable directory stays there, and says so', async () => {
    const { box } = present(lab.nodes[1], 'the lab has two nodes');
    const peers = `http://${lab.stranger.address}:6060`;
    const directory = project('here', './site:/www', 8081);
    const started = await box.run('env', [
      '-C',
      directory,
      `ORION_PEERS=${peers}`,
      process.execPath,
      mainFile,
      'start',
      '.',
      '--no-protect',
    ]);
    expect(started).toMatchObject({ exitCode: 0, stdout: expect.stringContaining(':8081') as string });
    const client = new OrionClient({ peers: [(await lab.cluster.leader()).api] });
    const { items } = await client.listAll('assignments');
    expect(items.filter(({ spec }) => spec.service === 'here-web').map(({ spec }) => spec.node)).toEqual([
      'pi-2',
    ]);
    expect((await client.get('services', 'here-web')).spec.placement.labels).toEqual({});
    expect(started.stderr).toMatch(/here does not survive the loss of pi-2[^]*--protect/);
  });

  test('started elsewhere, a file is sent, and a writable directory is refused', async () => {
    const refused = await lab.orionIn(project('directory', './site:/www', 8082), 'start', '.');
    expect(refused.stderr).toContain('pi-1 and pi-2 each have data'); // The machines of the lab share their files.
    expect(refused.exitCode).not.toBe(0);
    const sent = await lab.orionIn(
      project('file', './site/index.html:/www/index.html:ro', 8083),
      'start',
      'compose.yaml',
    );
    expect(sent).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('file survives the loss of') as string,
    });
    expect((await lab.exec('file-web', 'wget -qO- web')).stdout).toBe('file\n');
  });

  describe('protection', () => {
    const withVolume = 'localhost/uploads:1';
    beforeAll(() => {
      const files = packBusybox(lab.directory);
      for (const { engine } of lab.nodes)
        engine.cli('import', '-c', 'ENV PATH=/bin', '-c', 'VOLUME /uploads', files, withVolume);
    });

    const at = (path: string): string => join(lab.directory, path);

    function put(path: string, text: string): void {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), text);
    }

    function define(name: string, volumes: readonly string[], more: object = {}, top: object = {}): void {
      const web = { image, command: ['sleep', '9999'], stop_grace_period: '1s', volumes, ...more };
      put(`${name}/compose.yaml`, JSON.stringify({ services: { web }, ...top }));
    }

    function onNode(name: string, ...command: readonly string[]): Promise<Outcome> {
      const { box, engine } = lab.node;
      const variables = [
        `ORION_PEERS=http://${lab.stranger.address}:6060`,
        `DOCKER_HOST=unix://${engine.socket}`,
      ];
      return box.run('env', ['-C', at(name), ...variables, ...command]);
    }

    const tryStart = (name: string, ...options: readonly string[]): Promise<Outcome> =>
      onNode(name, process.execPath, mainFile, 'start', 'compose.yaml', ...options);

    async function outputOf(outcome: Promise<Outcome>): Promise<string> {
      const { exitCode, stdout, stderr } = await outcome;
      if (exitCode !== 0) throw new Error(`it exited with status ${exitCode}: ${stderr}`);
      return stdout + stderr;
    }

    const start = (name: string, ...options: readonly string[]): Promise<string> =>
      outputOf(tryStart(name, ...options));
    const compose = (name: string, ...args: readonly string[]): Promise<string> =>
      outputOf(onNode(name, join(programs, 'compose/bin/docker-compose'), ...args));
    const inApp = (name: string, script: string): Promise<string> =>
      outputOf(lab.exec(`${name}-web`, script));

    async function expectRefusal(
      name: string,
      message: RegExp,
      ...options: readonly string[]
    ): Promise<void> {
      const { exitCode, stderr } = await tryStart(name, ...options);
      expect(stderr).toMatch(message);
      expect(exitCode).not.toBe(0);
    }

    test('takes anonymous volumes from stopped containers, and names them if those are gone', async () => {
      for (const name of ['blog', 'shop']) {
        define(name, ['/cache'], { image: withVolume, restart: 'always', network_mode: 'none' });
        await compose(name, 'up', '-d');
        await compose(name, 'exec', '-T', 'web', 'sh', '-c', 'echo logo > /uploads/a; echo page > /cache/a');
      }
      await expectRefusal('blog', /docker compose -p blog stop/);
      await compose('blog', 'stop');
      await start('blog');
      await lab.cluster.until(
        'the original is removed',
        async () => (await compose('blog', 'ps', '-aq')) === '',
      );
      expect(await inApp('blog', 'cat /uploads/a /cache/a')).toBe('logo\npage\n');
      expect(await start('blog', '--protect')).not.toMatch(/empty| (created|updated)$/m);

      await compose('shop', 'down');
      expect(await start('shop', '--protect')).toMatch(
        /web:\/cache .* starts empty[^]*web:\/uploads .* starts empty/,
      );
    });

    test('a start after Compose has run again copies each kind of data again, unless the app has worked', async () => {
      const defineWith = (more: object): void =>
        define(
          'lore',
          ['db:/db', '/cache', './files:/files'],
          { image: withVolume, network_mode: 'none', ...more },
          { volumes: { db: {} } },
        );
      const files = '/db/a /cache/a /files/a /uploads/a';
      const writeUnderCompose = async (text: string): Promise<void> => {
        await compose('lore', 'up', '-d');
        await compose(
          'lore',
          'exec',
          '-T',
          'web',
          'sh',
          '-ec',
          `for f in ${files}; do echo ${text} > $f; done`,
        );
        await compose('lore', 'stop');
      };
      const deleteApp = async (): Promise<void> => {
        await outputOf(lab.orion('delete', 'app', 'lore', '--yes'));
        await lab.cluster.until(
          'its containers are gone',
          () =>
            !lab.node.engine.cli('ps', '-a', '--format={{.Labels}}', '--filter=name=lore').includes('orion.'),
        );
      };
      defineWith({ healthcheck: { test: 'false', interval: '1s' } });
      await writeUnderCompose('monday');
      await expectRefusal('lore', /copied into the volume/, '--timeout=3s');
      await deleteApp();

      defineWith({});
      await writeUnderCompose('tuesday');
      await start('lore');
      expect(await inApp('lore', `cat ${files}`)).toBe('tuesday\n'.repeat(4));
      expect(await outputOf(lab.orion('volume', 'history', 'lore-db'))).toContain('superseded');

      await deleteApp();
      await writeUnderCompose('wednesday');
      await expectRefusal('lore', /lore_db on \S+ has changed since[^]*orion volume import lore-db/, '--yes');
    });

    /** A project that has written to a named volume and to a directory under Compose. */
    async function usedProject(name: string): Promise<void> {
      define(name, ['db:/db', './files:/files'], { network_mode: 'none' }, { volumes: { db: {} } });
      await compose(name, 'up', '-d');
      await compose(name, 'exec', '-T', 'web', 'sh', '-c', 'echo rows > /db/a; echo photo > /files/a');
    }

    const mountsOf = async (name: string): Promise<unknown> =>
      JSON.parse(await outputOf(lab.orion('get', 'service', `${name}-web`, '-o', 'json'))).spec.mounts;

    test('--no-protect takes only the volumes of Compose, is remembered, and --protect converts the rest', async () => {
      await usedProject('wiki');
      await expectRefusal('wiki', /docker compose -p wiki stop/, '--no-protect');
      await compose('wiki', 'down');
      await start('wiki', '--no-protect');
      await inApp('wiki', 'echo more >> /db/a; echo more >> /files/a');
      expect(await start('wiki')).not.toMatch(/ (created|updated)$/m);
      expect(await mountsOf('wiki')).toMatchObject([{ source: at('wiki/files') }]);
      await expectRefusal('wiki', /--yes/, '--protect');
      await start('wiki', '--protect', '--yes');
      expect(await mountsOf('wiki')).toBeUndefined();
      expect(await inApp('wiki', 'cat /db/a /files/a')).toBe('rows\nmore\nphoto\nmore\n');
    });

    test('the data of a node is found from other machines, and a project without data starts quietly', async () => {
      define('mail', ['db_data:/db'], { network_mode: 'none' }, { volumes: { db_data: {} } });
      await compose('mail', 'run', '--rm', '-T', 'web', 'sh', '-c', 'echo rows > /db/a');
      const client = new OrionClient({ peers: [(await lab.cluster.leader()).api] });
      const search = (): Promise<unknown> => client.findComposeData('mail', ['mail-db-data']);
      expect(await search()).toEqual([{ node: 'pi-1', containers: [], volumes: ['mail_db_data'] }]);
      const { box } = present(lab.nodes[1], 'the lab has two nodes');
      const peers = `ORION_PEERS=http://${lab.stranger.address}:6060`;
      await outputOf(box.run('env', ['-C', at('mail'), peers, process.execPath, mainFile, 'start', '.']));
      expect(await inApp('mail', 'cat /db/a')).toBe('rows\n');
      expect(await search()).toEqual([]);

      define('fresh', ['db:/db', './files:/files'], { image: withVolume }, { volumes: { db: {} } });
      const output = await start('fresh');
      expect(output).toContain('./files is kept in a volume');
      expect(output).not.toMatch(/RESULT|empty/);
      expect(await mountsOf('fresh')).toBeUndefined();
    });

    test('shows the disk of each volume, and uses the one that the file names', async () => {
      for (const { box } of lab.nodes) {
        const disk = at(`hdd-${box.name}`);
        mkdirSync(disk);
        await outputOf(box.run('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'none', disk]));
        onTestFinished(async () => void (await box.run('umount', ['--lazy', disk])));
        await outputOf(lab.orion('node', 'disk', 'add', box.name, 'hdd', disk));
      }
      const library = at('hdd-pi-1/library');
      await outputOf(lab.node.box.run('sh', ['-c', 'mkdir "$0" && echo lake > "$0/a"', library]));
      define('photos', [`${library}:/photos`]);
      await lab.cluster.until('the agent uses the disk', () =>
        expectRefusal(
          'photos',
          /copied from the disk at \S+hdd-pi-1 .* on the agent's disk[^]*To keep .*disk: hdd/,
          '--move',
        ).then(() => true),
      );
      define(
        'photos',
        [`${library}:/photos`],
        {},
        { 'x-orion': { volumes: { [library]: { disk: 'hdd' } } } },
      );
      expect(await start('photos')).toMatch(/copied into the volume \S+ on the disk hdd/);
      expect(await outputOf(onNode('hdd-pi-1', 'sh', '-c', 'cat orion-volumes/photos-*/data/a'))).toBe(
        'lake\n',
      );
      await outputOf(lab.orion('delete', 'app', 'photos', '--yes'));
    });

    test('a converted path shows its volume, also in a running container, and a move loses no write', async () => {
      const host = (script: string): Promise<Outcome> => onNode('inbox', 'sh', '-c', script);
      const inBackup = (script: string): Promise<string> =>
        outputOf(
          onNode(
            'watcher',
            join(programs, 'compose/bin/docker-compose'),
            'exec',
            '-T',
            'web',
            'sh',
            '-c',
            script,
          ),
        );
      const expectShown = (text: string): Promise<unknown> =>
        lab.cluster.until(`the path shows ${text}`, async () => {
          const seen = [await outputOf(host('cat data/rows')), await inBackup('cat /source/inbox/data/rows')];
          return seen.every((one) => one === `${text}\n`);
        });
      define('inbox', ['./data:/data', './conf:/conf']);
      define('watcher', [`${lab.directory}:/source:ro`], { network_mode: 'none' });
      put('inbox/data/rows', 'january\n');
      put('inbox/conf', 'light\n');
      await compose('watcher', 'up', '-d');
      const startWriter = (): Promise<string> =>
        outputOf(host('sleep 9999 >> data/log 2> /dev/null & echo $!'));
      const early = await startWriter();
      await expectRefusal('inbox', /sleep .* open for writing/).finally(() => process.kill(Number(early)));
      await start('inbox');
      await inApp('inbox', 'echo june > /data/rows');
      await expectShown('june');
      await expect(inBackup('echo > /source/inbox/data/rows')).rejects.toThrow('Read-only');
      await outputOf(host('echo scan > data/scan; echo dark > conf'));
      expect(await inApp('inbox', 'cat /data/scan /conf')).toBe('scan\ndark\n');

      const volume = present(
        /inbox-data-\w+/.exec(await outputOf(lab.orion('get', 'volumes', '-o', 'name'))),
        'it has a volume',
      )[0];
      const move = (node: string): Promise<Outcome> => lab.orion('volume', 'move', volume, node);
      const writer = await startWriter();
      expect((await move('pi-2').finally(() => process.kill(Number(writer)))).stderr).toMatch(
        /sleep .* open for writing/,
      );
      await expectShown('june');
      const writing = host(
        'cd data; n=0; while echo $((n + 1)) >> count; do n=$((n + 1)); sleep 0.05; done; echo $n',
      );
      await outputOf(move('pi-2'));
      await lab.replicaOf('inbox-web');
      expect(await inApp('inbox', 'echo july > /data/rows; tail -1 /data/count')).toBe(
        (await writing).stdout,
      );
      expect(await inBackup('ls /source/inbox/data')).toBe('ORION-README.txt\n');
      expect((await host('ls data; touch data/lost')).stdout).toBe('ORION-README.txt\n');
      const listed = (kind: string, ...more: readonly string[]): string =>
        lab.node.engine.cli(kind, 'ls', '-q', '--filter=label=orion.app=inbox', ...more);
      await lab.cluster.until('its container has left', () => listed('container', '--all') === '');
      expect(listed('network')).not.toBe('');
      await lab.cluster.until('a placeholder has its name', () =>
        lab.node.engine.cli('container', 'inspect', 'inbox-web-1').includes('orion.placeholder'),
      );
      await outputOf(move('pi-1'));
      await expectShown('july');

      put('imported/rows', 'august\n');
      await outputOf(lab.orion('volume', 'import', volume, '--from', `pi-1:${at('imported')}`));
      await expectShown('august');

      await outputOf(lab.orion('delete', 'app', 'inbox', '--yes'));
      expect(await outputOf(host('cat data/rows conf data.before-orion/rows conf.before-orion'))).toBe(
        'august\ndark\njanuary\nlight\n',
      );
      await lab.cluster.until('its network is gone', () => listed('network') === '');
      await start('inbox');
      await lab.cluster.until('the path shows the volume again', () => outputOf(host('mountpoint data')));
      const [original = ''] =
        /original-\w+/.exec(await outputOf(lab.orion('volume', 'history', volume))) ?? [];
      await outputOf(lab.orion('volume', 'forget', volume, original, '--yes'));
      await outputOf(lab.orion('delete', 'app', 'inbox', '--yes'));
      await outputOf(lab.orion('delete', 'volume', volume, '--yes'));
      expect(await outputOf(host('echo new > data/new; ls -d data*; cat data/rows'))).toBe(
        'data\ndata.before-orion\naugust\n',
      );
      await compose('watcher', 'down');
    });

    test('a read-only path is mounted as it is, an undo gets the earlier files, and another node the latest', async () => {
      const expectKey = (text: string): Promise<unknown> =>
        lab.cluster.until(`the app has ${text}`, async () => (await inApp('tls', 'cat /certs/key')) === text);
      define('tls', ['./certs:/certs:ro']);
      put('tls/certs/key', 'january');
      await start('tls');
      put('tls/certs/key', 'april');
      expect(await inApp('tls', 'cat /certs/key')).toBe('april');
      await start('tls');
      put('tls/certs/key', 'july');
      await expectKey('july');
      await outputOf(lab.orion('rollout', 'undo', 'tls-web'));
      await expectKey('january');
      await start('tls');
      put('tls/certs/key', 'october');
      await expectKey('october');
      await lab.cluster.until('the cluster has a copy', async () =>
        (await outputOf(lab.orion('get', 'service', 'tls-web', '-o', 'json'))).includes('"current"'),
      );
      renameSync(at('tls/certs'), at('tls/private'));
      symlinkSync('private', at('tls/certs'));
      await outputOf(lab.orion('restart', 'tls-web'));
      put('tls/private/key', 'november');
      await expectKey('october');
      await start('tls');
      put('tls/private/key', 'december');
      await expectKey('december');
      expect(await outputOf(lab.orion('export', 'tls-web'))).not.toContain('origin');
      await new OrionClient({ peers: [(await lab.cluster.leader()).api] }).move('tls-web', 0, 'pi-2');
      await expectKey('december');
      put('tls/private/key', 'february');
      await expectKey('february');
      await outputOf(lab.orion('delete', 'app', 'tls', '--yes'));
    });

    test('the path of a renamed project follows it, and no other app starts on it', async () => {
      define('notes', ['./data:/data']);
      put('notes/data/rows', 'january\n');
      await start('notes');
      await inApp('notes', 'echo june > /data/rows');
      await outputOf(lab.orion('delete', 'app', 'notes', '--yes'));
      renameSync(at('notes'), at('journal'));
      await expectRefusal('journal', /the volume notes-data-.* `orion start compose.yaml --name notes`/);
      await start('journal', '--name', 'notes');
      expect(await inApp('notes', 'cat /data/rows; echo july > /data/rows')).toBe('june\n');
      await lab.cluster.until(
        'the new path shows the volume',
        async () => (await outputOf(onNode('journal', 'cat', 'data/rows'))) === 'july\n',
      );
    });

    test('splits nothing that apps share, whichever starts first', async () => {
      for (const path of ['media/tv/1', 'media/downloads/1']) put(path, path);
      mkdirSync(at('media/films'));
      linkSync(at('media/downloads/1'), at('media/films/1'));
      symlinkSync('media', at('link'));
      define(
        'fetcher',
        ['tv', 'downloads', 'films'].map((one) => `${at(`media/${one}`)}:/${one}`),
      );
      define('viewer', [`${at('link')}:/media:ro`], { network_mode: 'none' });
      await compose('viewer', 'up', '-d');
      await expectRefusal('fetcher', /media\/tv .* stays .* the container viewer-web-1 uses it/, '--move');
      await compose('viewer', 'down');
      const plan = await start('fetcher');
      expect(plan).toMatch(/tv .* copied[^]*downloads .* stays .* hard links in \S+films[^]*films .* stays/);

      await expectRefusal('viewer', new RegExp(`the volume fetcher-.* mount ${at('media')} in place of`));
      define('viewer', [`${at('media')}:/media:ro`]);
      await start('viewer');
      await inApp('fetcher', 'echo new > /tv/2');
      expect(await inApp('viewer', 'cat /media/tv/2')).toBe('new\n');
      expect(await start('viewer')).not.toMatch(/ (created|updated)$/m);
    });
  });
});
