// No secret, key or hidden value leaves a secure cluster except where the manual says so. Each has a marked value. Every operation of the
// OpenAPI document is called in every role, as a node and through a hub. The responses, what mocks receive and the logs of peers and
// agents are searched for the marks. A new route, kind or stored key joins by itself.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { factKindSchema, type FactsBody } from '../../src/features/assistant/schema.ts';
import { present } from '../../src/lib/assert.ts';
import { collectionOf } from '../../src/model/kinds.ts';
import { tokenRoles } from '../../src/model/security/roles.ts';
import { invitationFragment } from '../../src/model/security/sessions.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { federate, type Site, startSite } from '../federation/rig.ts';
import type { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { type Mark, type Receipt, search, secretParts } from './marks/marks.ts';
import { Mocks } from './marks/mocks.ts';
import { logInThroughProvider } from './marks/oidc.ts';
import { credentialsIn, keysOf } from './marks/own-keys.ts';
import { markPlainValues } from './marks/plain-values.ts';
import { isEjected, isDeveloper, main, pluginConfig, Scene } from './marks/scene.ts';
import { type Caller, operations, type Response, sweep } from './marks/sweep.ts';
import { freePorts } from './ports.ts';

/** The cluster has no object for these. To add a route or a kind, give it one with a mark in marks/scene.ts. */
const withoutObject = [
  'get /api/addresses/{name}',
  'get /api/clusters/{name}',
  'get /api/images/{name}',
  'get /api/modelusages/{name}',
  'get /api/releases/{name}',
  'get /api/upgrades/{name}',
];

const mocks = new Mocks();
const clusters: Cluster[] = [];
let responses: readonly Response[];
let found: ReadonlyMap<Mark, readonly Receipt[]>;

const apiOf = ({ cluster }: Site): string => present(cluster.peers[0], 'a cluster has peers').api;
const clientOf = (site: Site, token = site.token): OrionClient =>
  new OrionClient({ peers: [apiOf(site)], ca: site.ca, token, deadlineMs: 60_000 });

/** Their tokens are marks, too. */
async function callersOf(scene: Scene, member: Site, hub: Site): Promise<readonly Caller[]> {
  const callers: Caller[] = [
    { who: 'anonymous', base: apiOf(member), security: { authorities: [member.ca] } },
    {
      who: 'node',
      base: apiOf(member),
      security: credentialsIn(present(member.cluster.agents[0], 'it has one').dataDir),
    },
  ];
  for (const role of tokenRoles) {
    for (const site of role === 'model' ? [member] : [hub, member]) {
      const { token } = await clientOf(site).createToken({ name: role, role });
      const [suffix, path] = site === hub ? [' via hub', '/clusters/cabin'] : ['', ''];
      const who = role === 'model' ? 'model key' : role + suffix;
      scene.mark(`the token of ${who}`, undefined, [], token.slice(token.lastIndexOf('.') + 1));
      const security = { authorities: [site.ca] };
      callers.push({ who, base: apiOf(site) + path, security, token, ...(role !== 'model' && { role }) });
    }
  }
  return callers;
}

/** Remembers a device of the token `readonly`, and makes an invitation for the sweep to use. */
async function markLogins(scene: Scene, member: Site, callers: readonly Caller[]): Promise<void> {
  const { headers } = await request(`${apiOf(member)}/api/session/devices`, {
    method: 'POST',
    security: { authorities: [member.ca] },
    headers: { authorization: `Bearer ${callers.find(({ who }) => who === 'readonly')?.token}` },
    timeoutMs: 60_000,
  });
  const cookie = /-device=([^;]+)/.exec(headers.get('set-cookie') ?? '')?.[1];
  scene.mark('the cookie of a device', undefined, [], present(cookie, 'the device is remembered'));
  const { path } = await clientOf(member).inviteUser({ name: 'guest', role: 'readonly' });
  const code = scene.mark(
    'the invitation of guest',
    undefined,
    [],
    path.replace(`/${invitationFragment}`, ''),
  );
  scene.bodies['InvitationCodeBody'] = [{ code }];
  scene.bodies['AcceptInvitationBody'] = [{ code, remember: true }];
}

/** A developer names each secret that is not for developers where the cluster would send it to the developer's server. */
async function askForSecrets(member: Site, developer: OrionClient, names: readonly string[]): Promise<void> {
  const url = mocks.urlOf('stranger');
  for (const [at, secret] of names.entries()) {
    await developer
      .repository('mine')
      .plan({ url: `${url}/app.git`, credentials: secret })
      .catch(() => undefined);
    const zone = `zone-${at}.example.org`;
    const zones = JSON.stringify([
      { zone, provider: 'webhook', secret, options: { url, addresses: ['192.0.2.1'] } },
    ]);
    if ((await developer.putSetting('orion-dns', zones).catch(() => undefined)) === undefined) continue;
    await member.cluster.until(`${zone} was tried`, async () =>
      JSON.stringify(await developer.listAll('events')).includes(zone),
    );
  }
}

/** By the path of each list, the names of its items. The objects named `main` come first. */
async function namesIn({ cluster }: Site): Promise<ReadonlyMap<string, readonly string[]>> {
  type Item = {
    readonly metadata?: { readonly name: string };
    readonly name?: string;
    readonly digest?: string;
    readonly id?: string;
  };
  const namesAt = async (path: string): Promise<readonly string[]> => {
    const { items = [] } = (await cluster.get<{ items?: readonly Item[] }>(path)).body;
    const names = items.flatMap((item) => item.metadata?.name ?? item.name ?? item.digest ?? item.id ?? []);
    return names.toSorted((a, b) => Number(b.startsWith(main)) - Number(a.startsWith(main)));
  };
  const names = new Map<string, readonly string[]>();
  for (const { method, path } of operations) {
    const isList = method === 'get' && operations.some((one) => one.path.startsWith(`${path}/{`));
    if (isList && !path.includes('{')) names.set(path, await namesAt(path));
  }
  return names
    .set('/api/services', [...(names.get('/api/services') ?? []), 'gone'])
    .set('/api/events', names.get('/api/events')?.slice(0, 3) ?? []) // The list has them all.
    .set('/api/operations', await namesAt('/api/audit'))
    .set('/api/tokens', []); // A caller must not be revoked.
}

function questionsAbout(
  names: ReadonlyMap<string, readonly string[]>,
): Readonly<Record<string, readonly unknown[]>> {
  const workloads = [
    ...(names.get('/api/services') ?? []),
    ...(names.get('/api/jobs') ?? []).map((name) => `job/${name}`),
  ];
  const facts: FactsBody[] = [{ topic: 'status' }, { topic: 'events' }];
  for (const name of workloads) facts.push({ topic: 'why', name }, { topic: 'logs', name, lines: 200 });
  for (const kind of factKindSchema.options) {
    facts.push({ topic: 'get', kind });
    for (const name of names.get(`/api/${collectionOf(kind)}`) ?? [])
      facts.push({ topic: 'get', kind, name });
  }
  return {
    FactsBody: facts,
    PromptBody: [
      { question: 'why?', alert: main },
      { question: 'again, changed, earlier' },
      { question: 'sink' },
    ],
  };
}

beforeAll(async () => {
  await mocks.listen();
  const [http, https, dns] = await freePorts(3);
  const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const member = await startSite({ agents: 1, agentArgs, moreConfig: pluginConfig });
  clusters.push(member.cluster);
  const hub = await startSite({ agents: 0 });
  clusters.push(hub.cluster);
  await federate(hub.cluster, member.cluster);
  const admin = clientOf(member);
  const scene = new Scene(member.cluster, admin, mocks);
  await scene.build();
  await markPlainValues(scene, admin, member.cluster);
  const logins = await logInThroughProvider(scene, admin, { base: apiOf(member), ca: member.ca });
  const callers = await callersOf(scene, member, hub);
  await markLogins(scene, member, callers);

  const markKeys = async (site: Site): Promise<readonly string[]> => {
    const keys = await keysOf(site.cluster, clientOf(site));
    for (const [name, bytes] of keys) {
      if (!scene.marks.some((one) => one.bytes.equals(bytes)))
        scene.marks.push({ name, bytes, isAllowed: () => false, expected: [] });
    }
    return keys.map(([name]) => name);
  };
  await markKeys(hub);
  const reserved = new Set((await markKeys(member)).filter((name) => name.includes('/')));
  const developer = clientOf(member, callers.find(({ who }) => who === 'developer')?.token);
  await askForSecrets(member, developer, [...reserved, 'model', 'otlp', 'backup', 'oidc']);

  const lastChange = 'last-change';
  await admin.putSetting(lastChange, '');
  const names = await namesIn(member);
  const namesAt = (path: string): readonly string[] =>
    names.get(path)?.length ? (names.get(path) ?? []) : [main];
  responses = await sweep({
    callers,
    namesAt,
    bodies: { ...scene.bodies, ...questionsAbout(names) },
    lastChange,
  });
  await member.cluster.until('the keys after the rotation are read', () => markKeys(member));

  const logs = clusters
    .flatMap(({ peers, agents }) => [...peers, ...agents])
    .map((one) => ({ who: one.id, what: 'its log', text: one.log() }));
  found = search(scene.marks, [...responses, ...logins, ...mocks.receipts, ...logs]);
}, 1_200_000);

afterAll(async () => {
  mocks.close();
  await Promise.all(clusters.map((cluster) => cluster.stop()));
});

const placeOf = ({ who, what }: Receipt): string => `${who}: ${what}`;

test('no mark is where it may not be', () => {
  const leaks = [...found].flatMap(([{ name, isAllowed }, receipts]) =>
    receipts
      .filter((one) => !isAllowed(one) && !isEjected(name, one))
      .map((one) => `${name} → ${placeOf(one)}`),
  );
  expect([...new Set(leaks)]).toEqual([]);
});

test('each mark is found where it may be', () => {
  const missing = [...found].flatMap(([{ name, expected }, receipts]) =>
    expected
      .filter((place) => !receipts.some((one) => place === one.who || place === placeOf(one)))
      .map((place) => `${name} → ${place}`),
  );
  expect(missing).toEqual([]);
  const names = [...found.keys()].map(({ name }) => name);
  expect(names).toEqual(
    expect.arrayContaining(['acme/account', 'authorities/local', 'federation/key', 'generated']),
  );
});

test('each route of readonly has returned its content, and none has failed', () => {
  const served = new Set(
    responses.filter(({ who, status }) => who === 'readonly' && status < 300).map(({ what }) => what),
  );
  const unserved = operations.filter(
    ({ what, path, operation }) =>
      operation['x-orion-access'] === 'readonly' && !path.startsWith('/clusters/') && !served.has(what),
  );
  expect(unserved.map(({ what }) => what).toSorted()).toEqual(withoutObject);
  expect(responses.filter(({ status }) => status === 500).map(placeOf)).toEqual([]);
});

test('only developers open tunnels', () => {
  const opened = responses.filter(({ status, what }) => status === 101 && what !== 'get /api/watch');
  expect(opened.map(placeOf)).toContain('developer: get /api/services/{name}/tunnel');
  expect(opened.filter((one) => !isDeveloper(one)).map(placeOf)).toEqual([]);
});

test('the search finds a private key in common encodings, but not its public key', () => {
  const { privateKey, publicKey } = newKeyPair();
  const bytes = present(secretParts(privateKey)[0], 'it is one key');
  const mark = { name: 'key', bytes, isAllowed: () => false, expected: [] };
  const texts = {
    pem: privateKey,
    json: JSON.stringify(JSON.stringify({ privateKey })),
    url: encodeURIComponent(privateKey),
    basic: `Basic ${Buffer.from(`git:${privateKey}`).toString('base64')}`,
    jwk: bytes.toString('base64url'),
    hex: bytes.toString('hex'),
    buffer: JSON.stringify(bytes),
  };
  const receipts = Object.entries({ ...texts, publicKey }).map(([what, text]) => ({ who: '', what, text }));
  expect(
    search([mark], receipts)
      .get(mark)
      ?.map(({ what }) => what),
  ).toEqual(Object.keys(texts));
});
