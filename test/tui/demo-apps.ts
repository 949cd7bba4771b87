// The apps of a homelab on three machines, with the responses of its leader.

import type { Node, OrionObject, Service, Volume } from '../../src/model/objects.ts';
import type { Moment } from '../../src/model/volumes/history-schema.ts';
import type { AppView, Obstacle } from '../../src/protocol/api/apps.ts';
import type { ModelOptions } from '../../tui/model/state.ts';
import { demoCluster, demoStats } from './demo-cluster.ts';
import { ago, demoMs, metadata, node, replica, service } from './demo.ts';
import { Driver } from './driver.ts';

interface DemoApp {
  readonly name: string;
  readonly node: string;
  readonly members: readonly string[];
  readonly hasData?: true;
  readonly obstacle?: Obstacle;
}

const directory: Obstacle = {
  kind: 'directory',
  message: '/srv/media is a directory of pi-1, and is not copied',
  hint: 'run `orion start FILE --protect` in the directory of its Compose file',
};
const manual: Obstacle = { kind: 'manual-failover', message: 'wiki-db has `failover: manual`' };

const apps: readonly DemoApp[] = [
  { name: 'dns', node: 'pi-1', members: ['server'] },
  { name: 'media', node: 'pi-1', members: ['server'], obstacle: directory },
  { name: 'photos', node: 'pi-2', members: ['db', 'web'], hasData: true },
  { name: 'wiki', node: 'pi-3', members: ['web'], hasData: true, obstacle: manual },
];

const image = (tag: string): string => `example.org/photos:${tag}@sha256:${'0'.repeat(64)}`;

function objectsOf(app: DemoApp, isLost: boolean): readonly OrionObject[] {
  const { name: owner, members, hasData } = app;
  const names = members.map((member) => `${owner}-${member}`);
  const ready = isLost ? 0 : 1;
  const conditions = [
    {
      type: 'Placed',
      status: 'False',
      reason: 'NoNode',
      message: 'its volume is down',
      lastTransitionTime: ago(90),
    } as const,
  ];
  const services = names.map((name): Service => {
    const more = {
      image: `example.org/${owner}:1.0`,
      ...(hasData && { volumes: [{ volume: `${owner}-db` }] }),
      ...(app.obstacle === directory && { mounts: [{ source: '/srv/media', target: '/media' }] }),
    };
    const row = service(name, {
      replicas: 1,
      ready,
      running: ready,
      revision: 2,
      more,
      ...(isLost && { conditions }),
    });
    const available = { current: image('1.0'), image: image('1.1'), since: ago(600) };
    const status = { ...row.status, ...(name === 'photos-web' && { update: { available } }) };
    return { kind: 'Service', spec: row.spec, metadata: metadata(name, { owner }), status };
  });
  const copy = { node: 'pi-1', epoch: 1, number: 9, time: ago(isLost ? 130 : 40) };
  const volume: Volume = {
    kind: 'Volume',
    metadata: metadata(`${owner}-db`, { owner }),
    spec: { backup: { to: 'nas' } },
    status: {
      phase: 'ready',
      epoch: 1,
      node: app.node,
      usedBy: names,
      holders: ['pi-1'],
      sizeBytes: 2 ** 30,
      copies: [copy],
      backup: { time: ago(9 * 3_600), snapshot: '4f2a9c1e', sizeBytes: 2 ** 30, target: 'nas' },
      ...(isLost && {
        failover: { emptied: [], targets: [{ node: 'pi-1', copy }] },
        outage: `its node ${app.node} is down`,
        warnings: [`its node ${app.node} is down`],
      }),
    },
  };
  const replicas = isLost ? [] : names.map((name) => replica(name, 0, { node: app.node, revision: 2 }));
  return [...services, ...replicas, ...(hasData ? [volume] : [])];
}

function viewOf({ name, node: home, obstacle }: DemoApp, isLost: boolean): AppView {
  const waiting: Obstacle = { kind: 'node-down', message: `${home} is down, and ${name}-db is there` };
  const obstacles = isLost ? [waiting] : obstacle === undefined ? [] : [obstacle];
  const survives = obstacle === undefined ? 'yes' : obstacle === directory ? 'no' : 'manual';
  const losses = [{ node: home, survives, to: ['pi-1'], obstacles }] as const;
  return {
    metadata: { name },
    status: { survives, obstacles, nodes: [home], services: [], jobs: [], volumes: [], losses },
  };
}

export const backupMoment = (id: string, seconds: number): Moment => ({
  id,
  time: ago(seconds),
  entries: { 'photos-db': { kind: 'backup', id, time: ago(seconds), target: 'nas' } },
  lacks: [],
  isComplete: true,
  isPartial: false,
});

const revision = (number: number, name: string) => ({
  revision: number,
  index: 100 * number,
  time: ago(86_400 * (3 - number)),
  actor: 'ada',
  result: number === 2 ? 'complete' : 'superseded',
  spec: { image: `${name}:${number}` },
});

/** What the screen reads from a leader. */
export const demoLeader = {
  whoami: async () => ({ name: 'ada', role: 'admin' }),
  apps: async () => apps.map((app) => viewOf(app, false)),
  revisions: async (name: string) => ({ items: [revision(2, name), revision(1, name)] }),
  checkUpdates: async () => ({
    items: [{ service: 'photos-web', app: 'photos', current: image('1.0'), available: image('1.1') }],
    problems: [] as string[],
    warnings: [],
  }),
  appUpdates: () => ({
    planUndo: async (wanted = 100) => ({
      revision: wanted,
      services: ['photos-web'],
      volumes: ['photos-db'],
      time: ago(86_400),
      warnings: [],
    }),
  }),
  appVolumes: () => ({
    history: async () => ({
      moments: [backupMoment('4f2a9c1e', 9 * 3_600), backupMoment('77c01b3d', 33 * 3_600)],
      warnings: [],
    }),
  }),
};

interface Homelab extends Partial<ModelOptions> {
  /** The machine that is down. */
  readonly dead?: string;
  /** Further healthy apps, whose names sort first. */
  readonly more?: number;
  readonly role?: string;
}

export async function openHomelab({
  dead,
  more = 0,
  role = 'admin',
  ...options
}: Homelab = {}): Promise<Driver> {
  const all = [
    ...Array.from({ length: more }, (_, at) => ({ name: `app${at + 10}`, node: 'pi-1', members: ['web'] })),
    ...apps,
  ];
  const nodes = ['pi-1', 'pi-2', 'pi-3'].map((name): Node =>
    node(name, { state: name === dead ? 'down' : 'ready' }),
  );
  const target: OrionObject = {
    kind: 'BackupTarget',
    metadata: metadata('nas'),
    spec: { repository: '/mnt/nas', password: 'key' },
    status: { isDefault: true },
  };
  const items = [target, ...nodes, ...all.flatMap((app) => objectsOf(app, app.node === dead))];
  const peers = demoCluster.peers.map((peer) =>
    Object.assign({}, peer, peer.id === dead && { lastContactMs: 90_000 }),
  );
  const driver = new Driver(options);
  driver.take({ kind: 'peer', event: { kind: 'open', peer: 'http://10.0.0.1:6060' } });
  driver.take({ kind: 'reset', items, resourceVersion: '18233' });
  driver.take({ kind: 'live', items: items.filter((one) => one.kind === 'Volume') });
  driver.take({
    kind: 'stats',
    stats: demoStats(0, { peers, quorum: { need: 2, have: dead ? 2 : 3, voters: 3 } }),
  });
  const replicas = items
    .filter((one) => one.kind === 'Assignment')
    .map(({ metadata: { name }, spec }) => {
      const { service: of, node: where } = spec;
      return {
        service: of,
        index: 0,
        assignment: name,
        node: where,
        restarts: 0,
        cpu: 0.1,
        memory: of.length * 2 ** 24,
      };
    });
  driver.take({ kind: 'usage.now', response: { value: { at: demoMs, nodes: [], replicas } } });
  driver.canvas();
  await driver.respond({
    whoami: async () => ({ name: 'ada', role }),
    apps: async () => all.map((app) => viewOf(app, app.node === dead)),
  });
  return driver;
}
