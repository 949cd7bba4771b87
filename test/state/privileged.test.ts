// What is reserved for admins: commands, connections between programs, and secrets.

import { expect, test } from 'vitest';
import { dnsZonesOf } from '../../src/features/dns-records/feature.ts';
import { GitCalls } from '../../src/features/git/calls.ts';
import { type CommandBody, commandKinds } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { localCasSecret } from '../../src/model/security/own-secrets.ts';
import { certificateUse, repositoryUse, zoneUse } from '../../src/model/security/secret-uses.ts';
import { sealedFor } from '../../src/server/security/own-secret.ts';
import { protectionOf, refusalForDeveloper } from '../../src/server/state/authorization.ts';
import { Privileges } from '../../src/server/state/privileged.ts';
import { fakeAgents } from '../dispatcher/fake-agents.ts';
import type { Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

function manifest(owner: string, spec: object): CommandBody {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

const sealed = (name: string) => ({ name, version: '1', data: '', key: '', generation: 1 });
const secret = (name: string): CommandBody => ({ kind: 'secret.put', sealed: sealed(name), bytes: 1 });
const setting = (name: string, data: unknown): CommandBody => ({
  kind: 'setting.put',
  name,
  data: JSON.stringify(data),
});

const following = (name: string, fields: object): CommandBody => ({
  kind: 'repository.put',
  name,
  spec: { url: 'https://example.org/a.git', everySeconds: 60, prune: false, ...fields },
});

const container = (name: string, fields: object = {}, ...volumes: string[]) => ({
  name,
  image: 'app',
  ...(volumes.length > 0 && { mounts: volumes.map((volume) => ({ volume, target: `/${volume}` })) }),
  ...fields,
});
const raised = { container: { capAdd: ['NET_ADMIN'] } };

function accept(lab: Lab, ...commands: readonly CommandBody[]): void {
  expect(commands.map((one) => lab.refusal(one))).toEqual(commands.map(() => undefined));
}

test.each([
  [{ rtprio: 1 }, 'FORBIDDEN'],
  [{ nice: 40 }, 'FORBIDDEN'],
  [{ memlock: -1 }, 'FORBIDDEN'],
  [{ memlock: { soft: 0, hard: 2 ** 40 } }, 'FORBIDDEN'],
  [{ memlock: 2 ** 26, rtprio: 0, nice: 20, nofile: -1 }, 'OK'],
])('a developer sets the ulimits %j: %s', (ulimits, code) => {
  const command = manifest('shop', { services: [container('web', { container: { ulimits } })] });
  expect(asDeveloper(secure(), command)).toBe(code);
});

test('a chain of volumes is privileged', () => {
  const lab = secure();
  const services = [
    container('vpn', raised, 'a'),
    container('sync', {}, 'a', 'b'),
    container('far', {}, 'b', 'c'),
    container('apart', {}, 'd'),
  ];
  accept(lab, manifest('ops', { services }));
  const names = services.map(({ name }) => name);
  expect(names.filter((name) => protectionOf(lab.state, lab.service(name)) !== undefined)).toEqual([
    'vpn',
    'sync',
    'far',
  ]);
  const joining = manifest('mine', {
    volumes: [{ name: 'c', external: true }],
    services: [container('writer', {}, 'c')],
  });
  expect(asDeveloper(lab, joining)).toBe('FORBIDDEN');
});

test('a developer neither gives input to a privileged job, nor cancels it', () => {
  const lab = secure();
  const jobs = [
    container('first'),
    container('second', { after: ['first'] }),
    container('root', { ...raised, after: ['second'], overlap: 'replace' }),
    container('later', { after: ['root'] }),
  ];
  accept(lab, manifest('ops', { jobs }));
  const input = { data: 'rm -rf /' };
  const codes = jobs.map(({ name }) => asDeveloper(lab, { kind: 'job.run', name, input }));
  expect(codes).toEqual(['FORBIDDEN', 'FORBIDDEN', 'FORBIDDEN', 'OK']);
  const commands: readonly CommandBody[] = [
    { kind: 'job.run', name: 'root' },
    { kind: 'job.run', name: 'root' },
    { kind: 'run.cancel', name: 'root-1' },
    { kind: 'run.cancel', name: 'later-1' },
  ];
  expect(commands.map((one) => asDeveloper(lab, one))).toEqual(['OK', 'FORBIDDEN', 'FORBIDDEN', 'OK']);
});

const reservations: Readonly<Record<string, CommandBody>> = {
  'a backup target': manifest('ops', {
    backupTargets: [{ name: 'nas', repository: '/nas', password: 'key' }],
  }),
  'a repository': following('home', { role: 'admin', credentials: 'key' }),
  'orion-otel': setting('orion-otel', { endpoint: 'https://example.org', secret: 'key' }),
  'orion-ai': setting('orion-ai', { model: 'm', url: 'https://example.org', secret: 'key' }),
};

const usesOf = (name: string): readonly CommandBody[] => [
  setting('orion-dns', [
    { zone: 'a.example', provider: 'webhook', secret: name, options: { url: 'https://a.example' } },
  ]),
  following('mine', { credentials: name }),
  manifest('a', { routes: [{ host: 'a.example', redirect: 'https://b.example', auth: name }] }),
  manifest('b', { jobs: [container('hook', { triggers: [{ hook: 'h', secret: name }] })] }),
  manifest('c', { services: [container('print', { env: { KEY: `\${secrets.${name}}` } })] }),
  manifest('d', { services: [container('pull', { container: { credentials: name } })] }),
  manifest('e', { services: [{ name: 'model', model: { url: 'https://a.example/v1', secret: name } }] }),
];

test.each(Object.entries(reservations))('a developer cannot direct the secret of %s', (_name, reserving) => {
  const lab = secure();
  accept(lab, secret('key'), secret('plain'), reserving);
  expect(new Set(usesOf('key').map((one) => asDeveloper(lab, one)))).toEqual(new Set(['FORBIDDEN']));
  expect(new Set(usesOf('plain').map((one) => asDeveloper(lab, one)))).toEqual(new Set(['OK']));
  expect(lab.refusal({ kind: 'secret.delete', name: 'key' })).toBe('CONFLICT');
});

test.each([
  ['a privileged job', raised, 'FORBIDDEN'],
  ['an ordinary job', {}, 'OK'],
])('a developer uses the secret of the webhook of %s', (_name, fields, code) => {
  const lab = secure();
  const jobs = [container('deploy', { ...fields, triggers: [{ hook: 'deploy', secret: 'key' }] })];
  accept(lab, secret('key'), manifest('ops', { jobs }));
  expect(new Set(usesOf('key').map((one) => asDeveloper(lab, one)))).toEqual(new Set([code]));
});

test('a developer cannot change a service that has the secret of the webhook of a privileged job', () => {
  const lab = secure();
  const services = [container('caller', { env: { KEY: '${secrets.key}' } })];
  const jobs = [container('deploy', { ...raised, triggers: [{ hook: 'deploy', secret: 'key' }] })];
  accept(lab, secret('key'), manifest('ops', { services, jobs }));
  expect(asDeveloper(lab, { kind: 'service.restart', name: 'caller' })).toBe('FORBIDDEN');
});

test.each([...usesOf('key').entries()])('the use %i keeps a secret from being deleted', (_at, using) => {
  const lab = secure();
  accept(lab, secret('key'), using);
  expect(lab.refusal({ kind: 'secret.delete', name: 'key' })).toBe('CONFLICT');
});

test('a developer cannot end a reservation', () => {
  const lab = secure();
  accept(lab, secret('key'), following('home', { role: 'admin', credentials: 'key' }));
  const commands: readonly CommandBody[] = [
    following('home', { credentials: 'key', branch: 'mine' }),
    following('home', {}),
    { kind: 'repository.delete', name: 'home' },
    following('home', { credentials: 'key', everySeconds: 120 }),
  ];
  expect(commands.map((one) => asDeveloper(lab, one))).toEqual(['FORBIDDEN', 'FORBIDDEN', 'FORBIDDEN', 'OK']);
});

test('no name from a user reaches a key of the cluster', () => {
  const lab = secure();
  for (const name of [localCasSecret, 'certificate/shop']) {
    accept(lab, { kind: 'secret.keep', fence: lab.fence, sealed: sealed(name) });
    for (const use of [zoneUse(name), repositoryUse({ credentials: name })])
      expect(use && sealedFor(lab.state, use)).toBeUndefined();
    const zones = [{ zone: 'a.example', provider: 'cloudflare', secret: name }];
    expect(asDeveloper(lab, setting('orion-dns', zones))).toBe('FORBIDDEN');
    expect(lab.refusal(secret(name))).toBe('INVALID');
  }
  expect(sealedFor(lab.state, certificateUse('shop'))).toMatchObject({ name: 'certificate/shop' });
});

test('a command is closed to developers unless its roles open it', () => {
  const lab = secure();
  const open = Object.keys(commandKinds).filter(
    (kind) => refusalForDeveloper(lab.state, { kind } as CommandBody, []) === undefined,
  );
  const subjects = new Set(open.map((kind) => kind.split('.')[0] ?? ''));
  expect([...subjects].toSorted((a, b) => a.localeCompare(b)).join(' ')).toBe(
    'alert app certificate deployment device image job manifest queue rehearsal repository route run secret service session setting silence update volume',
  );
  for (const kind of ['secret.keep', 'service.autoscale', 'volume.autoFailover', 'job.hook'])
    expect(open).not.toContain(kind);
});

test('a change of 1,000 services that share a volume does not block apply', () => {
  const lab = secure();
  const fields = {
    env: { MODE: '${settings.mode}' },
    mounts: [{ volume: 'shared', target: '/shared', readOnly: true }],
  };
  const services = Array.from({ length: 1_000 }, (_, at) => container(`s${at}`, fields));
  const commands = [
    setting('mode', 1),
    manifest('many', { volumes: [{ name: 'shared' }], services }),
    setting('mode', 2),
  ];
  expect(commands.map((one) => asDeveloper(lab, one))).toEqual(['OK', 'OK', 'OK']);
  expect(lab.service('s999').status.revision).toBe(2);
}, 60_000);

test('an answer about a harmless job does not hide the privilege of the job before it', () => {
  const lab = secure();
  const jobs = [
    container('first'),
    container('plain', { after: ['first'] }),
    container('root', { ...raised, after: ['first'] }),
  ];
  accept(lab, manifest('ops', { jobs }));
  const privileges = Privileges.in(lab.state);
  const isPrivileged = (name: string): boolean => privileges.protectionOfNamed([`job/${name}`]) !== undefined;
  expect(['plain', 'first', 'plain'].map(isPrivileged)).toEqual([false, true, false]);
});

test.each([
  [{ ...raised, overlap: 'replace' }, 'FORBIDDEN'],
  [raised, 'OK'],
  [{ overlap: 'replace' }, 'OK'],
])('a developer runs a job that leads to one with %j: %s', (fields, code) => {
  const lab = secure();
  const jobs = [
    container('first'),
    container('second', { after: ['first'] }),
    container('last', { ...fields, after: ['second'] }),
  ];
  accept(lab, manifest('ops', { jobs }));
  expect(asDeveloper(lab, { kind: 'job.run', name: 'first' })).toBe(code);
});

const appWith = (web: object, ...others: object[]): CommandBody =>
  manifest('shop', {
    together: true,
    services: [container('vpn', raised), container('web', web), ...others],
  });

test.each<[string, CommandBody, string]>([
  ['placement', appWith({ placement: { labels: { name: 'b' } } }), 'FORBIDDEN'],
  ['resources', appWith({ resources: { cpu: 64 } }), 'FORBIDDEN'],
  ['ports', appWith({ ports: [{ name: 'http', target: 80 }] }), 'FORBIDDEN'],
  ['mounts', appWith({ mounts: [{ source: '/srv/a', target: '/a' }] }), 'FORBIDDEN'],
  ['members', appWith({}, container('more')), 'FORBIDDEN'],
  ['replicas', { kind: 'service.scale', name: 'web', replicas: 9 }, 'FORBIDDEN'],
  ['image and variables', appWith({ image: 'app:2', env: { A: 'b' } }), 'OK'],
])('a developer changes the %s in an app with a privileged member', (_name, command, code) => {
  const lab = secure();
  accept(lab, appWith({}));
  expect(asDeveloper(lab, command)).toBe(code);
});

test('a developer does not start a member of an app with a privileged member', () => {
  const lab = secure();
  accept(lab, appWith({}), { kind: 'service.stop', name: 'web' });
  expect(asDeveloper(lab, { kind: 'service.start', name: 'web' })).toBe('FORBIDDEN');
});

test.each([
  [{ args: ['-c', 'id'] }, raised, { state: 'failed', reason: 'NEEDS_ADMIN' }, 0],
  [{ env: { A: 'b' } }, raised, { state: 'failed', reason: 'NEEDS_ADMIN' }, 0],
  [{ input: { data: 'id' } }, raised, { state: 'failed', reason: 'NEEDS_ADMIN' }, 0],
  [{ args: [] }, raised, { state: 'pending' }, 1],
  [{ args: ['-c', 'id'] }, {}, { state: 'pending' }, 1],
])('a run of a developer with %j waits while its job gains %j', (asked, fields, status, attempts) => {
  const lab = secure();
  const applying = (more: object): CommandBody =>
    manifest('ops', { jobs: [container('task', { retries: 3, ...more })] });
  accept(lab, applying({}));
  expect(asDeveloper(lab, { kind: 'job.run', name: 'task', ...asked })).toBe('OK');
  lab.register('a', { runtimes: ['container'] });
  const serviceUid = lab.state.runsOf('task')[0]?.metadata.uid ?? '';
  const slot = { service: 'job/task', serviceUid, revision: 1, index: 0, node: 'a' };
  accept(lab, applying(fields), { kind: 'run.place', fence: lab.fence, run: 'task-1', ...slot });
  expect(lab.state.runsOf('task')).toMatchObject([{ status }]);
  expect(lab.state.assignments.size).toBe(attempts);
});

test('a secret that is reserved later is not delivered for the URL of a developer', async () => {
  const lab = secure();
  lab.register('a');
  accept(lab, { kind: 'node.trust', name: 'a', trusted: true });
  const ask = (): Promise<object> => Promise.resolve({ result: { kind: 'listed' } });
  const git = new GitCalls({
    view: lab.state,
    agents: fakeAgents(() => ({ calls: { ask } as never })),
    deliver: () => ({ version: '1', data: '', key: '' }),
  });
  const poll = async (name: string): Promise<string | undefined> => {
    const spec = lab.state.table('repository').get(name)?.spec;
    return spec && (await git.list('a', spec, new AbortController().signal)).kind;
  };
  const fields = { credentials: 'key' };
  accept(lab, secret('key'), following('docs', fields));
  expect([asDeveloper(lab, following('mine', fields)), await poll('mine')]).toEqual(['OK', 'listed']);
  accept(lab, following('home', { ...fields, role: 'admin' }));
  for (const name of ['docs', 'mine'])
    expect(asDeveloper(lab, following(name, { ...fields, everySeconds: 120 }))).toBe('OK');
  expect(await Promise.all(['home', 'docs', 'mine'].map(poll))).toEqual(['listed', 'listed', 'failed']);
  const mine = lab.state.table('repository').get('mine')?.spec;
  expect(mine && (await git.list('a', mine, new AbortController().signal))).toMatchObject({
    message: expect.stringContaining('belongs to the repository "home"'),
  });
  accept(lab, following('mine', fields));
  expect(await poll('mine')).toBe('listed');
});

test('a developer does not move an app with a privileged member through the volume of another', () => {
  const commands = [
    { kind: 'volume.begin', name: 'data', operation: 'move', id: '1', to: 'b' },
    { kind: 'volume.failover', volumes: [{ name: 'data' }], to: 'b' },
  ] as unknown as readonly CommandBody[];
  const lab = secure();
  accept(lab, appWith({ mounts: [{ volume: 'data', target: '/data' }] }));
  expect(commands.map((one) => refusalForDeveloper(lab.state, one, []) !== undefined)).toEqual([true, true]);
});

test('a secret that is reserved later is not opened for a DNS provider', () => {
  const lab = secure();
  const zone = { zone: 'a.example', provider: 'cloudflare', secret: 'key' };
  accept(lab, secret('key'), setting('orion-dns', [zone]));
  const zones = dnsZonesOf({ peer: { view: lab.state }, openSecret: () => 'token' } as never);
  const leading = { mayWrite: () => false, signal: AbortSignal.abort() };
  const open = (): unknown => zones.all.map((one) => zones.open(one, leading));
  expect(open()).toHaveLength(1);
  accept(lab, following('home', { role: 'admin', credentials: 'key' }));
  expect(open).toThrow(expect.objectContaining({ code: 'FORBIDDEN' }));
});

test.each([
  { kind: 'volume.begin', operation: 'move', name: 'data' },
  { kind: 'volume.begin', operation: 'restore', name: 'new', sources: { data: {} } },
  { kind: 'volume.startTask', task: 'copy', name: 'data' },
  { kind: 'volume.moveCopy', name: 'data' },
  { kind: 'volume.failover', volumes: [{ name: 'data' }] },
  { kind: 'volume.accept', volumes: [{ name: 'data' }] },
  { kind: 'volume.acceptLosses', name: 'data' },
  { kind: 'volume.delete', name: 'data' },
])('%j needs admin if a privileged service has the volume', (command) => {
  const refusals = [raised, {}].map((fields) => {
    const lab = secure();
    accept(lab, manifest('ops', { services: [container('db', fields, 'data')] }));
    return refusalForDeveloper(lab.state, command as unknown as CommandBody, []);
  });
  expect(refusals).toMatchObject([{ code: 'FORBIDDEN' }, undefined]);
});

test('a namespace passes privileges on to another app, and such apps move as one', () => {
  const lab = secure();
  const app = (name: string, ...services: readonly object[]): CommandBody =>
    manifest(name, { together: true, services });
  const joining = (name: string, other: string, more: object = {}): CommandBody =>
    app(name, container(name, { container: { network: `service:${other}` }, ...more }));
  accept(lab, app('vpn', container('vpn', raised), container('page')), app('open', container('open')));
  expect(asDeveloper(lab, joining('guest', 'open'))).toBe('OK');
  expect(asDeveloper(lab, joining('guest', 'vpn'))).toBe('FORBIDDEN');
  expect(asDeveloper(lab, joining('guest', 'page'))).toBe('FORBIDDEN');

  accept(lab, joining('loader', 'vpn'), joining('reader', 'page'));
  const privileges = Privileges.in(lab.state);
  expect(privileges.of(lab.service('loader'))).toBeDefined();
  expect(privileges.protectionOfPlace('reader')).toBeDefined();
  expect(asDeveloper(lab, joining('reader', 'page', { args: ['-v'] }))).toBe('OK');
  const elsewhere = { placement: { labels: { ssd: 'yes' } } };
  expect(asDeveloper(lab, joining('reader', 'page', elsewhere))).toBe('FORBIDDEN');

  accept(lab, app('tap', container('tap', { container: { pid: 'service:open' } })));
  expect(asDeveloper(lab, app('open', container('open', { image: 'other' })))).toBe('FORBIDDEN');
});
