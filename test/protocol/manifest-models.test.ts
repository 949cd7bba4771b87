// The fields for models, from the text of a manifest to the state.

import { expect, test } from 'vitest';
import { expand } from '../../agent/runtimes/placeholders.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import { mistakesIn } from '../../src/model/manifest/mistakes.ts';
import { workloadWith } from '../../src/model/services/references.ts';
import { Lab, spec } from '../state/lab.ts';
import { parseManifests } from './file-schema.ts';

const program = 'path: /, command: [serve, "${port}"], ports: [{ name: http }]';
const external = 'model: { url: "http://mac.lan/v1" }';
const service = (fields: string, name = 'qwen'): string => `services: [{ name: ${name}, ${fields} }]`;

function applying(lists: string, owner = 'ai') {
  const text = `{ apiVersion: orion/v1, kind: Config, metadata: { name: ${owner} }, spec: { ${lists} } }`;
  const manifests = parseManifests(text, 'yaml');
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
  return { kind: 'manifest.apply', manifests, prune: true } as const;
}

function labWith(...services: readonly string[]): Lab {
  const lab = new Lab();
  for (const fields of services) expect(lab.run(applying(service(fields))).kind).toBe('applied');
  return lab;
}

test.each([
  [service('path: /, command: serve, model: {}'), 'model: requests go to the first port'],
  [service(`${program}, model: qwen3`), 'model: write { names: [qwen3] }'],
  [service(`${program}, model: { names: ["a b"] }`), 'names[0]: a model name has'],
  [service(`${program}, model: { fallback: qwen }`), 'fallback: is a name of this model'],
  [service(`${program}, model: { secret: key }`), 'secret: only allowed with model.url'],
  [service(`${program}, scale: { min: 0, max: 1, wakeSeconds: 9 }`), 'wakeSeconds: only allowed with model'],
  [service(`${program}, resources: { gpuMemory: 1Gi }, placement: { gpus: 1 }`), 'gpuMemory: shares a GPU'],
  [service(`${external}, command: serve`), 'command: a service with model.url runs no program'],
  [service('model: { url: "https://me:key@mac.lan" }'), 'url: must not contain a user'],
  ['routes: [{ models: ["*"] }]', 'models'],
  ['routes: [{ service: web, public: true }]', 'public: only allowed on a route with models'],
])('%s is refused', (lists, problem) => {
  let problems: readonly string[] = [];
  try {
    applying(lists);
  } catch (error) {
    if (!isOrionError(error)) throw error;
    problems = error.issues.map(({ path, message }) => `${path}: ${message}`);
  }
  expect(problems).toEqual([expect.stringContaining(problem)]);
});

test('a model name belongs to one service, and can move within one apply', () => {
  const lab = labWith(`${program}, model: {}`);
  const rival = service(`${program}, model: { names: qwen }`, 'rival');
  expect(lab.run(applying(rival, 'other'))).toMatchObject({
    code: 'CONFLICT',
    issues: [{ path: 'spec.services[0].model.names', message: 'the service "qwen" already serves "qwen"' }],
  });
  expect(lab.run(applying(rival)).kind).toBe('applied');
});

test('new names restart nothing, and an undo keeps them', () => {
  const lab = labWith(`${program}, model: {}`, `${program}, model: { names: [b] }`);
  expect(lab.service('qwen').status.revision).toBe(1);
  lab.run(applying(service(`${program}, args: [-v], model: { names: [c] }`)));
  lab.run({ kind: 'service.undo', name: 'qwen' });
  expect(lab.service('qwen').spec).toMatchObject({ args: [], model: { names: ['c'] } });
});

test('an external model never has replicas, and needs its secret', () => {
  const lab = labWith(external, `${program}, model: {}`);
  lab.run({ kind: 'service.undo', name: 'qwen' });
  expect(lab.service('qwen').spec.replicas).toBe(0);
  expect(lab.run({ kind: 'service.scale', name: 'qwen', replicas: 1 })).toMatchObject({ code: 'CONFLICT' });
  lab.run({ kind: 'service.undo', name: 'qwen', revision: 2 });
  expect(lab.service('qwen').spec.replicas).toBe(1);
  expect(lab.run(applying(service('model: { url: "http://mac.lan", secret: key }')))).toMatchObject({
    issues: [{ path: 'spec.services[0].model.secret' }],
  });
});

test.each([
  [{ model: { names: ['a'] } }, ':4000 ${port}'],
  [{ model: { names: ['a'] }, ports: [{ name: 'http', target: 80 }] }, ':80 ${port}'],
  [{}, ':${port} $${port}'],
])('with %j, the placeholder of the port gives %s', (fields, expected) => {
  const workload = workloadWith(spec({ ports: [{ name: 'http' }], ...fields }), () => undefined);
  expect(expand(':${port} $${port}', workload, { http: 4_000 })).toBe(expected);
});

test('apply warns of the placeholder only where it is not expanded', () => {
  expect(applying(service(program)).manifests.flatMap(mistakesIn)).toHaveLength(1);
  expect(applying(service(`${program}, model: {}`)).manifests.flatMap(mistakesIn)).toEqual([]);
});
