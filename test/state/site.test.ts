// The subnets, addresses and time zone that a replica is asked to have, from what its app has had.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Manifest } from '../../src/model/command.ts';
import { importLabel } from '../../src/model/import-label.ts';
import { oldestLevel, supportedLevel } from '../../src/model/level.ts';
import type { AskedSite, SiteReport } from '../../src/model/services/site-schema.ts';
import { assignedSet } from '../../src/server/dispatcher/assigned.ts';
import { withSite } from '../../src/server/dispatcher/sites.ts';
import { applyingApp, AppWorld } from '../control/app-world.ts';
import { appOf } from '../importing/compose-app.ts';
import { Lab, newState } from './lab.ts';

function askedOf(world: AppWorld, service: string): AskedSite | undefined {
  const [assigned] = assignedSet(world.running(service));
  return withSite(present(assigned, 'it runs'), world.lab.state).site;
}

function report(world: AppWorld, service: string, site: SiteReport): void {
  world.run(world.lab.reporting(world.running(service)[0]?.metadata.name ?? '', 'running', { site }));
}

const inShop = (subnet: string, address: string): SiteReport => ({
  subnets: [{ network: 'shop_default', subnet: `${subnet}.0/22`, gateway: `${subnet}.1`, address }],
});

test('no two apps get one subnet, and an app keeps what it has first had', async () => {
  const world = new AppWorld();
  await world.deployApp({ web: {}, db: {} });
  await world.deployApp({ blog: {} }, { name: 'blog' });
  const subnets = (): unknown[] => ['web', 'blog'].map((name) => askedOf(world, name)?.subnets[0]?.subnet);
  expect(subnets()).toEqual(['172.16.128.0/22', '172.16.132.0/22']);
  report(world, 'web', inShop('8.8.8', '8.8.8.8'));
  expect(subnets()).toEqual(['172.16.128.0/22', '172.16.132.0/22']);
  report(world, 'web', inShop('172.16.132', '172.16.135.254'));
  report(world, 'web', inShop('172.16.132', '172.16.135.253'));
  await world.submit({ kind: 'node.drain', name: world.running('web')[0]?.spec.node ?? '' });
  expect(subnets()).toEqual(['172.16.132.0/22', '172.16.128.0/22']);
  expect(askedOf(world, 'web')?.subnets).toMatchObject([{ origin: 'kept', address: '172.16.135.254' }]);
  expect(askedOf(world, 'db')?.subnets).toMatchObject([{ origin: 'kept', reserved: ['172.16.135.254'] }]);
});

test('an app follows the time zone of its first node only', async () => {
  const world = new AppWorld();
  const mounts = [{ source: '/etc/localtime', target: '/etc/localtime', readOnly: true }];
  await world.deployApp({ web: { mounts }, db: { mounts } });
  report(world, 'web', { subnets: [], timeZone: 'Europe/Oslo' });
  report(world, 'web', { subnets: [], timeZone: 'Australia/Sydney' });
  await world.submit({ kind: 'node.drain', name: 'n1' });
  for (const name of ['db', 'web']) report(world, name, { subnets: [], timeZone: 'UTC' });
  expect(['db', 'web'].map((name) => askedOf(world, name)?.timeZone)).toEqual(
    Array(2).fill('Australia/Sydney'),
  );
});

const withSubnets = (): Manifest =>
  appOf(
    {
      web: { networks: { a: { ipv4_address: '172.30.0.5' }, b: { ipv4_address: '172.31.0.5' } } },
      db: { networks: ['a', 'b'] },
    },
    {
      networks: {
        a: { ipam: { config: [{ subnet: '172.30.0.0/24', gateway: '172.30.0.254' }] } },
        b: { ipam: { config: [{ subnet: 'fd00::/64' }, { subnet: '172.31.0.1/24' }] } },
      },
    },
  ).manifest;

test('each subnet of a file gets a bridge', async () => {
  const world = new AppWorld();
  await world.submit({ kind: 'manifest.apply', manifests: [withSubnets()], prune: false });
  expect(askedOf(world, 'app-web')?.subnets).toMatchObject([
    { part: '', origin: 'file', subnet: '172.30.0.0/24', gateway: '172.30.0.254', address: '172.30.0.5' },
    { part: expect.stringMatching(/^link/), subnet: '172.31.0.0/24', gateway: '172.31.0.1', isFixed: true },
  ]);
  const outside = { networks: [{ name: 'a', subnet: '172.30.0.0/24', address: '172.30.1.5' }] };
  expect(() => applyingApp({ web: outside })).toThrow('not valid');
});

test('the subnets of a file change nothing for an app of the previous release', () => {
  const lab = new Lab(newState(), oldestLevel);
  const manifest = withSubnets();
  const apply = (hasSubnets: boolean): unknown => {
    const services = manifest.services.map(({ name, spec }) => {
      const networks = spec.networks?.map((one) =>
        hasSubnets ? one : { name: one.name, aliases: one.aliases },
      );
      return { name, labels: { [importLabel]: 'here' }, spec: { ...spec, networks } };
    });
    return lab.run({ kind: 'manifest.apply', manifests: [{ ...manifest, services }], prune: false });
  };
  apply(false);
  lab.raiseLevel(supportedLevel);
  expect(apply(true)).toMatchObject({ changes: [{ action: 'unchanged' }, { action: 'unchanged' }] });
  const origin = (): unknown => {
    const assigned = { service: 'app-web', index: 0, workload: lab.service('app-web').spec };
    return withSite(assigned as never, lab.state).site?.subnets[0]?.origin;
  };
  expect(origin()).toBe('new');
  lab.run({ kind: 'service.restart', name: 'app-db' });
  expect(origin()).toBe('file');
});
