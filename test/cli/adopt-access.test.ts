// What the plan of `orion adopt` does about proxies and ports, for Compose files on the disk.

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { arrange, textWith } from '../../src/cli/commands/adopt/access/arrangement.ts';
import { projectIn } from '../../src/cli/commands/adopt/candidates.ts';
import type { HostProject } from '../../src/cli/commands/adopt/host/projects.ts';
import { planAdoption } from '../../src/cli/commands/adopt/plan.ts';
import { assumedCluster } from '../../src/cli/commands/adopt/subjects.ts';
import { assumedSite, type Site } from '../../src/cli/commands/adopt/survival.ts';
import { present } from '../../src/lib/assert.ts';
import { limits } from '../../src/lib/limits.ts';
import { type Host, parseHosts } from '../../src/model/network/hosts.ts';
import type { Firewall, Firewalls } from '../../src/model/network/port-facts-schema.ts';
import type { StackFacts } from '../../src/model/network/stack-facts.ts';
import { checkSetting } from '../../src/model/reserved-settings.ts';

type Container = HostProject['containers'][number];

let root: string;
beforeEach(() => void (root = realpathSync(mkdtempSync(join(tmpdir(), 'orion-access-')))));
afterEach(() => rmSync(root, { recursive: true }));

/** Its service `web` is on the network `edge`, unless it says otherwise. */
function project(name: string, service: object, files: Readonly<Record<string, unknown>> = {}): HostProject {
  const directory = join(root, name);
  mkdirSync(directory, { recursive: true });
  const web = { image: 'app:1', ...(!('network_mode' in service) && { networks: ['edge'] }), ...service };
  const networks = { edge: { external: true }, shop_default: { external: true } };
  for (const [file, content] of Object.entries({ 'compose.yaml': { services: { web }, networks }, ...files }))
    writeFileSync(join(directory, file), typeof content === 'string' ? content : JSON.stringify(content));
  return projectIn(directory, {});
}

function running(
  found: HostProject,
  more: Partial<Container> = {},
  details: Partial<Container['details']> = {},
): HostProject {
  const container = {
    id: found.name,
    name: `${found.name}-web-1`,
    service: 'web',
    isRunning: true,
    image: 'app:1',
    labels: {},
    networkMode: 'edge',
    networks: ['edge'],
    mounts: [],
    ports: [],
    details: { words: [], variables: {}, exposed: [80], fixedOn: [], ...details },
    ...more,
  } as Container;
  return { ...found, containers: [container] };
}

interface Result {
  /** By project: the action, the verdict and the reasons. */
  readonly rows: Readonly<Record<string, string>>;
  readonly host: Host;
  readonly routesOf: (name: string) => unknown;
  readonly fieldOf: (name: string, field: string) => unknown;
}

function planOf(
  projects: readonly HostProject[],
  facts: Partial<StackFacts> = {},
  adoptedOn: Readonly<Record<string, string>> = {},
  surroundings?: Site,
): Result {
  const services = Object.entries(adoptedOn).map(([app, node]) => ({
    name: `${app}-web`,
    app,
    mounts: [],
    filePaths: [],
    volumes: [],
    imagePaths: [],
    isProtected: true,
    adoptedOn: node,
  }));
  const cluster = {
    ...assumedCluster,
    data: { ...present(assumedCluster.data, 'it has facts'), services },
    stacks: { ...present(assumedCluster.stacks, 'it has facts'), ...facts },
  };
  const arrangement = arrange(
    projects,
    { cluster, localNode: 'this-machine', begun: new Map() },
    new Set(['wiki-test']),
  );
  const { steps } = planAdoption(projects.map(arrangement.subjectOf), {
    isReplaceable: true,
    measure: () => 0,
    ...(surroundings && { site: surroundings }),
  });
  const host = arrangement.entryWith(
    steps.flatMap(({ subject, item }) => (item.action === 'leave' ? subject : [])),
  );
  const text = textWith({}, 'pi-1', host);
  if (text !== undefined) expect(parseHosts(text)).toEqual({ 'pi-1': host });
  const draftOf = (name: string) => steps.find(({ subject }) => subject.name === name)?.subject.draft;
  return {
    rows: Object.fromEntries(
      steps.map(({ item }) => [item.project, [item.action, item.survives, ...item.reasons].join(' | ')]),
    ),
    host,
    routesOf: (name) => draftOf(name)?.lists?.['routes'],
    fieldOf: (name, field) => draftOf(name)?.services[0]?.get(field),
  };
}

const labelsOf = (name: string, middlewares?: string): Record<string, string> => ({
  'traefik.enable': 'true',
  [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.test\`)`,
  ...(middlewares !== undefined && { [`traefik.http.routers.${name}.middlewares`]: middlewares }),
});
const site = (name: string, middlewares?: string): HostProject =>
  project(name, { expose: ['80'], labels: labelsOf(name, middlewares) });
const route = (name: string, options: object = {}): object[] => [
  { host: `${name}.test`, service: `${name}-web`, port: 'tcp-80', ...options },
];

function traefik(flags: readonly string[] = [], dynamic: unknown = {}, more: object = {}): HostProject {
  const command = [
    '--providers.docker',
    '--entrypoints.web.address=:80',
    '--providers.file.filename',
    '/dynamic.yml',
    ...flags,
  ];
  const service = {
    image: 'traefik:3',
    command,
    ports: ['80:80'],
    volumes: ['./dynamic.yml:/dynamic.yml:ro'],
    ...more,
  };
  return project('gate', service, { 'dynamic.yml': dynamic });
}

const caddy = (more: object = { ports: ['80:80', '443:443'] }): HostProject =>
  project('gate', { image: 'caddy:2', ...more });

describe('a proxy', () => {
  const others = (): readonly HostProject[] => [
    project('blog', {}),
    project('local', { ports: ['127.0.0.1:8081:80'] }),
    project('shop', { ports: ['8080:80'] }),
    project('rows', { image: 'redis:7' }),
  ];
  const routes = [{ name: 'a', app: 'a', hasTls: false }];

  test('is adopted with its ports, and its apps survive', () => {
    const { rows, host, fieldOf } = planOf([caddy(), ...others()]);
    for (const row of Object.values(rows)) expect(row).toMatch(/^adopt \| yes/);
    expect(fieldOf('gate', 'ports')).toMatchObject([{ publish: 80 }, { publish: 443 }]);
    expect(host.ports).toEqual([]);
  });

  test.each<[string, Partial<StackFacts>]>([
    ["the cluster's routes have ports 80 and 443", { routes }],
    ['old has port 443', { ports: [{ port: 443, protocol: 'tcp', service: 'old', app: 'old' }] }],
    ['old has port 80', { hosts: 'other: { ports: [{ app: old, port: 80 }] }' }],
    ['upgrade all machines first', { level: 5 }],
  ])('stays if %s, and then no app that it serves survives', (reason, facts) => {
    const { rows, host } = planOf([caddy(), ...others()], facts);
    expect(rows['gate']).toMatch(new RegExp(`^leave .*${reason}`));
    for (const name of ['blog', 'local'])
      expect(rows[name]).toMatch(/^adopt \| no \| it is reached only through gate, which stays/);
    expect(rows['shop']).toMatch(/^adopt \| no \| it is served by gate, which stays/);
    expect(rows['rows']).toMatch(/^adopt \| yes/);
    expect(host.ports).toEqual([80, 443].map((port) => ({ app: 'gate', port })));
  });

  test('says which of its projects stay behind', () => {
    const left = { ...running(project('blog', {})), obstacles: ['it has --rm'] };
    expect(planOf([caddy(), left]).rows['gate']).toMatch(
      /^adopt \| yes .*does not reach the containers of blog/,
    );
  });

  test("still reaches an app on that app's own network", () => {
    const { rows, fieldOf } = planOf([
      running(caddy(), {
        image: 'caddy:2',
        networks: ['shop_default'],
        ports: [{ address: '', published: 80, target: 80, protocol: 'tcp' }],
      }),
      running(project('shop', { networks: ['default'] }), { networks: ['shop_default'] }),
    ]);
    expect(rows['shop']).toMatch(/^adopt/);
    expect(fieldOf('shop', 'networks')).toMatchObject([{ name: 'shop_default', engine: 'join' }]);
  });

  test('may be a tunnel or in the network of the host, and its apps share its fate', () => {
    const tunnel = (more: object): HostProject =>
      project('gate', { image: 'cloudflare/cloudflared', ...more });
    expect(planOf([tunnel({}), project('blog', {})]).rows).toMatchObject({
      gate: expect.stringMatching(/^adopt \| yes/),
      blog: expect.stringMatching(/^adopt \| yes/),
    });
    expect(planOf([tunnel({ devices: ['/dev/ttyUSB0'] }), project('blog', {})]).rows['blog']).toMatch(
      /^adopt \| no \| it is reached only through gate, which does not survive/,
    );
    const onHost = [caddy({ network_mode: 'host' }), project('blog', { ports: ['127.0.0.1:8080:80'] })];
    expect(planOf(onHost).host.ports).toEqual([]);
    expect(planOf(onHost).rows['blog']).toMatch(/^adopt \| yes/);
    expect(planOf(onHost, { routes }).rows['gate']).toMatch(/^leave/);
    expect(planOf([tunnel({}), running(project('blog', {}), {}, { exposed: [] })]).rows['gate']).toMatch(
      /^adopt/,
    );
  });

  test('is not a web server that serves only its own app, even if that admits by address', () => {
    const nginx = (rule: string): HostProject =>
      project(
        'web',
        { image: 'nginx', ports: ['8080:80'], volumes: ['./site.conf:/etc/nginx/conf.d/site.conf:ro'] },
        { 'site.conf': `server {\n  ${rule};\n}` },
      );
    expect(planOf([nginx('root /www'), caddy({})]).rows).toMatchObject({
      web: expect.stringMatching(/^adopt/),
      gate: expect.stringMatching(/^adopt/),
    });
    expect(planOf([nginx('allow 172.16.0.0/12')]).rows['web']).toMatch(/^adopt/);
  });

  test('holds back a project that it knows by its only port, or by a name that Compose gives', () => {
    const { rows } = planOf([
      traefik(['--providers.docker.defaultRule=Host(`{{ .Name }}.test`)']),
      project('blog', {}),
      site('wiki'),
    ]);
    expect(rows).toMatchObject({
      blog: expect.stringMatching(/^leave .*defaultRule/),
      wiki: expect.stringMatching(/^adopt/),
    });
    const variables = { VIRTUAL_HOST: 'blog.test' };
    const virtual = running(
      project('blog', { environment: variables, expose: ['3000'] }),
      {},
      { variables, exposed: [3000] },
    );
    expect(planOf([project('gate', { image: 'nginx-proxy' }), virtual]).rows['blog']).toMatch(
      /^leave .*VIRTUAL_PORT=3000/,
    );
    const routers = { old: { rule: 'Host(`old.test`)', service: 'web-wiki@docker' } };
    expect(planOf([traefik([], { http: { routers } }), running(site('wiki'))]).rows['wiki']).toMatch(
      /^leave .*web-wiki@docker/,
    );
  });
});

describe('behind Traefik', () => {
  test('labels stay, and become no routes', () => {
    const { rows, routesOf, fieldOf } = planOf([traefik(), site('wiki', 'login@file')]);
    expect(rows).toMatchObject({ gate: expect.stringMatching(/^adopt \| yes/), wiki: 'adopt | yes' });
    expect(routesOf('wiki')).toEqual([]);
    expect(fieldOf('wiki', 'container')).toMatchObject({
      labels: { ...labelsOf('wiki', 'login@file'), 'traefik.docker.network': 'edge' },
    });
  });

  const ofRelease5 = {
    hosts: JSON.stringify({
      'this-machine': {
        proxies: [{ app: 'gate', serves: ['wiki'], networks: ['edge'], routes: { tls: true, ports: {} } }],
        ports: [{ app: 'gate', port: 80 }],
      },
    }),
    routes: [{ name: 'wiki-test', app: 'wiki', hasTls: true }],
  };

  test('a second adoption takes the Traefik that release 0.5.0 has left, and frees its ports', () => {
    const { rows, host, fieldOf } = planOf([traefik()], ofRelease5, { wiki: 'this-machine' });
    expect(rows['gate']).toMatch(/^adopt \| yes .*it replaces the routes wiki-test/);
    expect(fieldOf('gate', 'ports')).toMatchObject([{ publish: 80 }]);
    expect(host).toMatchObject({ proxies: [{ app: 'gate', serves: ['wiki'] }], ports: [] });
  });

  test('it replaces no route that a user has written', () => {
    const routes = [...ofRelease5.routes, { name: 'own', app: 'wiki', hasTls: false }];
    const { rows, host } = planOf([traefik()], { ...ofRelease5, routes }, { wiki: 'this-machine' });
    expect(rows['gate']).toMatch(/^leave .*routes have ports/);
    expect(host).toMatchObject({ proxies: [{ routes: {} }], ports: [{ app: 'gate', port: 80 }] });
  });
});

describe('labels without a Traefik', () => {
  const facts = { middlewares: 'lan@file: { allow: [10.0.0.0/8] }\ndefault@entrypoint: {}' };
  const routesWith = (more: Readonly<Record<string, string>>): unknown => {
    const labels = Object.entries(more).map(([key, value]) => [`traefik.http.${key}`, value] as const);
    const wiki = project('wiki', {
      expose: ['80'],
      labels: { ...labelsOf('wiki'), ...Object.fromEntries(labels) },
    });
    return planOf([wiki], facts).routesOf('wiki');
  };
  const adminRule = { 'routers.admin.rule': 'Host(`wiki.test`) && PathPrefix(`/admin`)' };
  const lanOnly = { ...adminRule, 'routers.admin.middlewares': 'lan@file' };
  const redirect = (regex: string): Record<string, string> => ({
    'routers.wiki.middlewares': 'away',
    'middlewares.away.redirectregex.regex': regex,
  });

  test.each<[Record<string, string>, boolean]>([
    [{ ...adminRule, 'routers.admin.service': 'noop@internal' }, false],
    [{ 'routers.admin.rule': 'PathPrefix(`/admin`)', 'routers.admin.middlewares': 'lan@file' }, false],
    [redirect('^https?://([^/]+)/admin.*'), false],
    [redirect('https://(.*)/.well-known/carddav'), true],
    [redirect('^https://www.(.*)'), true],
    // It would serve /admin.php without the protection of /admin.
    [lanOnly, false],
    [
      {
        ...lanOnly,
        'routers.wiki.middlewares': 'wide',
        'middlewares.wide.ipallowlist.sourcerange': '0.0.0.0/0',
      },
      false,
    ],
  ])('with %j, the site has a route: %s', (labels, hasRoute) => {
    expect(JSON.stringify(routesWith(labels)).includes('wiki.test')).toBe(hasRoute);
  });

  test.each<Record<string, string>>([
    { 'routers.admin.rule': 'Host(`wiki.test`) && PathPrefix(`/admin/`)' },
    { 'routers.wiki.rule': 'Host(`wiki.test`) && PathPrefix(`/public`)' },
    { 'routers.wiki.rule': 'Host(`other.test`)' },
    { 'routers.wiki.middlewares': 'lan@file' },
  ])('a protected path has a route if no longer name escapes it: %j', (labels) => {
    const routes = routesWith({ ...lanOnly, ...labels });
    expect(routes).toHaveLength(2);
    expect(routes).toContainEqual(expect.objectContaining({ path: '/admin', allow: ['10.0.0.0/8'] }));
  });
});

describe('the setting orion-middlewares', () => {
  const sso = { service: 'authelia', path: '/api/authz/forward-auth' };
  const middlewares = JSON.stringify({
    'Auth@file': { auth: 'users', headers: { A: '1' } },
    'sso@docker': { forwardAuth: sso },
    'lan@file': { allow: ['10.0.0.0/8'], headers: { B: '2' } },
    'vpn@file': { allow: ['100.64.0.0/10'] },
    'marked@file': { requestHeaders: { A: '1' } },
    'nothing@file': {},
  });

  test.each<[string, object | undefined]>([
    [
      'auth@file,lan@file,nothing@file',
      { auth: 'users', allow: ['10.0.0.0/8'], headers: { A: '1', B: '2' } },
    ],
    ['sso', { forwardAuth: sso }],
    ['auth', undefined],
    ['lan@file,unknown@file', undefined],
    ['lan@file,vpn@file', undefined],
    ['marked@file,sso@docker', undefined],
  ])('gives the route for %s', (names, options) => {
    expect(planOf([site('wiki', names)], { middlewares }).routesOf('wiki')).toEqual(
      options ? route('wiki', options) : [],
    );
  });

  test.each([
    'auth: {}',
    'a@file:',
    'a@file: { alow: [10.0.0.0/8] }',
    'a@file: { allow: [] }',
    'a@file: { allow: [lan] }',
  ])('refuses %s, and defines nothing if an earlier release has stored that', (text) => {
    expect(() => checkSetting('orion-middlewares', text)).toThrow('is not valid');
    expect(planOf([site('wiki', 'a@file')], { middlewares: text }).routesOf('wiki')).toEqual([]);
  });
});

describe('a range of ports', () => {
  const bound = (length: number, address = '', step = 1): Container['ports'] =>
    Array.from({ length }, (_, at) => {
      const port = 10_000 + at * step;
      return { address, published: port, target: port, protocol: 'udp' };
    });
  const turn = (ports: Container['ports'] = bound(10_001)): HostProject =>
    running(project('turn', { ports: ['10000-20000:10000-20000/udp'] }), { ports });
  const staying = (found: HostProject): HostProject => ({ ...found, obstacles: ['it has --rm'] });
  const range = { port: 10_000, count: 10_001, protocol: 'udp' } as const;

  test('is adopted as one port', () => {
    const { rows, host, fieldOf } = planOf([turn()]);
    expect([rows['turn'], host.ports]).toEqual([expect.stringMatching(/^adopt \| yes/), []]);
    expect(fieldOf('turn', 'ports')).toMatchObject([{ publish: 10_000, count: 10_001 }]);
  });

  test.for([undefined, '127.0.0.1'])('at %s is kept as one entry for a project that stays', (address) => {
    const { host } = planOf([staying(turn(bound(10_001, address)))]);
    expect(host.ports).toEqual([{ app: 'turn', ...range, address }]);
    const later = planOf([project('dns', { ports: ['15000:53/udp'] })], {
      hosts: textWith({}, 'other', host),
    });
    expect(later.rows['dns']).toMatch(/^adopt .*belongs to turn, so it gets 8000/);
  });

  test.for([
    ['scattered ports', bound(20_000, '', 2), 6],
    ['a range during an upgrade', bound(10_001), 5],
  ] as const)('a project that stays with %s leaves the setting usable', ([, ports, level]) => {
    const wiki = running(project('wiki', {}), {
      ports: [{ address: '', published: 81, target: 80, protocol: 'tcp' }],
    });
    const { host } = planOf([staying(turn(ports)), staying(wiki)], { level });
    expect(host.ports[0]).toEqual({ app: 'wiki', port: 81 });
    expect(textWith({}, 'pi-1', host)?.length).toBeLessThan(limits.settingBytesMax / 3);
    expect(host.ports.some(({ count }) => count !== undefined)).toBe(false);
  });

  test('that is taken gets no other numbers, so its project stays', () => {
    const { rows, host } = planOf([turn()], { ports: [{ ...range, service: 'old', app: 'old' }] });
    expect(rows['turn']).toMatch(/^leave .*old has ports in 10000-20000\/udp/);
    expect(host.ports).toEqual([{ app: 'turn', ...range }]);
  });
});

describe('a port that is taken', () => {
  const ports = (['tcp', 'udp'] as const).map((protocol) => ({
    port: 8080,
    protocol,
    service: 'old',
    app: 'old',
  }));
  const published = [{ address: '', published: 8080, target: 80, protocol: 'tcp' }];

  test('stays with its project on this node, which gets a free one on all', () => {
    const wiki = running(project('wiki', { ports: ['8080:80', '8080:80/udp'] }), { ports: published });
    const { rows, host, fieldOf } = planOf([wiki, project('next', { ports: ['8081:80'] })], { ports });
    expect(rows['wiki']).toMatch(
      /^adopt \| yes .*port 8080 belongs to old: it keeps that port on this one, and also gets 8082/,
    );
    expect(fieldOf('wiki', 'ports')).toMatchObject([{ publish: 8082 }, { publish: 8082, protocol: 'udp' }]);
    expect(host.ports).toEqual([
      { app: 'wiki', port: 8080, publish: 8082 },
      { app: 'wiki', port: 8080, protocol: 'udp', publish: 8082 },
    ]);
  });

  test("stays with its project although orion's peers have it elsewhere, and on loopback it is free", () => {
    const at = (address: string) => ({ ports: [{ address, published: 6060, target: 80, protocol: 'tcp' }] });
    const wiki = running(project('wiki', { ports: ['6060:80'] }), at(''));
    expect(planOf([wiki]).host.ports).toEqual([{ app: 'wiki', port: 6060, publish: 6061 }]);
    const { rows, host } = planOf([
      running(project('sec', { ports: ['127.0.0.1:6060:80'] }), at('127.0.0.1')),
    ]);
    expect([rows['sec'], host.ports]).toEqual([expect.stringMatching(/^adopt/), []]);
  });

  test('is kept for a project that stays, also against the adoption of another host', () => {
    const stays = { ...running(project('wiki', {}), { ports: published }), obstacles: ['it has --rm'] };
    const { host } = planOf([stays], { ports });
    expect(host.ports).toEqual([{ app: 'wiki', port: 8080 }]);
    const later = planOf([project('shop', { ports: ['8080:80'] })], { hosts: textWith({}, 'other', host) });
    expect(later.rows['shop']).toMatch(/^adopt .*belongs to wiki, so it gets 8081/);
  });

  test("is kept for a project that has the name of another host's app", () => {
    const wiki = running(project('wiki', { ports: ['8080:80'] }), { ports: published });
    expect(planOf([wiki], {}, { wiki: 'other' }).host.ports).toEqual([{ app: 'wiki', port: 8080 }]);
  });

  test('stays with the container that runs', () => {
    const [a, b] = ['a', 'b'].map((name) =>
      running(project(name, { ports: ['8080:80'] }), { ports: published }),
    ) as [HostProject, HostProject];
    const containers = a.containers.flatMap((one) => [
      { ...one, isRunning: false },
      { ...one, ports: [] },
    ]);
    expect(planOf([{ ...a, containers }, b]).host.ports).toEqual([
      { app: 'a', port: 8080, publish: 8081, keeps: false },
    ]);
  });

  test('goes to the first of two files', () => {
    const { host } = planOf(['a', 'b'].map((name) => project(name, { ports: ['8080:80'] })));
    expect(host.ports).toEqual([{ app: 'b', port: 8080, publish: 8081, keeps: false }]);
  });
});

describe('the firewall of the machine', () => {
  const links = [{ device: 'eth0', address: '192.168.1.5', clients: '0.0.0.0/0' }];
  const rules = (chain: Firewall['chain'], match: string): Firewall => ({
    chain,
    rules: [`-A ${chain} ${match} -j DROP`],
    links,
  });

  function rowWith(
    own: Firewalls,
    { ofOthers = undefined as Firewall | undefined, isRootless = false } = {},
  ) {
    const ports = [{ address: '', published: 8080, target: 80, protocol: 'tcp' }];
    const wiki = running(project('wiki', { ports: ['8080:80'] }), { ports, addresses: ['172.18.0.2'] });
    const assumed = assumedSite({ spareBytes: Infinity, isOnNetwork: () => false });
    const others = assumed.others.map((one) => Object.assign(one, { firewall: ofOthers }));
    const firewall = { ...own, bridgeOf: () => 'br-0123456789ab' };
    return planOf([{ ...wiki, isRootless }], {}, {}, { ...assumed, others, firewall }).rows['wiki'];
  }

  test('costs no survival if other nodes can apply its rules', () => {
    expect(rowWith({ forward: rules('DOCKER-USER', '! -s 192.168.1.0/24') })).toMatch(/^adopt \| yes/);
  });

  test('must otherwise be the same on another machine', () => {
    const forward = rules('DOCKER-USER', '-m set --match-set strangers src');
    expect(rowWith({ forward })).toMatch(/^adopt \| no \| .*--match-set strangers/);
    expect(rowWith({ forward }, { ofOthers: forward })).toMatch(/^adopt \| yes/);
  });

  test.each(['-d 172.18.0.2/32', '-o br-0123456789ab'])('keeps a project whose rule has %s', (match) => {
    expect(rowWith({ forward: rules('DOCKER-USER', match) })).toMatch(/^leave .*--ctorigdstport 8080/);
  });

  test('keeps a project of a rootless engine whose port it closes', () => {
    const input = rules('INPUT', '-p tcp --dport 8080');
    expect(rowWith({ input }, { isRootless: true })).toMatch(/^leave .*rootless/);
    expect(rowWith({ input })).toMatch(/^adopt \| yes/);
  });
});
