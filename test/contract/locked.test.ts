// The operations of locked clusters against the OpenAPI document: each is carried out once, and its answer judged.

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  hashOf,
  parseInvitation as parseClusterInvitation,
} from '../../src/features/federation/invitation.ts';
import type { ClusterInvitation } from '../../src/features/federation/schema.ts';
import type { OidcFlow } from '../../src/features/oidc/schema.ts';
import { invitationFragment } from '../../src/model/security/sessions.ts';
import { newMachineKeys } from '../../src/platform/pki/certify.ts';
import { parseInvitation } from '../../src/platform/pki/invitation.ts';
import { signatureOf } from '../../src/platform/pki/public-key.ts';
import { type InviteResponse, provedText } from '../../src/protocol/api/machines.ts';
import type { InvitationLink, RememberedDevice, SessionResponse } from '../../src/protocol/api/tokens.ts';
import { openApiDocument } from '../../src/server/api/spec/openapi.ts';
import { routeTable } from '../../src/server/route-table.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { startLocked } from '../e2e/locked.ts';
import { startSite } from '../federation/rig.ts';
import { redirectUri, TestProvider } from '../oidc/provider.ts';
import { startWebhook } from '../plugins/receivers.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';
import { Contract, lockedTags } from './contract.ts';

/** They lock a cluster that is open (test/e2e/lock.test.ts). */
const ofOpenClusters = ['post /api/security/lock', 'post /api/security/offer'];

let cluster: Cluster;
const contract = new Contract(openApiDocument(routeTable), (tag) => lockedTags.includes(tag));

beforeAll(async () => {
  const moreConfig = '\n[[plugin]]\nname = "one"\ncommand = ["cat"]\nevents = []\n';
  ({ cluster } = await startLocked({ peers: 1, agents: 0, moreConfig }));
  const { security } = cluster;
  await cluster.until('the state has the certificates', async () => {
    const { status } = await request(`${cluster.peerUrls()[0]}/api/whoami`, { security });
    return status === 200;
  });
});
afterAll(() => cluster.stop());

/** The answer to an administrator. */
async function ask(name: string, body?: object, at = cluster, object = 'one', sent = {}): Promise<unknown> {
  const [method = '', path = ''] = name.split(' ');
  const url = `${at.peerUrls()[0]}${path.replace('{name}', object)}`;
  const options = {
    method: method.toUpperCase(),
    security: at.security,
    headers: sent,
    body,
    timeoutMs: 60_000,
  };
  const answer = await request<unknown>(url, options);
  const text = answer.body === '' ? '' : JSON.stringify(answer.body);
  const headers = Object.fromEntries(answer.headers.entries());
  expect([name, contract.judge(name, { status: answer.status, headers, text })]).toEqual([
    name,
    expect.stringMatching(/^20[0-4]$/),
  ]);
  return answer.body;
}

async function askFederation(): Promise<void> {
  const { cluster: member } = await startSite({ agents: 0 });
  onTestFinished(() => member.stop());
  const invite = async (): Promise<string> =>
    ((await ask('post /api/clusters', { name: 'one' })) as ClusterInvitation).token;
  const { secret, hub } = parseClusterInvitation(await invite());
  await ask('post /api/clusters/{name}/enrol', { secret, keyHash: hashOf('key'), allow: 'readonly' });
  await ask('post /api/hubs', { token: await invite() }, member);
  for (const name of ['get /api/clusters', 'get /api/clusters/{name}', 'delete /api/clusters/{name}'])
    await ask(name);
  for (const name of ['get /api/hubs', 'get /api/hubs/{name}', 'delete /api/hubs/{name}'])
    await ask(name, undefined, member, hub);
}

async function askOidc(): Promise<void> {
  const provider = await TestProvider.start();
  onTestFinished(() => provider.stop());
  const refusals: (string | undefined)[] = [];
  const refuse = async (step: string, body: object): Promise<void> => {
    const options = { method: 'POST', security: cluster.security, body, timeoutMs: 60_000 };
    const answer = await request<unknown>(`${cluster.peerUrls()[0]}/api/oidc/${step}`, options);
    const response = {
      ...answer,
      headers: Object.fromEntries(answer.headers),
      text: JSON.stringify(answer.body),
    };
    refusals.push(contract.judge(`post /api/oidc/${step}`, response));
  };
  await refuse('start', { redirectUri });
  await ask('put /api/secrets/{name}', { data: provider.secret }, cluster, 'oidc');
  const data = provider.setting({
    groups: { family: 'readonly' },
    emails: { 'ann@example.org': 'readonly' },
  });
  await request(`${cluster.peerUrls()[0]}/api/settings/orion-oidc`, {
    method: 'PUT',
    security: cluster.security,
    body: { data },
    timeoutMs: 60_000,
  });
  await ask('get /api/oidc');
  const { url, flow } = (await ask('post /api/oidc/start', { redirectUri })) as OidcFlow;
  await ask('post /api/oidc/finish', {
    flow,
    query: await provider.visit(url, { sub: 'ann', email: 'ann@example.org', groups: ['family'] }),
  });
  await ask('get /api/oidc/accounts');
  await ask('delete /api/oidc/accounts/{name}', undefined, cluster, 'ann@example.org');
  await refuse('start', { redirectUri: 'here' });
  await refuse('finish', { flow, query: '' });
  await refuse('finish', { flow, query: await provider.visit(url, { sub: 'eve' }) });
  provider.stop();
  await refuse('finish', { flow, query: '' });
  expect(refusals).toEqual([
    '404 NOT_FOUND',
    '422 INVALID',
    '401 UNAUTHENTICATED',
    '403 FORBIDDEN',
    '409 CONFLICT',
  ]);
}

async function askLogins(): Promise<void> {
  await cluster.atHighestLevel();
  const link = (await ask('post /api/session/invitations', {
    name: 'ann',
    role: 'readonly',
  })) as InvitationLink;
  const code = link.path.replace(`/${invitationFragment}`, '');
  await ask('post /api/session/invitations/check', { code });
  const { ticket } = (await ask('post /api/session/invitations/accept', { code })) as SessionResponse;
  await ask('post /api/session/devices', undefined, cluster, '', { authorization: `Ticket ${ticket}` });
  const { items } = (await ask('get /api/session/devices')) as { items: RememberedDevice[] };
  await ask('delete /api/session/devices/{name}', undefined, cluster, items[0]?.id);
}

test('every operation of a locked cluster answers what the document says', async () => {
  await ask('get /api/whoami');
  await ask('get /api/restrictions');
  await ask('post /api/session');
  await ask('post /api/session/links');
  await ask('post /api/session/downloads', { path: '/api/volumes/db/file?path=a' });
  await ask('delete /api/session');
  await askLogins();
  await ask('post /api/tokens', { name: 'one', role: 'readonly' });
  await ask('put /api/secrets/{name}', { data: 'first' });
  await ask('put /api/secrets/{name}', { data: 'second' });
  for (const host of ['a.example', 'b.example']) {
    const { chain, privateKey } = selfSigned(host);
    await ask('put /api/certificates/{name}', { chain, key: privateKey });
  }
  await cluster.until('the plugin has its object', () => cluster.get('/api/plugins/one'));
  const backupTargets = [{ name: 'one', repository: '/srv/backups', password: 'one' }];
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'one' },
    spec: { backupTargets, channels: [{ name: 'one', webhook: (await startWebhook()).url }] },
  };
  const applied = { method: 'POST', security: cluster.security, body: manifest, timeoutMs: 60_000 };
  expect((await request(`${cluster.peerUrls()[0]}/api/apply`, applied)).status).toBe(202);
  await ask('post /api/channels/{name}/test');
  await ask('post /api/assistant/facts', { topic: 'status' });
  const setting = {
    ...applied,
    method: 'PUT',
    body: { data: `{ model: one, url: "${(await startWebhook()).url}" }` },
  };
  expect((await request(`${cluster.peerUrls()[0]}/api/settings/orion-ai`, setting)).status).toBe(201);
  await ask(
    'post /api/assistant/chat',
    (await ask('post /api/assistant/prompt', { question: 'Why?' })) as object,
  );
  for (const kind of ['tokens', 'channels', 'plugins', 'backuptargets', 'secrets', 'certificates']) {
    await ask(`get /api/${kind}`);
    await ask(`get /api/${kind}/{name}`);
    await ask(`delete /api/${kind}/{name}`);
  }
  const { secret } = parseInvitation(
    ((await ask('post /api/invites', { role: 'agent' })) as InviteResponse).token,
  );
  const { publicKey, privateKey, box } = newMachineKeys();
  const machine = { role: 'agent', name: 'one', publicKey, box: box.publicKey, addresses: [] } as const;
  const proof = signatureOf(provedText(secret, machine), privateKey);
  await ask('post /api/join', { secret, machines: [{ ...machine, proof }] });
  await ask('post /api/certificates/renew', { addresses: ['127.0.0.1'] });
  await askFederation();
  await askOidc();
  await ask('delete /api/security/local-authorities');
  await ask('post /api/security/rotate', {});
  await ask('get /api/security');

  expect(contract.failures).toEqual([]);
  const successes = contract
    .missing([])
    .filter((place) => / 20\d$/.test(place) && !ofOpenClusters.some((name) => place.startsWith(name)));
  expect(successes).toEqual([]);
});
