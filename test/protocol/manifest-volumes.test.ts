// Volumes and generated secrets in manifests.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import { randomSecret } from '../../src/lib/random-secret.ts';
import type { Manifest } from '../../src/model/command.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import { parseManifests } from './file-schema.ts';

const parse = (spec: object): readonly Manifest[] =>
  parseManifests(
    JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec }),
    'json',
  );

function errorPaths(spec: object): readonly string[] {
  try {
    parse(spec);
  } catch (error) {
    if (isOrionError(error, 'INVALID')) return error.issues.map(({ path }) => path);
    throw error;
  }
  return [];
}

const container = { name: 'db', image: 'db:1' };
const program = { name: 'notes', path: '/srv', command: ['notes'] };
const directory = { source: '/srv/db', target: '/import' };

test('volumes are stored apart from directories, and the normal form keeps both and the sections', () => {
  const manifests = parse({
    services: [
      {
        ...container,
        mounts: [directory, { volume: 'db', target: '/data', subPath: './a//b/', readOnly: false }],
      },
    ],
    jobs: [{ ...program, mounts: [{ volume: 'db' }] }],
    volumes: [{ name: 'old', external: true }],
    secrets: [{ name: 'key', random: 32 }],
  });
  expect(manifests[0]?.services[0]?.spec).toMatchObject({ mounts: [directory] });
  expect(manifests[0]?.services[0]?.spec.volumes).toEqual([
    { volume: 'db', target: '/data', subPath: 'a/b' },
  ]);
  expect(manifests[0]?.jobs?.[0]?.spec.volumes).toEqual([{ volume: 'db' }]);
  expect(Object.keys(manifests[0]?.sections ?? {}).toSorted()).toEqual(['secrets', 'volumes']);
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
});

test.each([
  [container, [{ target: '/data' }], '[0]'],
  [container, [{ ...directory, volume: 'a' }], '[0].source'],
  [container, [{ ...directory, subPath: 'a' }], '[0].subPath'],
  [container, [{ source: '/srv/a' }], '[0].target'],
  [container, [{ volume: 'a' }], '[0].target'],
  [container, [{ volume: '../a', target: '/a' }], '[0].volume'],
  [container, [{ volume: 'a', target: '/a', shared: true }], '[0].shared'],
  [container, [{ volume: 'a', target: '/a', subPath: 'b/../..' }], '[0].subPath'],
  [container, [{ volume: 'a', target: '/a', subPath: '/b' }], '[0].subPath'],
  [container, [{ volume: 'a', target: '/a', subPath: '.' }], '[0].subPath'],
  [container, [directory, { volume: 'a', target: '/import/' }], '[1].target'],
  [{ ...container, everyNode: true }, [{ volume: 'a', target: '/a' }], '[0].volume'],
  [program, [directory], '[0].source'],
  [program, [{ volume: 'a', target: '/a' }], '[0].target'],
  [program, [{ volume: 'a', readOnly: true }], '[0].readOnly'],
  [program, [{ volume: 'a' }, { volume: 'a', subPath: 'b' }], '[1].volume'],
  [{ ...program, env: { ORION_VOLUME_A_B: '/x' } }, [{ volume: 'a-b' }], '[0].volume'],
  [{ name: 'site', path: '/srv', runtime: 'static' }, [{ volume: 'a' }], '[0].volume'],
])('%j cannot mount %j', (service, mounts, path) => {
  expect(errorPaths({ services: [{ ...service, mounts }] })).toEqual([`spec.services[0].mounts${path}`]);
});

test.each([
  [{ volumes: [{ name: 'a', copies: 5 }] }, 'spec.volumes[0].copies'],
  [{ volumes: [{ name: 'a', everySeconds: 1 }] }, 'spec.volumes[0].everySeconds'],
  [{ volumes: [{ name: 'a', external: true, copies: 1 }] }, 'spec.volumes[0].copies'],
  [{ volumes: [{ name: 'a', failover: 'yes' }] }, 'spec.volumes[0].failover'],
  [{ volumes: [{ name: 'a', failover: { afterSeconds: 9 } }] }, 'spec.volumes[0].failover.afterSeconds'],
  [
    { volumes: [{ name: 'a', sync: true, size: '1Gi', failover: { fence: false } }] },
    'spec.volumes[0].failover.fence',
  ],
  [{ volumes: [{ name: 'a', failover: 'auto', copies: 0 }] }, 'spec.volumes[0].failover'],
  [{ volumes: [{ name: 'a', cache: true, copies: 1 }] }, 'spec.volumes[0].copies'],
  [{ volumes: [{ name: 'a', cache: true, failover: 'auto' }] }, 'spec.volumes[0].failover'],
  [{ volumes: [{ name: 'a', cache: true, sync: true, size: '1Gi' }] }, 'spec.volumes[0].sync'],
  [{ volumes: [{ name: 'a', exclude: ['cache/', '../x'] }] }, 'spec.volumes[0].exclude[1]'],
  [{ volumes: [{ name: 'a', backup: { to: 'nas', schedule: 'daily' } }] }, 'spec.volumes[0].backup.schedule'],
  [{ volumes: [{ name: 'a', backup: 'nas' }] }, 'spec.volumes[0].backup'],
  [
    { volumes: [{ name: 'a', backup: { to: 'nas', keep: { daily: -1 } } }] },
    'spec.volumes[0].backup.keep.daily',
  ],
  [{ volumes: [{ name: 'a', backup: { to: 'nas', shedule: '' } }] }, 'spec.volumes[0].backup.shedule'],
  [{ volumes: [{ name: 'a' }, { name: 'a' }] }, 'spec.volumes[1].name'],
  [{ volumes: { a: {} } }, 'spec.volumes'],
  [{ secrets: [{ name: 'a' }] }, 'spec.secrets[0].random'],
  [{ secrets: [{ name: 'a', random: 4 }] }, 'spec.secrets[0].random'],
  [{ secrets: [{ name: 'a', random: true }] }, 'spec.secrets[0].random'],
])('%j is refused', (spec, path) => {
  expect(errorPaths(spec)).toEqual([path]);
});

test('a random secret has the length and the alphabet that were asked for', () => {
  expect(randomSecret({ random: 32 })).toMatch(/^[A-Za-z0-9]{32}$/);
  expect(new Set(randomSecret({ random: 20_000 })).size).toBe(62);
  expect(randomSecret({ random: 16, encoding: 'hex' })).toMatch(/^[0-9a-f]{32}$/);
  expect(Buffer.from(randomSecret({ random: 32, encoding: 'base64' }), 'base64')).toHaveLength(32);
});
