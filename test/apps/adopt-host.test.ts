// What `orion adopt` reads of a real engine. Compose runs the files that it writes.

import fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { borrow, giveBack, type ListedNetwork } from '../../agent/runtimes/containers/compose-networks.ts';
import { type HostProject, readProjects } from '../../src/cli/commands/adopt/host/projects.ts';
import { diskOf, saveFile } from '../../src/cli/commands/adopt/host/written-file.ts';
import { restore } from '../../src/cli/commands/adopt/originals.ts';
import { assumedCluster } from '../../src/cli/commands/adopt/subjects.ts';
import { convertCompose } from '../../src/importing/compose/compose.ts';
import { present } from '../../src/lib/assert.ts';
import { Engine, isPodmanBefore } from '../../src/platform/engine/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { canRunApps } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { type LoneEngine, startLoneEngine } from './engines.ts';
import { argumentsIn, defaults, image, networks, reportIn } from './run-options.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const canCompose = isDocker && fs.existsSync(composeProgram);

let lone: LoneEngine;
const cli = (...args: readonly string[]): string => lone.engine.cli(...args).trim();
const importImage = (name: string, ...more: readonly string[]): string =>
  cli('import', ...[...defaults, ...more].flatMap((line) => ['-c', line]), lone.files, name);
const run = (name: string, ...args: readonly string[]): string =>
  cli('run', '-d', '--stop-timeout=0', `--name=${name}`, ...args);

function compose(args: readonly string[], variables: Readonly<Record<string, string>> = {}): void {
  const env = { PATH: process.env['PATH'], DOCKER_HOST: `unix://${lone.engine.socket}`, ...variables };
  execFileSync(composeProgram, args, {
    env: { ...env, HOME: lone.box.directory },
    stdio: 'pipe',
    timeout: 120_000,
  });
}

async function projectOf(name: string): Promise<HostProject> {
  const all = await readProjects(new Engine(() => lone.engine.socket), { HOME: lone.box.directory });
  return present(
    all.find((one) => one.name === name),
    `there is a project ${name}`,
  );
}

const reportOf = (name: string): unknown => reportIn(lone.engine, name);

describe.skipIf(!canRunApps)('the projects of an engine', () => {
  beforeAll(async () => {
    lone = await startLoneEngine();
    importImage(image);
    return lone.close;
  });
  afterEach(() => {
    const ids = cli('ps', '--all', '--quiet').match(/\w+/g);
    if (ids !== null) cli('rm', '--force', ...ids);
  });

  test.skipIf(!canCompose)(
    'on Docker, Compose recreates a container with random options from its file',
    async () => {
      for (const network of networks) cli('network', 'create', ...network);
      const directory = fs.mkdtempSync(join(lone.box.directory, 'bound-'));
      const recreates = fc.asyncProperty(argumentsIn(directory, 0), async (args) => {
        try {
          run('random', ...args);
          const [before, project] = [reportOf('random'), await projectOf('random')];
          const obstacles = args.includes('--workdir=/')
            ? [expect.stringContaining('working directory /')]
            : [];
          expect(project).toMatchObject({ source: 'containers', obstacles, differences: [] });
          expect(convertCompose(diskOf(project), project.paths, project.options).services).toHaveLength(1);
          saveFile(project);
          cli('rm', '--force', 'random');
          compose(['-f', ...project.paths, 'up', '-d']);
          expect(reportOf('random')).toEqual(before);
          expect(await projectOf('random')).toMatchObject({ source: 'file', differences: [] });
        } finally {
          cli('rm', '--force', 'random');
        }
      });
      await fc.assert(recreates, { numRuns: 15, endOnFailure: true });
    },
  );

  test('the network of a stopped project lends its subnet, and comes back as it was', async () => {
    const engine = new Engine(() => lone.engine.socket);
    const label = '--label=com.docker.compose.project=mall';
    cli('network', 'create', label, '--subnet=172.29.7.0/24', '--gateway=172.29.7.254', 'mall_default');
    run(
      'mall-db-1',
      label,
      '--label=com.docker.compose.service=db',
      '--network=mall_default',
      '--ip=172.29.7.5',
      '--network-alias=db',
      image,
    );
    const network = await engine.ask<ListedNetwork>({ path: '/networks/mall_default' });
    expect(await borrow(engine, 'mall', network)).toBeUndefined();
    const { containers } = await projectOf('mall');
    cli('stop', 'mall-db-1');
    expect(await borrow(engine, 'blog', network)).toBeUndefined();
    const borrowed = present(await borrow(engine, 'mall', network), 'its containers are stopped');
    cli('network', 'create', '--subnet=172.29.7.0/24', 'of-app');
    cli('network', 'rm', 'of-app');
    const originals = containers.map((one) => Object.assign({ needs: [] }, one));
    expect((await Promise.all([restore(engine, originals), giveBack(engine, borrowed)]))[0]).toEqual([]);
    expect(
      JSON.parse(cli('inspect', '--format={{json .NetworkSettings.Networks}}', 'mall-db-1')),
    ).toMatchObject({
      mall_default: {
        IPAddress: '172.29.7.5',
        Gateway: '172.29.7.254',
        Aliases: expect.arrayContaining(['db']),
      },
    });
  });

  test('a long range is one item of a written file', async () => {
    run('turn', '-p30000-30019:10000-10019/udp', '-p30100-30101:80-81', '--expose=7000-7099', image);
    const { services } = parse((await projectOf('turn')).text ?? '') as {
      services: { turn: { ports: string[]; expose: string[] } };
    };
    // Podman names the address of all interfaces.
    expect(services.turn.ports.map((one) => one.replace('0.0.0.0:', '')).toSorted()).toEqual([
      '30000-30019:10000-10019/udp',
      '30100:80',
      '30101:81',
    ]);
    expect(services.turn.expose).toEqual(isDocker ? ['7000-7099/tcp'] : expect.anything());
  });

  test('a written file has no defaults of the image or the engine, and only its owner reads it', async () => {
    run('Plain', '-eTHEME=dark', '-vplain-data:/state', image);
    const project = await projectOf('plain');
    const { services, volumes } = parse(project.text ?? '') as {
      services: { Plain: object };
      volumes: object;
    };
    // Podman reports the limits of its own configuration like given ones.
    expect({ ...services.Plain, ...(!isDocker && { ulimits: undefined }) }).toEqual({
      image,
      container_name: 'Plain',
      environment: { THEME: 'dark' },
      stop_grace_period: '0s',
      volumes: [{ type: 'volume', source: 'plain-data', target: '/state' }],
      network_mode: 'bridge',
    });
    expect([volumes, project.obstacles]).toEqual([{ 'plain-data': { name: 'plain-data' } }, []]);
    const [file = ''] = project.paths;
    expect(fs.existsSync(file)).toBe(false);
    saveFile(project);
    expect(fs.statSync(file).mode & 0o777).toBe(0o600);
  });

  test.skipIf(!canCompose)('on Docker, a file counts only while it gives the containers', async () => {
    const directory = fs.mkdtempSync(join(lone.box.directory, 'shop-'));
    const [file, variables] = [join(directory, 'compose.yaml'), join(directory, 'live.env')];
    const written = `x-base: &base { image: '${image}', stop_grace_period: 0s }
services:
  web:
    <<: *base
    command: sleep 900
    environment: { PASSWORD: '\${PASSWORD}' }
    ports: ['9000-9001:80-81']
    volumes: ['\${DATA:-./data}:/data', 'db:/state']
    networks: [back]
    secrets: [key]
    depends_on: { setup: { condition: service_completed_successfully } }
  setup: { <<: *base, command: 'true' }
  extra: { <<: *base, profiles: [extra], network_mode: 'service:web' }
  unused: { <<: *base, profiles: [debug] }
volumes: { db: {} }
networks: { back: {}, front: {} }
secrets: { key: { file: live.env } }
`;
    fs.writeFileSync(file, written);
    fs.writeFileSync(variables, 'PASSWORD=hunter2\n');
    compose(['-f', file, '-p', 'shop', '--env-file', variables, '--profile', 'extra', 'up', '-d']);
    expect(await projectOf('shop')).toMatchObject({
      source: 'file',
      paths: [file],
      options: { name: 'shop', profiles: ['extra'], envFiles: [variables] },
      differences: [],
    });
    for (const [from, to, difference] of [
      ['sleep 900', 'sleep 901', 'web: the command differs from the file'],
      ['${PASSWORD}', 'other', 'web: the variable PASSWORD differs from the file'],
      ['sleep 900', 'sleep 900\n    working_dir: /tmp', 'web: the working directory differs from the file'],
      ['sleep 900', 'sleep 900\n    labels: [auth=off]', 'web: the label auth differs from the file'],
      ['sleep 900', 'sleep 900\n    restart: always', 'web: the restart policy differs from the file'],
      [
        'sleep 900',
        'sleep 900\n    cap_add: [NET_ADMIN]',
        'shop-web: the option capAdd differs from the file',
      ],
      ['./data', './empty', 'web: the mount at /data differs from the file'],
      ['db: {}', 'db: { name: other }', 'web: the mount at /state differs from the file'],
      ['9000-9001', '9002-9003', 'web: the port 9001:81/tcp differs from the file'],
      ['[back]', '[back, front]', 'web: the network shop_front differs from the file'],
      [image, 'localhost/defaults:2', 'web: the image differs from the file'],
      ['  extra:', '  renamed:', 'extra runs, but the file does not give it'],
      [', profiles: [debug]', '', 'unused: the number of containers is 0, and 1 in the file'],
    ] as const) {
      fs.writeFileSync(file, written.replace(from, to));
      const { source, differences } = await projectOf('shop');
      expect([source, differences]).toEqual(['containers', expect.arrayContaining([difference])]);
    }

    fs.rmSync(file);
    const [before, project] = [reportOf('shop-web-1'), await projectOf('shop')];
    expect(project).toMatchObject({
      differences: [`its file ${file} is not on this machine`],
      obstacles: [],
    });
    expect(convertCompose(diskOf(project), project.paths, project.options).services).toHaveLength(3);
    saveFile(project);
    compose(['-f', ...project.paths, 'up', '-d', '--force-recreate']);
    expect(reportOf('shop-web-1')).toEqual(before);
    expect(await projectOf('shop')).toMatchObject({ source: 'file', paths: project.paths });

    cli('stop', 'shop-extra-1');
    const partial = await projectOf('shop');
    expect(partial.differences).toContain('extra is stopped, and stays so');
    expect(convertCompose(diskOf(partial), partial.paths, partial.options).services).toHaveLength(2);
  });

  test.each([
    ['removed', ['--rm'], 'removed was started with --rm, so stopping it would remove it'],
    ['task', ['-lcom.docker.swarm.task.id=1'], 'task belongs to Swarm'],
    ['pod', ['-lio.kubernetes.pod.name=web'], 'pod belongs to Kubernetes'],
  ])('the container %s is left', async (name, args, obstacle) => {
    run(name, '--network=none', ...args, image);
    expect((await projectOf(name)).obstacles).toEqual([obstacle]);
  });

  test('a container that restarts is left if the engine cannot turn that off', async () => {
    run('lasting', '--network=none', '--restart=always', image);
    const isOld = isPodmanBefore(await new Engine(() => lone.engine.socket).kind(), 5, 1);
    expect((await projectOf('lasting')).obstacles).toEqual(isOld ? [expect.stringContaining('5.1')] : []);
  });

  test.skipIf(!isDocker)('on Docker, a container that would not become ready is left', async () => {
    run('frozen', '--network=none', image);
    cli('pause', 'frozen');
    expect((await projectOf('frozen')).obstacles).toEqual(['frozen is paused: fix or stop it first']);
  });

  test.skipIf(!isDocker)('on Docker, a setting that no file would have is named', async () => {
    run('target', image);
    run('linked', '--link=target', image);
    run('joined', '--network=container:target', image);
    expect([...(await projectOf('linked')).obstacles, ...(await projectOf('joined')).obstacles]).toEqual([
      'linked has the setting Links, which orion cannot carry over',
    ]);
    expect((await projectOf('joined')).text).toContain('network_mode: "container:target"');
  });

  test("orion's own containers are no project", async () => {
    run('own', '--network=none', '-lorion.agent=1', image);
    await expect(projectOf('own')).rejects.toThrow('there is a project own');
  });

  test('a newer image under the same name does not replace the one that runs', async () => {
    importImage('localhost/moving:1', 'ENV VERSION=1');
    cli('tag', 'localhost/moving:1', 'localhost/moving:old');
    run('moving', '--network=none', 'localhost/moving:1');
    importImage('localhost/moving:1', 'ENV VERSION=2');
    const { text: file = '', containers } = await projectOf('moving');
    const { services } = parse(file) as { services: { moving: { image: string } } };
    expect(containers[0]?.imageId).toContain(cli('image', 'inspect', '-f', '{{.Id}}', services.moving.image));
  });

  test.each([
    [
      'mkdir /db; head -c 9000000 /dev/zero > /db/1',
      /^writer has .* in \/db\/1.* outside its volumes, more than/,
    ],
    ['head -c 900000 /dev/urandom > /key', /^writer has \/key outside its volumes, more than/],
    [String.raw`printf 'SQLite format 3\0' > /rows`, /^writer has the database \/rows outside/],
    ['rm /bin/sleep', /^writer has deleted \/bin\/sleep of its image/],
  ])('a container is left after: %s', async (script, obstacle) => {
    run('writer', '--network=none', image);
    cli('exec', 'writer', 'sh', '-ec', script);
    expect((await projectOf('writer')).obstacles).toEqual([expect.stringMatching(obstacle)]);
  });

  test('logs, caches and the files of volumes are no part of a layer', async () => {
    run('noisy', '--network=none', image);
    const files = ['/tmp/a', '/run/a', '/var/log/a', '/root/.cache/a', '/srv/a.pid', '/state/a'];
    const script = 'for file; do mkdir -p ${file%/*}; head -c 9000000 /dev/zero > $file; done';
    cli('exec', 'noisy', 'sh', '-ec', script, 'sh', ...files);
    const { obstacles, options } = await projectOf('noisy');
    expect([obstacles, options.layers]).toEqual([[], {}]);
  });

  test.skipIf(!canCompose)(
    'on Docker, what Compose has copied into a container is in the file that counts',
    async () => {
      const file = join(fs.mkdtempSync(join(lone.box.directory, 'wiki-')), 'compose.yaml');
      const written = `services:
  web: { image: '${image}', stop_grace_period: 0s, configs: [{ source: site, target: /tmp/site.conf }], secrets: [key] }
configs: { site: { content: anna } }
secrets: { key: { environment: KEY } }
`;
      fs.writeFileSync(file, written);
      fs.writeFileSync(join(file, '../.env'), 'KEY=hunter2');
      compose(['-f', file, '-p', 'wiki', 'up', '-d']);
      expect(await projectOf('wiki')).toMatchObject({ source: 'file', obstacles: [], secrets: [] });
      fs.writeFileSync(file, written.replace('anna', 'bert'));
      const { differences, text = '', options, secrets } = await projectOf('wiki');
      expect([differences, options.layers, secrets]).toEqual([
        ['web: /tmp/site.conf differs from the file'],
        {},
        ['/run/secrets/key'],
      ]);
      expect(Object.values(parse(text).configs)).toEqual([{ content: 'hunter2' }, { content: 'anna' }]);
    },
  );

  test.skipIf(isDocker)(
    'on Podman, a file has what its Docker API omits, or the container is left',
    async () => {
      const token = join(lone.box.directory, 'token');
      fs.writeFileSync(token, 'hunter2');
      cli('secret', 'create', 'word', token);
      run(
        'vault',
        '--secret=word,type=env,target=WORD',
        '--secret=word',
        '--sysctl=net.core.somaxconn=77',
        image,
      );
      const project = await projectOf('vault');
      expect(project).toMatchObject({ obstacles: [], secrets: ['WORD', '/run/secrets/word'] });
      const { stored, services } = convertCompose(
        diskOf(project),
        project.paths,
        project.options,
        assumedCluster,
      );
      expect(stored).toMatchObject(Array.from({ length: 2 }, () => ({ kind: 'secret', data: 'hunter2' })));
      expect(services[0]?.get('container')).toMatchObject({ sysctls: { 'net.core.somaxconn': '77' } });

      if (!isPodmanBefore(await new Engine(() => lone.engine.socket).kind(), 5, 0)) {
        cli('volume', 'create', 'whole');
        fs.mkdirSync(join(cli('volume', 'inspect', '-f', '{{.Mountpoint}}', 'whole'), 'part'));
        run('narrow', '--network=none', '--mount=type=volume,src=whole,dst=/state,subpath=part', image);
        const narrow = await projectOf('narrow');
        expect([narrow.obstacles, narrow.text]).toEqual([[], expect.stringContaining('subpath: "part"')]);
      }

      run('odd', '--network=none', '--umask=077', '--secret=word,mode=0400', image);
      expect((await projectOf('odd')).obstacles).toEqual([
        'odd has the setting Umask, which orion cannot carry over',
        'odd has a mount of Podman at /run/secrets/word, which orion cannot carry over',
      ]);
    },
  );
});
