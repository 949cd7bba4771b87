// The joint plan of `orion adopt`, for Compose files on the disk and the containers that an engine would report.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { arrange } from '../../src/cli/commands/adopt/access/arrangement.ts';
import { directoriesBelow, projectIn } from '../../src/cli/commands/adopt/candidates.ts';
import type { HostProject } from '../../src/cli/commands/adopt/host/projects.ts';
import { Journal } from '../../src/cli/commands/adopt/journal.ts';
import { measure } from '../../src/cli/commands/adopt/measure.ts';
import { fenceNoteOf } from '../../src/cli/commands/adopt/needs.ts';
import { type Machine, type Plan, planAdoption } from '../../src/cli/commands/adopt/plan.ts';
import { separate } from '../../src/cli/commands/adopt/replacement.ts';
import { assumedCluster, type Setting } from '../../src/cli/commands/adopt/subjects.ts';
import { assumedSite } from '../../src/cli/commands/adopt/survival.ts';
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
    details: { words: [], variables: {}, exposed: [80], fixedOn: [] },
    ...running,
  } as Container;
  return { ...projectIn(directory, {}), containers: [container] };
}

function planOf(
  found: readonly HostProject[],
  given: Partial<Setting> = {},
  machine: Partial<Machine> = {},
): Plan {
  const setting = { cluster: assumedCluster, localNode: 'this-machine', begun: new Map(), ...given };
  const none = new Set<string>();
  const { projects, posts } = separate(found, {
    isChosen: () => true,
    skipped: none,
    begun: none,
    stopped: none,
  });
  return planAdoption(projects.map(arrange(projects, setting).subjectOf), {
    posts,
    isReplaceable: true,
    measure,
    ...machine,
  });
}

const rowsOf = ({ steps }: Plan): readonly string[] =>
  steps.map(({ item }) =>
    [item.project, item.action, item.survives, ...item.reasons].join(' | ').replaceAll(root, ''),
  );

const withData = (name: string): HostProject => project(name, { volumes: [`${root}/data/${name}:/data`] });

/** It stays under Compose. */
const stopped = (one: HostProject): HostProject => ({
  ...one,
  containers: one.containers.map((container) => Object.assign({}, container, { isRunning: false })),
});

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
  expect(plan.warnings).toEqual([]);
  expect(plan.steps[1]).toMatchObject({ item: { bytes: 1000 }, neighbours: { tools: ['keeper-web-1'] } });
  expect(planOf(all, withVolumes(filled('notes'))).steps[0]?.item.action).toBe('leave');
});

test('a backup that reads the volumes and directories of apps one by one ties none of them', () => {
  const top = { volumes: { rows: { name: 'rows', external: true } } };
  const volumes = [
    'rows:/backup/rows:ro',
    `${root}/data/notes:/backup/notes:ro`,
    `${root}/data/outbox:/archive`,
  ];
  const plan = planOf([
    project('db', { volumes: ['rows:/data'] }, { top }),
    project('nightly', { image: 'offen/docker-volume-backup', volumes }, { top }),
    withData('notes'),
    withData('outbox'),
  ]);
  expect(rowsOf(plan)).toEqual([
    'db | adopt | yes',
    expect.stringMatching(/^nightly \| leave .* engine's volumes of db: back up/),
    'notes | adopt | yes',
    'outbox | adopt | no | /data/outbox stays on this machine: nightly uses it, too',
  ]);
});

test('a program with the root directory is warned of outdated data, unless it is a monitor', () => {
  const volumes = ['/:/host:ro'];
  const plan = planOf([
    project('cron', { volumes }),
    project('load', { image: 'netdata', volumes }),
    project('db', { volumes: ['rows:/data'] }, { top: { volumes: { rows: {} } } }),
    withData('notes'),
  ]);
  expect(plan.warnings).toEqual([
    expect.stringMatching(/^cron will see only outdated files in the engine's volumes of db:/),
  ]);
});

test('a dashboard that shows the use of a disk keeps no data on it', () => {
  const board = project('board', { image: 'homepage', volumes: [`${root}/data:/disk:ro`] });
  const plan = planOf([board, withData('notes')]);
  expect([plan.warnings, rowsOf(plan)[1]]).toEqual([[], 'notes | adopt | yes']);
  const exact = project('board', { image: 'homepage', volumes: [`${root}/data/notes:/disk:ro`] });
  expect(rowsOf(planOf([exact, withData('notes')]))[1]).toBe('notes | adopt | yes');
});

test("the logs of the system tie no app, and another app's logs are shared", () => {
  const guard = project('guard', { volumes: ['/var/log/auth.log:/auth:ro', '/var/log/web:/web:ro'] });
  expect(rowsOf(planOf([guard, project('web', { volumes: ['/var/log/web:/logs'] })]))[0]).toMatch(
    /^guard \| adopt \| yes \| it moves together with web \| .*prefers a node that has \/var\/log\/auth.log/,
  );
});

test('files to which another project writes do not travel, but are shared', () => {
  const web = project('web', { volumes: ['./certs:/certs:ro'] });
  mkdirSync(`${root}/stacks/web/certs`);
  writeFileSync(`${root}/stacks/web/certs/chain.pem`, 'first');
  const certbot = project('certbot', { volumes: ['../web/certs:/out'] });
  expect(rowsOf(planOf([web, certbot]))[0]).toBe('web | adopt | yes | it moves together with certbot');
  expect(rowsOf(planOf([web, stopped(certbot)]))[0]).toMatch(/^web \| leave .* to which certbot writes/);
});

test('the verdict counts on the space, shares and hardware of the other machines', () => {
  const all = [
    withData('a'),
    withData('b'),
    project('nas', { volumes: ['/nas/films:/films'] }),
    project('ai', { gpus: 'all' }),
    project('vpn', { devices: ['/dev/net/tun'] }),
  ];
  const site = assumedSite({ spareBytes: 1500, isOnNetwork: (path) => path.startsWith('/nas/') });
  const rowsWith = (others: typeof site.others): readonly string[] =>
    rowsOf(planOf(all, {}, { site: { ...site, others }, measure: (paths) => paths.length * 1000 }));
  expect(rowsWith(site.others)).toEqual([
    'a | adopt | yes',
    expect.stringMatching(/^b \| adopt \| no .* need 500B more on this machine/),
    'nas | adopt | yes',
    "ai | adopt | no | it needs a GPU | ai-web: It uses one of its node's GPUs, which other services may share",
    'vpn | adopt | yes',
  ]);
  expect(
    rowsWith([{ spareBytes: 0, gpus: 1, hasDevice: () => true, hasPath: () => false }]).slice(1, 4),
  ).toEqual([
    expect.stringMatching(/^b \| adopt \| no .* need 1000B more on another machine/),
    'nas | adopt | no | it needs /nas/films on another machine, too',
    "ai | adopt | yes | ai-web: It uses one of its node's GPUs, which other services may share",
  ]);
});

test('a project whose conversion would be refused is not stopped for it', () => {
  const site = assumedSite({ spareBytes: 10, isOnNetwork: () => false });
  const all = [
    project('db', { volumes: ['rows:/data'] }, { top: { volumes: { rows: {} } } }),
    withData('notes'),
  ];
  const refusalOf = (path: string): string | undefined =>
    path.endsWith('notes') ? 'it has a mount' : undefined;
  expect(
    rowsOf(planOf(all, {}, { site: { ...site, refusalOf }, measure: (paths) => paths.length * 1000 })),
  ).toEqual([
    expect.stringMatching(/^db \| leave .* no space/),
    'notes | leave | no | /data/notes cannot become a volume: it has a mount',
  ]);
});

test('a media app above the files of two others shares them', () => {
  const plan = planOf([
    withData('films'),
    withData('loads'),
    project('tv', { image: 'sonarr', volumes: [`${root}/data:/data`] }),
  ]);
  expect(plan.warnings).toEqual([]);
  expect(rowsOf(plan)[0]).toBe('films | adopt | yes | it moves together with loads, tv');
  expect(plan.steps.map(({ neighbours }) => neighbours.deferred)).toEqual(
    ['/data/films', '/data/loads', '/data'].map((path) => [root + path]),
  );
});

test('a shared library takes its space once, and ties its apps to what any of them needs', () => {
  const [loader, player] = [
    withData('media'),
    project('player', { volumes: [`${root}/data/media/tv:/tv:ro`] }),
  ];
  const machine = { measure: (paths: readonly string[]) => paths.length * 1000 };
  expect(planOf([loader, player], {}, machine).steps.map(({ item }) => item.bytes)).toEqual([1000, 0]);
  const tuner = project('tuner', { volumes: [`${root}/data/media/live:/live`], devices: ['/dev/dvb'] });
  expect(rowsOf(planOf([loader, player, tuner])).slice(1)).toEqual([
    'player | adopt | no | it moves only with tuner, which cannot leave this machine',
    'tuner | adopt | no | it needs the device /dev/dvb | it moves together with media, player',
  ]);
  expect(rowsOf(planOf([loader, stopped(player)]))[0]).toBe(
    'media | adopt | no | /data/media stays on this machine: player uses it, too',
  );
  expect(rowsOf(planOf([player]))).toEqual(['player | adopt | yes']);
});

test('projects in the network of a VPN are adopted after it, and only with it', () => {
  const vpn = project('vpn', { container_name: 'gluetun' }, { running: { name: 'gluetun' } });
  const loader = project('loader', { network_mode: 'container:gluetun' });
  const { steps } = planOf([loader, vpn]);
  expect(steps.map(({ item, bound }) => [item.survives, bound.map(({ name }) => name)].flat())).toEqual([
    ['yes', 'vpn', 'loader'],
    ['yes', 'vpn', 'loader'],
  ]);
  expect(rowsOf(planOf([loader, stopped(vpn)]))[0]).toMatch(/^loader \| leave .* container gluetun/);
  const skipped = {
    ...project('index', {}, { running: { networkMode: 'container:gluetun' } }),
    obstacles: ['it stays'],
  };
  expect(planOf([loader, skipped, vpn]).steps.map(({ item }) => item.action)).toEqual([
    'leave',
    'leave',
    'leave',
  ]);
});

test('a device ties an app to its machine, unless it runs without', () => {
  const all = [
    project('films', { devices: ['/dev/dri:/dev/dri'] }),
    project('radio', { devices: ['/dev/ttyUSB0'] }),
    project('stick', { volumes: ['/dev/ttyACM0:/dev/ttyACM0', '/run/dbus:/run/dbus:ro'] }),
    project('tail', { volumes: ['/var/run/tailscale:/var/run/tailscale'] }),
  ];
  expect(rowsOf(planOf(all))).toEqual([
    'films | adopt | yes | films-web: It prefers a node that has /dev/dri, and runs without it on any other',
    'radio | adopt | no | it needs the device /dev/ttyUSB0',
    'stick | adopt | no | it needs /dev/ttyACM0 on another machine, too',
    'tail | adopt | no | /var/run/tailscale stays on this machine: it belongs to a program of the node',
  ]);
});

test('a project that stays keeps what it uses', () => {
  const shared = { top: { volumes: { files: { name: 'files' } } } };
  expect(
    rowsOf(
      planOf([
        project('a', { volumes: ['files:/files'] }, shared),
        stopped(project('b', { volumes: ['files:/files'] }, shared)),
        project('db', {}, { running: { networks: ['db_default'] } }),
        project(
          'updates',
          { image: 'containrrr/watchtower', volumes: ['/var/run/docker.sock:/var/run/docker.sock'] },
          { running: { networks: ['db_default'] } },
        ),
      ]),
    ),
  ).toEqual([
    'a | leave | no | b stays under Compose, and also mounts its volume files',
    'b | leave | no | none of its containers runs: start it first',
    'db | leave | no | updates stays under Compose, and would no longer reach it on the network db_default',
    expect.stringMatching(/^updates \| leave \| no \| EDIT: .*replaces containers/),
  ]);
});

const socket = '/var/run/docker.sock';

function watchtower(name: string, words: readonly string[] = []): HostProject {
  const image = 'containrrr/watchtower';
  const mounts = [{ type: 'bind', source: socket, target: socket, volume: undefined, readOnly: false }];
  const details = { words, variables: {}, exposed: [], fixedOn: [] };
  return project(name, { image, volumes: [`${socket}:${socket}`] }, { running: { image, mounts, details } });
}

const updatesIn = ({ steps }: Plan): unknown =>
  steps.map(({ subject }) => subject.draft?.services[0]?.get('update'));

test('Watchtower is replaced once nothing that stays needs it, and the apps get its updates either way', () => {
  const broken = project('old', { networks: ['undefined'] });
  const replaced = planOf([project('a', {}), broken, watchtower('updates', ['a-web-1'])]);
  expect(replaced.steps.at(-1)?.item).toMatchObject({ action: 'adopt', isReplaced: true, survives: 'yes' });
  const kept = planOf([project('a', {}), broken, watchtower('updates')]);
  expect(rowsOf(kept).at(-1)).toBe('updates | leave | no | it still looks after old under Compose');
  for (const plan of [replaced, kept])
    expect(updatesIn(plan)).toEqual([{ mode: 'auto' }, undefined, undefined]);
});

test('a Watchtower that others need stays, while the rest of its project becomes an app', () => {
  const [tool] = watchtower('tool').containers;
  const own = project('a', {});
  const mixed = { ...own, containers: [...own.containers, { ...tool!, service: 'updates' }] };
  const plan = planOf([mixed, project('old', { networks: ['undefined'] })]);
  expect(
    plan.steps.map(({ subject, item }) => [item.action, subject.project.containers.map(({ id }) => id)]),
  ).toEqual([
    ['adopt', ['a']],
    ['leave', ['tool']],
    ['leave', ['old']],
  ]);
});

test('an app survives no better than what it needs, and not behind a port on loopback', () => {
  const top = { networks: { backend: { external: true } } };
  const networks = ['backend'];
  const rows = rowsOf(
    planOf([
      project('db', { container_name: 'postgres', devices: ['/dev/ttyUSB0'], networks }, { top }),
      project('local', { ports: ['127.0.0.1:8080:80'] }),
      project('login', { environment: { DB_HOST: 'postgres' }, container_name: 'login', networks }, { top }),
      project('wiki', { environment: { AUTH: 'http://login:9091' }, networks }, { top }),
    ]),
  );
  expect(rows.slice(1)).toEqual([
    expect.stringMatching(/^local \| adopt \| no \| its port 8080 is only on loopback/),
    expect.stringMatching(/^login \| adopt \| no \| the variable DB_HOST .* db, which does not survive/),
    expect.stringMatching(/^wiki \| adopt \| no \| the variable AUTH .* login, which does not survive/),
  ]);
});

test('the plan says that apps stop without a quorum, other than a DNS server', () => {
  const dns = project('dns', { ports: ['53:53/udp'], volumes: [`${root}/data/dns:/data`] });
  expect(fenceNoteOf(planOf([dns, project('web', {})]).steps)).toBeUndefined();
  expect(fenceNoteOf(planOf([dns, withData('photos')]).steps)).toContain('other than dns stop');
});

test('a broken file and stopped containers leave only their own project', () => {
  const all = [
    project('a', { ports: ['8080:80'] }),
    project('c', { networks: ['undefined'] }),
    project('d', {}, { running: { isRunning: false } }),
  ];
  expect(planOf(all).steps.map(({ item }) => item.action)).toEqual(['adopt', 'leave', 'leave']);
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
  // A container that has crashed once more before its stop has changed nothing that orion has.
  const restarted = before.containers.map((one) =>
    Object.assign({}, one, { isRunning: false, startedAt: 'later' }),
  );
  expect(rowsOf(planOf([{ ...before, containers: restarted }], { begun: journal.read() }))).toEqual([
    'notes | adopt | yes | an earlier command has begun it',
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
