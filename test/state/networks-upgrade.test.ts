// What the upgrade to level 6 does to the networks of existing services, and what later applies of their files do.

import { expect, test } from 'vitest';
import { hasOwnNetwork } from '../../agent/runtimes/containers/container-network.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { isRewired, segmentsOf } from '../../src/model/network/segments.ts';
import { isolationNotices, isolationWarnings } from '../../src/server/api/resources/isolation-notices.ts';
import { nodeNetworkWarnings } from '../../src/server/api/resources/network-warnings.ts';
import { segmentsRowOf } from '../../src/server/state/segments.ts';
import { checkNodes } from '../../src/views/explain/why.ts';
import { imported, manifestOf, setIsolation, shop, start } from '../importing/isolated-cluster.ts';
import { like } from '../wording.ts';
import { Lab, newState } from './lab.ts';
import { secure } from './roles.ts';

const released = (): Lab => secure('locked', new Lab(newState(), 5));

function applying(spec: string): CommandBody & { kind: 'manifest.apply' } {
  const text = `{ apiVersion: orion/v1, kind: Config, metadata: { name: tools }, spec: { ${spec} } }`;
  return { kind: 'manifest.apply', manifests: [...parseManifests(text, 'yaml')], prune: false };
}

const portless = (fields = 'image: "redis:7"'): CommandBody & { kind: 'manifest.apply' } =>
  applying(`services: [{ name: db, ${fields} }], jobs: [{ name: dump, ${fields} }]`);

const networksIn = (lab: Lab): unknown[] => [
  lab.service('db').spec.container?.network,
  lab.state.table('job').get('dump')?.spec.container?.network,
];

const eventsOf = ({ state }: Lab, reason: string): string[] =>
  [...state.events.values()].flatMap(({ spec }) => (spec.reason === reason ? spec.message : []));

const isDivided = ({ state }: Lab, app: string): boolean => segmentsOf(state.membersOf(app)).some(isRewired);

const fits = (lab: Lab, service: string): boolean =>
  checkNodes(lab.service(service), [lab.node('a')], []).every(({ filters }) =>
    filters.every((one) => one.passed),
  );

const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [] };

test("a container without ports stays on its node's network until its program changes", () => {
  const lab = released();
  lab.register('a', { runtimes: ['container'] });
  lab.run(portless());
  const { spec: replica } = lab.assignment(lab.place('db', 0, 'a'));
  lab.raiseLevel(6);
  expect([...networksIn(lab), hasOwnNetwork(replica.workload)]).toEqual(['host', 'host', false]);
  expect(eventsOf(lab, 'NetworkKept')).toEqual([like('… db, dump … network: host …')]);
  expect(lab.run(portless())).toMatchObject({ changes: [{ action: 'unchanged' }, { action: 'unchanged' }] });
  expect(lab.service('db').status.revision).toBe(1);

  const changed = portless('image: "redis:8"');
  lab.run(changed);
  expect(networksIn(lab)).toEqual([undefined, undefined]);
  expect(hasOwnNetwork({ ...replica.workload, level: 6 })).toBe(true);
  expect(nodeNetworkWarnings(lab.state, changed.manifests)).toEqual([
    like('… now has a network of its own …'),
  ]);
  lab.run({ kind: 'service.undo', name: 'db', revision: 1 });
  expect(networksIn(lab)[0]).toBe('host');
});

test('a file that has once named the network decides from then on', () => {
  const lab = released();
  lab.run(portless());
  lab.raiseLevel(6);
  lab.run(portless('image: "redis:7", container: { network: host }'));
  expect(lab.service('db').status.revision).toBe(1);
  lab.run(portless());
  expect(networksIn(lab)).toEqual([undefined, undefined]);
});

test('an agent of the previous release gets a container without ports only while that keeps its network', () => {
  const lab = released();
  lab.register('a');
  const capabilities = lab.node('a').status.capabilities?.filter((one) => one !== 'level6') ?? [];
  lab.register('a', { runtimes: ['container'], capabilities, memory: 2 ** 32 });
  lab.run(portless());
  expect(fits(lab, 'db')).toBe(true);
  lab.raiseLevel(6);
  expect(fits(lab, 'db')).toBe(true);
  lab.run(portless('image: "redis:8"'));
  expect(fits(lab, 'db')).toBe(false);
});

test.for([
  'services: [{ name: a, image: app, env: { DB: "postgres://shop-db.orion./x" } }]',
  'services: [{ name: a, runtime: command, path: /, command: [psql, -h, shop-db.orion] }]',
  'services: [{ name: a, image: app, dependsOn: [shop-db] }]',
  'services: [{ name: a, image: app, health: { ready: { command: [nc, shop-db.orion, "5432"] } } }]',
  'services: [{ name: a, image: app, hooks: { beforeStart: [{ command: [migrate, shop-db.orion] }] } }]',
  'services: [{ name: a, image: app, files: [{ setting: conf, path: /conf }] }]',
  'jobs: [{ name: a, image: app, env: { DB: "${settings.conf}" } }]',
])('the upgrade opens only the service that is named in %s', (client) => {
  const lab = released();
  start(lab, 'shop', shop);
  lab.run({ kind: 'setting.put', name: 'conf', data: 'host = SHOP-DB.orion' });
  expect(lab.refusal(applying(client))).toBeUndefined();
  expect(segmentsRowOf(lab.state)).toBeUndefined();
  lab.raiseLevel(6);
  expect(segmentsRowOf(lab.state)?.closed).toEqual(['shop-front', 'shop-web']);
  expect(eventsOf(lab, 'ServicesOpened')).toEqual([like('… name them: shop-db; …')]);
});

test('an opened service stays open through later files, until one closes it', () => {
  const lab = released();
  start(lab, 'shop', shop);
  start(lab, 'blog', 'services: { web: { image: app, environment: { DB: shop-db.orion } } }');
  lab.raiseLevel(6);
  expect(start(lab, 'shop', shop)).toEqual(['unchanged']);
  start(lab, 'shop', shop.replaceAll('image: app', 'image: "app:2"'));
  expect(lab.service('shop-db').spec.reachable).toBe('cluster');
  for (const text of [`${shop}x-orion: { reachable: networks }`, shop]) {
    start(lab, 'shop', text);
    expect(lab.service('shop-db').spec.reachable).toBe('networks');
  }
});

const unpublished = shop.replace(", ports: ['5432:5432']", '');

test.for([
  ['nothing is cut off', unpublished, true],
  ['a port would close', shop, false],
  ['a name would fail', unpublished.replace('front: { ', 'front: { environment: { DB_HOST: db }, '), false],
] as const)(
  'an app gets its networks with its next revision, and at once with `strict`: %s',
  ([, text, divides]) => {
    const lab = released();
    start(lab, 'shop', text);
    lab.raiseLevel(6);
    expect([start(lab, 'shop', text), isDivided(lab, 'shop')]).toEqual([['unchanged'], false]);
    expect(isolationNotices(lab.state).map(({ message }) => message)).toEqual([
      like('app/shop is still on one network …'),
    ]);
    start(lab, 'shop', text.replace('web: { image: app', 'web: { image: "app:2"'));
    expect(isDivided(lab, 'shop')).toBe(divides);
    setIsolation(lab, 'strict');
    expect(isDivided(lab, 'shop')).toBe(true);
  },
);

test('a node that cannot enforce isolation keeps the apps from before, also changed ones, and gets no new one', () => {
  const lab = released();
  const isolationProblem = 'nft is missing: install the package nftables';
  lab.register('a', { runtimes: ['container'], memory: 2 ** 32, facts: { ...facts, isolationProblem } });
  start(lab, 'blog', 'services: { web: { image: app } }');
  lab.raiseLevel(6);
  start(lab, 'blog', 'services: { web: { image: "app:2" }, cache: { image: app } }');
  start(lab, 'wiki', 'services: { web: { image: app } }');
  expect(['blog-web', 'blog-cache', 'wiki-web'].map((one) => fits(lab, one))).toEqual([true, true, false]);
  expect(segmentsRowOf(lab.state)?.closed).toContain('blog-web');
  const wiki = manifestOf(imported(lab, 'wiki', 'services: { web: { image: app } }'));
  expect(isolationWarnings(lab.state, [wiki])).toEqual([
    like('app/wiki waits … install the package nftables …'),
  ]);
});

test.for(['strict', 'off'] as const)('a cluster that has set %s stays as it was', (text) => {
  const lab = released();
  setIsolation(lab, text);
  start(lab, 'shop', shop);
  start(lab, 'blog', 'services: { web: { image: app, environment: { DB: shop-db.orion } } }');
  const rows = (): unknown => [[...lab.state.services.values()], segmentsRowOf(lab.state)];
  const before = rows();
  lab.raiseLevel(6);
  expect(rows()).toEqual(before);
});
