// What becomes of the paths and volumes of a Compose project: with and without protection, and at later starts.

import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { suggestSync } from '../../src/cli/commands/services/protect/suggest-sync.ts';
import { anonymousVolumesOf } from '../../src/importing/anonymous-volumes.ts';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { volumeOfTitle } from '../../src/importing/compose/translate/names.ts';
import type { Protection } from '../../src/importing/compose/translate/storage.ts';
import { candidatesOf, planProtection, type Situation, withRoots } from '../../src/importing/protection.ts';
import { runningProject } from '../../src/importing/running-project.ts';
import { present } from '../../src/lib/assert.ts';
import type { DataFacts, ServiceFacts, VolumeFacts } from '../../src/model/data-facts.ts';
import { documentOf, parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Node } from '../../src/model/objects.ts';
import type { Finding } from '../../src/model/volumes/conversion-schema.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const GiB = 1_024 ** 3;

/** A project whose services have these mounts. */
function projectOf(
  mounts: Readonly<Record<string, readonly string[]>>,
  others: object = {},
  files = {},
): string {
  const services = Object.entries(mounts).map(
    ([name, volumes]) => [name, { image: 'app:1', volumes }] as const,
  );
  return folderWith({
    'compose.yaml': JSON.stringify({ services: Object.fromEntries(services), ...others }),
    ...files,
  });
}

const factsOf = (facts: Partial<DataFacts>): DataFacts => ({
  keepsQuorum: true,
  services: [],
  volumes: [],
  ...facts,
});

function started(
  directory: string,
  facts: Partial<DataFacts> = {},
  protection: Partial<Protection> = {},
): ComposeApp {
  const data = factsOf(facts);
  const cluster: Cluster = {
    isSecure: true,
    settings: new Set(),
    volumes: new Set(data.volumes.map(({ name }) => name)),
    mountSources: new Set(data.services.flatMap(({ mounts }) => mounts.map(({ source }) => source))),
    localNodes: { kind: 'some', name: 'pi-1' },
    data,
    protection: { isAsked: undefined, localNode: 'pi-1', ...protection },
  };
  return new ComposeApp(directory, {}, cluster);
}

const serviceFacts = (facts: Partial<ServiceFacts>): ServiceFacts => ({
  name: 'app-web',
  app: 'app',
  mounts: [],
  filePaths: [],
  volumes: [],
  imagePaths: [],
  isProtected: false,
  ...facts,
});

const volumeFacts = (facts: Partial<VolumeFacts> & { name: string }): VolumeFacts => ({
  hasData: true,
  isAutomatic: false,
  isImported: true,
  ...facts,
});

/** Plans with the findings of a survey by title, and imports again. */
function protect(
  directory: string,
  findings: Readonly<Record<string, Finding>>,
  { facts = {}, ...situation }: Partial<Omit<Situation, 'facts'>> & { facts?: Partial<DataFacts> } = {},
) {
  const project = { name: 'app', directory, data: started(directory, facts, { isAsked: true }).data };
  const around = { project, facts: factsOf(facts), node: 'pi-1', reach: situation.reach };
  const candidates = withRoots(candidatesOf(project, around.facts), around);
  const plan = planProtection(candidates, {
    project,
    facts: factsOf(facts),
    node: 'pi-1',
    isMove: false,
    hasFilesElsewhere: () => false,
    ...situation,
    survey: {
      isMeasuring: false,
      spareBytes: 100 * GiB,
      holderBytes: 100 * GiB,
      ...situation.survey,
      findings: candidates.map(({ title }) => findings[title] ?? { kind: 'missing' }),
    },
  });
  const results = Object.fromEntries(plan.rows.map(({ title, result }) => [title, result]));
  return { plan, results, app: started(directory, facts, { isAsked: true, fates: plan.fates }) };
}

const directory = (bytes = 1, more: Partial<Finding> = {}): Finding => ({
  kind: 'directory',
  bytes,
  ...more,
});

test.each<[string, object, Partial<ServiceFacts> | undefined, boolean | undefined, string[]]>([
  ['a new app', {}, undefined, undefined, ['orion/protect']],
  ['--no-protect', { protect: true }, undefined, false, ['orion/no-protect']],
  ['protect: false', { protect: false }, undefined, undefined, ['orion/no-protect']],
  ['an app that has declined', {}, { declinesProtection: true }, undefined, ['orion/no-protect']],
  ['--protect later', { protect: false }, { declinesProtection: true }, true, ['orion/protect']],
  ['a protected app', {}, { isProtected: true }, undefined, ['orion/protect']],
  ['--no-protect later', {}, { isProtected: true }, false, ['orion/no-protect']],
  ['an app of release 0.5.0', {}, {}, undefined, []],
])('the labels record the protection: %s', (_, extension, existing, isAsked, labels) => {
  const project = projectOf({ web: ['./data:/data'] }, { 'x-orion': extension });
  const { text } = started(project, { services: existing ? [serviceFacts(existing)] : [] }, { isAsked });
  expect(text.match(/orion\/(?:no-)?protect\b/g) ?? []).toEqual(labels);
});

describe('without protection', () => {
  const mounts = { web: ['./data:/data', './conf:/conf:ro', '/etc/localtime:/etc/localtime'] };

  test('a new app sends its read-only files, needs no label, and names the data that has no copy', () => {
    const app = started(
      projectOf(mounts, {}, { 'conf/a': '1' }),
      {},
      { isAsked: false, command: 'orion start compose.yaml --protect' },
    );
    expect(app.service('web')).toMatchObject({
      mounts: [{ target: '/data' }, { source: '/etc/localtime', shared: true }],
      mountedFiles: [{ target: '/conf' }],
      imageVolumes: {},
      placement: { labels: {} },
    });
    expect(app.summary).toEqual([
      expect.stringMatching(/\.\/data has no copy .*orion start .*compose.yaml --protect/),
    ]);
  });

  test('an app of release 0.3.0 keeps its mounts and its label', () => {
    const path = projectOf(mounts, {}, { 'conf/a': '1' });
    const sources = [
      { source: join(path, 'data') },
      { source: join(path, 'conf') },
      { source: '/etc/localtime' },
    ];
    const facts = { services: [serviceFacts({ mounts: sources, labelledNode: 'pi-1' })] };
    const kept = started(path, facts).service('web');
    expect(kept.mounts?.map(({ source }) => ({ source }))).toEqual(sources);
    expect([kept.mountedFiles, Object.values(kept.placement.labels)]).toEqual([undefined, ['pi-1']]);
    expect(protect(path, { './data': directory() }, { facts }).app.service('web')).toMatchObject({
      mountedFiles: [{ target: '/conf' }],
      placement: { labels: {} },
    });
  });

  test('what a service writes to does not travel, and its readers still see it', () => {
    const path = projectOf(
      { web: ['./site:/site:ro', './certs/live:/live:ro'], bot: ['./site/uploads:/up', './certs:/certs'] },
      {},
      { 'site/index': '1', 'site/uploads/a': '1', 'certs/live/key': '1' },
    );
    expect(started(path).service('web')).toMatchObject({
      mountedFiles: [{ target: '/site' }],
      mounts: [
        { source: join(path, 'site/uploads'), target: '/site/uploads', readOnly: true },
        { source: join(path, 'certs/live'), target: '/live', readOnly: true },
      ],
    });
  });

  test('volumes with one name are one volume, unless the project has its own already', () => {
    const path = projectOf({ web: ['files:/files'] }, { volumes: { files: { name: 'podcasts' } } });
    const sharing = started(path, { volumes: [volumeFacts({ name: 'podcasts', owner: 'fetcher' })] });
    expect([sharing.manifest.sections?.volumes, sharing.edits]).toEqual([
      [{ name: 'podcasts', external: true }],
      [],
    ]);
    const foreign = volumeFacts({ name: 'podcasts', owner: 'mine', isImported: false });
    expect(started(path, { volumes: [foreign] }).edits).toHaveLength(1);
    const own = volumeFacts({ name: 'app-files', owner: 'app' });
    expect(started(path, { volumes: [own] }).service('web').volumes).toMatchObject([{ volume: 'app-files' }]);
  });
});

describe('--protect', () => {
  test('converts directories, files and volumes of Compose, and keeps what is not data', () => {
    const path = projectOf(
      {
        web: ['./data:/data', './data/up:/up:ro', './a.db:/a.db', 'db:/db', './new:/new', '/mnt/nas:/nas'],
        proxy: ['/etc/letsencrypt:/certs:ro', '/var/run/docker.sock:/var/run/docker.sock'],
      },
      { volumes: { db: {} } },
    );
    const { plan, app } = protect(path, {
      './data': directory(),
      './a.db': { kind: 'file', bytes: 1 },
      'volume app_db': directory(),
      '/mnt/nas': { kind: 'remote' },
      '/etc/letsencrypt': directory(),
    });
    expect(plan.conversions.map(({ source }) => source)).toEqual([
      { kind: 'docker', volume: 'app_db' },
      { kind: 'path', path: join(path, 'data') },
      { kind: 'path', path: join(path, 'a.db') },
    ]);
    const [db, data, file] = plan.conversions.map(({ volume }) => volume);
    expect(app.service('web').volumes).toEqual([
      { volume: file, target: '/a.db', subPath: 'a.db' },
      { volume: data, target: '/data' },
      { volume: db, target: '/db' },
      { volume: expect.stringMatching(/^app-new-/), target: '/new' },
      { volume: data, target: '/up', subPath: 'up', readOnly: true },
    ]);
    expect(app.service('web').mounts).toEqual([
      { source: '/mnt/nas', target: '/nas', shared: true, remote: true },
    ]);
    expect(app.service('proxy').mounts).toHaveLength(2);
  });

  test('leaves a directory that fits nowhere, that another app uses, or that is local, and converts the rest', () => {
    const paths = ['/mnt/hdd/films', '/data/media/tv', '/data/inbox', '/mnt/hdd/mine', '/srv', './config'];
    const path = projectOf(
      { web: paths.map((one, at) => `${one}:/m${at}`) },
      { 'x-orion': { local: ['/mnt/hdd/mine'] } },
    );
    const other = serviceFacts({
      name: 'arr',
      app: 'arr',
      mounts: [{ source: '/data/media' }, { source: '/' }],
    });
    const scanner = { container: 'scanner', project: 'scan', isRunning: false, isWritable: true };
    const findings = {
      '/mnt/hdd/films': directory(900 * GiB),
      '/data/media/tv': directory(),
      '/data/inbox': directory(1, { foreignMounts: [scanner] }),
      './config': directory(),
    };
    expect(protect(path, findings, { facts: { services: [other] } }).results).toEqual({
      '/mnt/hdd/films': expect.stringMatching(/^stays.*another node needs 800Gi more.*`copies: 0`.*x-orion/),
      '/data/media/tv': expect.stringMatching(/^stays.*the app arr/),
      '/data/inbox': expect.stringMatching(/^stays.*scanner/),
      '/mnt/hdd/mine': expect.stringMatching(/^stays.*x-orion.local/),
      '/srv': expect.stringMatching(/^stays/),
      './config': expect.stringMatching(/^copied/),
    });
  });

  test('leaves a directory that another app sees, however it is spelled, and names those that lose sight of it', () => {
    const path = projectOf({ web: ['/media/tv:/tv', './config:/config'] });
    const resultsWith = (source: string, finding: Partial<Finding> = {}): readonly string[] => {
      const player = serviceFacts({ name: 'player', app: 'player', mounts: [{ source, readOnly: true }] });
      const findings = { '/media/tv': directory(1, finding), './config': directory() };
      return Object.values(protect(path, findings, { facts: { services: [player] } }).results);
    };
    const [stays, copied] = [
      expect.stringMatching(/^stays.*the app player/),
      expect.stringMatching(/^copied[^;]*$/),
    ];
    expect(resultsWith('/media')).toEqual([stays, copied]);
    expect(resultsWith('/media/tv/new')).toEqual([stays, copied]);
    expect(resultsWith('/link', { above: ['/link'] })).toEqual([stays, copied]);
    expect(resultsWith('/link', { within: ['/link'] })).toEqual([stays, copied]);
    expect(resultsWith('/')).toEqual([copied, copied]);
    expect(resultsWith(dirname(path))).toEqual([copied, copied]);
    const stopped = { container: 'player-1', project: 'player', isRunning: false, isWritable: false };
    expect(resultsWith('/other', { foreignMounts: [stopped] })).toEqual([copied, copied]);
  });

  test('a new mount above an original shows its volume, and an existing one stays as it is', () => {
    const path = projectOf({ web: ['/data:/all:ro'] });
    const ofFetcher = (name: string, from: string): VolumeFacts =>
      volumeFacts({ name, owner: 'fetcher', original: { app: 'fetcher', node: 'pi-1', path: from } });
    const volumes = [
      ofFetcher('tv', '/data/tv'),
      ofFetcher(volumeOfTitle('fetcher', './config'), '/data/fetcher/config'),
    ];
    const shown = [{ volume: 'tv', target: '/all/tv', readOnly: true }];
    const first = started(path, { volumes });
    expect(first.service('web').volumes).toEqual(shown);
    expect(first.text).toMatch(/does not see the current files of\W+data\/fetcher\/config/);
    const existing = (more: Partial<ServiceFacts>): ComposeApp =>
      started(path, { volumes, services: [serviceFacts({ mounts: [{ source: '/data' }], ...more })] });
    expect(existing({ volumes: ['tv'], volumeTargets: ['/all/tv'] }).service('web').volumes).toEqual(shown);
    expect(existing({}).service('web').volumes).toBeUndefined();
    const failedOver = existing({ node: 'pi-2', volumes: ['tv'], volumeTargets: ['/all/tv'] });
    expect(failedOver.service('web').volumes).toEqual(shown);
  });

  test('leaves a directory that another project of the same directory mounts', () => {
    const path = projectOf({ web: ['./media:/media'] });
    const reader = { container: 'tv-1', project: 'tv', directory: path, isRunning: true, isWritable: false };
    const resultWith = (project: string): string | undefined =>
      protect(
        path,
        { './media': directory(1, { foreignMounts: [reader] }) },
        { leftovers: { project, startsAtBoot: false, services: [] } },
      ).results['./media'];
    expect(resultWith('app')).toMatch(/^stays.*the container tv-1/);
    expect(resultWith('tv')).toMatch(/^copied/);
  });

  test('says whether the containers of an anonymous volume are gone, or were not searched', () => {
    const { composeServices } = started(projectOf({ web: ['/cache'] })).data;
    const results = [{ startsAtBoot: false, services: [] }, undefined].map(
      (leftovers) =>
        anonymousVolumesOf('app', composeServices, { leftovers, facts: factsOf({}) }).rows[0]?.result,
    );
    expect(results).toEqual([
      expect.stringContaining('no container'),
      expect.stringContaining('not searched'),
    ]);
  });

  test('the disk that was chosen in the plan holds until the file names one', () => {
    const original = { app: 'app', node: 'pi-1', path: '/mnt/hdd/photos', keptDisk: 'hdd' };
    const volumes = [volumeFacts({ name: 'photos', owner: 'app', original })];
    const listed = (extension: object): unknown =>
      started(projectOf({ web: ['/mnt/hdd/photos:/photos'] }, { 'x-orion': extension }), { volumes }).manifest
        .sections?.volumes;
    expect([listed({}), listed({ disk: 'ssd' })]).toEqual([
      [{ name: 'photos', disk: 'hdd' }],
      [{ name: 'photos', disk: 'ssd' }],
    ]);
  });

  test('with --move, needs no space for a second copy, and never renames the project', () => {
    const survey = { findings: [], isMeasuring: false, spareBytes: GiB };
    const large = directory(50 * GiB, { canMove: true });
    const path = projectOf({ web: ['./data:/data'] });
    expect(protect(path, { './data': large }, { survey }).results['./data']).toMatch(/^stays.*--move/);
    expect(protect(path, { './data': large }, { survey, isMove: true }).plan.conversions).toMatchObject([
      { isMove: true },
    ]);
    const whole = protect(
      projectOf({ web: ['.:/app'] }),
      { './': directory(1, { canMove: true }) },
      { isMove: true },
    );
    expect(whole.results['./']).toMatch(/^copied.*cannot be renamed/);
  });

  test('never starts empty what has data', () => {
    const path = projectOf({ web: ['./data:/data'] });
    const mounted = { services: [serviceFacts({ mounts: [{ source: join(path, 'data') }] })] };
    const running = { container: 'app-web-1', project: 'app', isRunning: true, isWritable: true };
    expect(() => protect(path, {}, { facts: mounted })).toThrow(/mount its disk/);
    expect(() => protect(path, {}, { hasFilesElsewhere: () => true })).toThrow(/files on this machine/);
    expect(() => protect(path, { './data': directory(1, { foreignMounts: [running] }) })).toThrow(
      /compose -p app stop/,
    );
    expect(() => protect(path, { './data': directory(1, { refusal: 'no' }) })).toThrow(/x-orion.local/);
  });

  test('is refused while the project runs under another name, and for two names of one directory', () => {
    const path = projectOf({ web: ['./data:/data', '/mnt/link:/same'] });
    const running = {
      container: 'old-web-1',
      project: 'old',
      directory: path,
      isRunning: true,
      isWritable: true,
    };
    expect(() => protect(path, { './data': directory(1, { foreignMounts: [running] }) })).toThrow(
      /-p old stop/,
    );
    const same = directory(1, { realPath: join(path, 'data') });
    expect(() => protect(path, { './data': same, '/mnt/link': same })).toThrow(/leads into/);
  });

  test('says that it comes too late for a volume of Compose whose successor has data', () => {
    const path = projectOf({ web: ['db:/db'] }, { volumes: { db: {} } });
    const facts = { volumes: [volumeFacts({ name: 'app-db', owner: 'app' })] };
    const { plan, results } = protect(path, { 'volume app_db': directory() }, { facts });
    expect(plan.conversions).toEqual([]);
    expect(results['volume app_db']).toContain('orion volume import app-db --from pi-1:docker:app_db');
  });

  test('asks before a volume hides files: of another project of its name, or from the time in x-orion.local', () => {
    const path = projectOf({ web: ['./data:/data'] }, {}, { 'data/mine': '1' });
    const name = present(
      protect(path, { './data': directory() }).plan.conversions[0],
      'it is converted',
    ).volume;
    const volumesFrom = (from: string): VolumeFacts[] => [
      volumeFacts({ name, owner: 'app', original: { app: 'app', node: 'pi-1', path: from } }),
    ];
    const own = join(path, 'data');
    expect(started(path, { volumes: volumesFrom(own) }).edits).toEqual([]);
    expect(started(path, { volumes: volumesFrom('/other/data') }).edits).toHaveLength(1);
    const services = [serviceFacts({ mounts: [{ source: own }] })];
    expect(started(path, { volumes: volumesFrom(own), services }).edits).toHaveLength(1);
  });

  test('is remembered, also if the command ended after the conversion, and other apps get the same volume', () => {
    const path = projectOf({ web: ['/srv/share:/share'] });
    const { plan, app } = protect(path, { '/srv/share': directory() });
    const name = present(plan.conversions[0], 'it is converted').volume;
    const original = { app: 'app', node: 'pi-1', path: '/srv/share' };
    const volumes = [volumeFacts({ name, owner: 'app', original })];
    const later = started(path, {
      volumes,
      services: [serviceFacts({ volumes: [name] })],
    });
    expect(later.manifest).toMatchObject(app.manifest);
    expect(later.service('web')).toEqual(app.service('web'));
    const ofOther = [
      volumeFacts({ name: 'theirs', owner: 'other', original: { ...original, app: 'other' } }),
    ];
    expect(started(path, { volumes: ofOther }).service('web').volumes).toMatchObject([{ volume: 'theirs' }]);
    expect(started(path, { volumes: ofOther }, { localNode: 'pi-2' }).service('web').volumes).toBeUndefined();
    const local = projectOf({ web: ['/srv/share:/share'] }, { 'x-orion': { local: ['/srv/share'] } });
    expect(started(local, { volumes, services: [serviceFacts({ volumes: [name] })] }).edits).toHaveLength(1);
  });
});

describe('a shared directory', () => {
  const reach = {
    isAsked: false,
    holdsProjects: () => false,
    realPaths: new Map([['/link', '/data/media']]),
  };
  const other = (
    app: string,
    mounts: ServiceFacts['mounts'],
    more: Partial<ServiceFacts> = {},
  ): ServiceFacts =>
    serviceFacts({ name: app, app, containerName: app, isProtected: true, appNode: 'pi-1', mounts, ...more });
  const findings = { '/data': directory(), '/data/media': directory(), '/data/loads': directory() };
  const loader = (): string => projectOf({ web: ['/data/loads:/loads'] });

  test('becomes one volume at the outermost mount, for all apps and however they spell it', () => {
    const services = [
      other('arr', [{ source: '/data' }]),
      other('player', [{ source: '/link', readOnly: true }]),
    ];
    const { plan, app } = protect(loader(), findings, { facts: { services }, reach });
    const [conversion] = plan.conversions;
    expect(plan.conversions).toMatchObject([
      { source: { path: '/data' }, sharedWith: ['arr', 'player'], links: { '/link': '/data/media' } },
    ]);
    const volume = present(conversion, 'it is converted').volume;
    expect(app.service('web').volumes).toEqual([{ volume, subPath: 'loads', target: '/loads' }]);

    const original = { app: 'loader', node: 'pi-1', path: '/data', links: conversion?.links };
    const volumes = [volumeFacts({ name: volume, owner: 'loader', original })];
    expect(started(projectOf({ web: ['/link/tv:/tv:ro'] }), { volumes }).service('web').volumes).toEqual([
      { volume, subPath: 'media/tv', target: '/tv', readOnly: true },
    ]);
  });

  test.each<[string, Partial<ServiceFacts>]>([
    ['has declined protection', { isProtected: false, declinesProtection: true }],
    ['was never protected', { isProtected: false }],
    ['lists it as local', { localPaths: ['/data/loads'] }],
    ['comes from a manifest', { containerName: undefined }],
    ['runs on another node', { appNode: 'pi-2' }],
  ])('stays for all if one app %s', (_, more) => {
    const services = [other('arr', [{ source: '/data' }]), other('odd', [{ source: '/data/loads' }], more)];
    expect(protect(loader(), findings, { facts: { services }, reach }).plan.conversions).toEqual([]);
  });

  test('stays while a container of Compose uses another part of it', () => {
    const foreignMounts = [{ container: 'books', project: 'books', isRunning: true, isWritable: false }];
    const found = { ...findings, '/data': directory(1, { foreignMounts }) };
    const facts = { services: [other('arr', [{ source: '/data' }])] };
    expect(protect(loader(), found, { facts, reach }).plan.conversions).toEqual([]);
  });

  test('is converted by a reader if another app writes, and otherwise only on request', () => {
    const convertedWith = (services: ServiceFacts[], isAsked: boolean, path = '/data/media'): number =>
      protect(
        projectOf({ web: [`${path}:/m:ro`] }),
        { [path]: directory() },
        { facts: { services }, reach: { ...reach, isAsked } },
      ).plan.conversions.length;
    expect([
      convertedWith([other('arr', [{ source: '/data/media/tv' }])], false),
      convertedWith([], false),
      convertedWith([], true),
      convertedWith([], true, '/var/log/nginx'),
    ]).toEqual([1, 0, 1, 0]);
  });
});

test('a container joins one of another app, and is left out while no app has that', () => {
  const path = folderWith({
    'compose.yaml': JSON.stringify({
      services: { web: { image: 'app:1', network_mode: 'container:gluetun' } },
    }),
  });
  const services = [serviceFacts({ name: 'vpn-tunnel', app: 'vpn', containerName: 'gluetun' })];
  expect(started(path, { services }).service('web').container).toMatchObject({
    network: 'service:vpn-tunnel',
  });
  expect(started(path).text).toMatch(/EDIT: Left out: web/);
});

test('a running app is protected without its file, which finds the volumes also from another directory', () => {
  const project = () =>
    projectOf(
      { web: ['./data:/a', './db/data:/b', '/srv/data:/c', '/srv/share:/d'] },
      { 'x-orion': { local: ['/srv/share'] } },
    );
  const path = project();
  const { spec } = present(started(path).manifest.services[0], 'it has a service');
  const own = serviceFacts({ mounts: [...(spec.mounts ?? [])], node: 'pi-1', localPaths: ['/srv/share'] });
  const volumes = runningProject('app', factsOf({ services: [own] }))
    .data.paths.filter(({ obstacle }) => obstacle === undefined)
    .map((one) =>
      volumeFacts({ name: one.volume, owner: 'app', original: { app: 'app', node: 'pi-1', path: one.path } }),
    );
  expect(volumes).toHaveLength(3);
  for (const directory of [path, project()])
    expect(started(directory, { volumes }).service('web')).toMatchObject({
      volumes: volumes.map(({ name }) => ({ volume: name })),
      mounts: [{ source: '/srv/share' }],
    });
});

describe('x-orion', () => {
  const withExtension = (extension: object): string =>
    projectOf(
      { web: ['db:/db', 'cache:/cache', './up:/up'] },
      { volumes: { db: {}, cache: {} }, 'x-orion': extension },
    );

  test('sets the fields of all volumes, and of one by its name or path', () => {
    const volumes = { cache: { copies: 0, backup: 'off' }, './up': { everySeconds: '30' } };
    const path = withExtension({ failover: 'auto', backup: { to: 'nas' }, volumes });
    const { app } = protect(path, { './up': directory() });
    const failover = { afterSeconds: 60, maxAgeSeconds: 900 };
    expect(app.manifest.sections?.volumes).toEqual([
      { name: 'app-cache', copies: 0, backup: 'off' },
      { name: 'app-db', failover, backup: { to: 'nas' } },
      { name: expect.stringMatching(/^app-up-/), failover, backup: { to: 'nas' }, everySeconds: 30 },
    ]);
    expect(app.service('web').imageVolumes).toEqual({ failover, backup: { to: 'nas' } });
  });

  test('sets sync and size, except for caches, and the manifest can be written and read again', () => {
    const app = started(
      withExtension({ sync: true, size: '1Gi', volumes: { cache: { copies: 0 }, db: { size: 2 ** 31 } } }),
    );
    const [db, cache] = app.manifest.sections?.volumes ?? [];
    expect([cache?.sync, db]).toEqual([undefined, { name: 'app-db', sync: true, size: 2 ** 31 }]);
    expect(app.service('web').imageVolumes).toEqual({ sync: true, size: 2 ** 30 });
    expect(parseManifests(JSON.stringify(documentOf(app.manifest)), 'json')).toEqual([app.manifest]);
    expect(started(withExtension({ sync: true })).text).toMatch(/EDIT: .*add a size/);
  });

  test('is suggested for a database without sync, if two nodes can keep the whole promise', () => {
    const nodeWith = (status: object): Node =>
      ({
        metadata: { name: 'pi' },
        spec: {},
        status: { sync: {}, capabilities: ['level5'], ...status },
      }) as Node;
    const node = nodeWith({});
    const suggestion = (image: string, nodes: readonly Node[], extension = {}): string | undefined => {
      const file = {
        services: { db: { image, volumes: ['db:/data'] } },
        volumes: { db: {} },
        'x-orion': extension,
      };
      return suggestSync(started(projectOf({}, file)).draft, nodes);
    };
    expect(suggestion('postgres:17', [node, node])).toContain('"db": { sync: true');
    expect(suggestion('postgres:17', [node])).toBeUndefined();
    expect(suggestion('postgres:17', [node, node], { sync: false })).toBeUndefined();
    const weaker = nodeWith({ sync: { weakness: 'its file system is zfs' } });
    expect(suggestion('postgres:17', [node, weaker])).toBeUndefined();
    expect(suggestion('mongo-express', [node, node])).toBeUndefined();
  });

  test('a small cluster gets the wish for failover with the protection, but not for an app of 0.4.0 without --protect', () => {
    const failoverOf = (extension: object, services: ServiceFacts[], isAsked?: true): unknown =>
      started(withExtension(extension), { keepsQuorum: false, isSmall: true, services }, { isAsked }).manifest
        .sections?.volumes?.[0]?.failover;
    const protectedOne = (isAutomatic: boolean): ServiceFacts[] => [
      serviceFacts({ isProtected: true, imageVolumes: { isAutomatic } }),
    ];
    expect(failoverOf({}, [])).toEqual(expect.any(Object));
    expect(failoverOf({ failover: 'manual' }, [], true)).toBe('manual');
    expect(failoverOf({}, protectedOne(true))).toEqual(expect.any(Object));
    expect(failoverOf({}, protectedOne(false))).toBeUndefined();
    expect(failoverOf({}, protectedOne(false), true)).toEqual(expect.any(Object));
  });

  test('only a failover that protection sets is marked as implied', () => {
    const isMarked = (extension: object, services: ServiceFacts[]): boolean =>
      started(withExtension(extension), { services }, { isAsked: true, isAutomatic: true }).text.includes(
        'orion/implied-failover',
      );
    const earlier = serviceFacts({ isProtected: true, imageVolumes: { isAutomatic: true } });
    expect(isMarked({}, [])).toBe(true);
    expect(isMarked({}, [{ ...earlier, isFailoverImplied: true }])).toBe(true);
    expect(isMarked({ failover: 'auto' }, [{ ...earlier, isFailoverImplied: true }])).toBe(false);
    expect(isMarked({}, [earlier])).toBe(false);
  });

  test('decides over the failover that --protect would set', () => {
    const failoverOf = (extension: object): unknown =>
      started(withExtension(extension), {}, { isAsked: true, isAutomatic: true }).manifest.sections
        ?.volumes?.[0]?.failover;
    expect([failoverOf({}), failoverOf({ failover: 'manual' })]).toEqual([expect.any(Object), 'manual']);
  });

  test.each([
    [{ protect: 'maybe' }, /x-orion.protect.*true or false/],
    [{ copy: 2 }, /x-orion.copy.*unknown key/],
    [{ copies: 9 }, /x-orion.copies/],
    [{ volumes: { other: {} } }, /no volume "other"/],
  ])('%j is refused with its place', (extension, message) => {
    expect(() => started(withExtension(extension))).toThrow(message);
  });
});
