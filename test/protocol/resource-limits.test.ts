// `resources.limits` in manifests, and on its way to agents.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { like } from '../wording.ts';

const manifestsOf = (resources: string): readonly Manifest[] =>
  parseManifests(
    `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - { name: web, path: /srv, runtime: node, entry: a.js, resources: ${resources} }`,
    'yaml',
  );

const specOf = (resources: string): ServiceSpec => manifestsOf(resources)[0]!.services[0]!.spec;

function issuesOf(resources: string): readonly string[] {
  try {
    manifestsOf(resources);
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    return error.issues.map(
      ({ path, message }) => `${path.replace('spec.services[0].resources.', '')}: ${message}`,
    );
  }
  return [];
}

test('limits take the forms of what is reserved, and are stored only where somebody asks for them', () => {
  const limits = '{ cpu: 500m, memory: 256Mi }';
  expect(specOf(`{ memory: 128Mi, limits: ${limits} }`).resources).toEqual({
    cpu: 0,
    memory: 128 * 2 ** 20,
    limits: { cpu: 0.5, memory: 256 * 2 ** 20 },
  });
  for (const none of ['{}', '{ limits: }', '{ limits: {} }', '{ limits: { cpu: } }']) {
    expect(specOf(none).resources).toEqual({ cpu: 0, memory: 0 });
  }
  const manifests = manifestsOf(`{ limits: ${limits} }`);
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
});

test.each([
  ['{ limits: { memory: 512 } }', 'limits.memory: … 512 bytes … 512Mi …'],
  ['{ limits: { memory: 0 } }', 'limits.memory: … 0 bytes … 64Mi …'],
  ['{ memory: 1Gi, limits: { memory: 512Mi } }', 'limits.memory: … below the 1Gi …'],
  ['{ cpu: 2, limits: { cpu: 500m } }', 'limits.cpu: … below the 2 …'],
  ['{ limits: { cpu: 0 } }', 'limits.cpu: a limit is at least 0.01 cores'],
  ['{ limits: { gpu: 1 } }', 'limits.gpu: unknown key'],
])('%s is refused with its place', (resources, issue) => {
  expect(issuesOf(resources)).toEqual([like(issue)]);
});
