// `health` and `rollout` in manifests: what is stored of them, and which combinations are refused.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { like } from '../wording.ts';
import { parseManifests } from './file-schema.ts';

const head = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - { name: web, path: /srv, runtime: node, entry: a.js, ports: [{ name: http }, { name: admin }], `;

const manifestsOf = (fields: string): readonly Manifest[] => parseManifests(`${head}${fields} }`, 'yaml');
const specOf = (fields: string): ServiceSpec | undefined => manifestsOf(fields)[0]?.services[0]?.spec;

function issuesOf(fields: string): readonly string[] {
  try {
    manifestsOf(fields);
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    return error.issues.map(({ path, message }) => `${path.replace('spec.services[0].', '')}: ${message}`);
  }
  return [];
}

test('checks and policies are stored without what applies anyway', () => {
  const spec = specOf(`health: { startSeconds: "90", ready: { http: /healthz, everySeconds: 5, port: admin },
      live: { command: "node check.js", failures: 5 } }, rollout: { surge: 2, healthySeconds: 3 }`);
  expect(spec?.health).toEqual({
    startSeconds: 90,
    ready: { http: '/healthz', port: 'admin' },
    live: { command: ['node', 'check.js'], failures: 5 },
  });
  expect(spec?.rollout).toEqual({ surge: 2 });
  const none = specOf('health: {}, rollout: { surge: 1, unavailable: 0, strategy: rolling }');
  expect([none?.health, none?.rollout]).toEqual([undefined, undefined]);
});

test('the normal form parses to the same', () => {
  const manifests = manifestsOf(`health: { ready: { message: ready }, live: { tcp: admin } },
      rollout: { canary: { replicas: 1, manual: true }, onFailure: stop }`);
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
});

test.each([
  ['health: { ready: {} }', 'health.ready: requires exactly one of http, tcp, command, message'],
  [
    'health: { ready: { http: /a, tcp: http } }',
    'health.ready: requires exactly one of http, tcp, command, message',
  ],
  ['health: { live: { tcp: db } }', 'health.live.tcp: … no port … has http, admin'],
  ['health: { ready: { message: up, failures: 2 } }', 'health.ready.failures: only … repeated checks …'],
  ['health: { live: { http: /, port: db } }', 'health.live.port: … no port … has http, admin'],
  [
    'health: { live: { tcp: http, headers: { A: b } } }',
    'health.live.headers: only allowed on an http check',
  ],
  ['health: { live: { message: up } }', 'health.live.message: … `ready` only'],
  ['health: { ready: { http: healthz } }', 'health.ready.http: a path that begins with /, as /healthz'],
  ['rollout: { surge: 0 }', 'rollout: … surge or unavailable … above 0'],
  ['rollout: { canary: { replicas: 1 } }', 'rollout.canary: requires exactly one of seconds and manual'],
])('%s is refused with its place', (fields, issue) => {
  expect(issuesOf(fields)).toEqual([like(issue)]);
});
