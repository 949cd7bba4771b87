// `container` and `devices` in manifests.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { keptVolumesOf } from '../../src/model/services/binding.ts';
import { parseManifests } from './file-schema.ts';

/** `rest`: further lines of `spec`. */
const manifestsOf = (fields: string, rest = 'together: true'): readonly Manifest[] =>
  parseManifests(
    `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - { name: web, image: web, ${fields} }
    - { name: vpn, image: vpn }
  ${rest}`,
    'yaml',
  );

const specOf = (fields: string, rest?: string): ServiceSpec =>
  manifestsOf(fields, rest)[0]!.services[0]!.spec;

function issuePaths(fields: string, rest?: string): readonly string[] {
  try {
    manifestsOf(fields, rest);
    return [];
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    return error.issues?.map(({ path }) => path.replace('spec.services[0].', '')) ?? [];
  }
}

test('short forms are written out, and the result is a manifest again', () => {
  const fields = `devices: [/dev/dri, { source: /dev/ttyUSB0, target: /dev/zigbee }], container: { groups: [44],
      sysctls: [net.ipv4.ip_forward=1], extraHosts: { nas: "fd00::1" }, dns: 192.0.2.1, shmSize: 1Gi, tmpfs: /run, privileged: false }`;
  expect(specOf(fields)).toMatchObject({
    devices: [{ source: '/dev/dri' }, { source: '/dev/ttyUSB0', target: '/dev/zigbee' }],
  });
  expect(specOf(fields).container).toEqual({
    groups: ['44'],
    sysctls: { 'net.ipv4.ip_forward': '1' },
    extraHosts: ['nas:fd00::1'],
    dns: ['192.0.2.1'],
    shmSize: 2 ** 30,
    tmpfs: ['/run'],
  });
  expect(parseManifests(renderManifests(manifestsOf(fields)), 'json')).toEqual(manifestsOf(fields));
});

test.each([
  ['container: { network: bridge }', 'container.network'],
  ['container: { network: "service:web" }', 'container.network'],
  ['container: { network: "service:vpn", dns: 192.0.2.1 }', 'container.dns'],
  ['container: { network: "service:vpn" }, ports: [80]', 'ports'],
  ['container: { network: none }, ports: [80]', 'ports'],
  ['container: { network: host }, ports: [{ name: web, target: 80 }]', 'ports[0].target'],
  ['container: { network: host, aliases: [db] }', 'container.aliases'],
  ['container: { labels: { orion.agent: other } }', 'orion.agent'],
  ['container: { ulimits: { locks: 1 } }', 'container.ulimits.locks'],
  ['container: { ulimits: { nofile: { soft: 2, hard: 1 } } }', 'container.ulimits.nofile'],
  ['container: { tmpfs: ["/run:bind"] }', 'container.tmpfs[0]'],
  ['container: { tmpfs: [/a] }, mounts: [{ source: /srv, target: /a }]', 'container.tmpfs[0]'],
  ['container: { extraHosts: [nas] }', 'container.extraHosts[0]'],
  ['container: { shmSize: 0 }', 'container.shmSize'],
  ['devices: ["/dev/a:/dev/b"]', 'devices[0]'],
  ['devices: [/dev/../etc/shadow]', 'devices[0].source'],
  ['health: { ready: { http: /, port: 81 } }, ports: [{ name: web, target: 80 }]', 'health.ready.port'],
  ['env: { "A=B": 1 }', 'A=B'],
  ['env: { PORT: 1 }, ports: [{ name: web }]', 'env.PORT'],
])('%s is refused', (fields, path) => {
  expect(issuePaths(fields)).toEqual([expect.stringContaining(path)]);
});

test('some fields need an app', () => {
  const fields =
    'container: { aliases: [db], pid: "service:vpn" }, env: { PORT: 1 }, ports: [{ name: web, target: 80 }]';
  expect(issuePaths(fields)).toEqual([]);
  expect(issuePaths(fields, '').toSorted()).toEqual(['container.aliases', 'container.pid', 'env.PORT']);
});

test('a job of an app does not take the name of a container', () => {
  expect(issuePaths('', 'together: true\n  jobs: [{ name: vpn, image: a }]')).toEqual(['spec.jobs[0].name']);
});

test('a tmpfs at a VOLUME releases its binding', () => {
  const data = { mounts: [], imageVolumes: ['/cache', '/data'] };
  expect(keptVolumesOf(specOf('container: { tmpfs: ["/cache/:size=1m"] }'), data)).toEqual(['/data']);
});
