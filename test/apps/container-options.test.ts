// What the options and devices of a container do, on a real engine.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Service } from '../../src/model/objects.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { isDocker } from './engine-name.ts';

const idle = { image, stop: { graceSeconds: 0 }, command: 'sleep 9999' };

/** Docker asks for every capability, also for CAP_SYS_RESOURCE, which a sandbox may not have. */
const privileged = !isDocker || /^CapBnd:\s+\w*f{9}$/m.test(readFileSync('/proc/self/status', 'utf8'));

const router = {
  ...idle,
  name: 'router',
  env: { 'cluster.size': '1' },
  devices: [
    { source: '/dev/zero', target: '/dev/by-id/usb-0:1' },
    { source: '/dev/full', target: '/dev/stick' },
  ],
  mounts: [
    { source: '/var/run/docker.sock', target: '/var/run/docker.sock' },
    { source: '/etc/timezone', target: '/etc/timezone', readOnly: true },
    { source: '/etc/passwd', target: '/node/passwd', readOnly: true },
  ],
  resources: { limits: { cpu: 999 } },
  container: {
    hostname: 'gate',
    capAdd: ['NET_ADMIN'],
    capDrop: ['chown'],
    groups: [44],
    sysctls: { 'net.ipv4.ip_default_ttl': 77 },
    securityOptions: ['no-new-privileges:true'],
    shmSize: '256Mi',
    tmpfs: ['/scratch:size=8m,mode=1770'],
    readOnly: true,
    init: true,
    ulimits: { nofile: { soft: 500, hard: 600 }, core: 0 },
    extraHosts: { nas: '192.0.2.7', node: 'host-gateway' },
    dns: '192.0.2.53',
    dnsSearch: 'home.arpa',
    labels: { 'backup.enable': true },
  },
};

describe.skipIf(!canRunApps)('the options of a container', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start();
    const profile = join(lab.directory, 'seccomp.json');
    const syscalls = [{ names: ['mkdir', 'mkdirat'], action: 'SCMP_ACT_ERRNO' }];
    writeFileSync(profile, JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }));
    const services = [
      router,
      { ...idle, name: 'side', container: { pid: 'service:router', ipc: 'service:router' } },
      { ...idle, name: 'alone', container: { network: 'none', securityOptions: [`seccomp=${profile}`] } },
      {
        ...idle,
        name: 'admin',
        devices: [{ source: '/dev/zero', target: '/dev/stick' }],
        container: { network: 'host', privileged },
      },
      {
        ...idle,
        name: 'console',
        command: ['sh', '-c', 'tty; echo second; cat'],
        container: { tty: true, stdin: true },
      },
    ];
    await lab.apply('home', { together: true, services });
    for (const { name } of services) await lab.replicaOf(name);
  });
  afterAll(() => lab.close());

  /** Runs all scripts in one call. */
  async function outputsOf(
    service: string,
    scripts: Record<string, string>,
  ): Promise<Record<string, string>> {
    const { stdout } = await lab.exec(
      service,
      Object.values(scripts)
        .map((one) => `{ ${one}; } 2>&1`)
        .join('; echo @@; '),
    );
    const outputs = stdout.split('@@\n');
    return Object.fromEntries(Object.keys(scripts).map((name, at) => [name, outputs[at]?.trim() ?? '']));
  }

  test("it gets the socket of its node's engine, and the time zone", async () => {
    expect(
      await outputsOf('router', { socket: 'stat -c %F /var/run/docker.sock', zone: 'wc -l < /etc/timezone' }),
    ).toEqual({ socket: 'socket', zone: '1' });
  });

  test('privileges, limits, file systems and devices reach the engine', async () => {
    const outputs = await outputsOf('router', {
      capAdd: 'ip addr add 192.0.2.1/32 dev lo && echo may',
      capDrop: 'touch /scratch/a; chown 5 /scratch/a',
      groups: 'grep Groups /proc/1/status',
      sysctls: 'cat /proc/sys/net/ipv4/ip_default_ttl',
      securityOptions: 'grep NoNewPrivs /proc/1/status | cut -f2',
      shmSize: "df -m /dev/shm | awk 'END { print $2 }'",
      tmpfs: "df -m /scratch | awk 'END { print $2 }'",
      readOnly: 'touch /www/a',
      init: 'cat /proc/1/comm',
      ulimits: "awk '/open files/ { print $4, $5 }' /proc/1/limits",
      devices: 'stat -c %t:%T /dev/stick; head -c 3 /dev/by-id/usb-0:1 | wc -c',
      env: "tr '\\0' '\\n' < /proc/1/environ | grep cluster",
    });
    expect(outputs).toEqual({
      capAdd: 'may',
      capDrop: expect.stringContaining('not permitted'),
      groups: expect.stringMatching(/\b44\b/),
      sysctls: '77',
      securityOptions: '1',
      shmSize: '256',
      tmpfs: '8',
      readOnly: expect.stringContaining('Read-only'),
      init: expect.stringMatching(/init$/),
      ulimits: '500 600',
      devices: '1:7\n3',
      env: 'cluster.size=1',
    });
    const id = lab.node.engine.cli('ps', '--quiet', '--filter', 'label=backup.enable=true').trim();
    expect(lab.node.engine.cli('inspect', '--format', '{{.HostConfig.NanoCpus}}', id).trim()).toBe(
      String(cpus().length * 1e9),
    );
  });

  test('names and DNS servers reach the engine, and the names of the app still resolve', async () => {
    const outputs = await outputsOf('router', {
      hostname: 'hostname',
      nas: 'grep -w nas /etc/hosts | cut -f1',
      node: 'awk \'$2 == "node" { print $1 }\' /etc/hosts',
      search: 'grep search /etc/resolv.conf',
      side: 'wget -qO- side:1 2>&1 | grep -q refused && echo found',
    });
    expect(outputs).toMatchObject({ hostname: 'gate', nas: '192.0.2.7', side: 'found' });
    expect(outputs['search']).toContain('home.arpa');
    expect((await lab.node.box.run('ip', ['-o', 'addr'])).stdout).toContain(`inet ${outputs['node']}/`);
    const id = lab.node.engine.cli('ps', '--quiet', '--filter', 'label=orion.service=router').trim();
    expect(lab.node.engine.cli('inspect', id)).toContain('"192.0.2.53"');
  });

  test('pid and ipc are shared with another container', async () => {
    const scripts = { pid: 'readlink /proc/self/ns/pid', ipc: 'readlink /proc/self/ns/ipc' };
    const own = await outputsOf('router', scripts);
    expect(own['pid']).toMatch(/^pid:/);
    expect(await outputsOf('side', scripts)).toEqual(own);
  });

  test('a container has no network, or that of its node', async () => {
    const alone = await outputsOf('alone', {
      addresses: 'ip -o -4 addr | cut -d" " -f2',
      seccomp: 'mkdir /a',
    });
    expect(alone).toEqual({ addresses: 'lo', seccomp: expect.stringContaining('not permitted') });
    const admin = await outputsOf('admin', {
      addresses: 'ip -o -4 addr',
      privileged: 'mount -t tmpfs none /tmp && echo may',
      devices: 'stat -c %t:%T /dev/stick',
    });
    expect(admin).toEqual({
      addresses: expect.stringContaining(lab.node.box.address),
      privileged: privileged ? 'may' : expect.stringContaining('denied'),
      devices: '1:5',
    });
  });

  test('a program with a terminal keeps its input open, and its output is logged', async () => {
    const logs = await lab.cluster.until('it has logged', async () => {
      const { stdout } = await lab.orion('logs', 'console');
      return stdout.includes('second') && stdout;
    });
    expect(logs).toMatch(/\/dev\/(pts\/0|console)/);
    expect((await lab.cluster.running('console')).map(({ status }) => status.restarts)).toEqual([0]);
  });

  test('a service is not placed on a node that lacks its device', async () => {
    await lab.apply('radio', {
      services: [{ ...idle, name: 'radio', devices: ['/dev/serial/by-id/usb-absent'] }],
    });
    await lab.cluster.until('it is not placed', async () => {
      const { conditions } = (await lab.cluster.get<Service>('/api/services/radio')).body.status;
      return conditions.some(({ type, message }) => type === 'Placed' && message.includes('devices'));
    });
    expect((await lab.orion('why', 'radio')).stdout).toContain('lacks /dev/serial');
  });

  test('any user can read a named file, which is mounted read-only and binds the replica to no node', async () => {
    const reader = {
      ...idle,
      name: 'reader',
      container: { user: '1234' },
      env: { WEIGHTS: '${files.weights}' },
      files: [{ name: 'weights', from: 'q4.gguf' }],
    };
    const head = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'ai' } };
    writeFileSync(join(lab.directory, 'q4.gguf'), 'heavy');
    writeFileSync(join(lab.directory, 'ai.json'), JSON.stringify({ ...head, spec: { services: [reader] } }));
    await lab.orion('apply', '-f', 'ai.json');
    await lab.replicaOf('reader');
    expect(
      await outputsOf('reader', { content: 'cat $WEIGHTS', mount: 'grep $WEIGHTS /proc/mounts' }),
    ).toEqual({
      content: 'heavy',
      mount: expect.stringMatching(/ \/orion\/files\/weights \S+ ro,/),
    });
    expect((await lab.cluster.get<Service>('/api/services/reader')).body.status.bindings).toBeUndefined();
  });

  test('mounted files keep their modes, owners and links, and other mounts nest in them', async () => {
    const script = `mkdir -p conf/empty conf/cache && cd conf && echo old > cache/a
      printf '#!/bin/sh\necho ran' > run && chmod 4755 run && ln -s run link
      echo theirs > theirs && chown 999:998 theirs && echo mine > mine && chmod 600 theirs mine`;
    execFileSync('sh', ['-ec', script], { cwd: lab.directory });
    const site = {
      ...idle,
      name: 'site',
      container: { user: '1234', tmpfs: ['/etc/app/cache'] },
      hooks: { beforeStart: '/etc/app/run' },
      mounts: [
        { files: 'conf', target: '/etc/app', exclude: ['cache', 'later'] },
        { files: 'conf/mine', target: '/etc/app/later' },
        { volume: 'site', target: '/etc/app/var/data' },
      ],
    };
    const head = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'site' } };
    writeFileSync(join(lab.directory, 'site.json'), JSON.stringify({ ...head, spec: { services: [site] } }));
    await lab.orion('apply', '-f', 'site.json');
    await lab.replicaOf('site');
    expect(
      await outputsOf('site', {
        access: 'cd /etc/app; stat -c "%n %a %u" empty run theirs mine',
        link: './link',
        nested: 'cat later; touch var/data/a cache/b; ls cache',
        write: 'touch mine',
      }),
    ).toEqual({
      access: 'empty 755 0\nrun 755 0\ntheirs 600 999\nmine 600 1234',
      link: 'ran',
      nested: 'mine\nb',
      write: expect.stringContaining('Read-only'),
    });
    expect((await lab.orion('apply', '-f', 'site.json')).stdout).toContain('service/site unchanged');
  });
});
