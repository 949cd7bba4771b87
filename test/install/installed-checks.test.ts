// Faults of an installed machine that test/machines cannot produce on a real one, or only slowly.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { dockerSetupFault } from '../../src/cli/install/docker-setup.ts';
import type { Finding } from '../../src/cli/install/finding.ts';
import { examineInstallation, type Installation } from '../../src/cli/install/installed-checks.ts';
import type { InstalledMachine } from '../../src/cli/install/machine.ts';
import { daemonsOf } from '../../src/cli/install/units.ts';
import { version } from '../../src/model/version.ts';
import { buildOf, stampFile } from '../../src/platform/build.ts';
import { fakeSystem, put } from './fake-system.ts';

const box: InstalledMachine = { role: 'founder', name: 'pi-1', cluster: 'home', peers: [] };
const cgroup = '/system.slice/orion-replicas.service';
const agent = {
  uid: 0,
  startedMs: Date.now(),
  commandLine: 'orion agent start --run-as orion',
  environment: { PATH: '/usr/bin', ORION_CGROUP: cgroup },
};

async function find(
  check: string,
  changes: Partial<Installation>,
  files: Readonly<Record<string, string>> = {},
): Promise<Finding | undefined> {
  const system = await fakeSystem((command) => (command === 'getent' ? 'orion:x:901:901::/home:' : ''));
  for (const [path, text] of Object.entries(files)) put(join(system.root, path), text);
  const program = { node: process.execPath, mainFile: join(system.root, 'dist/src/main.js') };
  put(
    join(dirname(program.mainFile), 'build-stamp'),
    existsSync(stampFile) ? readFileSync(stampFile, 'utf8') : '',
  );
  const machine = {
    system,
    daemons: daemonsOf(box, '/var/lib/orion'),
    program,
    agent,
    proxies: [],
    cluster: undefined,
  };
  return (await examineInstallation({ ...machine, ...changes })).find((finding) => finding.check === check);
}

test('a proxy is fine if one of its sockets is reachable outside /tmp', async () => {
  const old = { path: '/tmp/orion-proxy-901/a-1', pid: 1, parentPid: 1, uid: 903, isReachable: true };
  const own = { ...old, path: '/run/orion-proxy/903/a-1' };
  expect(await find('proxy', { proxies: [old, own] })).toMatchObject({ state: 'good' });
  expect(await find('proxy', { proxies: [{ ...own, isReachable: false }] })).toMatchObject({
    state: 'wrong',
    found: expect.stringContaining('was deleted'),
  });
});

test('an installation whose services run as the user of the agent is found', async () => {
  const unconverted = { ...agent, uid: 901, commandLine: 'orion agent start' };
  expect(await find('users', { agent: unconverted })).toMatchObject({
    state: 'wrong',
    found: expect.stringContaining('user of the agent'),
  });
});

test('a proxy that does not start is found', async () => {
  const cluster = { builds: {}, proxyProblems: ['it does not run'], openToDevelopers: [] };
  expect(await find('proxy', { cluster })).toMatchObject({ state: 'wrong', found: 'it does not run' });
});

test('a process of another build is found', async () => {
  const own = buildOf(version);
  const cluster = { builds: { peer: own, agent: own, proxy: own }, proxyProblems: [], openToDevelopers: [] };
  expect(await find('builds', { cluster })).toMatchObject({ state: 'good' });
  expect(
    await find('builds', { cluster: { ...cluster, builds: { ...cluster.builds, proxy: '0.1.0+old' } } }),
  ).toMatchObject({ state: 'wrong', found: expect.stringContaining('the proxy runs 0.1.0+old') });
  expect(await find('builds', { agent: { ...agent, startedMs: 0 } })).toMatchObject({
    state: 'wrong',
    found: expect.stringContaining('started before'),
  });
});

test('Docker from snap and userns-remap are named', () => {
  const usual = { DockerRootDir: '/var/lib/docker', SecurityOptions: ['name=cgroupns'] };
  const found = (changes: object): string | undefined => dockerSetupFault({ ...usual, ...changes })?.found;
  expect(found({ OperatingSystem: 'Ubuntu 24.04 LTS' })).toBeUndefined();
  expect(found({ OperatingSystem: 'Ubuntu Core 22' })).toContain('snap');
  expect(found({ DockerRootDir: '/var/snap/docker/common/var-lib-docker' })).toContain('snap');
  expect(found({ SecurityOptions: ['name=userns'] })).toContain('userns-remap');
});

test('an installed engine without a socket is found', async () => {
  expect(await find('engine', {})).toMatchObject({ state: 'good' });
  expect(await find('engine', {}, { '/usr/bin/dockerd': '' })).toMatchObject({
    state: 'wrong',
    remedy: expect.stringContaining('systemctl start docker'),
  });
});

test.each([
  [{ 'cgroup.controllers': '', [`${cgroup}/cgroup.controllers`]: 'cpuset cpu memory\n' }, 'good'],
  [{ 'cgroup.controllers': '', [`${cgroup}/cgroup.controllers`]: 'cpu pids\n' }, 'warning'],
  [{ 'cgroup.controllers': 'cpu memory\n' }, 'wrong'],
  [{ 'cpu/tasks': '', 'memory/tasks': '' }, 'good'],
])('limits with the cgroups %j are %s', async (cgroups, state) => {
  const files = Object.entries(cgroups).map(([path, text]) => [join('/sys/fs/cgroup', path), text]);
  expect(await find('limits', {}, Object.fromEntries(files))).toMatchObject({ state });
});

test('services that stay open to developers are listed', async () => {
  const openToDevelopers = [{ kind: 'Service' as const, name: 'backup', sources: ['/etc'] }];
  expect(await find('roles', { cluster: { builds: {}, proxyProblems: [], openToDevelopers } })).toMatchObject(
    { state: 'warning', found: expect.stringContaining('backup (/etc)') },
  );
});

test('a missing restic is a fault only in a cluster with a backup target', async () => {
  const cluster = { builds: {}, proxyProblems: [], openToDevelopers: [], hasBackupTargets: true };
  expect(await find('restic', {})).toMatchObject({ state: 'good', found: expect.stringMatching(/^not/) });
  expect(await find('restic', { cluster }, { '/usr/bin/restic': '' })).toMatchObject({ state: 'good' });
  expect(await find('restic', { cluster })).toMatchObject({
    state: 'wrong',
    remedy: expect.stringContaining('apt install restic'),
  });
});

test('doctor names what followed repositories need, and warns if there are any', async () => {
  const cluster = { builds: {}, proxyProblems: [], openToDevelopers: [], followsRepositories: true };
  const programs = { '/usr/bin/git': '', '/usr/bin/ssh': '' };
  expect(await find('git', {}, programs)).toMatchObject({
    state: 'good',
    found: expect.stringContaining('not installed: git-lfs,'),
  });
  expect(await find('git', { cluster })).toMatchObject({
    state: 'warning',
    remedy: expect.stringContaining('apt install git'),
  });
});

test('doctor names what the machine lacks for the shared address', async () => {
  const address = { address: '192.168.1.10', problem: 'arping is missing' };
  const cluster = { builds: {}, proxyProblems: [], openToDevelopers: [], address };
  expect(await find('address', { cluster })).toMatchObject({
    state: 'warning',
    found: 'this machine cannot hold 192.168.1.10: arping is missing',
  });
});
