// The schema for editors. test/manual.test.ts holds it against the manual, and the tests of short forms against their inputs.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { schemaProblems } from './file-schema.ts';

const examples = join(import.meta.dirname, '../../examples');

test('every example is valid', () => {
  const manifests = readdirSync(examples, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.ya?ml$/.test(name))
    .map((name) => ({ name, text: readFileSync(join(examples, name), 'utf8') }))
    .filter(({ text }) => text.includes('apiVersion: orion/v1'));
  expect(manifests.map(({ name }) => name)).toContain('hello/orion.yaml');
  for (const { name, text } of manifests) {
    const problems = parseAllDocuments(text, { merge: true }).flatMap((one) => schemaProblems(one.toJS()));
    expect({ name, problems }).toEqual({ name, problems: [] });
  }
});

const withService = (fields: string): unknown =>
  parse(
    `{ apiVersion: orion/v1, kind: Config, metadata: { name: a }, spec: { services: [{ name: a, ${fields} }] } }`,
  );

test.each([
  'dockerfile: Dockerfile',
  'dockerfile: { args: [A=1], secrets: [npm] }',
  'dependsOn: db',
  'ports: 80',
  'runtime: node@22',
])('%s is valid, also in a list of manifests', (fields) => {
  expect(schemaProblems([withService(fields)])).toEqual([]);
});

test.each([
  ['replica: 2', ' must NOT have additional properties'],
  ['replicas: many', '/replicas must match pattern'],
  ['restart: sometimes', '/restart must be equal to one of'],
  ['ports: ["8080:80"]', '/ports/0 must'],
  ['ports: [70000]', '/ports/0 must be <= 65535'],
  ['env: [HOME]', '/env/0 must match pattern'],
  ['health: { ready: { htp: / } }', '/health/ready must NOT have additional properties'],
])('%s is marked', (fields, problem) => {
  expect(schemaProblems(withService(fields))).toContainEqual(
    expect.stringContaining(`/spec/services/0${problem}`),
  );
});
