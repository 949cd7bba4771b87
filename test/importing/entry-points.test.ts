// Labels become no route that is more open than Traefik's entry points were.

import { expect, test } from 'vitest';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { localAddresses } from '../../src/model/network/private-hosts.ts';
import { type StackFacts, stackFactsOf } from '../../src/model/network/stack-facts.ts';
import { serviceRow } from '../api/fake-rows.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

interface Given {
  /** Below `traefik.http.`. */
  readonly labels?: readonly string[];
  readonly enable?: string | null;
  readonly host?: string;
  readonly isOnEdge?: boolean;
  readonly traefik?: object;
  readonly localTraefik?: string;
  readonly stacks?: Partial<StackFacts>;
}

function appOf(given: Given): ComposeApp {
  const { labels = [], enable = 'true', host = 'shop.example.org', traefik, localTraefik } = given;
  const web = {
    image: 'app',
    expose: [80],
    labels: [
      ...(enable === null ? [] : [`traefik.enable=${enable}`]),
      ...[`routers.shop.rule=Host(\`${host}\`)`, ...labels].map((one) => `traefik.http.${one}`),
    ],
    ...(given.isOnEdge === true && { networks: ['edge'] }),
  };
  const file = { services: { web, traefik }, networks: { edge: { external: true } } };
  const cluster: Cluster = {
    isSecure: true,
    settings: new Set(),
    volumes: new Set(),
    mountSources: new Set(),
    localNodes: { kind: 'all' },
    localTraefik,
    stacks: { ...stackFactsOf({ isAdmin: true, routes: [] }, [], []), ...given.stacks },
  };
  return new ComposeApp(folderWith({ 'compose.yaml': JSON.stringify(file) }), { name: 'shop' }, cluster);
}

/** For each route, its `tls` and `allow`. */
const accessOf = (given: Given): unknown =>
  (appOf(given).manifest.routes ?? []).map(({ spec: { tls, allow } }) => [tls, allow]);

const secure = ['routers.shop.entrypoints=websecure'];
const open = (tls = 'off'): unknown => [[tls, undefined]];
const row = serviceRow('gate');
const inCluster = { ...row, spec: { ...row.spec, image: 'registry:5000/library/traefik:v3' } };
const { traefiks } = stackFactsOf({ isAdmin: true, routes: [] }, [inCluster], []);
const existing = (protections: string[]): Partial<StackFacts> => ({
  routes: [{ name: 'shop-example-org', app: 'shop', hasTls: true, protections }],
});

test.each<[string, Given, unknown]>([
  ['no sign of a Traefik', {}, open()],
  ['an entry point of no known Traefik', { labels: secure }, [['auto', localAddresses]]],
  ['the network of an absent Traefik', { isOnEdge: true }, [['off', localAddresses]]],
  ['a private host, which needs no list', { labels: secure, host: 'shop.lan' }, open('auto')],
  ['an unusual entry point', { labels: ['routers.shop.entrypoints=vpn'] }, []],
  ['a Traefik on this machine', { localTraefik: 'gate' }, []],
  ['a Traefik in the cluster', { labels: secure, stacks: { traefiks } }, []],
  ['a network of an engine', { isOnEdge: true, stacks: { networks: [{ name: 'edge', node: 'n1' }] } }, []],
  ['its own Traefik on loopback', { traefik: { image: 'traefik:3', ports: ['127.0.0.1:8000:80'] } }, []],
  [
    'its own Traefik on the host',
    { traefik: { image: 'mine', command: ['--providers.docker'], network_mode: 'host' } },
    [],
  ],
  ['a value of enable that Traefik refuses', { enable: 'no' }, []],
  ['a parent router', { labels: ['routers.shop.parentrefs=login@file'] }, []],
  [
    'a defined entry point',
    {
      labels: ['routers.shop.entrypoints=vpn'],
      localTraefik: 'gate',
      stacks: { middlewares: 'vpn@entrypoint: { allow: [100.64.0.0/10] }' },
    },
    [['off', ['100.64.0.0/10']]],
  ],
  [
    'no traefik.enable, which an unread Traefik may need',
    { enable: null, localTraefik: 'gate', stacks: { middlewares: 'default@entrypoint: {}' } },
    [],
  ],
  [
    'a route from an earlier start',
    { labels: secure, localTraefik: 'gate', stacks: existing([]) },
    open('auto'),
  ],
  [
    'a limited route from an earlier start',
    { labels: secure, stacks: existing(['allow']) },
    [['auto', localAddresses]],
  ],
])('the routes of a router with %s', (_, given, access) => {
  expect(accessOf(given)).toEqual(access);
});

const twins = [
  'routers.a.rule=Host(`shop.example.org`)',
  'routers.a.entrypoints=websecure',
  'routers.shop.entrypoints=web',
  'routers.shop.middlewares=up',
  'middlewares.up.redirectscheme.scheme=https',
];

test.each<Given>([
  { labels: secure },
  { labels: twins },
  { labels: secure, localTraefik: 'gate' },
  { localTraefik: 'gate' },
])('the hint for %j leads to an open route', (given) => {
  const [, middlewares] =
    /add "(.*?)" to the setting orion-middlewares/.exec(appOf(given).summary.join()) ?? [];
  expect(accessOf({ ...given, stacks: { middlewares } })).toEqual(open(given.labels && 'auto'));
});

test('a longer path does not escape a protected router with a higher priority', () => {
  const labels = [
    'routers.shop.middlewares=lan',
    'middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8',
    'routers.api.rule=Host(`shop.example.org`) && PathPrefix(`/api/`)',
  ];
  expect(accessOf({ labels })).toHaveLength(2);
  expect(accessOf({ labels: [...labels, 'routers.shop.priority=100'] })).toEqual([]);
});
