import { expect, test } from 'vitest';
import { isAllowed } from '../../agent/runtimes/wasm/http/allowed-hosts.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';

const parse = (fields: string, list = 'services'): ReturnType<typeof parseManifests> =>
  parseManifests(
    `{ apiVersion: orion/v1, kind: Config, metadata: { name: a }, spec: { ${list}: [{ name: a, path: /srv, entry: a.wasm, ${fields} }] } }`,
    'yaml',
    {},
  );

const withIssue = (text: string): Error =>
  expect.objectContaining({
    issues: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining(text) })]),
  });

test.each([
  ['example.com', 'https://EXAMPLE.com:8443', true],
  ['example.com', 'https://www.example.com', false],
  ['*.example.com', 'https://a.b.example.com', true],
  ['*.example.com', 'https://example.com', false],
  ['*.example.com', 'https://badexample.com', false],
  ['example.com:443', 'https://example.com', true],
  ['example.com:443', 'http://example.com', false],
  ['*', 'http://192.0.2.1:81', true],
  ['my-db.orion', 'http://127.1.2.3:7000', true],
  ['my-db.orion', 'http://127.1.2.3:22', false],
  ['other.orion', 'http://127.1.2.3:7000', false],
])('allowHosts %s allows %s: %s', (pattern, url, expected) => {
  expect(isAllowed(new URL(url), [pattern], { ORION_URL_MY_DB: 'http://127.1.2.3:7000' })).toBe(expected);
});

test.each([
  ['wasm: {}', 'add ports'],
  ['ports: [8080, 8081]', 'one TCP port'],
  ['ports: [{ name: dns, protocol: udp }]', 'one TCP port'],
  ['ports: [{ name: http }], args: [a]', 'no arguments'],
  ['ports: [{ name: http }], wasm: { allowHosts: ["https://example.com"] }', 'without scheme'],
  ['ports: [{ name: http }], wasm: {}, runtime: node', 'runtime wasm'],
])('a component with %s is refused', (fields, message) => {
  expect(() => parse(fields)).toThrow(withIssue(message));
});

test('a job has no wasm options', () => {
  expect(() => parse('wasm: {}', 'jobs')).toThrow(withIssue('unknown'));
});
