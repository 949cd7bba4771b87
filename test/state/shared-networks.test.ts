// Which names the services of different apps see on shared networks, with the real state.

import { expect, test } from 'vitest';
import { isBehindOwnProxy } from '../../src/features/certificates/own-proxy.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { networksKey } from '../../src/model/network/network-rows.ts';
import { networksSchema } from '../../src/model/network/shared-network-schema.ts';
import { namesSeenBy } from '../../src/model/network/shared-networks.ts';
import type { Certificate, Repository, ServiceSpec } from '../../src/model/objects.ts';
import { networkWarnings } from '../../src/server/api/resources/network-warnings.ts';
import { keysOfChange } from '../../src/server/dispatcher/network.ts';
import { sharingIn } from '../../src/server/state/shared-networks.ts';
import { applying, type Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';
import { asked } from './written.ts';

/** An app with one container of the same name. */
const app = (name: string, more: Partial<ServiceSpec> = {}): CommandBody =>
  applying(
    name,
    { [name]: { runtime: 'container', image: 'app:1', path: '/', app: name, ...more } },
    { labels: { 'imported-from': 'git' } },
  );

const on = (name: string, ...aliases: string[]): Partial<ServiceSpec> => ({ networks: [{ name, aliases }] });

function seenBy({ state }: Lab, service: string): Record<string, string> {
  const row = sharingIn(state)?.row;
  return Object.fromEntries(row === undefined ? [] : namesSeenBy(row, service));
}

const warningsOf = (lab: Lab, body: CommandBody): readonly string[] =>
  body.kind === 'manifest.apply' ? networkWarnings(lab.state, body.manifests) : [];

test('a name stays with the app that had it first, although an older app asks for it', () => {
  const lab = secure();
  const late = app('old', on('front', 'db'));
  for (const body of [app('old', on('front')), app('new', on('front', 'DB')), app('web', on('front')), late])
    lab.run(body);
  expect(seenBy(lab, 'web')).toEqual({ old: 'old', new: 'new', db: 'new' });
  expect(warningsOf(lab, late)).toEqual([expect.stringMatching(/"new" under the name db/)]);
  expect(lab.service('old').status.revision).toBe(1);
  lab.run({ kind: 'service.delete', name: 'new' });
  expect(seenBy(lab, 'web')).toEqual({ old: 'old', db: 'old' });
});

test('only another app on a network opens the ports of an image', () => {
  const lab = secure();
  lab.run(app('alone', on('alone_back')));
  lab.run(app('my-blog', { container: { aliases: ['web'] } }));
  expect(sharingIn(lab.state)).toBeUndefined();
  lab.run(app('proxy', on('my_blog_default')));
  expect(Object.keys(seenBy(lab, 'proxy'))).toEqual(['my-blog', 'web', 'my-blog-1']);
  expect([...(sharingIn(lab.state)?.offered ?? [])]).toEqual(['my-blog', 'proxy']);
});

test("a privileged app ignores a developer's names until an admin applies them", () => {
  const lab = secure();
  const rogue = app('rogue', on('front', 'github.com'));
  expect(asDeveloper(lab, rogue)).toBe('OK');
  const joined = { networks: [{ name: 'front', engine: 'join' as const }] };
  expect(asDeveloper(lab, app('proxy', joined))).toBe('FORBIDDEN');
  lab.run(app('proxy', joined));
  expect([seenBy(lab, 'proxy'), seenBy(lab, 'rogue')]).toEqual([{}, { proxy: 'proxy' }]);
  expect(warningsOf(lab, rogue)).toEqual([expect.stringMatching(/"proxy" ignores/)]);
  lab.run(rogue);
  expect(seenBy(lab, 'proxy')).toEqual({ rogue: 'rogue', 'github.com': 'rogue' });
});

test('a developer does not get into the private network of a privileged app', () => {
  const lab = secure();
  lab.run(app('vault', { container: { privileged: true } }));
  expect(asDeveloper(lab, app('rogue', on('vault_default', 'db')))).toBe('OK');
  expect([seenBy(lab, 'vault'), seenBy(lab, 'rogue')]).toEqual([{}, {}]);
  expect(sharingIn(lab.state)?.offered.size).toBe(0);
});

test("no certificate is ordered while a user's own proxy has the ports of routes", () => {
  const lab = secure();
  lab.register('pi-1');
  const service =
    '{ name: wiki, image: "app:1", ports: [{ name: web, target: 80 }], networks: [{ name: front, engine: join }] }';
  lab.run(
    asked(
      'wiki',
      `{ together: true, services: [${service}], routes: [{ host: wiki.example.org, service: wiki }] }`,
    ),
  );
  const certificate = { spec: { hosts: ['wiki.example.org'], issuer: 'acme' } } as Certificate;
  const isHeldWith = (...ports: number[]): boolean => {
    const held = ports.map((port) => ({ port, protocol: 'tcp' as const, holder: 'nginx' }));
    const proxy = { routePorts: { http: 80, https: 443 }, held };
    lab.run({ kind: 'node.proxy', fence: lab.fence, node: 'pi-1', proxy, engineNetworks: ['front'] });
    return isBehindOwnProxy(certificate, lab.state);
  };
  expect(isHeldWith(80)).toBe(true);
  expect(isHeldWith()).toBe(false);
});

test('the names of a service and of the cluster are limited', () => {
  const aliases = Array.from({ length: 127 }, (_, at) => `a${at}`.padEnd(253, 'x'));
  const networks = ['a', 'b', 'c'].map((name) => ({ name: name.repeat(255), aliases }));
  expect([3, 2].map((count) => networksSchema.safeParse(networks.slice(0, count)).success)).toEqual([
    false,
    true,
  ]);
  const lab = secure();
  const codes = Array.from({ length: 12 }, (_, at) =>
    asDeveloper(lab, app(`app-${at}`, { networks: networks.slice(0, 2) })),
  );
  expect([...new Set(codes)]).toEqual(['OK', 'CONFLICT']);
  expect(asDeveloper(lab, app('plain'))).toBe('OK');
});

test('the row is derived again when a job changes, or a secret becomes reserved', () => {
  const lab = secure();
  lab.run(asked('shop', '{ together: true, jobs: [{ name: dump, image: "app:1" }] }'));
  const job = lab.state.table('job').get('dump');
  expect(keysOfChange({ before: job, after: job && { ...job, spec: { ...job.spec } } })).toContain(
    networksKey,
  );
  expect(keysOfChange({ before: job, after: job && { ...job } })).not.toContain(networksKey);
  const repository = {
    kind: 'Repository',
    metadata: { name: 'site' },
    spec: { credentials: 'token', role: 'admin' },
  } as Repository;
  expect(keysOfChange({ before: undefined, after: repository })).toContain(networksKey);
});
