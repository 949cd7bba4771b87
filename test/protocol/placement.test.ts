// `placement` in manifests: what is stored of it, and what is refused.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { parseManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { Placement } from '../../src/model/scheduling/placement-schema.ts';

const manifestsOf = (placement: string): readonly Manifest[] =>
  parseManifests(
    `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - { name: web, path: /srv, runtime: node, entry: a.js, placement: ${placement} }`,
    'yaml',
  );

const storedOf = (placement: string): Placement | undefined =>
  manifestsOf(placement)[0]?.services[0]?.spec.placement;

test('placement is stored without what applies anyway', () => {
  expect(storedOf('{ apart: false }')).toEqual({ labels: {}, strategy: 'spread' });
  const all = '{ where: "disk in (ssd, nvme), !slow", spreadBy: zone, apart: true }';
  expect(storedOf(all)).toEqual({
    labels: {},
    strategy: 'spread',
    where: 'disk in (ssd, nvme), !slow',
    spreadBy: 'zone',
    apart: true,
  });
  expect(parseManifests(renderManifests(manifestsOf(all)), 'json')).toEqual(manifestsOf(all));
});

test.each([
  ['where: "disk ssd"', 'where', /"disk ssd" .*label selector.* a=b/],
  ['where: ""', 'where', /write a=b/],
  ['spreadBy: "zone, rack"', 'spreadBy', /the key of one label/],
  ['apart: sometimes', 'apart', /true or false/],
])('%s is refused where it stands', (field, key, message) => {
  try {
    manifestsOf(`{ ${field} }`);
    expect.unreachable();
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    expect(error.issues).toEqual([
      { path: `spec.services[0].placement.${key}`, line: 6, message: expect.stringMatching(message) },
    ]);
  }
});

const specOf = (fields: string): ServiceSpec | undefined => {
  const text = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec: { services: [{ name: web, path: /srv, runtime: node, entry: a.js, ${fields} }] }`;
  return parseManifests(text, 'yaml')[0]?.services[0]?.spec;
};

test('everyNode and priority are stored only if they say something, and the normal form parses to the same', () => {
  expect(specOf('everyNode: false, priority: 0')).toEqual(specOf(''));
  const manifests = parseManifests(
    renderManifests([
      {
        owner: 'shop',
        services: [{ name: 'web', labels: {}, spec: present(specOf('everyNode: true, priority: 7'), '') }],
      },
    ]),
    'json',
  );
  expect(manifests[0]?.services[0]?.spec).toMatchObject({ everyNode: true, replicas: 0, priority: 7 });
});

test.each([
  ['everyNode: true, replicas: 2', /everyNode decides how many there are/],
  ['everyNode: true, placement: { spreadBy: zone }', /everyNode leaves nothing to spread/],
  ['priority: 1.5', /whole number/],
  ['priority: 1001', /1000/],
])('%s is refused', (fields, message) => {
  expect(() => specOf(fields)).toThrow(
    expect.objectContaining({
      issues: [expect.objectContaining({ message: expect.stringMatching(message) })],
    }),
  );
});
