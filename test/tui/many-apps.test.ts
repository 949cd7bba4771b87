// What all interfaces say about 40 apps, while all is well and with a dead machine.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { appNamed } from '../../src/model/apps.ts';
import type { Condition } from '../../src/model/metadata.ts';
import type { OrionObject, Service, Volume } from '../../src/model/objects.ts';
import { automaticFailoverText, awaitedReportText } from '../../src/model/volumes/failover-choice.ts';
import { appsOf } from '../../src/views/apps/apps.ts';
import { endpointsIn } from '../../src/views/apps/endpoints.ts';
import { groupApps } from '../../src/views/apps/groups.ts';
import { failoverOffer, fatesOf, fateText } from '../../src/views/explain/fates.ts';
import { headlineOf } from '../../src/views/explain/headline.ts';
import { whyApp } from '../../src/views/explain/why-members.ts';
import { causesOf } from '../../src/views/model/causes.ts';
import { World } from '../../src/views/model/world.ts';
import { ago, demoMs, metadata, node, replica, service } from './demo.ts';

type Stage = 'ready' | 'starting' | 'updating' | 'unplaced';

const conditions: Record<Stage, readonly Pick<Condition, 'type' | 'status' | 'reason'>[]> = {
  ready: [],
  starting: [
    { type: 'Available', status: 'False', reason: 'NoReplicas' },
    { type: 'Progressing', status: 'True', reason: 'RollingOut' },
  ],
  updating: [{ type: 'Progressing', status: 'True', reason: 'RollingOut' }],
  unplaced: [{ type: 'Placed', status: 'False', reason: 'NoNode' }],
};

function member(app: string, name: string, state: Stage, more: Partial<Service['spec']> = {}): Service {
  const ready = state === 'ready' ? 1 : 0;
  const row = service(name, {
    replicas: 1,
    ready,
    running: ready,
    revision: 1,
    conditions: Array.from(conditions[state], (one) => ({
      ...one,
      message: name,
      lastTransitionTime: ago(1),
    })),
    more: { app, ...more },
  });
  return { ...row, metadata: metadata(name, { owner: app }) };
}

const volume = (app: string, status: Partial<Volume['status']>, spec: Volume['spec'] = {}): Volume => ({
  kind: 'Volume',
  metadata: metadata(app, { owner: app }),
  spec,
  status: { phase: 'ready', epoch: 1, usedBy: [`${app}-db`], node: 'nuc', ...status },
});

const appsNamed = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${at + 10}`);

const working = (app: string): readonly Service[] =>
  ['web', 'db'].map((one) => member(app, `${app}-${one}`, 'ready'));

const onNas = (one: Service): Service => ({
  ...one,
  status: { ...one.status, appNode: { name: 'nas' } },
});

/** An app whose volume is on nas, with a copy on nuc. */
function copied(
  app: string,
  hint: string,
  { obstacle, spec }: { obstacle?: string; spec?: Volume['spec'] } = {},
): readonly OrionObject[] {
  const outage = 'its node nas is down';
  const failover = { targets: [{ node: 'nuc', ...(obstacle && { obstacle }) }], emptied: [] };
  return [
    onNas(member(app, `${app}-web`, 'unplaced')),
    onNas(member(app, `${app}-db`, 'unplaced', { volumes: [{ volume: app }] })),
    volume(app, { node: 'nas', outage, warnings: [`${outage}: ${hint}`], failover }, spec),
  ];
}

/** An app with a directory of nas. */
function bound(app: string): readonly Service[] {
  const db = onNas(
    member(app, `${app}-db`, 'unplaced', { mounts: [{ source: '/srv/media', target: '/media' }] }),
  );
  const bindings = [{ index: 0, node: 'nas', mounts: ['/srv/media'], imageVolumes: [] }];
  return [onNas(member(app, `${app}-web`, 'unplaced')), { ...db, status: { ...db.status, bindings } }];
}

function worldOf(nas: 'ready' | 'unknown' | 'down', ...items: readonly OrionObject[]): World {
  const world = new World();
  world.reset([node('nas', { state: nas }), node('nuc'), node('pi'), ...items], 1);
  return world;
}

const automatic = `${automaticFailoverText} the copy on nuc`;
const manual = '`orion volume failover app/nextcloud` continues from the copy on nuc';
const automatics = ['gitea', 'immich', 'mealie'].flatMap((app) => copied(app, automatic));
const dead = worldOf(
  'down',
  ...automatics,
  ...copied('nextcloud', manual),
  ...copied('jellyfin', 'nuc lacks /srv/media', { obstacle: 'nuc lacks /srv/media' }),
  ...appsNamed('bound', 12).flatMap(bound),
  member('draw', 'draw', 'starting'),
  replica('draw', 0, { node: 'nas', state: 'lost' }),
  ...appsNamed('held', 4).flatMap(working),
  ...appsNamed('held', 4).map((app) => volume(app, { warnings: ['its holder nas is down'] })),
  ...appsNamed('well', 18).flatMap(working),
);

const groupsIn = (world: World): readonly string[] =>
  groupApps(appsOf(world, endpointsIn(world)), causesOf(world, demoMs), world).map(
    ({ title, apps }) => `${title.text}: ${apps.length}`,
  );

const causeIn = (world: World) => present(causesOf(world, demoMs)[0], 'there is a cause');
const fatesIn = (world: World): readonly string[] => fatesOf(causeIn(world), world).map(fateText);
const offerIn = (world: World): readonly string[] =>
  failoverOffer(causeIn(world), world).map((one) => one.metadata.name);

test('a start, an update and a stopped app are no problems, and each state is said once', () => {
  const stopped = member('minecraft', 'minecraft', 'starting', { stopped: true });
  const world = worldOf(
    'ready',
    stopped,
    member('immich', 'immich', 'updating'),
    member('mealie', 'mealie', 'starting'),
    ...appsNamed('well', 37).flatMap(working),
  );
  expect(causesOf(world, demoMs)).toEqual([]);
  expect(groupsIn(world)).toEqual(['starting: 1', 'updating: 1', 'ready: 37', 'stopped: 1']);
});

test('a dead machine is one cause, which says what becomes of its apps', () => {
  expect(causesOf(dead, demoMs).map((one) => headlineOf(one, dead))).toEqual([
    'The machine nas is down, which affects 22 apps',
  ]);
  expect(fatesIn(dead)).toEqual([
    'nextcloud needs a manual failover',
    '13 apps are down until nas is back',
    '4 apps fail over automatically',
    '4 apps still run, with less redundancy',
  ]);
  expect(groupsIn(dead)).toEqual(['needs a failover: 1', 'waits for nas: 13', 'fails over: 4', 'ready: 22']);
});

test('the offer has the failovers that wait for a user, or else the automatic ones', () => {
  expect(offerIn(dead)).toEqual(['nextcloud']);
  expect(offerIn(worldOf('down', ...automatics))).toEqual(['gitea', 'immich', 'mealie']);
});

test('a page that was open when the machine died gets the offer from its poll', () => {
  const world = worldOf('down', volume('nextcloud', { node: 'nas' }));
  world.refreshLiveStatus(
    copied('nextcloud', manual).filter((one) => one.kind === 'Volume'),
    demoMs,
  );
  expect(offerIn(world)).toEqual(['nextcloud']);
});

test('a new leader that lacks reports does not ask for a failover that is automatic', () => {
  const spec = { failover: { afterSeconds: 60, maxAgeSeconds: 900 } };
  const world = worldOf('down', ...copied('immich', `${awaitedReportText} pi`, { spec }));
  expect(fatesIn(world)).toEqual(['immich fails over automatically']);
});

test('nothing is predicted for a machine that is only silent', () => {
  expect(fatesIn(worldOf('unknown', ...bound('media')))).toEqual([]);
});

test.each([
  ['nextcloud', `Bring nas back. Otherwise, ${manual}.`],
  ['bound-10', 'Check the power and the network of nas, and run `orion doctor` on it.'],
])('the explanation of %s has the dead machine as its only cause', (name, next) => {
  const services = [...dead.services.values()];
  const { problems } = whyApp(present(appNamed(name, services), 'the app exists'), {
    services,
    jobs: [],
    runs: [],
    assignments: [],
    nodes: [...dead.nodes.values()],
    volumes: [...dead.objects.Volume.values()],
    wallMs: demoMs,
  });
  expect(problems).toMatchObject([{ cause: 'its data is on nas, which is down', next }]);
});
