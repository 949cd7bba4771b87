// Whether an app survives: the obstacles of single cases, and for random apps a comparison with what the controllers then do.
// ORION_SURVIVAL_RUNS sets the number of stories.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SurvivalFacts } from '../../src/features/apps/control/facts.ts';
import { imageFinder, imageObstacle } from '../../src/features/apps/control/local-images.ts';
import { planAppLoss, surveyApps } from '../../src/features/apps/control/survival.ts';
import { PrefetchController } from '../../src/features/prefetch/controller.ts';
import { present } from '../../src/lib/assert.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { portsKey } from '../../src/model/network/network-rows.ts';
import { adoptedLabel } from '../../src/model/volumes/conversion.ts';
import { readMountedShares } from '../../src/platform/fs/mounted-shares.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { unusedImages } from '../../src/server/state/used-images.ts';
import { survivalLine } from '../../src/views/apps/survival-line.ts';
import { blocksFailover } from '../../src/views/apps/survival.ts';
import { like } from '../wording.ts';
import { applyingApp, appText } from './app-world.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { clusterWith, HintWorld } from './hint-world.ts';
import { addMirrors, synchronous } from './mirror-world.ts';

const numRuns = Number(process.env['ORION_SURVIVAL_RUNS'] ?? 30);

type App = Parameters<CopyWorld['applyApp']>[0];

interface Setup {
  /** The machines with a voter. */
  readonly voters?: readonly string[];
  readonly images?: SurvivalFacts['images'];
}

function factsOf(world: CopyWorld, { voters = nodes, images = new Map() }: Setup = {}): SurvivalFacts {
  return {
    ...world.facts,
    images,
    cluster: clusterWith(voters),
    spareBytesOf: (node) => world.spareBytes.get(node),
    planLoss: (node, failovers) =>
      planLoss(world.lab.state, node, {
        liveNodes: world.control.liveNodes,
        wallMs: world.lab.time,
        failovers,
      }),
  };
}

const shopIn = (world: CopyWorld, setup?: Setup): AppView =>
  present(finish(surveyApps(factsOf(world, setup), 'shop'))[0], 'the app exists');

/** `no: directory no-copy?`, with a question mark for a passing obstacle. */
function summaryOf({ status: { survives, obstacles } }: AppView): string {
  const kinds = new Set(obstacles.map(({ kind, isPassing }) => (isPassing ? `${kind}?` : kind)));
  return `${survives}: ${[...kinds].join(' ')}`.trim();
}

/** Only n1 has the label `home`. */
async function emptyWorld(): Promise<CopyWorld> {
  const { world } = await HintWorld.start();
  world.connect('n1', { labels: { home: 'yes', 'orion/node': 'n1' } });
  return world;
}

async function worldWith(app: App): Promise<CopyWorld> {
  const world = await emptyWorld();
  expect(world.applyApp(app)).toMatchObject({ kind: 'applied' });
  await world.pass(6);
  return world;
}

const automatic = { name: 'data', failover: { afterSeconds: 10 } };
const db = mounting('data');
const atHome = { placement: { labels: { home: 'yes' } } };
const directory = { mounts: [{ source: '/srv/files', target: '/files' }] };

test.each<[string, string, App]>([
  ['no data', 'yes:', { services: { web: {} } }],
  ['replicas on several nodes', 'yes:', { services: { web: { replicas: 3, placement: { apart: true } } } }],
  ['every node', 'yes:', { services: { web: { everyNode: true, ...directory } } }],
  ['every node, of which there is one', 'no: no-node', { services: { web: { everyNode: true, ...atHome } } }],
  ['automatic failover', 'yes:', { volumes: [automatic] }],
  ['the default volume', 'manual: manual-failover', {}],
  ['a directory', 'no: directory', { services: { web: directory } }],
  ['a volume of the image', 'no: image-volume', { services: { web: { image: 'volume:1' } } }],
  ['a label', 'no: no-node manual-failover', { services: { db: { ...db, ...atHome } } }],
  ['a single start', 'no: no-restart', { services: { web: { restart: 'never' } } }],
  ['only a cache', 'manual: cache', { volumes: [{ name: 'data', cache: true }] }],
  [
    'a cache next to its data',
    'yes:',
    { services: { db: mounting('data', 'tmp') }, volumes: [automatic, { name: 'tmp', cache: true }] },
  ],
  ['only a backup', 'no: no-copy', { volumes: [{ name: 'data', copies: 0, backup: { to: 'nas' } }] }],
  ['a job', 'yes:', { services: {}, jobs: { dump: {} } }],
  ['a job for one node', 'no: no-node', { services: { web: {} }, jobs: { dump: atHome } }],
])('an app with %s: %s', async (_name, summary, app) => {
  expect(summaryOf(shopIn(await worldWith(app)))).toBe(summary);
});

test.each([
  ['the owner', 1, true, 'no: no-copy'],
  ['the only holder', 1, true, 'no: no-copy'],
  ['one of two holders', 2, true, 'yes:'],
  ['the owner', 1, false, 'yes:'],
])('a warning of %s of %i copies, which stops them: %s', async (who, copies, stopsCopies, summary) => {
  const world = await worldWith({ volumes: [{ ...automatic, copies }] });
  const { metadata, status } = world.row();
  const node = (who === 'the owner' ? status.node : status.holders?.[0]) ?? '';
  world.agentWarnings.set(node, [{ uid: metadata.uid, message: 'a path is too long', stopsCopies }]);
  await world.pass(1);
  const app = shopIn(world);
  expect([summaryOf(app), survivalLine(app).includes('a path is too long')]).toEqual([
    summary,
    summary !== 'yes:',
  ]);
});

const backend = { networks: [{ name: 'backend' }] };
const postgres = {
  ...backend,
  container: { aliases: ['db'] },
  networks: [{ name: 'backend', aliases: ['db'] }],
};
const nfs = (addr: string): object => ({
  container: {
    shares: [{ type: 'nfs', device: ':/films', options: `addr=${addr}`, target: '/films', readOnly: true }],
  },
});

/** The app `other` stays on n1. */
async function besideOther(web: object, other: object = postgres): Promise<CopyWorld> {
  const world = await emptyWorld();
  world.connect('n2', { address: '192.0.2.2' });
  expect(world.run(applyingApp({ store: { ...other, ...atHome } }, { name: 'other' })).kind).toBe('applied');
  expect(world.applyApp({ together: true, services: { web } }).kind).toBe('applied');
  await world.pass(6);
  return world;
}

test.each<[string, string, object, object?]>([
  ['names a database on a shared network', 'no: dependency', { ...backend, env: { DB_HOST: 'db' } }],
  ['has it in a URL', 'no: dependency', { ...backend, env: { DSN: 'postgres://app:secret@db/app' } }],
  ['names it as NAME.orion', 'no: dependency', { args: ['--login=http://store.orion'] }],
  [
    'has its name as a user or a driver',
    'yes:',
    { ...backend, env: { TYPE: 'db', DSN: 'mysql://db:secret@nas/db' } },
  ],
  ['shares no network with it', 'yes:', { env: { DB_HOST: 'db' } }],
  ['is a dashboard', 'yes:', { ...backend, image: 'homepage:1', env: { DB_HOST: 'db' } }],
  [
    'calls its published port',
    'no: dependency',
    { env: { DB_HOST: '192.0.2.2', DB_PORT: '5433' } },
    { ports: [{ name: 'tcp', target: 5_432, publish: 5_433 }] },
  ],
  ['calls a database of a machine', 'no: dependency', { env: { DSN: 'postgres://192.0.2.2:5432/app' } }],
  ['mounts a share of a node', 'no: dependency', nfs('192.0.2.2')],
  ['mounts a share of a NAS', 'yes:', nfs('192.0.2.99')],
  [
    'has only a port on loopback',
    'no: loopback',
    { ports: [{ name: 'http', target: 80, publish: 8_080, address: '127.0.0.1' }] },
  ],
])('an app that %s: %s', async (_name, summary, web, other) => {
  const app = shopIn(await besideOther(web, other));
  expect([summaryOf(app), app.status.obstacles.some(blocksFailover)]).toEqual([summary, false]);
});

test('a share that the nodes have mounted counts, and so does the app that serves it', async () => {
  const web = { mounts: [{ source: '/mnt/nas/films', target: '/films', readOnly: true }] };
  const world = await besideOther(web, { ports: [{ name: 'tcp', target: 445, publish: 445 }] });
  const obstaclesWith = (mounts: string): unknown =>
    finish(surveyApps({ ...factsOf(world), shares: readMountedShares(mounts) }, 'shop'))[0]
      ?.status.obstacles.filter(({ kind }) => kind === 'dependency')
      .map(({ message }) => message);
  expect(obstaclesWith('box:/tank /mnt/nas nfs4 rw,clientaddr=192.0.2.9,addr=192.0.2.2 0 0')).toEqual([
    'the share /mnt/nas is served by n2 itself',
  ]);
  expect(obstaclesWith('//192.0.2.2/tank /mnt/nas cifs rw 0 0')).toEqual([
    'the share /mnt/nas is served by other, which does not survive',
  ]);
});

test('a database on loopback survives if other apps are its clients, and they wait for its manual failover', async () => {
  const world = await emptyWorld();
  const ports = [{ name: 'tcp', target: 5_432, publish: 5_432, address: '127.0.0.1' }];
  world.applyApp({ together: true, services: { db: { ...db, ...backend, ports } } });
  world.run(applyingApp({ wiki: { ...backend, env: { DB_HOST: 'db' } } }, { name: 'wiki' }));
  await world.pass(6);
  expect(finish(surveyApps(factsOf(world))).map(summaryOf)).toEqual([
    'manual: manual-failover',
    'manual: manual-failover',
  ]);
});

const onEdge = { networks: [{ name: 'edge', engine: 'join' }] };

test('an app that only a proxy under Compose reaches survives neither its own node nor that of the proxy', async () => {
  const world = await worldWith({ together: true, services: { web: onEdge } });
  const [home] = shopIn(world).status.nodes;
  const other = present(
    nodes.find((node) => node !== home),
    'there are three',
  );
  expect(summaryOf(shopIn(world))).toBe('yes:');
  world.run({
    kind: 'setting.put',
    name: 'orion-hosts',
    data: `${other}: { proxies: [{ app: gate, networks: [edge] }] }`,
  });
  expect(summaryOf(shopIn(world))).toBe('no: proxy');
  expect(shopIn(world).status.obstacles.every(blocksFailover)).toBe(true);
  const lost = nodes.filter((node) => finish(planAppLoss(node, factsOf(world)))[0]?.survives === 'no');
  expect(new Set(lost)).toEqual(new Set([home, other]));

  world.applyApp({
    together: true,
    services: { web: { ...onEdge, ports: [{ name: 'tcp', target: 80, publish: 8080 }] } },
  });
  const ofProxy = shopIn(world).status.obstacles.filter(({ kind }) => kind === 'proxy');
  expect(ofProxy.map(blocksFailover)).toEqual([false]);
});

test('an adopted app needs the firewall rules of its first machine, also once that is removed', async () => {
  const web = { labels: { [adoptedLabel]: 'n3' }, ports: [{ name: 'tcp', target: 80, publish: 8080 }] };
  const world = await worldWith({ together: true, services: { web } });
  const report = (node: string, match: string): void => {
    const links = [{ device: 'eth0', address: '10.0.0.1', clients: '0.0.0.0/0' }];
    const firewall = { chain: 'DOCKER-USER' as const, rules: [`-A DOCKER-USER ${match} -j DROP`], links };
    world.run({ kind: 'node.proxy', fence: { term: world.lab.term }, node, proxy: { firewall } });
  };
  const unknown = '-m set --match-set strangers src';
  report('n3', '! -s 10.0.0.0/24');
  expect(summaryOf(shopIn(world))).toBe('yes:');
  report('n3', unknown);
  expect(summaryOf(shopIn(world))).toBe('no: firewall');

  world.kill('n3');
  await world.pass(11);
  expect(world.run({ kind: 'node.delete', name: 'n3', force: true })).toMatchObject({ kind: 'deleted' });
  await world.pass(60);
  expect(world.lab.state.nodes.get('n3')).toBeUndefined();
  expect(networkRow(portsKey, world.lab.state)).toMatchObject({
    nodes: { n3: { firewall: { rules: [expect.stringContaining(unknown)] } } },
  });
  expect(summaryOf(shopIn(world))).toMatch('firewall');
  for (const node of ['n1', 'n2']) report(node, unknown);
  expect(summaryOf(shopIn(world))).not.toMatch('firewall');
});

const onHost = { container: { network: 'host' } };
const reportProxy = (world: CopyWorld, node: string, proxy: object) =>
  world.run({ kind: 'node.proxy', fence: { term: world.lab.term }, node, proxy });

test("an app on its node's network needs the rules that its first machine has for programs", async () => {
  const world = await worldWith({
    together: true,
    services: { web: { ...onHost, labels: { [adoptedLabel]: 'n3' } } },
  });
  const input = { chain: 'INPUT', rules: ['-A INPUT -m set --match-set strangers src -j DROP'], links: [] };
  reportProxy(world, 'n1', { listening: [{ service: 'web', protocol: 'tcp', port: 8_123 }] });
  expect(summaryOf(shopIn(world))).toBe('yes:');
  reportProxy(world, 'n3', { input });
  expect(summaryOf(shopIn(world))).toBe('no: firewall');
  expect(networkRow('service/web', world.lab.state)).toMatchObject({ home: 'n3' });
});

test.each<[string, string, object]>([
  ['is called by a proxy', 'no: dependency', { image: 'caddy:2', args: ['--to', 'localhost:8123'] }],
  ['may be called by a proxy', 'no: dependency', { image: 'nginx-proxy-manager:2' }],
  ['is called at an address', 'yes:', { image: 'caddy:2', args: ['--to', '127.0.0.1:99', '192.0.2.2:8123'] }],
  ['is called by another app', 'yes:', { env: { URL: 'http://localhost:8123' } }],
])("an app on its node's network that %s which stays: %s", async (_name, summary, other) => {
  const world = await besideOther(onHost, { ...onHost, ...other });
  reportProxy(world, 'n1', { listening: [{ service: 'web', protocol: 'tcp', port: 8_123 }] });
  expect(summaryOf(shopIn(world))).toBe(summary);
});

test('an address in a VLAN survives only on a node that has its interface', async () => {
  const world = await emptyWorld();
  const lan = {
    network: 'iot',
    driver: 'macvlan',
    subnet: '10.20.0.0/24',
    address: '10.20.0.5',
    parent: 'eth0.20',
  };
  const connectWith = (...devices: string[]) => {
    const lans = { links: devices.map((device) => ({ device })), networks: [] };
    const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], lans };
    for (const node of nodes) world.connect(node, { facts });
  };
  connectWith('eth0');
  expect(world.applyApp({ together: true, services: { web: { container: { lan: [lan] } } } }).kind).toBe(
    'applied',
  );
  await world.pass(6);
  expect(summaryOf(shopIn(world))).toBe('no: address manual-failover');
  connectWith('eth0', 'eth0.20');
  await world.pass(6);
  expect(summaryOf(shopIn(world))).toBe('manual: manual-failover');
});

test('a route is no way in if every node keeps its port for a proxy', async () => {
  const world = await emptyWorld();
  const document = JSON.parse(appText({ web: { ...onEdge, ports: [{ name: 'http', target: 80 }] } })) as {
    spec: object;
  };
  const text = JSON.stringify({
    ...document,
    spec: { ...document.spec, routes: [{ host: 'shop.test', service: 'web' }] },
  });
  world.run({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
  await world.pass(6);
  const summaryWith = (hosts: readonly string[]): string => {
    const entry = '{ proxies: [{ app: gate, networks: [edge] }], ports: [{ app: gate, port: 80 }] }';
    world.run({
      kind: 'setting.put',
      name: 'orion-hosts',
      data: hosts.map((one) => `${one}: ${entry}`).join('\n'),
    });
    return summaryOf(shopIn(world));
  };
  expect([nodes.slice(1), nodes].map(summaryWith)).toEqual(['yes:', 'no: proxy']);
});

test.each<[string, object, string]>([
  ['a tunnel', { image: 'cloudflared' }, 'yes:'],
  ['a tunnel that is tied to its node', { image: 'cloudflared', ...atHome }, 'no: proxy'],
  ['Traefik', { image: 'traefik:3', ports: [{ name: 'tcp', target: 80, publish: 80 }] }, 'yes:'],
  ['a Traefik that is tied to its node', { image: 'traefik:3', ...atHome }, 'no: proxy'],
])('an app behind %s that orion runs', async (_name, proxy, summary) => {
  const world = await worldWith({ together: true, services: { web: onEdge } });
  world.run(applyingApp({ gate: { ...onEdge, ...proxy } }, { name: 'gate' }));
  await world.pass(6);
  expect(summaryOf(shopIn(world))).toBe(summary);
});

test.each<[string, Setup, App, string]>([
  ['nothing', {}, {}, 'no: manual-failover pending?'],
  ['a label', {}, { services: { db: { ...db, ...atHome } } }, 'no: no-node manual-failover pending?'],
  ['its voter', { voters: ['n1'] }, {}, 'no: quorum manual-failover pending?'],
  ['a directory', {}, { services: { web: directory } }, 'no: directory pending?'],
])('a lasting obstacle is known before the app is placed: %s', async (_name, setup, app, summary) => {
  const world = await emptyWorld();
  world.applyApp(app);
  expect(summaryOf(shopIn(world, setup))).toBe(summary);
});

test.each([
  [['n1'], 'no: quorum'],
  [['n2'], 'yes:'],
  [['n1', 'n2'], 'manual: quorum'], // The other voter can take over.
  [['n2', 'n3'], 'no: quorum'],
])('with voters on %j: %s', async (voters, summary) => {
  expect(summaryOf(shopIn(await worldWith({ volumes: [automatic] }), { voters }))).toBe(summary);
});

test('the line follows an app from its first copy to the loss of its node', async () => {
  const world = await emptyWorld();
  for (const node of nodes) world.lagging.add(node);
  world.applyApp({ volumes: [{ name: 'data', failover: { maxAgeSeconds: 20 } }] });
  await world.pass(6);
  expect(survivalLine(shopIn(world))).toEqual(
    like('shop does not survive … n1 yet … data … no copy on n2 yet … on n2 by itself.'),
  );
  world.lagging.clear();
  await world.pass(2);
  expect(survivalLine(shopIn(world))).toBe('shop survives the loss of n1: it continues on n2 by itself.');
  world.lagging.add('n2');
  await world.pass(22);
  expect(survivalLine(shopIn(world))).toEqual(
    like('shop survives … only after `orion volume failover app/shop` … maxAgeSeconds is 20 …'),
  );
  world.kill('n1');
  await world.pass(13);
  expect(summaryOf(shopIn(world))).toBe('manual: node-down');
  world.kill('n2');
  await world.pass(13);
  expect(summaryOf(shopIn(world))).toBe('no: no-copy');
});

test('a full disk on every other node is a lasting obstacle', async () => {
  const world = await emptyWorld();
  for (const node of nodes) world.spareBytes.set(node, -1);
  world.applyApp({ volumes: [automatic] });
  expect(summaryOf(shopIn(world))).toBe('no: no-copy pending?');
});

test('an image that no registry has must be on the other node', async () => {
  const image = 'localhost/shop:1';
  const world = await worldWith({ services: { db: { ...db, image } }, volumes: [automatic] });
  const shopWith = (...found: string[]): AppView =>
    shopIn(world, { images: new Map([['n2', new Set(found)]]) });
  expect([shopWith(image), shopWith(), shopIn(world)].map(summaryOf)).toEqual([
    'yes:',
    'no: no-node',
    'no: pending?',
  ]);
  expect(survivalLine(shopWith())).toContain(`orion image push ${image}`);
});

test('with data and `pull: never`, the other node must have the same image of a registry', async () => {
  const [image, digest] = ['app:latest', 'app@sha256:1'];
  const services = { db: { ...db, image, container: { pull: 'never' } } };
  const world = await worldWith({ services, volumes: [automatic] });
  const id = world.rows('db')[0]?.metadata.name ?? '';
  world.run(world.lab.reporting(id, 'running', { image: { id: 'id', digests: [digest] } }));
  async function verdictWith(...stored: string[]): Promise<string> {
    const find = imageFinder(world.lab.state, async (_node, sought) => ({
      images: sought.filter((name) => stored.includes(name)),
    }));
    return summaryOf(shopIn(world, await find()));
  }
  expect([await verdictWith(image), await verdictWith(image, digest)]).toEqual(['no: no-node', 'yes:']);
});

test('nodes are asked once, and only for the images of the app; an image beyond the limit is unknown', async () => {
  const image = 'localhost/shop:1';
  const world = await worldWith({ services: { db: { ...db, image } }, volumes: [automatic] });
  const asked: string[] = [];
  const find = imageFinder(world.lab.state, async (node) => void asked.push(node));
  await find('other');
  expect(asked).toEqual([]);
  await Promise.all([find('shop'), find()]);
  expect(asked).toEqual(nodes);
  const facts = {
    ...factsOf(world, { images: new Map([['n2', new Set()]]) }),
    unaskedImages: new Set([image]),
  };
  expect(imageObstacle(world.lab.service('db'), 'n2', facts)).toMatchObject({ kind: 'pending' });
});

/** The service `db` runs an image from a registry. The `failing` nodes cannot fetch it. */
async function withRegistry(
  app: App,
  failing: ReadonlySet<string>,
  isInconclusive = false,
): Promise<{
  readonly world: CopyWorld;
  readonly controller: PrefetchController;
  readonly records: readonly object[];
  readonly pass: (seconds: number) => Promise<void>;
}> {
  const world = await worldWith(app);
  const id = world.rows('db')[0]?.metadata.name ?? '';
  world.run(world.lab.reporting(id, 'running', { image: { id: 'id', digests: ['app@sha256:1'] } }));
  const records: object[] = [];
  const controller = new PrefetchController({
    view: world.lab.state,
    propose: async (_term, body) => (records.push(body), { result: world.run(body) }),
    isConnected: (node) => world.control.liveNodes.has(node),
    ask: async ({ node }) =>
      failing.has(node) ? { error: `status 429 at ${world.now}`, isInconclusive } : {},
    onFailure: () => {},
    nowMs: () => world.now,
    random: () => 0.5,
    onError: (error) => world.errors.push(error),
  });
  controller.start(1);
  const pass = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      controller.onChanges([]);
      controller.tick();
      await world.pass(1);
    }
  };
  return { world, controller, records, pass };
}

test.each<[string, App]>([
  ['a service', { services: { db: {} } }],
  ['an app', { services: { db: {} }, together: true }],
  ['a service with `pull: always`', { services: { db: { container: { pull: 'always' } } } }],
  ['a service with two copies', { volumes: [{ ...automatic, copies: 2 }] }],
])('%s survives once another node has its image, and runs that image there', async (_name, app) => {
  const { world, pass } = await withRegistry(app, new Set(['n2']));
  expect(summaryOf(shopIn(world))).toBe('no: pending?');
  await pass(2);
  expect(shopIn(world).status.losses).toMatchObject([{ survives: 'yes', to: ['n3'] }]);
  expect(unusedImages(world.lab.state, [{ id: 'id', names: [] }])).toEqual([]);
  world.kill('n1');
  await world.pass(25);
  expect(world.where()).toEqual(['db@n3']);
  expect(world.rows('db').find(({ spec }) => spec.node === 'n3')?.spec.pin?.id).toBe('id');
});

test('an image that was pruned and cannot be fetched is an obstacle until a retry works; only changes are written', async () => {
  const failing = new Set<string>();
  const { world, controller, records, pass } = await withRegistry({ volumes: [automatic] }, failing);
  await pass(32);
  failing.add('n2');
  controller.recheck();
  await pass(40);
  const shop = shopIn(world);
  expect([summaryOf(shop), shop.status.obstacles.some(blocksFailover)]).toEqual(['no: no-image', false]);
  expect(survivalLine(shop)).toContain('429');
  failing.clear();
  await pass(70);
  expect([summaryOf(shopIn(world)), records.length]).toEqual(['yes:', 3]);
});

test('an engine that is down erases no record of an image', async () => {
  const failing = new Set<string>();
  const { world, controller, pass } = await withRegistry({ volumes: [automatic] }, failing, true);
  await pass(2);
  failing.add('n2');
  controller.onSessionStart('n2');
  await pass(4);
  expect(summaryOf(shopIn(world))).toBe('yes:');
});

const pulling = { container: { pull: 'always' } };

async function scaleToZeroAndBack(world: CopyWorld): Promise<void> {
  for (const replicas of [0, 1]) {
    world.run({ kind: 'service.scale', name: 'db', replicas });
    await world.pass(4);
  }
}

test.each(['is lost', 'shuts down', 'is deleted'])(
  '`pull: always` keeps its version when its node %s, and the next replica pulls',
  async (event) => {
    const { world, pass } = await withRegistry({ services: { db: pulling } }, new Set());
    await pass(2);
    if (event === 'shuts down')
      world.run({ kind: 'node.evict', fence: world.lab.fence, node: 'n1', cause: 'shutdown' });
    else world.kill('n1');
    if (event === 'is deleted') world.run({ kind: 'node.delete', name: 'n1' });
    await world.pass(25);
    const image = { id: 'id', digests: ['app@sha256:1'] };
    const replacement = world.running('db').find(({ spec }) => spec.node !== 'n1');
    expect(replacement?.spec.pin).toEqual(image);
    world.run(world.lab.reporting(replacement?.metadata.name ?? '', 'running', { image }));
    await scaleToZeroAndBack(world);
    expect(world.running('db').map(({ spec }) => [spec.pin, spec.fallbackImage])).toEqual([
      [undefined, image],
    ]);
  },
);

test('`pull: always` keeps its version when its volume leaves a node that is ready', async () => {
  const { world, pass } = await withRegistry(
    { services: { db: { ...db, ...pulling } }, volumes: [{ name: 'data', copies: 2 }] },
    new Set(),
  );
  await pass(2);
  world.kill('n1');
  await world.pass(13);
  expect(world.failOver()).toBeUndefined();
  world.connect('n1');
  expect(world.where()).toEqual([]);
  await world.pass(20);
  expect(world.running('db').map(({ spec }) => spec.pin?.id)).toEqual(['id']);
});

test('a service that is scaled to 0 and back keeps its node', async () => {
  const { world, pass } = await withRegistry({ services: { db: {} } }, new Set());
  await pass(2);
  await scaleToZeroAndBack(world);
  expect(world.where()).toEqual(['db@n1']);
});

test.each([
  [true, 8_000, 'n3'],
  [false, 8_000, 'n3'],
  [true, 2_000, 'n2'],
  [false, 2_000, 'n2'],
])(
  'an image draws an app to a crowded node only if all are (together: %s, memory: %i)',
  async (together, memory, node) => {
    const { world, pass } = await withRegistry({ services: { db: {} }, together }, new Set(['n3']));
    world.connect('n3', { memory });
    await pass(2);
    world.measure('db', 3_000);
    world.kill('n1');
    await world.pass(25);
    expect(world.where()).toEqual([`db@${node}`]);
  },
);

test('the node with the most memory fetches the image, even if it joins later', async () => {
  const { world, pass } = await withRegistry({ services: { db: {} } }, new Set());
  await pass(2);
  world.connect('n4', { memory: 4_000 });
  world.connect('n5', { memory: 8_000 });
  await pass(6);
  expect(
    world.lab
      .service('db')
      .status.prefetched?.nodes.map(({ name }) => name)
      .sort(),
  ).toEqual(['n2', 'n3', 'n5']);
});

test('two of many nodes fetch the image, and others replace those that fail', async () => {
  const failing = new Set<string>();
  const { world, controller, pass } = await withRegistry({ services: { db: {} } }, failing);
  for (const node of ['n4', 'n5', 'n6']) world.connect(node);
  const asked = (): readonly string[] =>
    world.lab.service('db').status.prefetched?.nodes.map(({ name }) => name) ?? [];
  await pass(6);
  expect(asked()).toHaveLength(2);
  for (const node of asked()) {
    failing.add(node);
    controller.onSessionStart(node);
  }
  await pass(6);
  expect([asked().length, summaryOf(shopIn(world))]).toEqual([4, 'yes:']);
});

test('an app inherits the obstacles of another one that mounts its volume', async () => {
  const world = await worldWith({ volumes: [automatic] });
  const mounts = [{ volume: 'data', target: '/data', readOnly: true }, ...directory.mounts];
  world.run(applyingApp({ reader: { mounts } }, { name: 'other' }));
  await world.pass(4);
  expect(finish(planAppLoss('n1', factsOf(world)))).toMatchObject([
    { name: 'other', survives: 'no' },
    { name: 'shop', survives: 'no', obstacles: [{ kind: 'directory', message: like('/srv/files … n1 …') }] },
  ]);
  expect(finish(planAppLoss('n3', factsOf(world)))).toEqual([]);
});

test('a failover that would leave the app without a node is refused, for the same reason', async () => {
  const world = await worldWith({
    services: { db: { ...db, placement: { labels: { 'orion/node': 'n1' } } } },
    together: true,
  });
  expect(survivalLine(shopIn(world))).toEqual(
    like('shop does not survive … lacks orion/node=n1) … --protect` …'),
  );
  world.kill('n1');
  await world.pass(13);
  expect(world.failOver()).toContain('lacks orion/node=n1');
});

test('an app with a job continues on a cordoned node', async () => {
  const world = await worldWith({ volumes: [automatic], jobs: { dump: db }, together: true });
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
  expect(summaryOf(shopIn(world))).toBe('yes:');
  world.kill('n1');
  await world.pass(25);
  expect(world.where()).toEqual(['db@n2']);
});

const volumeSpecs = {
  manual: {},
  automatic: { failover: { afterSeconds: 10 } },
  twice: { copies: 2, failover: { afterSeconds: 10 } },
  cache: { cache: true },
  onlyBackedUp: { copies: 0, backup: { to: 'nas' } },
} as const;

const rarely = <Value>(...values: Value[]): fc.Arbitrary<Value | undefined> =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 2 }, fc.constantFrom(...values));

const troubles = rarely('down', 'cordoned', 'draining', 'small', 'unlabelled', 'lagging');

const stories = fc.record({
  volumes: fc.array(fc.constantFrom(...(Object.keys(volumeSpecs) as (keyof typeof volumeSpecs)[])), {
    maxLength: 2,
  }),
  web: rarely<object>({ replicas: 2 }, directory, { image: 'volume:1' }, mounting('v0'), { priority: 1 }),
  together: fc.boolean(),
  hasJob: fc.boolean(),
  isStopped: rarely(true),
  /** Another app, which takes capacity. */
  rival: rarely<object>(
    { replicas: 2, resources: { cpu: 2 } },
    { replicas: 3, resources: { cpu: 2 }, priority: -1 },
  ),
  troubles: fc.tuple(troubles, troubles),
  /** The seconds between the troubles and the loss. */
  seconds: fc.constantFrom(1, 13),
});

type Story = typeof stories extends fc.Arbitrary<infer Value> ? Value : never;

async function stage(story: Story): Promise<CopyWorld> {
  const { world } = await HintWorld.start();
  const labels = { fit: 'yes' };
  for (const node of nodes) world.connect(node, { labels });
  const volumes = story.volumes.map((kind, at) => Object.assign({ name: `v${at}` }, volumeSpecs[kind]));
  const common = { placement: { labels }, resources: { cpu: 1 } };
  const data = mounting(...volumes.map(({ name }) => name));
  const services = { db: { ...common, ...data }, web: { ...common, ...story.web } };
  const result = world.applyApp({
    services,
    jobs: story.hasJob ? { dump: data } : {},
    volumes,
    // Stopped services reserve nothing, so they get no competition for capacity here.
    together: story.together || story.isStopped === true,
  });
  expect(result).toMatchObject({ kind: 'applied' });
  await world.pass(6);
  if (story.rival && !story.isStopped)
    world.run(applyingApp({ rival: story.rival }, { name: 'rival', together: false }));
  await world.pass(2);
  for (const [at, trouble] of story.troubles.entries()) {
    const node = `n${at + 2}`;
    if (trouble === 'down') world.kill(node);
    else if (trouble === 'cordoned') world.run({ kind: 'node.schedule', name: node, schedulable: false });
    else if (trouble === 'draining') world.run({ kind: 'node.drain', name: node });
    else if (trouble === 'small') world.connect(node, { labels, cpu: 1 });
    else if (trouble === 'unlabelled') world.connect(node);
    else if (trouble === 'lagging') world.lagging.add(node);
  }
  if (story.isStopped) for (const name of ['db', 'web']) world.run({ kind: 'service.stop', name });
  await world.pass(story.troubles.includes('down') ? 13 : story.seconds);
  return world;
}

const stoppedCache: Story = {
  volumes: ['cache'],
  web: undefined,
  together: true,
  hasJob: false,
  isStopped: true,
  rival: undefined,
  troubles: ['unlabelled', undefined],
  seconds: 1,
};

const running: Story = { ...stoppedCache, isStopped: undefined };

/** The first of two services that share a cache must not take a node that is too small for both. */
const sharedCache: Story = {
  ...running,
  web: mounting('v0'),
  together: false,
  troubles: ['small', undefined],
};

/** The only node that is large enough for both has to preempt the rival. */
const preemptingCache: Story = {
  ...sharedCache,
  rival: { replicas: 3, resources: { cpu: 2 }, priority: -1 },
  seconds: 13,
};

/** The rival is about to leave the only holder. */
const vacated: Story = {
  ...running,
  volumes: ['automatic'],
  web: { replicas: 2 },
  rival: { replicas: 2, resources: { cpu: 2 } },
  troubles: ['draining', 'lagging'],
};

/** The rival's replica fills the open holder before the failover, which then chooses the cordoned one. */
const overtaken: Story = {
  ...running,
  volumes: ['twice'],
  rival: { replicas: 3, resources: { cpu: 2 } },
  troubles: [undefined, 'cordoned'],
};

test(
  'an app comes up elsewhere if, and only if, that was predicted',
  { timeout: 30_000 + numRuns * 5_000 },
  async () => {
    await fc.assert(
      fc.asyncProperty(stories, async (story) => {
        const world = await stage(story);
        const app = shopIn(world);
        const loss = app.status.losses.find(({ node }) => node === 'n1');
        fc.pre(
          loss !== undefined &&
            app.status.obstacles.every(({ message }) =>
              loss.obstacles.some((one) => one.message === message),
            ),
        );
        const runs = (): boolean =>
          ['db', 'web'].every((name) => world.where().some((one) => one.startsWith(`${name}@`)));
        const ifStopped = (kind: 'service.start' | 'service.stop'): void => {
          if (story.isStopped) for (const name of ['db', 'web']) world.run({ kind, name });
        };
        world.kill('n1');
        await world.pass(25);
        ifStopped('service.start');
        await world.pass(4);
        const byItself = runs();
        // The prediction is for the app as it was, and the failover of a running one may choose another node.
        if (!byItself) ifStopped('service.stop');
        for (const name of app.status.volumes)
          if (world.row(name).status.node === 'n1') world.failOver({}, name);
        ifStopped('service.start');
        await world.pass(6);
        const outcome = byItself ? 'yes' : runs() ? 'manual' : 'no';
        // A copy that is still to come is not counted on, but may arrive.
        if (app.status.obstacles.every(({ isPassing }) => isPassing !== true))
          expect({ ...loss, survives: outcome }).toEqual(loss);
        else expect(app.status.survives).not.toBe('yes');
      }),
      { numRuns, examples: [[stoppedCache], [sharedCache], [preemptingCache], [vacated], [overtaken]] },
    );
  },
);

test.each([
  ['a cache', { cache: true }, true],
  ['a second mirror', synchronous, true],
  ['a copied volume', { failover: 'auto' }, false],
])('only current mirrors and a quorum lose nothing, next to %s', async (_, other, isLossless) => {
  const world = await CopyWorld.with({ services: {} });
  const devices = addMirrors(world);
  devices.phase = 'syncing';
  world.applyApp({
    services: { db: mounting('data', 'other') },
    volumes: [synchronous, { ...other, name: 'other' }],
  });
  await world.pass(8);
  expect(summaryOf(shopIn(world))).toBe('manual: stale-copy?');
  expect(survivalLine(shopIn(world))).toContain(`on ${world.status().mirror?.node} by itself.`);
  delete devices.phase;
  await world.pass(4);
  expect(summaryOf(shopIn(world))).toBe('yes:');
  expect(survivalLine(shopIn(world)).includes('loses nothing')).toBe(isLossless);
  expect(world.status().losesNothing ?? false).toBe(isLossless);
  expect(shopIn(world, { voters: ['n1'] }).status.losesNothing).toBeUndefined();
});

test.each([
  [{ copies: 0 }, 'no: no-copy'],
  [{ cache: true }, 'yes:'],
])('the verdict for a volume with %j is %s', async (settings, summary) => {
  const world = await CopyWorld.with({ services: {} });
  world.applyApp({
    services: { db: mounting('data', 'library') },
    volumes: [automatic, { ...settings, name: 'library' }],
  });
  await world.pass(8);
  expect(summaryOf(shopIn(world))).toBe(summary);
});
