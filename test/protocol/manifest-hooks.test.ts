// `hooks` in manifests: what the short forms mean, what is stored, and which forms are refused with the form to write.

import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import type { Manifest } from '../../src/model/command.ts';
import { renderManifests } from '../../src/model/manifest/manifest.ts';
import { like } from '../wording.ts';
import { parseManifests } from './file-schema.ts';

const manifestsOf = (hooks: string): readonly Manifest[] =>
  parseManifests(
    `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  services:
    - name: web
      path: /srv
      runtime: node
      entry: a.js
      hooks:
${hooks.replaceAll(/^/gm, '        ')}
`,
    'yaml',
  );

const hooksOf = (hooks: string): unknown => manifestsOf(hooks)[0]?.services[0]?.spec.hooks;

const migrate = { command: ['node', 'migrate.js'] };

test.each([
  ['beforeStart: node migrate.js', [migrate]],
  ['beforeStart: [node, migrate.js]', [migrate]],
  ['beforeStart: [node, migrate.js, 8080]', [{ command: ['node', 'migrate.js', '8080'] }]],
  ['beforeStart: { command: node migrate.js, timeoutSeconds: 60, retries: 0 }', [migrate]],
  [
    'beforeStart: [[node, migrate.js], { command: "true", retries: "3" }]',
    [migrate, { command: ['true'], retries: 3 }],
  ],
  [
    'beforeStart:\n  - node migrate.js\n  - http: https://example.org/a',
    [migrate, { http: { url: 'https://example.org/a' } }],
  ],
  [
    'beforeStart: { http: { url: "${HOME_URL}/a", method: put, headers: [X-Key=1], body: { text: hi } } }',
    [{ http: { url: '${HOME_URL}/a', method: 'PUT', headers: { 'X-Key': '1' }, body: '{"text":"hi"}' } }],
  ],
])('%s', (hooks, beforeStart) => {
  expect(hooksOf(hooks)).toEqual({ beforeStart });
});

test('hooks without actions are none', () => {
  expect(hooksOf('beforeStart: []\nonFailure:')).toBeUndefined();
});

test('the normal form parses to the same', () => {
  const manifests = manifestsOf('afterDeploy: [{ http: "http://a.test" }, { command: "a b", retries: 1 }]');
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
});

test.each([
  ['afterDeploy:\n  - npm run a\n  - npm run b', '11: afterDeploy: … one command … - command: npm run a'],
  ['afterDeploy: https://a.test/b', '11: afterDeploy: … command … { http: "https://a.test/b" }'],
  ['afterDeploy: {}', '11: afterDeploy[0]: requires exactly one of command and http'],
  [
    'afterDeploy: { command: a, http: "http://a.test" }',
    '11: afterDeploy[0]: requires exactly one of command and http',
  ],
  ['afterDeploy: { http: example.org }', '11: afterDeploy[0].http.url: must begin with http:// or https://'],
  [
    'afterDeploy: { http: { url: "http://a.test", headers: { Authorization: "${settings.key}" } } }',
    '11: afterDeploy[0].http: settings … env … ${NAME} …',
  ],
  [
    'afterDeploy: { http: { url: "http://a.test", headers: { Authorization: "${secrets.key}" } } }',
    '11: afterDeploy[0].http: … cannot use secrets … command …',
  ],
  [
    'afterDeploy: { http: { url: "http://a.test", method: get, body: a } }',
    '11: afterDeploy[0].http.body: a GET request cannot have a body',
  ],
  ['afterDeploy: { command: a, timeout: 3 }', '11: afterDeploy[0].timeout: unknown key'],
  ['beforeStop: a', '11: beforeStop: unknown key'],
])('%s is refused', (hooks, problem) => {
  try {
    manifestsOf(hooks);
    expect.unreachable();
  } catch (error) {
    if (!isOrionError(error, 'INVALID')) throw error;
    const told = error.issues.map(({ line, path, message }) => `${line}: ${path}: ${message}`);
    expect(told).toEqual([like(problem.replace(': ', ': spec.services[0].hooks.'))]);
  }
});
