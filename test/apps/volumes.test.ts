// Volumes of containers, from the manifest to the engine.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { keptIn } from '../../agent/volumes/layout.ts';
import type { Assignment, Event, Volume } from '../../src/model/objects.ts';
import { imageVolumeNameOf } from '../../src/model/services/image-volumes.ts';
import { Registry } from '../agent/containers/registry.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { packBusybox } from './engines.ts';
import { forwardPort } from './forward-port.ts';
import { loadImage, redisImage } from './images.ts';

/** Declares /state as a VOLUME, with files of many kinds. /link leads there. */
const richImage = 'localhost/rich:1';
/** The same files, with /state/private as its VOLUME. */
const innerImage = 'localhost/inner:1';

describe.skipIf(!canRunApps)('volumes of containers', () => {
  let lab: AppLab;

  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
    await lab.orion('node', 'cordon', 'pi-2');
    const root = join(lab.directory, 'rich');
    const script = `mkdir -p bin state/private && cp "$(command -v busybox)" bin/ && ln -s busybox bin/sh
      echo seed > state/private/file && ln -s /etc state/out && ln -s state link && mknod -m 666 state/null c 1 3
      chown -hR 999:998 state && chmod 750 state && chmod 700 state/private && chmod 640 state/private/file
      tar -cf ../rich.tar .`;
    fs.mkdirSync(root);
    execFileSync('sh', ['-ec', script], { cwd: root });
    for (const [name, path] of [
      [richImage, '/state'],
      [innerImage, '/state/private'],
    ] as const)
      lab.node.engine.cli('import', '-c', `VOLUME ${path}`, '-c', 'ENV PATH=/bin', `${root}.tar`, name);
  });
  afterAll(() => lab?.close());

  const idle = { command: ['busybox', 'sleep', '3600'], stop: { graceSeconds: 0 } };
  const dataOf = (volume: string): string => join(lab.node.agent.dataDir, 'volumes', volume, 'data');
  const listing = (volume: string): string[] =>
    execFileSync('find', ['.', '-printf', '%p %y %U:%G %m\n'], { cwd: dataOf(volume), encoding: 'utf8' })
      .trim()
      .split('\n')
      .toSorted();

  async function deploy(name: string, service: object): Promise<void> {
    await lab.apply(name, { services: [{ name, image, ...idle, ...service }] });
    await lab.cluster.untilRuns(name, 1);
  }

  const failureOf = (service: string): Promise<Assignment['status']> =>
    lab.cluster.until(
      `${service} fails`,
      async () =>
        (await lab.cluster.list<Assignment>('assignments')).find(
          ({ spec, status }) => spec.service === service && status.state === 'failed',
        )?.status,
    );

  test("a new volume has the image's files, modes and owners but no devices, also at a VOLUME or a link", async () => {
    await deploy('rich', { image: richImage, mounts: [{ volume: 'direct', target: '/state' }] });
    await deploy('linked', { image: richImage, mounts: [{ volume: 'linked', target: '/link' }] });
    for (const volume of ['direct', 'linked']) {
      expect(listing(volume)).toEqual([
        '. d 999:998 750',
        './out l 999:998 777',
        './private d 999:998 700',
        './private/file f 999:998 640',
      ]);
    }
    expect((await lab.exec('rich', 'echo new > /state/file')).exitCode).toBe(0);
    expect(fs.readFileSync(join(dataOf('direct'), 'file'), 'utf8')).toBe('new\n');
    expect(fs.statSync(join(dataOf('direct'), '..')).mode & 0o777).toBe(0o700);
    const containers = lab.node.engine.cli('ps', '--all', '--quiet', `--filter=ancestor=${richImage}`);
    expect(containers.trim().split('\n')).toHaveLength(2);
  });

  test("where the image has nothing, the container's user owns the volume, and a later image fills it while it is empty", async () => {
    const first = {
      name: 'first',
      image,
      ...idle,
      container: { user: '7:8' },
      mounts: [{ volume: 'late', target: '/new' }],
    };
    await lab.apply('late', { services: [first] });
    await lab.cluster.untilRuns('first', 1);
    expect(listing('late')).toEqual(['. d 7:8 755']);
    const second = { name: 'second', image, ...idle, mounts: [{ volume: 'late', target: '/state' }] };
    await lab.apply('late', { services: [first, second] });
    await lab.cluster.untilRuns('second', 1);
    expect((await lab.exec('first', 'cat /new/first.txt; stat -c %u /new')).stdout).toBe('seed\n1000\n');
  });

  test('data outlives its service, is never seeded again, and goes only with `orion delete volume`', async () => {
    const mounts = [{ volume: 'notes', target: '/state' }];
    await deploy('notes', { mounts });
    await lab.exec('notes', 'mv /state/first.txt /state/mine');
    expect((await lab.orion('delete', 'volume', 'notes', '--yes')).stderr).toContain('mounted by notes');
    await lab.apply('notes', { services: [] });
    await deploy('notes', { mounts });
    expect((await lab.exec('notes', 'ls /state')).stdout).toBe('mine\n');
    const reader = {
      name: 'reader',
      image,
      command: ['cat', '/in/mine'],
      mounts: [
        { volume: 'notes', target: '/in', readOnly: true },
        { volume: 'out', target: '/out' },
      ],
    };
    await lab.apply('reader', { jobs: [reader] });
    expect((await lab.orion('run', 'reader', '--follow')).stdout).toContain('seed');
    await lab.apply('reader', { services: [] });
    const volume = JSON.parse((await lab.orion('get', 'volume', 'notes', '-o', 'json')).stdout) as Volume;
    expect(volume.status).toMatchObject({ phase: 'ready', node: 'pi-1' });

    await lab.orion('delete', 'service', 'notes');
    expect((await lab.orion('delete', 'volume', 'notes')).stderr).toContain('--yes');
    expect((await lab.orion('delete', 'volume', 'notes', '--yes')).exitCode).toBe(0);
    await deploy('notes', { mounts });
    expect((await lab.exec('notes', 'ls /state')).stdout).toBe('first.txt\n');
  });

  test('readOnly and subPath limit a mount, and a subPath does not follow a link out of its volume', async () => {
    const mounts = [
      { volume: 'parts', target: '/part', subPath: 'a/b' },
      { volume: 'parts', target: '/state', readOnly: true },
    ];
    await deploy('parts', { mounts });
    const { stdout, stderr } = await lab.exec(
      'parts',
      'echo x > /part/file; cat /state/a/b/file /state/first.txt; touch /state/no',
    );
    expect([stdout, stderr]).toEqual(['x\nseed\n', expect.stringContaining('Read-only')]);

    fs.symlinkSync(lab.directory, join(dataOf('parts'), 'out'));
    const leaving = (name: string, subPath: string): object => ({
      name,
      image,
      ...idle,
      mounts: [{ volume: 'parts', target: '/x', subPath }],
    });
    await lab.apply('parts', { services: [leaving('existing', 'out'), leaving('missing', 'out/new')] });
    for (const name of ['existing', 'missing'])
      expect((await failureOf(name)).message).toContain('symbolic link');
    expect(fs.existsSync(join(lab.directory, 'new'))).toBe(false);
    await lab.apply('parts', { services: [] });
    const { agentId } = JSON.parse(
      fs.readFileSync(join(lab.node.agent.dataDir, 'identity.json'), 'utf8'),
    ) as { agentId: string };
    const pins = join('/run/orion-mounts', agentId);
    await lab.cluster.until(
      'its pins are gone',
      async () => (await lab.node.box.run('rmdir', [pins])).exitCode === 0,
    );
  });

  test('`orion cp` reaches the volumes of a service that crashes or is stopped, and follows no link there', async () => {
    const mounts = [
      { volume: 'repaired', target: '/state' },
      { volume: 'repaired', target: '/app.conf', subPath: 'first.txt' },
    ];
    await deploy('repaired', { mounts: mounts.slice(0, 1) });
    const check = 'busybox grep -q fixed /app.conf && exec busybox sleep 3600';
    await lab.apply('repaired', {
      services: [{ name: 'repaired', image, ...idle, mounts, command: ['sh', '-c', check] }],
    });
    await failureOf('repaired');
    const data = dataOf('repaired');
    fs.chownSync(join(data, 'first.txt'), 999, 998);
    fs.writeFileSync(join(lab.directory, 'fixed.conf'), 'fixed');
    const cp = (from: string, to: string) => lab.orion('cp', from, to);
    await lab.cluster.until(
      'it waits for its next start',
      async () => (await failureOf('repaired')).restarts >= 3,
    );
    expect(await cp('fixed.conf', 'repaired:/app.conf')).toMatchObject({ exitCode: 0 });
    await lab.cluster.untilRuns('repaired', 1);
    expect(fs.statSync(join(data, 'first.txt'))).toMatchObject({ uid: 999, gid: 998 });

    expect(await lab.orion('stop', 'repaired', '--wait')).toMatchObject({ exitCode: 0 });
    expect(await cp('repaired:/state', 'copied')).toMatchObject({ exitCode: 0 });
    expect(fs.readFileSync(join(lab.directory, 'copied/first.txt'), 'utf8')).toBe('fixed');
    expect(await cp('copied', 'repaired:/state')).toMatchObject({ exitCode: 0 });
    expect(fs.readFileSync(join(data, 'copied/first.txt'), 'utf8')).toBe('fixed');
    fs.symlinkSync(lab.directory, join(data, 'out'));
    for (const [from, to] of [
      ['fixed.conf', 'repaired:/state/out/planted'],
      ['repaired:/state/out/fixed.conf', 'stolen'],
    ] as const)
      expect((await cp(from, to)).stderr).toContain('leads through a link');
    expect((await cp('repaired:/etc/passwd', '.')).stderr).toContain('only its volumes can be reached');
    expect((await lab.exec('repaired', 'true')).stderr).toContain('No replica of repaired runs');
    await lab.apply('repaired', { services: [] });
  });

  test('a volume of the engine is imported once no container writes to it, and keeps its owners', async () => {
    const { engine } = lab.node;
    const importing = (volume: string): ReturnType<AppLab['orion']> =>
      lab.orion('volume', 'import', 'moved', '--from', `pi-1:docker:${volume}`);
    const mount = ['--network', 'none', '--volume', 'shop_db:/state'];
    engine.cli('run', '--detach', '--name', 'compose', ...mount, richImage, 'busybox', 'sleep', '3600');
    engine.cli('exec', 'compose', 'sh', '-c', 'echo rows > /state/private/file');
    expect((await importing('db')).stderr).toContain('has no volume db');
    expect((await importing('shop_db')).stderr).toContain('container compose');
    engine.cli('rm', '--force', ...(isDocker ? [] : ['--time', '0']), 'compose');
    expect(await importing('shop_db')).toMatchObject({ exitCode: 0 });

    await deploy('moved', { mounts: [{ volume: 'moved', target: '/state' }] });
    expect((await lab.exec('moved', 'cat /state/private/file')).stdout).toBe('rows\n');
    expect(listing('moved')).toContain('./private/file f 999:998 640');
  });

  test('a holder fetches the image in advance, and runs it while the registry is down', async () => {
    const registry = await Registry.open(packBusybox(lab.directory));
    onTestFinished(() => registry.close());
    registry.asksForLogin = false;
    await Promise.all(lab.nodes.map(({ box }) => forwardPort(box, registry.address)));
    const pulled = `${registry.address}/public/tool`;
    await deploy('ahead', {
      image: `${pulled}:1`,
      env: { PATH: '/bin' },
      mounts: [{ volume: 'ahead', target: '/data' }],
    });
    await lab.orion('node', 'uncordon', 'pi-2');
    onTestFinished(async () => void (await lab.orion('node', 'cordon', 'pi-2')));
    await lab.cluster.until('pi-2 has the image', () =>
      lab.nodes[1]?.engine.cli('images', '-a', '--digests').includes(pulled),
    );
    registry.close();
    expect(await lab.orion('volume', 'move', 'ahead', 'pi-2')).toMatchObject({ exitCode: 0 });
    expect((await lab.replicaOf('ahead')).spec.node).toBe('pi-2');
  });

  test('a Compose app with a library on a named disk goes back to its data from before a rollout', async () => {
    const project = join(lab.directory, 'gallery');
    const run = async (...args: string[]): Promise<void> => {
      const { exitCode, stdout, stderr } = await lab.orionIn(project, ...args);
      if (exitCode !== 0) throw new Error(stdout + stderr);
    };
    const start = async (script: string): Promise<void> => {
      const gallery = {
        image,
        command: ['sh', '-ec', `${script}; touch /tmp/up; exec sleep 3600`],
        healthcheck: { test: ['CMD', 'test', '-e', '/tmp/up'], interval: '1s', retries: 100 },
        stop_grace_period: '0s',
        volumes: ['library:/library', 'db:/db'],
      };
      const compose = {
        services: { gallery },
        volumes: { library: {}, db: {} },
        'x-orion': { volumes: { library: { disk: 'hdd' } } },
      };
      fs.writeFileSync(join(project, 'compose.yaml'), JSON.stringify(compose));
      await run('start', 'compose.yaml');
    };
    const service = 'gallery';
    const sums = async (): Promise<string> => {
      await lab.replicaOf(service);
      return (await lab.exec(service, 'md5sum /db/* /library/*/*')).stdout;
    };
    const diskOf = (node: string): string => join(lab.directory, `hdd-${node}`);
    fs.mkdirSync(project);
    for (const node of ['pi-1', 'pi-2']) {
      fs.mkdirSync(diskOf(node));
      await run('node', 'disk', 'add', node, 'hdd', diskOf(node));
    }
    await start('true');
    await run('node', 'uncordon', 'pi-2');
    onTestFinished(() => run('node', 'cordon', 'pi-2'));
    await lab.exec(
      service,
      'mkdir /library/old; for n in $(seq 20); do head -c 4194304 /dev/urandom > /library/old/$n; done',
    );
    const library = await lab.cluster.until('the library has a copy', async () =>
      (await lab.cluster.list<Volume>('volumes')).find(
        ({ status }) => status.disk === 'hdd' && status.copies?.[0] !== undefined,
      ),
    );
    await lab.exec(service, 'echo rows > /db/rows');
    const before = await sums();
    expect(before.trim().split('\n')).toHaveLength(21);

    const migration = 'echo migrated > /db/rows; cd /library; mv old new; rm new/1; echo x 1<> new/2';
    await start(migration);
    expect(await sums()).toContain('/library/new/2');
    await run('volume', 'copy', 'app/gallery');
    const keptOn = (node: string): ReturnType<typeof keptIn> =>
      keptIn(join(diskOf(node), 'orion-volumes/.kept'));
    expect(['pi-1', 'pi-2'].map(keptOn)).toMatchObject([[], [{ reason: 'rollout', isThin: true }]]);
    const id = keptOn('pi-2')[0]?.id ?? '';
    const inodeIn = (home: string, path: string): number =>
      fs.statSync(join(diskOf('pi-2'), 'orion-volumes', home, 'data', path)).ino;
    const inode = inodeIn(join('.copies', library.metadata.uid), 'new/3');

    await run('rollout', 'undo', 'app/gallery');
    await run('rollout', 'status', service);
    await run('volume', 'restore', 'app/gallery', '--at', id, '--yes');
    expect(await sums()).toBe(before);
    expect(inodeIn(library.metadata.name, 'old/3')).toBe(inode);

    // The entry outlasts the same mistake on the restored files.
    expect(await lab.exec(service, migration)).toMatchObject({ exitCode: 0 });
    await run('volume', 'restore', 'app/gallery', '--at', id, '--yes');
    expect(await sums()).toBe(before);
    await run('delete', 'app', 'gallery', '--yes');
  });

  test('a target that is a file in the image is reported, and leaves no volume behind', async () => {
    await lab.apply('file', {
      services: [
        {
          name: 'file',
          image,
          ...idle,
          mounts: [{ volume: 'file', target: '/www/index.html' }],
          restart: 'never',
        },
      ],
    });
    expect((await failureOf('file')).message).toContain('not a directory');
    expect(fs.readdirSync(join(dataOf('file'), '../..')).filter((name) => name.includes('file'))).toEqual([]);
  });

  test('a subPath that is a file mounts that file, also read-only', async () => {
    await deploy('filler', { mounts: [{ volume: 'single', target: '/new' }] });
    await lab.exec('filler', 'echo mine > /new/page; ln -s /etc/passwd /new/link');
    const mounts = [
      { volume: 'single', target: '/www/index.html', subPath: 'page' },
      { volume: 'single', target: '/copy', subPath: 'page', readOnly: true },
    ];
    const linked = { name: 'file-link', image, ...idle, mounts: [{ ...mounts[0], subPath: 'link' }] };
    await lab.apply('filler', { services: [{ name: 'single', image, ...idle, mounts }, linked] });
    await lab.replicaOf('single');
    const { stdout, stderr } = await lab.exec(
      'single',
      'echo more >> /www/index.html; cat /copy; echo no > /copy',
    );
    expect([stdout, stderr]).toEqual(['mine\nmore\n', expect.stringContaining('Read-only')]);
    expect(fs.readFileSync(join(dataOf('single'), 'page'), 'utf8')).toBe('mine\nmore\n');
    expect((await failureOf('file-link')).message).toContain('symbolic link');
    await lab.apply('filler', { services: [] });
  });

  test('a VOLUME above or below a mount gets a volume of its own, also in a step, and data in the engine stays there', async () => {
    const rich = { image: richImage, ...idle };
    const old = { name: 'old', ...rich };
    await lab.apply('nested', { imageVolumes: 'off', services: [old] });
    const before = await lab.replicaOf('old');
    await lab.exec('old', 'echo kept > /state/note');
    await lab.apply('nested', {
      imageVolumes: { copies: 0 },
      services: [
        old,
        { name: 'above', ...rich, mounts: [{ volume: 'inner', target: '/state/private' }] },
        { name: 'below', image: innerImage, ...idle, mounts: [{ volume: 'outer', target: '/state' }] },
        {
          name: 'step',
          image: richImage,
          restart: 'never',
          command: ['sh', '-c', 'echo done > /state/step'],
        },
      ],
    });
    for (const name of ['above', 'below']) {
      await lab.replicaOf(name);
      await lab.exec(name, 'echo outer > /state/a; echo inner > /state/private/b');
    }
    const filesOf = (volume: string): string[] =>
      ['a', 'b', 'private/b', 'step'].filter((name) => fs.existsSync(join(dataOf(volume), name)));
    const volumes = [
      imageVolumeNameOf('above', '/state'),
      'inner',
      'outer',
      imageVolumeNameOf('below', '/state/private'),
    ];
    expect(volumes.map(filesOf)).toEqual([['a'], ['b'], ['a'], ['b']]);
    await lab.cluster.until('the step has run', () =>
      filesOf(imageVolumeNameOf('step', '/state')).includes('step'),
    );

    expect((await lab.replicaOf('old')).metadata.name).toBe(before.metadata.name);
    expect(await lab.orion('restart', 'old')).toMatchObject({ exitCode: 0 });
    await lab.cluster.until('it is replaced', async () => (await lab.replicaOf('old')).spec.revision === 2);
    expect((await lab.exec('old', 'busybox cat /state/note')).stdout).toBe('kept\n');
    await lab.apply('nested', { services: [] });
    await lab.cluster.until('its replicas are gone', async () =>
      (await lab.cluster.list<Assignment>('assignments')).every(({ spec }) => spec.desired === 'running'),
    );
  });

  test.skipIf(!redisImage.isAvailable)(
    "Redis keeps the data of its image's VOLUME through a move",
    async () => {
      for (const { engine } of lab.nodes) loadImage(engine, redisImage, 'localhost/redis:7');
      const redis = { name: 'redis', image: 'localhost/redis:7', args: ['--appendonly', 'yes'] };
      await lab.apply('cache', { together: true, imageVolumes: {}, services: [redis] });
      expect(await lab.replicaOf('redis')).toMatchObject({ spec: { revision: 1 }, status: { restarts: 0 } });
      expect((await lab.exec('redis', 'redis-cli set photo 42')).stdout).toBe('OK\n');
      expect(lab.node.engine.cli('volume', 'ls', '--quiet', '--filter=label=orion.service=redis')).toBe('');
      const events = await lab.cluster.list<Event>('events');
      expect(events.filter(({ spec }) => spec.type === 'Warning' && spec.regarding.name === 'redis')).toEqual(
        [],
      );
      fs.writeFileSync(join(lab.directory, 'cache.yaml'), (await lab.orion('export', 'redis')).stdout);
      expect((await lab.orion('apply', '-f', 'cache.yaml')).stdout).toContain('unchanged');

      await lab.orion('node', 'uncordon', 'pi-2');
      onTestFinished(async () => void (await lab.orion('node', 'cordon', 'pi-2')));
      const move = await lab.orion('volume', 'move', imageVolumeNameOf('redis', '/data'), 'pi-2');
      expect(move).toMatchObject({ exitCode: 0 });
      expect((await lab.replicaOf('redis')).spec).toMatchObject({ node: 'pi-2', revision: 1 });
      expect((await lab.exec('redis', 'redis-cli get photo')).stdout).toBe('42\n');
    },
  );
});
