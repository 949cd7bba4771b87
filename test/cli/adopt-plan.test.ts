// The joint plan of `orion adopt`, for Compose files on the disk and the containers that an engine would report.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { directoriesBelow, projectIn } from '../../src/cli/commands/adopt/candidates.ts';
import type { HostProject } from '../../src/cli/commands/adopt/host/projects.ts';
import { Journal } from '../../src/cli/commands/adopt/journal.ts';
import { measure } from '../../src/cli/commands/adopt/measure.ts';
import { type Plan, planAdoption } from '../../src/cli/commands/adopt/plan.ts';
import { assumedCluster, type Setting, subjectOf } from '../../src/cli/commands/adopt/subjects.ts';
import type { VolumeFacts } from '../../src/model/data-facts.ts';

type Container = HostProject['containers'][number];

let root: string;
beforeEach(() => void (root = realpathSync(mkdtempSync(join(tmpdir(), 'orion-adopt-')))));
afterEach(() => rmSync(root, { recursive: true }));

function project(
  name: string,
  service: object,
  { top = {}, running = {} }: { top?: object; running?: Partial<Container> } = {},
): HostProject {
  const directory = join(root, 'stacks', name);
  mkdirSync(directory, { recursive: true });
  writeFileSync(
    join(directory, 'compose.yaml'),
    JSON.stringify({ services: { web: { image: 'app:1', ...service } }, ...top }),
  );
  const container = {
    id: name,
    name: `${name}-web-1`,
    service: 'web',
    isRunning: true,
    startedAt: 'first',
    image: 'app:1',
    labels: {},
    restart: { Name: 'always', MaximumRetryCount: 0 },
    networkMode: 'default',
    networks: [],
    mounts: [],
    ports: [],
    ...running,
  } as Container;
  return { ...projectIn(directory, {}), containers: [container] };
}

function planOf(projects: readonly HostProject[], given: Partial<Setting> = {}): Plan {
  const setting = { cluster: assumedCluster, localNode: 'this-machine', begun: new Map(), ...given };
  return planAdoption(
    projects.map((one) => subjectOf(one, setting)),
    { isReplaceable: true, measure },
  );
}

const rowsOf = ({ steps }: Plan): readonly string[] =>
  steps.map(({ item }) =>
    [item.project, item.action, item.survives, ...item.reasons].join(' | ').replaceAll(root, ''),
  );

const withData = (name: string): HostProject => project(name, { volumes: [`${root}/data/${name}:/data`] });

const filled = (app: string): VolumeFacts => ({
  name: `${app}-data`,
  owner: app,
  hasData: true,
  isAutomatic: false,
  isImported: true,
  original: { app, node: 'this-machine', path: `${root}/data/${app}` },
});

const withVolumes = (...volumes: VolumeFacts[]): Partial<Setting> => ({
  cluster: { ...assumedCluster, data: { keepsQuorum: true, services: [], volumes } },
});

test('a tool above all data is left and named, and ties no app', () => {
  const all = [project('keeper', { volumes: [`${root}/data:/source`] }), withData('notes'), withData('wiki')];
  mkdirSync(`${root}/data/notes`, { recursive: true });
  writeFileSync(`${root}/data/notes/rows`, 'x'.repeat(1000));
  const plan = planOf(all);
  expect(rowsOf(plan)).toEqual([
    expect.stringMatching(/^keeper \| leave/),
    'notes | adopt | yes',
    'wiki | adopt | yes',
  ]);
  expect(plan.warnings).toEqual([
    expect.stringMatching(/^keeper will see only the outdated originals of notes, wiki: back up/),
  ]);
  expect(plan.steps[1]).toMatchObject({ item: { bytes: 1000 }, neighbours: { tools: ['keeper-web-1'] } });
  expect(planOf(all, withVolumes(filled('notes'))).steps[0]?.item.action).toBe('leave');
});

test('a media app above the files of two others shares them', () => {
  const plan = planOf([
    withData('films'),
    withData('loads'),
    project('tv', { image: 'sonarr', volumes: [`${root}/data:/data`] }),
  ]);
  expect(plan.warnings).toEqual([]);
  expect(rowsOf(plan)[0]).toBe('films | adopt | no | /data/films stays on this machine: tv uses it, too');
});

test('a proxy stays, and an app that only it reaches does not survive', () => {
  const top = { networks: { edge: { external: true } } };
  expect(
    rowsOf(
      planOf([
        project('blog', { networks: ['edge'] }, { top }),
        project('edge', { image: 'caddy:2', networks: ['edge'] }, { top }),
        project('shop', { networks: ['edge'], ports: ['8080:80'] }, { top }),
      ]),
    ),
  ).toEqual([
    'blog | adopt | no | it is reached only through edge, which stays on this machine',
    expect.stringMatching(/^edge \| leave \| no \| it is a proxy/),
    'shop | adopt | yes',
  ]);
});

test('a device ties an app to its machine, unless it runs without', () => {
  const all = [
    project('films', { devices: ['/dev/dri:/dev/dri'] }),
    project('radio', { devices: ['/dev/ttyUSB0'] }),
  ];
  expect(rowsOf(planOf(all))).toEqual([
    'films | adopt | yes',
    'radio | adopt | no | it needs the device /dev/ttyUSB0',
  ]);
});

test('a project that stays keeps what it uses', () => {
  const shared = { top: { volumes: { files: { name: 'files' } } } };
  expect(
    rowsOf(
      planOf([
        project('a', { volumes: ['files:/files'] }, shared),
        project('b', { volumes: ['files:/files'] }, shared),
        project('db', {}, { running: { networks: ['db_default'] } }),
        project(
          'updates',
          { image: 'containrrr/watchtower', volumes: ['/var/run/docker.sock:/var/run/docker.sock'] },
          { running: { networks: ['db_default'] } },
        ),
      ]),
    ),
  ).toEqual([
    'a | leave | no | b also mounts its volume files',
    'b | leave | no | a also mounts its volume files',
    'db | leave | no | updates stays under Compose, and would no longer reach it on the network db_default',
    expect.stringMatching(/^updates \| leave \| no \| EDIT: .*replaces containers/),
  ]);
});

test('a taken port, a broken file and stopped containers leave only their own project', () => {
  const all = [
    project('a', { ports: ['8080:80'] }),
    project('b', { ports: ['8080:80'] }),
    project('c', { networks: ['undefined'] }),
    project('d', {}, { running: { isRunning: false } }),
  ];
  expect(planOf(all).steps.map(({ item }) => item.action)).toEqual(['adopt', 'leave', 'leave', 'leave']);
});

test('a conversion continues, unless the originals have run since', () => {
  const journal = new Journal({ XDG_CONFIG_HOME: root });
  const before = withData('notes');
  journal.begin('notes', before);
  const now = (change: Partial<Container>): readonly string[] => {
    const containers = before.containers.map((one) => Object.assign({}, one, change));
    return rowsOf(
      planOf([{ ...before, containers }], { ...withVolumes(filled('notes')), begun: journal.read() }),
    );
  };
  expect(now({ isRunning: false })).toEqual(['notes | adopt | yes | an earlier command has begun it']);
  for (const change of [{ isRunning: false, startedAt: 'later' }, { id: 'recreated' }])
    expect(now(change)).toEqual([
      expect.stringMatching(/^notes \| leave .* volumes of it from earlier.*notes-data$/),
    ]);
  journal.end('notes');
  expect(journal.read().size).toBe(0);
});

test('directories are searched for projects, but not within one', () => {
  project('a', {});
  project('a/data', {});
  project('more/b', {});
  expect(directoriesBelow([root])).toEqual([`${root}/stacks/a`, `${root}/stacks/more/b`]);
  expect(() => directoriesBelow([`${root}/none`])).toThrow('is not a directory');
});
