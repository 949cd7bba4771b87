// When an import writes the fields of strict isolation, and what it says about networks.

import { expect, test } from 'vitest';
import { EjectedNetworks } from '../../src/importing/eject/networks.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import type { Lab } from '../state/lab.ts';
import { asDeveloper, secure } from '../state/roles.ts';
import { appOf } from './compose-app.ts';
import { imported, manifestOf, setIsolation, shop, start } from './isolated-cluster.ts';

function fieldsOf(lab: Lab, service: string): readonly unknown[] {
  const { reachable, networks = [] } = lab.service(service).spec;
  return [reachable, ...networks.filter((one) => one.internal).map(({ name }) => name)];
}

test('a new app has the fields, also for an internal default network', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  start(lab, 'safe', 'services: { db: { image: app } }\nnetworks: { default: { internal: true } }');
  expect(['shop-front', 'shop-db', 'safe-db'].map((one) => fieldsOf(lab, one))).toEqual([
    ['networks'],
    ['networks', 'shop_backend'],
    ['networks', 'safe_default'],
  ]);
  expect(start(lab, 'shop', shop)).toEqual(['unchanged']);
});

test('x-orion opens a service or a project of an import, also without a cluster', () => {
  const open = { 'x-orion': { reachable: 'cluster' } };
  const reachableIn = (services: Record<string, object>, others = {}): unknown =>
    appOf(services, others).manifest.services.map(({ spec }) => spec.reachable);
  expect(reachableIn({ a: {}, b: {} })).toEqual(['networks', 'networks']);
  expect(reachableIn({ a: open, b: {} })).toEqual(['cluster', 'networks']);
  expect(
    reachableIn({ a: {}, b: { 'x-orion': { reachable: 'networks' } }, c: { network_mode: 'host' } }, open),
  ).toEqual(['cluster', 'networks', undefined]);
  expect(() => appOf({ a: { 'x-orion': { reachable: 'all' } } })).toThrow(/compose\.yaml:1.*cluster/s);
});

test('a service is open if a monitor on every node names it', () => {
  const monitor = { 'x-orion': { everyNode: true }, command: ['--push', 'http://app-loki.orion:3100'] };
  const { services } = appOf({ loki: {}, db: {}, monitor }).manifest;
  expect(services.map(({ spec }) => spec.reachable)).toEqual(['cluster', 'networks', undefined]);
});

test('an external network is internal if its first app or the engine says so', () => {
  const lab = secure();
  const guest = (name: string): string =>
    `services: { web: { image: app, networks: [${name}] } }\nnetworks: { ${name}: { external: true } }`;
  start(lab, 'shop', shop);
  start(lab, 'guest', guest('shop_backend'));
  expect(fieldsOf(lab, 'guest-web')).toEqual(['networks', 'shop_backend']);
  start(lab, 'shop', shop.replace('internal: true', ''));
  start(lab, 'guest', guest('shop_backend'));
  expect(fieldsOf(lab, 'guest-web')).toEqual(['networks']);

  const adopted = imported(lab, 'adopted', guest('data'), { engineInternals: ['data'] });
  lab.run({ kind: 'manifest.apply', manifests: [manifestOf(adopted)], prune: false });
  expect(start(lab, 'adopted', guest('data'))).toEqual(['unchanged']);
  expect(fieldsOf(lab, 'adopted-web')).toEqual(['networks', 'data']);
});

test("a developer's internal network does not cut off the app of an admin", () => {
  const lab = secure();
  const web = 'services: { web: { image: app, networks: [front] } }\nnetworks:';
  const claim = imported(lab, 'first', `${web} { front: { name: front, internal: true } }`, {
    isAdmin: false,
  });
  expect(asDeveloper(lab, { kind: 'manifest.apply', manifests: [manifestOf(claim)], prune: false })).toBe(
    'OK',
  );
  start(lab, 'site', `${web} { front: { external: true } }`);
  expect(fieldsOf(lab, 'site-web')).toEqual(['networks']);
});

test('the written file of an ejected app keeps its networks apart, and internal', () => {
  const { services } = imported(secure(), 'shop', shop).manifest;
  const networks = new EjectedNetworks('shop', services, { ofOthers: new Set(), existing: new Map() });
  expect(networks.definitions(true)).toEqual({ default: {}, outer: {}, backend: { internal: true } });
  expect(
    Object.fromEntries(services.map((one) => [one.name, Object.keys(networks.of(one, true) ?? {})])),
  ).toEqual({
    'shop-front': ['outer'],
    'shop-web': ['outer', 'backend'],
    'shop-db': ['backend'],
  });
});

test('the findings on networks follow the setting', () => {
  const lab = secure();
  const findings = (): readonly string[] =>
    imported(lab, 'shop', shop).summary.filter((line) => line.includes('network'));
  expect(findings()).toEqual([expect.stringMatching(/db.*its ports are not published/)]);
  setIsolation(lab, 'off');
  expect(findings()).toEqual([
    expect.stringMatching(/backend is internal.*, until the setting orion-isolation is strict\.$/),
    expect.stringMatching(/become one.*, until the setting orion-isolation is strict\.$/),
  ]);
});

test('under strict isolation, a container with only internal networks has no published port', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  const isPublished = (name: string): boolean =>
    JSON.stringify(networkRow(`service/${name}`, lab.state)).includes('"publish"');
  expect(['shop-db', 'shop-front'].map(isPublished)).toEqual([false, true]);
  setIsolation(lab, 'off');
  expect(isPublished('shop-db')).toBe(true);
});

test.for([
  [{ together: false }, {}],
  [{ together: true }, { container: { network: 'host' } }],
  [{ together: true }, { everyNode: true }],
])('a manifest has `reachable` only for a container on the network of an app: %j %j', ([app, more]) => {
  const services = [{ name: 'db', runtime: 'container', image: 'app', reachable: 'networks', ...more }];
  const document = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'a' },
    spec: { ...app, services },
  };
  expect(() => parseManifests(JSON.stringify(document), 'json')).toThrow(
    expect.objectContaining({ issues: [expect.objectContaining({ path: 'spec.services[0].reachable' })] }),
  );
});
