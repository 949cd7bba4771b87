// The devices and disks that a node reports, and how a container gets devices and GPUs.

import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { listDevices } from '../../agent/fingerprint/devices.ts';
import { findDisks } from '../../agent/fingerprint/disks.ts';
import { mountsOf } from '../../agent/runtimes/containers/container-body.ts';
import { devicesPart } from '../../agent/runtimes/containers/container-devices.ts';
import { securityPart } from '../../agent/runtimes/containers/container-security.ts';
import type { Node, ServiceSpec } from '../../src/model/objects.ts';
import { devicesMatter, missingDevices } from '../../src/model/scheduling/devices.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { assigned, script, temporaryDirectory } from './rig.ts';

/** A root directory in which each of these devices is a link to /dev/null. */
function rootWith(...devices: readonly string[]): string {
  const root = temporaryDirectory();
  for (const path of devices) {
    mkdirSync(dirname(join(root, path)), { recursive: true, mode: 0o755 });
    symlinkSync('/dev/null', join(root, path));
  }
  return root;
}

const stick = '/dev/serial/by-id/usb-stick';
const docker = { podman: undefined };

test('a node lists its devices, except those that come and go, and services are placed by that list', () => {
  const root = rootWith(
    '/dev/ttyUSB0',
    stick,
    '/dev/dri/card0',
    '/dev/loop7',
    '/dev/bus/usb/001/004',
    '/dev/shm/planted',
  );
  chmodSync(join(root, 'dev/shm'), 0o1777);
  symlinkSync('..', join(root, 'dev/dri/up'));
  const devices = listDevices(root);
  expect(devices).toEqual(['/dev/ttyUSB0', '/dev/dri/card0', stick]);
  const asked = [stick, '/dev/dri', '/dev/bus/usb', '/dev/ttyUSB1', '/dev/dr', '/dev/shm/planted'];
  const spec = { devices: asked.map((source) => ({ source })) } as ServiceSpec;
  expect(missingDevices(spec, devices)).toEqual(asked.slice(3));
  const matters = (now: readonly string[]): boolean =>
    devicesMatter([{ spec }], { status: { devices } } as Node, now);
  const changes = [[...devices, '/dev/dm-3'], [...devices, '/dev/ttyUSB1'], devices.slice(0, 2)];
  expect(changes.map(matters)).toEqual([false, true, true]);
});

test('a container gets each device of a directory, and does not start without its device', () => {
  const root = rootWith(stick);
  const asking = (source: string): Assigned =>
    assigned('a', script('', { devices: [{ source, target: '/dev/usb' }] }));
  expect(devicesPart(asking('/dev/serial'), docker, root).host).toEqual({
    Devices: [
      { PathOnHost: '/dev/null', PathInContainer: '/dev/usb/by-id/usb-stick', CgroupPermissions: 'rwm' },
    ],
  });
  expect(() => devicesPart(asking('/dev/ttyUSB0'), docker, root)).toThrow('/dev/ttyUSB0');
});

test('a container runs without an optional device, with a warning', () => {
  const replica = assigned('a', script('', { devices: [{ source: '/dev/dri', optional: true }] }));
  expect(devicesPart(replica, docker, rootWith('/dev/dri/card0'))).toMatchObject({
    host: { Devices: [{ PathInContainer: '/dev/dri/card0' }] },
    warnings: [],
  });
  expect(devicesPart(replica, docker, rootWith())).toMatchObject({
    host: { Devices: [] },
    warnings: ['it runs without /dev/dri, which this node lacks'],
  });
  expect(devicesMatter([{ spec: replica.workload }], { status: {} } as Node, ['/dev/dri/card0'])).toBe(true);
});

test.each([
  ['GPU-1a', undefined, { DeviceRequests: [{ Driver: 'nvidia', DeviceIDs: ['GPU-1a'] }] }],
  ['GPU-1a', '5.4.2', { DeviceRequests: [{ Driver: 'cdi', DeviceIDs: ['nvidia.com/gpu=GPU-1a'] }] }],
  ['jetson', undefined, { Runtime: 'nvidia' }],
  ['jetson', '6.0.0', { DeviceRequests: [{ Driver: 'cdi', DeviceIDs: ['nvidia.com/gpu=all'] }] }],
  ['/dev/dri/renderD128', '4.3.1', { Devices: [{ PathInContainer: '/dev/dri/renderD128' }] }],
])('the GPU %s is requested from the engine (Podman: %s)', (gpu, podman, host) => {
  const replica = { ...assigned('a', script('')), gpus: [gpu] };
  expect(devicesPart(replica, { podman }, rootWith('/dev/dri/renderD128')).host).toMatchObject(host);
});

test('an older Podman gets a warning instead of a CDI name', () => {
  const replica = { ...assigned('a', script('')), gpus: ['GPU-1a'] };
  expect(devicesPart(replica, { podman: '4.9.3' }).warnings).toEqual([expect.stringContaining('5.4')]);
});

test("with SELinux, the engine relabels the agent's files, and those of the user only on request", () => {
  const mounted = [
    { source: '/var/lib/orion/a', target: '/etc/app.conf', readOnly: true, isOwn: true },
    { source: '/srv/photos', target: '/data' },
    { source: '/srv/db', target: '/db', relabel: 'private', propagation: 'rslave' } as const,
  ];
  expect(mountsOf({}, mounted, true)).toMatchObject({
    Binds: ['/var/lib/orion/a:/etc/app.conf:ro,z', '/srv/db:/db:rw,Z,rslave'],
    Mounts: [{ Source: '/srv/photos' }],
  });
  expect(mountsOf({}, mounted, false).Binds).toEqual([]);
});

test.each([
  [true, {}, ['MKNOD']],
  [true, { capAdd: ['NET_ADMIN'] }, []],
  [false, {}, []],
])('in a cluster that is secure: %s, a container with %j loses %j', (isSecure, container, CapDrop) => {
  const replica = assigned('a', script('', { level: 3, container }));
  expect(securityPart(replica, docker, isSecure).host).toMatchObject({ CapDrop });
});

test('a ZFS pool is one disk', async () => {
  const root = temporaryDirectory();
  for (const directory of ['proc/self', 'tank/photos']) mkdirSync(join(root, directory), { recursive: true });
  const mounts = [
    `tank/photos ${root}/tank/photos zfs rw`,
    `tank ${root}/tank zfs rw`,
    `nas:/a ${root} nfs rw`,
  ];
  writeFileSync(join(root, 'proc/self/mounts'), mounts.join('\n'));
  expect(await findDisks(root)).toEqual([{ path: `${root}/tank`, bytes: expect.any(Number), kind: 'other' }]);
});
