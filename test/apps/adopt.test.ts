// `orion adopt` converts what a real engine runs, on the first of two nodes of a secure cluster.

import fc from 'fast-check';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import { lineOf } from '../../src/importing/command-line.ts';
import type { Inspected } from '../../src/importing/containers/inspected.ts';
import { assert, present } from '../../src/lib/assert.ts';
import type { Service } from '../../src/model/objects.ts';
import type { Outcome } from '../cli/terminal.ts';
import { mainFile } from '../e2e/program.ts';
import { unnamedDifferences } from './adopted-differences.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { TestDocker } from './docker.ts';
import { isDocker } from './engine-name.ts';
import { packBusybox } from './engines.ts';
import { RealRegistry } from './real-registry.ts';
import * as random from './run-options.ts';

const composeProgram = process.env['ORION_TEST_COMPOSE'];
const seed = Number(process.env['ORION_TEST_SEED'] ?? Date.now() % 2 ** 31);
const randomContainers = Number(process.env['ORION_TEST_CONTAINERS'] ?? 8);

const web = { image, restart: 'always', stop_grace_period: '1s', command: 'httpd -f -h /data' };
const side = { ...web, command: 'sleep 1000', network_mode: 'service:web' };
/** Passes only outside orion. */
const healthcheck = { test: 'test -z "$$ORION_MANAGED"', interval: '1s' };

/** The file needs several secrets. */
const editsOfLayer =
  'mkdir -m 750 /own; cd /own; head -c 100000 /dev/urandom > key; md5sum key > sum; chmod 500 key; ln -s /own/key link; touch other; chown 7:8 other';
const readsOfLayer =
  'cd /own; md5sum -c sum; stat -c "%a %F" . key link; stat -c %u:%g key other; echo changed > sum';
const layerText = 'key: OK\n750 directory\n500 regular file\n777 symbolic link\n0:0\n7:8';

describe.skipIf(!canRunApps)('orion adopt', () => {
  let lab: AppLab;
  let files: string;

  const cli = (...args: readonly string[]): string => lab.node.engine.cli(...args).trim();
  const inspect = (name: string): Inspected => (JSON.parse(cli('inspect', name)) as [Inspected])[0];
  const stateOf = (name: string): string => {
    const { State, HostConfig } = inspect(name);
    return `${State.Status} ${HostConfig.RestartPolicy.Name || 'no'}`;
  };

  /** The arguments of `env` for a command on the first node. */
  const wordsOf = (...args: readonly string[]): readonly string[] => [
    ...['DOCKER_HOST', 'CONTAINER_HOST'].map((name) => `${name}=unix://${lab.node.engine.socket}`),
    ...args,
  ];
  const orionWords = (...args: readonly string[]): readonly string[] =>
    wordsOf(process.execPath, mainFile, ...args);
  const attempt = (...args: readonly string[]): Promise<Outcome> =>
    lab.node.box.run('env', orionWords(...args));

  async function orion(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await attempt(...args);
    if (exitCode !== 0) throw new Error(`orion ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Starts a project whose ./data/rows has its name. Returns its directory. */
  async function up(name: string, services: object, top: object = {}): Promise<string> {
    const directory = join(lab.directory, name);
    fs.mkdirSync(join(directory, 'data'), { recursive: true });
    fs.writeFileSync(join(directory, 'data/rows'), name);
    fs.writeFileSync(join(directory, 'Dockerfile'), 'FROM scratch\n');
    fs.writeFileSync(join(directory, 'compose.yaml'), JSON.stringify({ services, ...top }));
    const words = wordsOf(composeProgram ?? '', 'up', '--wait', '--no-build');
    expect(await lab.node.box.run('env', ['-C', directory, ...words])).toMatchObject({ exitCode: 0 });
    return directory;
  }

  const serving = (port: number): object => ({ ...web, ports: [`${port}:80`], volumes: ['./data:/data'] });

  const rowsAt = (port: number, node = lab.node): Promise<string> =>
    lab.cluster.until(`port ${port} responds`, () =>
      lab.fetch(lab.stranger, `http://${node.box.address}:${port}/rows`),
    );

  /** Sends `signal` to an adoption once it has printed `line`, and waits for its end. */
  async function interrupt(directory: string, line: RegExp, signal: NodeJS.Signals): Promise<void> {
    const [program = '', ...args] = [
      ...lab.node.box.prefix,
      'env',
      ...orionWords('adopt', '--yes', '--verbose', directory),
    ];
    const child = spawn(program, args, { detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
    const closed = once(child, 'exit');
    let output = '';
    for await (const chunk of child.stderr) if (line.test((output += String(chunk)))) break;
    expect(output).toMatch(line);
    process.kill(-present(child.pid, 'it has started'), signal);
    await closed;
  }

  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2, hasNames: isDocker });
    files = packBusybox(lab.directory);
    await orion('cluster', 'lock', '--peers', `http://${lab.stranger.address}:6060`);
    await lab.cluster.until('the cluster is secure', () =>
      orion('cluster', 'lock', '--finish', '--yes').then(() => true),
    );
  });
  afterAll(() => lab.close());

  describe.skipIf(!isDocker || composeProgram === undefined)('of Compose projects on Docker', () => {
    test('it continues after kills, and its containers replace the originals', async () => {
      const db = { ...web, stop_grace_period: '3s', volumes: ['rows:/data'], environment: { PASSWORD: 'p' } };
      const directory = await up('shop', { web: serving(8101), db, side }, { volumes: { rows: {} } });
      cli('exec', 'shop-db-1', 'sh', '-c', 'echo 1 > /data/rows; echo 2 > /data/late; echo 4 > /note');

      // A start in between, as after a crash, is harmless until the data is copied.
      await interrupt(directory, /stopping it/, 'SIGKILL');
      cli('restart', '-t0', 'shop-db-1');
      cli('exec', 'shop-db-1', 'sh', '-c', 'echo 3 > /data/late');
      await interrupt(directory, /volume\/shop/, 'SIGKILL');
      expect((await attempt('status')).stdout).toContain('The adoption of shop has not finished');
      await interrupt(directory, /service\/shop/, 'SIGKILL');
      await orion('adopt', '--yes', directory);
      expect((await attempt('status')).stdout).not.toContain('adoption');
      expect(await rowsAt(8101)).toBe('shop');
      expect(await orion('exec', 'shop-db', '--', 'cat', '/data/rows', '/data/late', '/note')).toBe(
        '1\n3\n4\n',
      );
      expect((await attempt('adopt', '--yes', directory)).stdout).toMatch(
        /shop +leave .*orion has it already/,
      );
      // The user's own file still gives the app as it is.
      expect(await orion('start', join(directory, 'compose.yaml'))).toMatch(
        /^(?=[^]*shop-web unchanged)(?=[^]*shop-db unchanged)/,
      );

      const { engine } = lab.node;
      assert(engine instanceof TestDocker, 'the engine is Docker');
      const ids = (): readonly string[] => ['web', 'db', 'side'].map((one) => inspect(`shop-${one}-1`).Id);
      const before = ids();
      expect(cli('ps', '-aq', '--filter=label=com.docker.compose.project=shop')).toBe('');
      expect(cli('volume', 'ls', '-q')).toContain('shop_rows');
      cli('exec', 'shop-db-1', 'sh', '-c', 'echo 5 > /note');
      await engine.restart();
      expect(await rowsAt(8101)).toBe('shop');
      await lab.cluster.until('all run again', () => cli('exec', 'shop-side-1', 'true') === '');
      const note = await lab.cluster.until('it has its file', () => cli('exec', 'shop-db-1', 'cat', '/note'));
      expect([note, ids()]).toEqual(['5', before]);

      await orion('stop', 'app/shop');
      await lab.cluster.until(
        'it has stopped',
        () => cli('ps', '-q', '--filter=label=orion.app=shop') === '',
      );
      const again = await lab.node.box.run('env', [
        '-C',
        directory,
        ...wordsOf(composeProgram ?? '', 'up', '-d'),
      ]);
      expect(again.stderr).toContain('is already in use');
    });

    test('six projects are adopted in a few lines, and one is ejected', async () => {
      await up('six/blog', { web: serving(8151) });
      await up('six/cache', { web: { ...web, volumes: ['./data:/data'], ports: ['8152:6379'] } });
      await up('six/notes', { web: { ...serving(8153), environment: { DB_PASSWORD: 'p' } }, side });
      await up(
        'six/photos',
        { web: { ...serving(8154), volumes: ['files:/data'] } },
        { volumes: { files: {} } },
      );
      await up('six/radio', { web: { ...serving(8155), ports: ['127.0.0.1:8155:80'] } });
      await up('six/wiki', { web: serving(8156) });
      const transcript = async (...args: readonly string[]): Promise<string> => {
        const line = ['-C', lab.directory, 'sh', '-c', 'env "$@" 2>&1', 'sh', ...orionWords(...args)];
        const { stdout } = await lab.node.box.run('env', line);
        const output = stdout
          .replace(/^note: this machine no longer has .*\n/m, '') // Other tests remove projects.
          .replaceAll(/\b[\d.]+(?:B|Ki) +/g, 'SIZE ')
          .replaceAll(lab.node.box.address, 'HOST');
        return `$ orion ${args.join(' ')}\n${output}`;
      };
      expect(await transcript('adopt', '--yes', 'six')).toMatchInlineSnapshot(`
        "$ orion adopt --yes six
        PROJECT  ACTION  SURVIVES  SPACE  DOWNTIME  REASON
        blog     adopt   yes       SIZE ~15s      -
        cache    adopt   yes       SIZE ~15s      -
        notes    adopt   yes       SIZE ~15s      -
        photos   adopt   yes       SIZE ~15s      -
        radio    adopt   no        SIZE ~15s      its port 8155 is only on loopback, so its clients come through a program of this machine
        wiki     adopt   yes       SIZE ~15s      -

        Adopts 6 of 6, and needs SIZE here and as much on other machines.
        5 of 6 would survive the loss of this machine.
        Your own backup tools will miss apps that move away, and any named volumes.
        adopted: blog    http://HOST:8151
        adopted: cache   tcp://HOST:8152
        adopted: notes   http://HOST:8153
        adopted: photos  http://HOST:8154
        adopted: radio   http://127.0.0.1:8155
        adopted: wiki    http://HOST:8156
        5 of 6 would survive the loss of this machine.
        blog has no backup: \`orion target add NAME REPOSITORY\` backs up all apps.
        "
      `);
      expect(await transcript('eject', 'app/notes', 'ejected-notes')).toMatchInlineSnapshot(`
        "$ orion eject app/notes ejected-notes
        app/notes is stopped, and its volumes stay. Continue it: docker compose --project-directory ejected-notes up -d
        "
      `);
    });

    test('the plan has what only the start or the cluster would refuse', async () => {
      const linked = await up('linked', {
        web: { ...serving(8120), volumes: ['./data:/data', './data/inner:/inner'] },
      });
      fs.renameSync(join(linked, 'data/inner'), join(linked, 'inner'));
      fs.symlinkSync('../inner', join(linked, 'data/inner'));
      const taken = await up('taken', { web: serving(8121) });
      await lab.node.box.run('env', orionWords('start', image, '--name', 'taken-web', '--no-wait'));
      const cordoned = await up('cordoned', { web: serving(8122) });
      const starts = (): readonly string[] =>
        ['linked', 'taken', 'cordoned'].map((one) => inspect(`${one}-web-1`).State.StartedAt);
      const before = starts();
      expect(await orion('adopt', '--yes', linked)).toMatch(/linked +leave .*is a link to/);
      expect(await orion('adopt', '--dry-run', taken)).toMatch(/taken +leave .*taken-web exists/);
      await orion('node', 'cordon', 'pi-1');
      onTestFinished(async () => void (await orion('node', 'uncordon', 'pi-1')));
      expect(await orion('adopt', '--yes', cordoned)).toMatch(/cordoned +leave .*cordoned/);
      expect(starts()).toEqual(before);
    });

    test('a project that no client has reached returns to Compose', async () => {
      const directory = await up('never', { web: { ...serving(8102), healthcheck }, a: side });
      const { exitCode, stderr } = await attempt('adopt', '--yes', '--timeout=10s', directory);
      expect([exitCode, stderr]).toEqual([1, expect.stringContaining('not adopted, and as before: never')]);
      expect(['never-web-1', 'never-a-1'].map(stateOf)).toEqual(['running always', 'running always']);
      expect(await rowsAt(8102)).toBe('never');
      expect(await orion('get', 'volumes')).toContain('never-data');

      // The next try copies what Compose has written since, and keeps the first copy.
      await up('never', { web: serving(8102), a: side });
      cli('exec', 'never-web-1', 'sh', '-c', 'echo -n later > /data/rows');
      await orion('adopt', '--yes', directory);
      expect(await rowsAt(8102)).toBe('later');
      expect(await orion('volume', 'history', 'app/never')).toContain('superseded');
    });

    test('Watchtower runs on for a project that returns, and is removed once none needs it', async () => {
      cli('tag', image, 'localhost/watchtower:1');
      const tool = {
        image: 'localhost/watchtower:1',
        restart: 'always',
        stop_grace_period: '1s',
        entrypoint: ['httpd', '-f'],
        environment: { WATCHTOWER_SCOPE: 'tended', WATCHTOWER_SCHEDULE: '0 0 4 * * *' },
        volumes: [`${lab.node.engine.socket}:/var/run/docker.sock`],
      };
      const labels = { 'com.centurylinklabs.watchtower.scope': 'tended' };
      const directories = [
        await up('tended', { web: { ...serving(8140), labels } }),
        await up('failing', { web: { ...serving(8141), labels, healthcheck } }),
        await up('updates', { tool }),
      ];
      const { stderr } = await attempt('adopt', '--yes', '--timeout=20s', ...directories);
      expect(stderr).toMatch(/Watchtower is removed: orion updates [^]*updates-tool-1 runs again/);
      expect(stateOf('updates-tool-1')).toBe('running always');
      cli('rm', '--force', 'failing-web-1');
      const { items } = JSON.parse(
        await orion('adopt', '--yes', '-o', 'json', join(lab.directory, 'updates')),
      );
      expect(items).toMatchObject([
        { project: 'updates', action: 'adopt', isReplaced: true, result: 'adopted' },
      ]);
      expect(cli('ps', '--all', '--quiet', '--filter=name=updates-tool')).toBe('');
      await orion('start', join(lab.directory, 'tended/compose.yaml'));
      expect(JSON.parse(await orion('get', 'service', 'tended-web', '-o', 'json'))).toMatchObject({
        spec: { update: { mode: 'auto', schedule: 'CRON_TZ=UTC 0 4 * * *' } },
      });
    });

    test('one that a client can have reached returns only if the user agrees', async () => {
      const directory = await up('half', {
        web: serving(8103),
        worker: { ...web, command: 'sleep 1000', healthcheck },
      });
      const first = attempt('adopt', '--yes', '--timeout=20s', directory);
      await lab.cluster.until('the original has stopped', () => stateOf('half-web-1') === 'exited no');
      expect((await attempt('adopt', '--yes')).stderr).toContain('another orion adopt runs');
      expect(await rowsAt(8103)).toBe('half');
      const { exitCode, stderr } = await first;
      expect([exitCode, stderr]).toEqual([1, expect.stringContaining('MAY NOT BE RUNNING: half')]);
      expect(stateOf('half-web-1')).toBe('exited no');

      const line = lineOf({
        kind: 'words',
        words: ['env', ...orionWords('adopt', '--yes', '--timeout=2s', directory)],
      });
      const { stdout } = await lab.node.box.run('sh', ['-c', 'echo y | script -qec "$0" /dev/null', line]);
      expect(stdout).toMatch(/Clients may have written to half[^]*as before: half/);
      expect([stateOf('half-web-1'), await rowsAt(8103)]).toEqual(['running always', 'half']);
    });

    test('projects that share a directory, a volume and a network move together, also after kills', async () => {
      const [media, state] = [join(lab.directory, 'media'), { volumes: { state: { name: 'state' } } }];
      fs.mkdirSync(join(media, 'loads'), { recursive: true });
      fs.symlinkSync('media', join(lab.directory, 'library'));
      await up('house/tunnel', {
        web: { ...side, network_mode: undefined, container_name: 'tunnel', ports: ['8130:80'] },
      });
      const volumes = [`${media}/loads:/data`, 'state:/state'];
      await up('house/loader', { web: { ...web, network_mode: 'container:tunnel', volumes } }, state);
      await up('house/sorter', { web: { ...web, volumes: [`${media}:/data`, 'state:/state'] } }, state);
      await up('house/player', { web: { ...serving(8131), volumes: [`${lab.directory}/library:/data:ro`] } });
      cli(
        'exec',
        'sorter-web-1',
        'sh',
        '-c',
        'echo 1 > /data/loads/rows; ln /data/loads/rows /data; echo 2 > /state/n',
      );

      const house = join(lab.directory, 'house');
      await interrupt(house, /service\/tunnel/, 'SIGKILL');
      expect(stateOf('loader-web-1')).toBe('exited no');
      await interrupt(house, /volume\/\w+-media/, 'SIGKILL');
      await orion('adopt', '--yes', house);
      await orion('volume', 'move', 'state', 'pi-2');
      await lab.cluster.until('the sorter runs', () => orion('exec', 'sorter-web', '--', 'cat', '/state/n'));
      await orion('exec', 'sorter-web', '--', 'sh', '-c', 'cat /state/n >> /data/loads/rows');
      expect([await rowsAt(8130), await rowsAt(8131)]).toEqual(['1\n2\n', '1\n2\n']);
      expect(cli('ps', '--format={{.Names}}')).not.toMatch(/tunnel|loader|sorter|player/);
    });

    test('bound projects return to Compose together', async () => {
      const state = { volumes: { state: { name: 'pair' } } };
      await up('pair/first', { web: { ...side, network_mode: undefined, container_name: 'first' } });
      await up('pair/second', { web: { ...web, healthcheck, volumes: ['state:/data'] } }, state);
      await up(
        'pair/third',
        { web: { ...side, network_mode: 'container:first', volumes: ['state:/data'] } },
        state,
      );
      const { exitCode, stderr } = await attempt(
        'adopt',
        '--yes',
        '--timeout=15s',
        join(lab.directory, 'pair'),
      );
      expect([exitCode, stderr]).toEqual([1, expect.stringContaining('as before: first, second, third')]);
      expect(['first', 'second-web-1', 'third-web-1'].map(stateOf)).toEqual(Array(3).fill('running always'));
      expect(await orion('get', 'apps')).not.toMatch(/first|second|third/);
    });

    test('a conversion that cannot continue is undone', async () => {
      const directory = await up('lost', { web: { ...serving(8104), stop_grace_period: '3s' } });
      await interrupt(directory, /stopping it/, 'SIGKILL');
      cli('stop', '-t0', 'lost-web-1');
      fs.writeFileSync(join(directory, 'compose.yaml'), 'services: [');
      expect((await attempt('adopt', '--yes', directory)).stderr).toContain('as before: lost');
      expect([stateOf('lost-web-1'), await rowsAt(8104)]).toEqual(['running always', 'lost']);
    });

    test('a project whose directory was moved under it keeps running', async () => {
      const directory = await up('moved', { web: serving(8105) });
      const { StartedAt } = inspect('moved-web-1').State;
      fs.renameSync(join(directory, 'data'), join(directory, 'elsewhere'));
      expect(await orion('adopt', '--yes', directory)).toContain(`does not find ${directory}/data`);
      fs.renameSync(directory, join(fs.mkdtempSync(`${directory}-`), 'moved'));
      expect(await orion('adopt', '--dry-run', lab.directory)).toMatch(
        /moved +leave .*from another directory/,
      );
      expect(inspect('moved-web-1').State).toMatchObject({ Status: 'running', StartedAt });
    });

    test('a developer stops nothing', async () => {
      const directory = await up('guarded', { web: serving(8107) });
      const token = `ORION_TOKEN=${(await orion('token', 'create', '--role', 'developer')).trim()}`;
      const { stderr } = await lab.node.box.run('env', [token, ...orionWords('adopt', '--yes', directory)]);
      expect([stderr, stateOf('guarded-web-1')]).toEqual([
        expect.stringContaining('role admin'),
        'running always',
      ]);
    });

    test('a built image reaches the other node, even if the terminal is lost', async () => {
      cli(
        'import',
        '-c',
        'ENV PATH=/bin',
        '-c',
        'LABEL com.docker.compose.project=built',
        files,
        'built-web',
      );
      const directory = await up('built', { web: { ...serving(8106), image: undefined, build: '.' }, side });
      await interrupt(directory, /stopping it/, 'SIGHUP');
      expect(await rowsAt(8106)).toBe('built');
      await orion('volume', 'move', 'app/built', 'pi-2');
      const other = present(lab.nodes[1], 'there are two nodes');
      expect(await rowsAt(8106, other)).toBe('built');
      expect(other.engine.cli('ps', '--format={{.Names}}')).toContain('built');
    });

    test('an image that its registry lacks is stored, and is whole when it is ejected', async () => {
      const registry = await RealRegistry.start(join(lab.directory, 'registry'), {
        prefix: lab.node.box.prefix,
      });
      onTestFinished(registry.close);
      const name = `${registry.address}/own:1`;
      cli('import', '-c', 'ENV PATH=/bin', files, name);
      const directory = await up('own', { web: { ...serving(8119), image: name } });
      const { stderr } = await attempt('adopt', '--yes', '--verbose', directory);
      expect(stderr).toContain(`storing the image ${name}`);
      const ejected = join(lab.directory, 'own-ejected');
      await orion('eject', 'app/own', ejected);
      const archive = join(ejected, 'images/own-web.tar');
      const [{ Layers }] = JSON.parse(execFileSync('tar', ['-xOf', archive, 'manifest.json']).toString());
      expect(execFileSync('tar', ['-tf', archive, ...Layers]).toString()).not.toBe('');
      const words = wordsOf(composeProgram ?? '', 'up', '--wait');
      expect(await lab.node.box.run('env', ['-C', ejected, ...words])).toMatchObject({ exitCode: 0 });
      expect(await rowsAt(8119)).toBe('own');
    });
  });

  test(`containers with random options stay the same, or the plan names the difference (ORION_TEST_SEED=${seed})`, async () => {
    const others = cli('ps', '-aq', '--filter=label=com.docker.compose.project').match(/\w+/g);
    if (others !== null) cli('rm', '--force', ...others);
    cli('import', ...random.defaults.flatMap((line) => ['-c', line]), files, random.image);
    if (isDocker) for (const network of random.networks) cli('network', 'create', ...network);
    const originals = Array.from({ length: isDocker ? randomContainers : 2 }, (_, slot) => {
      const [name, directory] = [`random${slot}`, join(lab.directory, `bound${slot}`)];
      fs.mkdirSync(directory);
      const [args = []] = isDocker
        ? fc.sample(random.argumentsIn(directory, slot), { seed: seed + slot, numRuns: 1 })
        : [
            [
              ...(slot === 0 ? ['--restart=always'] : []),
              '-v',
              `${directory}:/bound`,
              '-p',
              `810${slot}:80`,
              random.image,
            ],
          ];
      cli('run', '-d', '--stop-timeout=1', `--name=${name}`, ...args);
      const before = inspect(name);
      if (before.HostConfig['ReadonlyRootfs'] !== true) cli('exec', '-u0', name, 'sh', '-ec', editsOfLayer);
      const kept = (before.Mounts ?? []).filter(({ Type }) => Type !== 'tmpfs');
      for (const { Source, Destination } of kept) fs.writeFileSync(join(Source, 'mark'), Destination);
      return { name, args, before, paths: kept.map(({ Destination }) => Destination) };
    });
    const planOf = async (...args: readonly string[]): Promise<readonly (Item & { result?: string })[]> =>
      (JSON.parse(await orion('adopt', ...args, '-o', 'json')) as { items: Item[] }).items;
    const planned = await planOf('--dry-run');
    const { stderr } = await attempt('adopt', '--dry-run', '--verbose');
    const notes = /^note: each container .*/m.exec(stderr)?.[0] ?? '';
    expect(await planOf('--yes', '--timeout=60s')).toMatchObject(planned);
    const services = (JSON.parse(await orion('get', 'services', '-o', 'json')) as { items: Service[] }).items;
    for (const { name, args, before, paths } of originals) {
      const { action, reasons } = present(
        planned.find(({ project }) => project === name),
        'the plan has it',
      );
      const about = `${JSON.stringify(args)}: ${reasons.join('; ')}`;
      if (action === 'leave') {
        expect.soft(reasons.join(), about).toMatch(/working directory \/|since version 5\.1/);
        expect
          .soft(inspect(name).State)
          .toMatchObject({ Status: 'running', StartedAt: before.State.StartedAt });
        continue;
      }
      const id = cli('ps', '-q', `--filter=label=orion.service=${name}`);
      const { spec } = present(
        services.find(({ metadata }) => metadata.name === name),
        'it is a service',
      );
      expect
        .soft(unnamedDifferences({ before, after: inspect(id), spec, reasons: [...reasons, notes] }), about)
        .toEqual([]);
      expect
        .soft(
          paths.map((path) => cli('exec', id, 'cat', `${path}/mark`)),
          about,
        )
        .toEqual(paths);
      if (before.HostConfig['ReadonlyRootfs'] !== true)
        expect.soft(cli('exec', '-u0', id, 'sh', '-ec', readsOfLayer), about).toBe(layerText);
      expect.soft(inspect(name).Id.slice(0, id.length)).toBe(id);
    }
  }, 900_000);
});
