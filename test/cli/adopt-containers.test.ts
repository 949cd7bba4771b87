// What `orion adopt` makes of containers that are hard to get from a real engine. Here a test plays the engine.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type HostProject, readProjects } from '../../src/cli/commands/adopt/host/projects.ts';
import { diskOf } from '../../src/cli/commands/adopt/host/written-file.ts';
import { convertCompose } from '../../src/importing/compose/compose.ts';
import { assert } from '../../src/lib/assert.ts';
import { Engine } from '../../src/platform/engine/engine.ts';
import { temporaryDirectory } from '../agent/rig.ts';

const image = { Id: 'sha256:1', RepoTags: ['app:1'], RepoDigests: ['app@sha256:2'], Config: {} };

const container = (name: string, fields: object = {}): object => ({
  Id: name,
  Name: `/${name}`,
  Image: image.Id,
  State: { Status: 'running', StartedAt: '' },
  Config: { Image: 'app:1' },
  HostConfig: { NetworkMode: 'bridge', RestartPolicy: { Name: 'always', MaximumRetryCount: 0 } },
  Mounts: [],
  NetworkSettings: {},
  ...fields,
});

/** `containers`: by name. The engine fails to describe one that is undefined. */
async function projectsOf(
  containers: Readonly<Record<string, object | undefined>>,
  networks: readonly object[] = [],
): Promise<readonly HostProject[]> {
  const HOME = temporaryDirectory();
  const Mounts = [{ Type: 'bind', Source: '/srv/films', Destination: '/films', RW: true }];
  const responses = new Map<string, unknown>([
    ['/_ping', 'OK'],
    ['/version', {}],
    ['/info', { DefaultRuntime: 'runc' }],
    ['/volumes', { Volumes: [] }],
    ['/networks', networks],
    [
      '/containers/json',
      Object.keys(containers).map((Id) => ({ Id, Names: [`/${Id}`], State: 'running', Labels: {}, Mounts })),
    ],
    ['/images/app%3A1/json', image],
    ['/images/sha256%3A1/json', image],
    ...Object.entries(containers).flatMap(([name, one]): [string, unknown][] => [
      [`/containers/${name}/json`, one],
      [`/containers/${name}/changes`, []],
    ]),
  ]);
  const server = createServer(({ url = '' }, response) => {
    const body = responses.get(url.replaceAll(/^\/v[\d.]+|\?.*/g, ''));
    response.writeHead(body === undefined ? 500 : 200).end(JSON.stringify(body ?? { message: 'no layer' }));
  }).listen(join(HOME, 'engine.sock'));
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return readProjects(new Engine(() => join(HOME, 'engine.sock')), { HOME });
}

test('a container that cannot be read holds back only itself, and its mounts still count', async () => {
  const projects = await projectsOf({
    damaged: undefined,
    infra: container('infra', { Image: '', Config: { Image: '' } }),
    strange: container('strange', { Config: { Image: 'app:1', Entrypoint: 'no list' } }),
    wiki: container('wiki'),
  });
  expect(projects).toMatchObject([
    {
      obstacles: ['damaged cannot be read from the engine: no layer'],
      containers: [{ isRunning: true, mounts: [{ source: '/srv/films' }] }],
    },
    { obstacles: ['infra has no image'] },
    { obstacles: [expect.stringContaining('its containers cannot be read')] },
    { name: 'wiki', obstacles: [] },
  ]);
});

test('a container keeps the address that the engine has given it in a LAN, unless a DHCP server has', async () => {
  const on = (name: string): object => ({
    HostConfig: { NetworkMode: name, RestartPolicy: { Name: 'always' }, DeviceCgroupRules: ['c 189:* rwm'] },
    NetworkSettings: { Networks: { [name]: { IPAddress: '192.168.1.7', MacAddress: '02:00:00:00:00:07' } } },
  });
  const networks = [
    { Name: 'lan', Driver: 'macvlan', IPAM: { Config: [{ Subnet: '192.168.1.0/24' }] } },
    { Name: 'leased', Driver: 'macvlan' },
  ];
  const [dhcp, fixed] = await projectsOf(
    { dhcp: container('dhcp', on('leased')), fixed: container('fixed', on('lan')) },
    networks,
  );
  expect(dhcp?.obstacles).toEqual([expect.stringContaining('DHCP')]);
  assert(fixed !== undefined, 'it is a project');
  const [service] = convertCompose(diskOf(fixed), fixed.paths, fixed.options).services;
  expect(service?.get('container')).toMatchObject({
    lan: [{ network: 'lan', address: '192.168.1.7', mac: '02:00:00:00:00:07' }],
    deviceRules: ['c 189:* rwm'],
  });
});

test('Nextcloud AIO stays, with the containers that it creates, but its manual installation does not', async () => {
  const labelled = (name: string, Labels: object): object =>
    container(name, { Config: { Image: 'app:1', Labels } });
  const project = 'com.docker.compose.project';
  const projects = await projectsOf({
    'nextcloud-aio-mastercontainer': container('nextcloud-aio-mastercontainer'),
    'nextcloud-aio-database': labelled('nextcloud-aio-database', { [project]: 'nextcloud-aio' }),
    'nextcloud-aio-redis': labelled('nextcloud-aio-redis', {
      [project]: 'own',
      'com.docker.compose.service': 'redis',
    }),
  });
  const reason = expect.stringContaining('belongs to Nextcloud AIO');
  expect(projects.map(({ name, obstacles }) => [name, obstacles])).toEqual([
    ['nextcloud-aio', [reason]],
    ['nextcloud-aio-mastercontainer', [reason]],
    ['own', []],
  ]);
});

test('an option that Docker gives the mounts of older clients holds back no container', async () => {
  const mounting = (name: string, BindOptions: object): object =>
    container(name, {
      HostConfig: {
        NetworkMode: 'bridge',
        RestartPolicy: { Name: 'always', MaximumRetryCount: 0 },
        Mounts: [{ Type: 'bind', Target: '/films', ReadOnly: true, BindOptions }],
      },
    });
  const projects = await projectsOf({
    a: mounting('a', { ReadOnlyNonRecursive: true }),
    b: mounting('b', { NonRecursive: true }),
  });
  expect(projects.map(({ obstacles }) => obstacles)).toEqual([[], [expect.stringContaining('NonRecursive')]]);
});
