import { expect, test } from 'vitest';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { workloadWith } from '../../src/model/services/references.ts';

const manifest = (service: object): string =>
  JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'app' },
    spec: { services: [{ name: 'web', path: '/srv', runtime: 'node', entry: 'a.js', ...service }] },
  });

const specOf = (text: string) => parseManifests(text, 'json')[0]?.services[0]?.spec;

const env = {
  PLAIN: 'a',
  TEXT: '$${secrets.x} $$${secrets.y}',
  URL: 'pg://${settings.user}:${secrets.db}$${settings.z}',
};
const files = [
  { secret: 'key', path: 'tls.key' },
  { setting: 'conf', path: 'conf' },
];

test('secrets are stored apart, and written again as they were', () => {
  const spec = specOf(manifest({ env, files }));
  expect(spec).toMatchObject({
    env: { PLAIN: 'a', TEXT: '${secrets.x} $${secrets.y}' },
    files: [{ setting: 'conf', path: 'conf' }],
    secrets: { env: { URL: env.URL }, files: [{ secret: 'key', path: 'tls.key' }] },
  });
  expect(specOf(renderManifests(parseManifests(manifest({ env, files }), 'json')))).toEqual(spec);
  expect(specOf(manifest({ env: { A: 'a' } }))).not.toHaveProperty('secrets');
});

test('a replica is told where its secrets stand; a setting never becomes a secret', () => {
  const spec = specOf(manifest({ env, files }));
  if (spec === undefined) throw new Error('there is one service');
  const { usedSecrets } = workloadWith(
    spec,
    () => '${secrets.other}',
    () => ({ version: 'v', bytes: 3 }),
  );
  expect(usedSecrets).toMatchObject({
    env: { URL: ['pg://', '${secrets.other}', ':', { secret: 'db' }, '${settings.', 'z}'] },
    files: [{ secret: 'key', path: 'tls.key' }],
    versions: { db: 'v', key: 'v' },
  });
});

test.each([
  [{ env: { A: '${secrets.db' } }, 'env.A', /\$\{secrets\. is never closed/],
  [{ env: { A: '${secrets.D_B}' } }, 'env.A', /"D_B" is no name of a secret/],
  [{ env: { UID: '${secrets.db}' } }, 'env.UID', /choose another name/],
  [{ files: [{ path: 'a' }] }, 'files[0]', /exactly one of setting and secret/],
  [{ files: [{ path: 'a', setting: 'a', secret: 'a' }] }, 'files[0]', /exactly one of setting and secret/],
])('what is wrong with %j is told with its place', (service, path, message) => {
  expect(() => parseManifests(manifest(service), 'json')).toThrow(
    expect.objectContaining({
      issues: [{ path: `spec.services[0].${path}`, message: expect.stringMatching(message) }],
    }),
  );
});
