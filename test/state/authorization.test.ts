// The role `developer` must not lead to root.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import type { JobSpec, ServiceSpec } from '../../src/model/objects.ts';
import { renderReason } from '../../src/model/refusals/reason.ts';
import {
  checkMountsSetting,
  guardedDirectories,
  listedDirectories,
} from '../../src/model/security/privileges.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { mountRulesFor } from '../../src/server/state/apply/privileges.ts';
import { protectionOf, refusalForDeveloper } from '../../src/server/state/authorization.ts';
import { Privileges } from '../../src/server/state/privileged.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { applying, Lab, spec } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

const mounting = (...mounts: readonly (string | Omit<Mount, 'target'>)[]): Partial<ServiceSpec> => ({
  runtime: 'container',
  image: 'app',
  mounts: mounts.map((mount, at) =>
    Object.assign({ target: `/m${at}` }, typeof mount === 'string' ? { source: mount } : mount),
  ),
});

const web = (overrides: Partial<ServiceSpec>): CommandBody => applying('shop', { web: overrides });

function job(overrides: Partial<ServiceSpec>): CommandBody {
  const { replicas: _replicas, ports: _ports, restart: _restart, ...program } = spec(overrides);
  const jobs = [{ name: 'backup', labels: {}, spec: program as JobSpec }];
  return { kind: 'manifest.apply', manifests: [{ owner: 'ops', services: [], jobs }], prune: false };
}

const setting = (name: string, data: string): CommandBody => ({ kind: 'setting.put', name, data });

const secret = (version: string): CommandBody => ({
  kind: 'secret.put',
  sealed: { name: 'key', version, data: '', key: '', generation: 1 },
  bytes: 1,
});

test.each([
  ['/srv', 'FORBIDDEN'],
  ['/mnt/disk/photos', 'FORBIDDEN'],
  ['/media/usb', 'FORBIDDEN'],
  ['//data/./apps/', 'OK'],
  ['/data/apps/shop', 'OK'],
  ['/', 'FORBIDDEN'],
  ['/data', 'FORBIDDEN'],
  ['/data/apps2', 'FORBIDDEN'],
  ['/data/apps/../../etc', 'FORBIDDEN'],
  ['/var/run/docker.sock', 'FORBIDDEN'],
])('a developer mounts %s: %s', (source, code) => {
  const lab = secure();
  lab.run(setting('orion-mounts', '/data/apps\n'));
  const program = mounting('/data/apps/a', { source, readOnly: true });
  expect([web(program), job(program)].map((body) => asDeveloper(lab, body))).toEqual([code, code]);
  expect(lab.state.services.size).toBe(code === 'OK' ? 1 : 0);
});

test.each<[Partial<ServiceSpec>, string]>([
  [{ container: { privileged: true } }, 'FORBIDDEN'],
  [{ container: { capAdd: ['NET_ADMIN'] } }, 'FORBIDDEN'],
  [{ container: { sysctls: { 'net.ipv4.ip_forward': '1' } } }, 'FORBIDDEN'],
  [{ container: { securityOptions: ['seccomp=unconfined'] } }, 'FORBIDDEN'],
  [{ container: { pid: 'host' } }, 'FORBIDDEN'],
  [{ container: { ipc: 'host' } }, 'FORBIDDEN'],
  [{ devices: [{ source: '/dev/sda' }] }, 'FORBIDDEN'],
  [{ container: { network: 'host', groups: ['video'], capDrop: ['ALL'], tmpfs: ['/run'] } }, 'OK'],
])('a developer creates, or runs commands in, a container with %j: %s', (fields, code) => {
  const lab = secure();
  const program = { runtime: 'container', image: 'app', ...fields } as const;
  expect([web(program), job(program)].map((body) => asDeveloper(lab, body))).toEqual([code, code]);
  lab.run(web(program));
  expect(protectionOf(lab.state, lab.service('web')) === undefined).toBe(code === 'OK');
});

test('a container in the network namespace of a privileged one is privileged, too', () => {
  const lab = secure();
  const member = (container: ServiceSpec['container']): Partial<ServiceSpec> => ({
    runtime: 'container',
    image: 'app',
    app: 'shop',
    container,
  });
  const existing = {
    vpn: member({ capAdd: ['NET_ADMIN'] }),
    inner: member({ network: 'service:vpn' }),
    plain: member({}),
  };
  lab.run(applying('shop', existing));
  const adding = (owner: string): string =>
    asDeveloper(lab, applying('shop', { ...existing, more: member({ network: `service:${owner}` }) }));
  expect(['vpn', 'inner'].map(adding)).toEqual(['FORBIDDEN', 'FORBIDDEN']);
  const isPrivileged = (name: string): boolean => protectionOf(lab.state, lab.service(name)) !== undefined;
  expect(['vpn', 'inner', 'plain'].map(isPrivileged)).toEqual([true, true, false]);
  expect(protectionOf(lab.state, lab.service('inner'))).toContain('"vpn"');
});

test.each(['network', 'pid', 'ipc'])(
  'a container whose %s a privileged one joins is privileged, too',
  (option) => {
    const lab = secure();
    const plain = { runtime: 'container', image: 'app', app: 'shop' } as const;
    const tool = { ...plain, ...mounting('/var/run/docker.sock'), container: { [option]: 'service:joined' } };
    const services = { tool, joined: plain, other: plain };
    lab.run(applying('shop', services));
    const changing = (name: string): string =>
      asDeveloper(lab, applying('shop', { ...services, [name]: { ...plain, image: 'mine' } }));
    expect(['joined', 'other'].map(changing)).toEqual(['FORBIDDEN', 'OK']);
  },
);

test('insecure clusters and WebAssembly have no such rule', () => {
  expect(asDeveloper(secure('converting'), web(mounting('/etc')))).toBe('OK');
  expect(asDeveloper(secure(), web({ ...mounting('/etc'), runtime: 'wasm' }))).toBe('OK');
});

test('no command of a developer changes a privileged service', () => {
  const lab = secure();
  lab.run(setting('script', 'a'));
  lab.run(secret('1'));
  lab.run(web(mounting()));
  const privileged = {
    ...mounting('/etc'),
    env: { A: '${settings.script}' },
    secrets: { env: { B: '${secrets.key}' } },
  };
  lab.run(web(privileged));
  const before = lab.service('web');
  const commands: readonly CommandBody[] = [
    web({ ...privileged, image: 'other' }),
    web({ ...privileged, hooks: { afterDeploy: [{ command: ['id'] }] } }),
    web(mounting()),
    applying('shop', {}, { prune: true }),
    setting('script', 'b'),
    secret('2'),
    { kind: 'service.scale', name: 'web', replicas: 0 },
    { kind: 'service.rollout', name: 'web', action: 'pause' },
    ...(['undo', 'restart', 'stop', 'delete'] as const).map(
      (action) => ({ kind: `service.${action}`, name: 'web' }) as const,
    ),
  ];
  expect(commands.map((body) => asDeveloper(lab, body))).toEqual(commands.map(() => 'FORBIDDEN'));
  expect(lab.service('web')).toBe(before);
  expect(asDeveloper(lab, web(privileged))).toBe('OK'); // unchanged
});

test('a developer cannot go back to a privileged revision, or reach its remaining replicas', () => {
  const lab = secure();
  lab.register('pi-1', { runtimes: ['container'] });
  lab.run(web(mounting('/etc')));
  const replica = lab.place('web', 0, 'pi-1');
  lab.run(web(mounting()));
  expect(protectionOf(lab.state, lab.service('web'))).toContain('mounts /etc');
  lab.run(lab.stopping(replica));
  lab.report(replica, 'exited', { reason: 'STOPPED' });
  expect(protectionOf(lab.state, lab.service('web'))).toBeUndefined();
  expect(asDeveloper(lab, { kind: 'service.undo', name: 'web' })).toBe('FORBIDDEN');
});

test('a developer may run a privileged job only as it is', () => {
  const lab = secure();
  lab.run(setting('script', 'a'));
  lab.run(secret('1'));
  lab.run(
    job({
      ...mounting('/'),
      files: [{ setting: 'script', path: 'run.sh' }],
      secrets: { env: { B: '${secrets.key}' } },
    }),
  );
  const commands: readonly CommandBody[] = [
    { kind: 'job.run', name: 'backup', args: ['sh'] },
    { kind: 'job.run', name: 'backup', env: { LD_PRELOAD: '/srv/x.so' } },
    { kind: 'job.delete', name: 'backup' },
    setting('script', 'b'),
    secret('2'),
  ];
  expect(commands.map((body) => asDeveloper(lab, body))).toEqual(commands.map(() => 'FORBIDDEN'));
  expect(asDeveloper(lab, { kind: 'job.run', name: 'backup' })).toBe('OK');
  expect(refusalForDeveloper(lab.state, { kind: 'service.unbind', name: 'job/backup' }, [])).toBeDefined();
});

test('a developer cannot move a privileged service by another member of its app', () => {
  const lab = secure();
  lab.run(applying('shop', { web: { app: 'shop' }, agent: { ...mounting('/'), app: 'shop' } }));
  const commands: readonly CommandBody[] = [
    { kind: 'service.unbind', name: 'web', node: 'pi-2' },
    { kind: 'service.move', name: 'web', index: 0, node: 'pi-2' },
    { kind: 'service.restart', name: 'web' },
  ];
  expect(commands.map((body) => refusalForDeveloper(lab.state, body, []))).toMatchObject([
    { code: 'FORBIDDEN' },
    { code: 'FORBIDDEN' },
    undefined,
  ]);
});

test('settings named orion-… need admin', () => {
  const lab = secure();
  for (const name of ['orion-notes', 'orion-mounts', 'orion-proxy']) lab.run(setting(name, '/data'));
  const names = ['orion-mounts', 'orion-new', 'orion-notes', 'orion-acme', 'orion-dns', 'orion'];
  expect(names.filter((name) => asDeveloper(lab, setting(name, '/')) !== 'OK')).toEqual([
    'orion-mounts',
    'orion-new',
    'orion-notes',
  ]);
  for (const name of ['orion-mounts', 'orion-proxy'])
    expect(asDeveloper(lab, { kind: 'setting.delete', name })).toBe('FORBIDDEN');
});

test('a developer cannot direct the OpenTelemetry export', () => {
  const lab = secure();
  const put = setting('orion-otel', '{ endpoint: "https://example.org", secret: token }');
  expect(asDeveloper(lab, put)).toBe('FORBIDDEN');
  lab.run(put);
  expect(renderReason(Privileges.in(lab.state).protectionOfSecret('token'))).toContain('orion-otel');
});

test('replicas get rules for their agent only in a secure cluster, where old mounts may follow old links', () => {
  const lab = secure('converting');
  lab.register('pi-1', { runtimes: ['container'] });
  lab.run(web({ ...mounting('/srv/a', '/etc'), replicas: 2 }));
  expect(lab.assignment(lab.place('web', 0, 'pi-1')).spec.mountRules).toBeUndefined();
  lab.run({ kind: 'security.lock' });
  lab.run(applying('other', { db: mounting('/srv/db') }));
  const directories = guardedDirectories();
  expect(lab.assignment(lab.place('db', 0, 'pi-1')).spec.mountRules).toEqual({ directories });
  expect(lab.assignment(lab.place('web', 1, 'pi-1')).spec.mountRules).toEqual({
    directories,
    inherited: { at: expect.any(String), sources: ['/srv/a'] },
  });
  expect(asDeveloper(lab, { kind: 'service.restart', name: 'web' })).toBe('FORBIDDEN');
});

test('the upgrade grants each mount to its service or job, and nothing else', () => {
  const lab = secure('locked', new Lab(undefined, 5));
  lab.run(setting('orion-mounts', '/data'));
  const had = ['/srv/site', '/srv/site/cache', { source: '/mnt/photos', readOnly: true }] as const;
  expect([web(mounting(...had)), job(mounting('/media/usb'))].map((one) => asDeveloper(lab, one))).toEqual([
    'OK',
    'OK',
  ]);
  lab.raiseLevel(6);
  const refused = [
    web(mounting('/srv')),
    web(mounting('/srv/site/other')),
    web(mounting('/mnt/photos')),
    web(mounting('/media/usb')),
    applying('other', { db: mounting('/srv/site') }),
  ];
  expect(refused.map((one) => asDeveloper(lab, one))).toEqual(refused.map(() => 'FORBIDDEN'));
  expect(asDeveloper(lab, web({ ...mounting(...had, '/data/new'), image: 'app:2' }))).toBe('OK');
  expect(asDeveloper(lab, job({ ...mounting('/media/usb'), image: 'app:2' }))).toBe('OK');
  const { mountRules } = mountRulesFor(rowsOf(lab.state), lab.service('web'));
  expect(mountRules?.open?.directories).toEqual(['/data', '/srv/site']);
  expect(mountRules?.inherited?.at, 'no link that was refused becomes valid').toMatch(/^1970/);
  lab.run(applying('other', { db: mounting('/srv/db') }));
  expect(protectionOf(lab.state, lab.service('db'))).toContain(
    "orion setting set orion-mounts '/data /srv/db'",
  );
});

test('orion-mounts takes lines and lists of absolute paths, and nothing else', () => {
  for (const text of [
    '/data\n/opt/a b # apps\n',
    '- /data\n- "/opt/a b"',
    '["/data", "/opt/a b"]',
    '/data /opt/a b',
  ]) {
    checkMountsSetting(text);
    expect(listedDirectories(text)).toEqual(['/data', '/opt/a b']);
  }
  for (const text of ['data', '/data/../etc', '/a\n'.repeat(2_000)])
    expect(() => checkMountsSetting(text)).toThrow('absolute paths');
});
