// What other nodes learn of a container for a user's proxy, with the real state.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import type { AmbassadorsRow } from '../../src/model/network/ambassador-schema.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { containerNameLabel } from '../../src/model/services/compose-names.ts';
import { ambassadorsIn, isUnlisted } from '../../src/server/state/ambassadors.ts';
import { sharingIn } from '../../src/server/state/shared-networks.ts';
import { applying, type Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

/** An app with one container of the same name. */
const app = (name: string, more: Partial<ServiceSpec> = {}): CommandBody =>
  applying(name, { [name]: { runtime: 'container', image: 'app:1', path: '/', app: name, ...more } });

const onEdge: Partial<ServiceSpec> = { networks: [{ name: 'edge', engine: 'join' }] };
const labels = { 'traefik.enable': 'true', 'traefik.http.routers.a.rule': 'Host(`a.test`)' };
const rowIn = ({ state }: Lab): AmbassadorsRow | undefined => ambassadorsIn(state, sharingIn(state)?.row);

test('a cluster without shared networks and without labels for a proxy has no row', () => {
  const lab = secure();
  lab.run(app('blog', { container: { labels: { owner: 'me' } } }));
  expect(rowIn(lab)).toBeUndefined();
});

test('an ambassador gets the names and labels, and of the variables only those for nginx-proxy', () => {
  const lab = secure();
  const own = { ...labels, 'traefik.http.middlewares.a.basicauth.users': 'me:hash', zone: 'inner' };
  lab.run(
    app('blog', {
      networks: [{ name: 'edge', engine: 'join', aliases: ['Pages'], address: '172.18.0.9' }],
      container: {
        labels: {
          ...own,
          'homepage.widget.key': 'hush',
          'homepage.widget.url': 'http://me:hush@blog',
          'ofelia.job-exec.dump.command': 'mysqldump -phush',
        },
      },
      env: {
        VIRTUAL_HOST: 'a.test',
        NETWORK_ACCESS: 'internal',
        DATABASE_URL: 'hush',
        ACME_EAB_HMAC_KEY: 'hush',
      },
    }),
  );
  expect(rowIn(lab)?.services['blog']).toEqual({
    app: 'blog',
    name: 'blog-1',
    target: 'blog',
    networks: [{ name: 'edge', aliases: ['blog', 'pages'], address: '172.18.0.9' }],
    listing: { labels: own, variables: { VIRTUAL_HOST: 'a.test', NETWORK_ACCESS: 'internal' } },
  });
});

test("a developer's labels and names reach no proxy", () => {
  const lab = secure();
  lab.run(app('gate', { image: 'traefik:3', ...onEdge }));
  const rogue = app('rogue', { image: 'traefik:3', networks: [{ name: 'edge' }], container: { labels } });
  expect(asDeveloper(lab, rogue)).toBe('OK');
  expect(isUnlisted('rogue', lab.state)).toBe(true);
  expect(Object.keys(rowIn(lab)?.services ?? {})).toEqual(['gate']);
  expect(rowIn(lab)?.proxies.map(({ id }) => id)).toEqual(['gate']);
  lab.run(app('rogue', { ...onEdge, container: { labels } }));
  expect(rowIn(lab)?.services['rogue']?.listing?.labels).toEqual(labels);
});

test.each<[string, Partial<ServiceSpec>, boolean]>([
  ['its arguments', { args: ['-v'] }, false],
  ['its labels', { container: { labels: { ...labels, 'traefik.http.routers.a.priority': '99' } } }, true],
  ['its image', { image: 'other:1' }, true],
])("a developer changes %s in an admin's service", (_what, change, isHidden) => {
  const lab = secure();
  lab.run(app('blog', { container: { labels } }));
  expect(asDeveloper(lab, app('blog', { container: { labels }, ...change }))).toBe('OK');
  expect(isUnlisted('blog', lab.state)).toBe(isHidden);
});

test("a developer cannot name the ambassador of an admin's service", () => {
  const lab = secure();
  const container = { labels, aliases: ['pages'] };
  const blog = { runtime: 'container', image: 'app:1', path: '/', app: 'blog', container } as const;
  const named = (name: string): CommandBody =>
    applying('blog', { blog }, { labels: { [containerNameLabel]: name } });
  lab.run(named('pages'));
  expect(rowIn(lab)?.services['blog']?.name).toBe('pages');
  expect(asDeveloper(lab, named('login'))).toBe('OK');
  expect(rowIn(lab)?.services['blog']?.name).toBe('blog-1');
});

test('a network exists wherever a member runs, with the subnet that a node has for it', () => {
  const lab = secure();
  const membership = (): unknown => sharingIn(lab.state)?.row.members['blog']?.engine?.[0];
  lab.run(app('blog', onEdge));
  expect(membership()).toMatchObject({ creates: false });
  lab.register('n1');
  const subnet = { subnet: '172.18.0.0/16', gateway: '172.18.0.1' };
  lab.run({
    kind: 'node.proxy',
    fence: { term: lab.term },
    node: 'n1',
    proxy: { subnets: { edge: subnet } },
  });
  lab.run(app('gate', { image: 'traefik:3', ...onEdge }));
  expect(membership()).toMatchObject({ creates: true, subnet, hasProxy: true });
});

test('an adopted app is for the proxy of its own host', () => {
  const lab = secure();
  lab.run(app('blog', { ...onEdge, container: { labels } }));
  const host = (serves: readonly string[]): object => ({
    proxies: [{ app: 'gate', serves, networks: ['edge'] }],
  });
  lab.run({
    kind: 'setting.put',
    name: 'orion-hosts',
    data: JSON.stringify({ n1: host(['blog']), n2: host([]) }),
  });
  expect(rowIn(lab)?.services['blog']?.servedBy).toEqual(['n1/gate']);
});
