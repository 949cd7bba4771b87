// `spec.together` in manifests.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { appText, type Members } from '../control/app-world.ts';

function issuePaths(services: Members, together = true): readonly string[] {
  try {
    parseManifests(appText(services, { together }), 'json');
    return [];
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    return error.issues.map(({ path }) => path);
  }
}

test('every service and job stores the name of its app, which a manifest never contains', () => {
  const manifests = parseManifests(appText({ web: {} }, { jobs: { backup: { dependsOn: 'web' } } }), 'json');
  expect(manifests).toMatchObject([
    { services: [{ spec: { app: 'shop' } }], jobs: [{ spec: { app: 'shop', dependsOn: ['web'] } }] },
  ]);
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
  expect(issuePaths({ web: { app: 'other' } })).toEqual(['spec.services[0].app']);
});

const fixed = { ports: [{ name: 'http', port: 8080 }] };

test.each<[string, Members]>([
  ['services[0].placement.apart', { a: { placement: { apart: true } } }],
  ['services[0].placement.spreadBy', { a: { placement: { spreadBy: 'zone' } } }],
  ['services[0].placement.plugin', { a: { placement: { plugin: 'cheap' } } }],
  ['services[0].ports[0].port', { a: { ...fixed, replicas: 2 } }],
  ['services[1].ports[0].port', { a: fixed, b: fixed }],
  [
    'services[1].placement.labels.zone',
    { a: { placement: { labels: { zone: 'x' } } }, b: { placement: { labels: { zone: 'y' } } } },
  ],
  ['together', Object.fromEntries(Array.from({ length: 251 }, (_, at) => [`s${at}`, {}]))],
])('what one node cannot offer is an error only in an app: %s', (path, services) => {
  expect(issuePaths(services)).toEqual([`spec.${path}`]);
  expect(issuePaths(services, false)).toEqual([]);
});
