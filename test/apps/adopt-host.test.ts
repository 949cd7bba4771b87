// What `orion adopt` reads of a real engine. Compose runs the files that it writes.

import fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type HostProject, readProjects } from '../../src/cli/commands/adopt/host/projects.ts';
import { diskOf, saveFile } from '../../src/cli/commands/adopt/host/written-file.ts';
import { convertCompose } from '../../src/importing/compose/compose.ts';
import type { Inspected } from '../../src/importing/containers/inspected.ts';
import { present } from '../../src/lib/assert.ts';
import { Engine } from '../../src/platform/engine/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { canRunApps } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { type LoneEngine, startLoneEngine } from './engines.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const canCompose = isDocker && fs.existsSync(composeProgram);
const image = 'localhost/defaults:1';
const defaults = [
  'ENV PATH=/bin',
  'ENV OF_IMAGE=1',
  'ENTRYPOINT ["env"]',
  'CMD ["sleep","1000"]',
  'LABEL of.image=1',
  'EXPOSE 80',
  'VOLUME /state',
  'WORKDIR /www',
];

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

/** All that the engine reports of a container, except its identity and the form in which its client gave mounts and networks. */
function reportOf(name: string): unknown {
  const [{ Id, Image, Config, HostConfig, Mounts, NetworkSettings }] = JSON.parse(cli('inspect', name)) as [
    Inspected,
  ];
  const report = {
    Image,
    ...Config,
    ...HostConfig,
    Labels: Object.entries(Config.Labels ?? {}).filter(([key]) => !key.startsWith('com.docker.compose.')),
    Mounts: Mounts?.map(({ Type, Source, Destination, RW, Propagation }) =>
      [Destination, Type, Source, RW, Propagation].join(),
    ).toSorted(),
    tmpfsOptions: HostConfig.Mounts?.flatMap(({ TmpfsOptions }) => TmpfsOptions ?? []),
    Env: Config.Env?.toSorted(),
    Ulimits: HostConfig.Ulimits?.toSorted((a, b) => a.Name.localeCompare(b.Name)),
    Ports: Object.entries(NetworkSettings.Ports ?? {}).map(([port, all]) => [
      port,
      all?.map((one) => `${one.HostIp} ${one.HostPort}`).toSorted(),
    ]),
    Networks: Object.entries(NetworkSettings.Networks ?? {}).map(([network, { Aliases, IPAMConfig }]) => [
      network,
      Aliases?.filter((alias) => alias !== name) ?? [],
      IPAMConfig?.IPv4Address,
    ]),
  };
  const form = /^(?:Attach\w+|Binds|Volumes|PortBindings|PublishAllPorts|ConsoleSize)$/;
  const given = Object.entries(report)
    .map(([key, value]) => [key, JSON.stringify(value ?? null).replaceAll(Id.slice(0, 12), 'ID')] as const)
    .filter(([key, text]) => !form.test(key) && !['null', '[]', '{}', 'false', '[""]'].includes(text));
  return Object.fromEntries(given);
}

const text = fc.oneof(
  fc.constantFrom(
    '',
    '$HOME',
    '${A:-b}',
    '$$',
    'no',
    '010',
    '1e3',
    'a: b # c',
    'two\nlines\n',
    ' \'"\\ ',
    'ü=€',
    '~',
  ),
  fc.string(),
);
const words = (...choices: readonly string[]): fc.Arbitrary<readonly string[]> =>
  fc.constantFrom(...choices).map((choice) => choice.split(' '));

/** The arguments of `docker run`. Each group of options is there or not. */
function argumentsIn(directory: string): fc.Arbitrary<readonly string[]> {
  const groups = [
    ...['-eA', '-eOF_IMAGE', '-eyes', '-l1.0', '-lof.image'].map((flag) =>
      text.map((value) => [`${flag}=${value}`]),
    ),
    text.map((value) => [`--health-cmd=true ${value}`, '--health-interval=90s', '--health-timeout=1500ms']),
    words(
      '--network=host',
      '--network=none',
      '-P',
      '-p 8080:80 -p 127.0.0.1:5353:53/udp -p 81',
      '--network=shared --network-alias=other --ip=10.99.0.9 -p 7000-7001:90-91 --hostname=box',
      '--dns=10.99.0.53 --dns-search=lan --dns-option=ndots:2 --sysctl=net.ipv4.ip_forward=1 --expose=99',
    ),
    words(
      `-v ${directory}:/bound`,
      `-v ${directory}/:/bound:ro,z`,
      `--mount=type=bind,src=${directory},dst=/bound,bind-propagation=rslave`,
    ),
    words('-v data:/state', '-v data:/data:ro', '-v /anonymous', '--mount=src=data,dst=/data,volume-nocopy'),
    words(
      '--tmpfs=/tmp',
      '--tmpfs=/tmp:size=1m,exec',
      '--mount=type=tmpfs,dst=/tmp,tmpfs-size=1m,tmpfs-mode=1770',
    ),
    words('--restart=always', '--restart=unless-stopped', '--restart=on-failure:3'),
    words('--user=1000', '--user=1000:50 --group-add=44'),
    words('--workdir=/', '--workdir=/etc'),
    words('--cap-add=NET_ADMIN', '--cap-drop=ALL --cap-add=CHOWN'),
    words('--memory=64m', '--memory=64m --memory-swap=96m --memory-reservation=32m'),
    words('--cpus=0.25', '--cpu-shares=512 --cpuset-cpus=0', '--cpu-period=50000 --cpu-quota=25000'),
    words(
      '--security-opt=no-new-privileges',
      '--security-opt=seccomp=unconfined',
      '--security-opt=systempaths=unconfined',
    ),
    words('--ulimit=nofile=512:1024 --ulimit=core=0', '--pids-limit=50', '--oom-score-adj=100'),
    words('--log-driver=none', '--log-opt=max-size=1m'),
    words('--device=/dev/null:/dev/other:rw', '--shm-size=16m', '--ipc=host'),
    words('--add-host=nas:10.99.0.5', '--domainname=lan', '--stop-signal=SIGINT'),
    words('--read-only', '--tty', '--interactive', '--init'),
  ];
  const commands = fc.oneof(
    fc.constant([image]),
    text.map((value) => [image, 'sh', '-c', 'sleep 1000', value]),
    words(`--entrypoint=sleep ${image} 999`, `--entrypoint= ${image} sleep 998`),
  );
  return fc
    .tuple(...groups.map((group) => fc.oneof(fc.constant([]), group)), commands)
    .map((parts) => parts.flat());
}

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

  test.skipIf(!canCompose)('Compose recreates a container with random options from its file', async () => {
    cli('network', 'create', '--subnet=10.99.0.0/24', 'shared');
    const directory = fs.mkdtempSync(join(lone.box.directory, 'bound-'));
    const recreates = fc.asyncProperty(argumentsIn(directory), async (args) => {
      try {
        run('random', ...args);
        const [before, project] = [reportOf('random'), await projectOf('random')];
        expect(project).toMatchObject({ source: 'containers', obstacles: [], differences: [] });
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

  test.skipIf(!canCompose)('a file counts only while it gives the containers', async () => {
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
    fs.rmSync(project.paths[0] ?? '');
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

  test.skipIf(!isDocker)('a setting that no file would have is named', async () => {
    run('target', image);
    run('linked', '--link=target', image);
    run('joined', '--network=container:target', image);
    expect([...(await projectOf('linked')).obstacles, ...(await projectOf('joined')).obstacles]).toEqual([
      'linked has the setting Links, which orion cannot carry over',
      'joined shares the network of a container outside its project',
    ]);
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

  test('directories with more than 10 MiB outside the volumes are named', async () => {
    run('writer', '--network=none', image);
    const fill = (file: string, mib: number): string => `head -c ${mib * 2 ** 20} /dev/urandom > ${file}`;
    const script = [
      'mkdir -p /var/a /var/b /db',
      fill('/var/a/1', 6),
      fill('/var/b/1', 6),
      fill('/db/1', 11),
    ];
    cli('exec', 'writer', 'sh', '-ec', [...script, fill('/tmp/1', 1), fill('/state/1', 11)].join(';'));
    expect((await projectOf('writer')).unsaved).toEqual([
      { container: 'writer', path: '/db', bytes: 11 * 2 ** 20 },
      { container: 'writer', path: '/var', bytes: 12 * 2 ** 20 },
    ]);
  });
});
