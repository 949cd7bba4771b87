// The parts of the extension that need no editor.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { writeContexts } from '../../src/cli/connection/context-file.ts';
import { keepCredentials } from '../../src/cli/connection/credentials.ts';
import { present } from '../../src/lib/assert.ts';
import { jsonSchemas } from '../../src/protocol/api/json-schemas.ts';
import { complete, completeToml } from '../../src/views/completion.ts';
import { findingsIn, formatOf, jobsIn } from '../../vscode/manifest-text.ts';
import { snippets } from '../../vscode/snippets.ts';
import { connectionOf, findTargets, flagsOf, memberOf, targetById } from '../../vscode/targets.ts';
import { orion } from '../cli/terminal.ts';

const directory = mkdtempSync(join(tmpdir(), 'orion-vscode-'));
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

const schema = jsonSchemas().Manifest;
const service =
  'apiVersion: orion/v1\nkind: Config\nmetadata: { name: a }\nspec:\n  services:\n    - name: web\n';

test.each([
  ['/a/orion.yaml', '', 'yaml'],
  ['/a/shop.orion.toml', '', 'toml'],
  ['/a/shop.yml', service, 'yaml'],
  ['/a/shop.json', '{ "apiVersion": "orion/v1" }', 'yaml'],
  ['/a/pod.yaml', 'apiVersion: v1', undefined],
  ['/a/README.md', service, undefined],
])('the format of %s', (path, text, format) => {
  expect(formatOf(path, text)).toBe(format);
});

test('no example has a finding', () => {
  const root = join(import.meta.dirname, '../../examples');
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((file) =>
    /\.(yaml|toml)$/.test(file),
  );
  const findings = files.flatMap((file) => {
    const text = readFileSync(join(root, file), 'utf8');
    const format = formatOf(file, text);
    return format === undefined ? [] : [findingsIn(text, format)];
  });
  expect(findings.length).toBeGreaterThan(3);
  expect(findings.flat()).toEqual([]);
});

test.each([
  ['command: a\n      replcas: 2', [[8, 'Error']]],
  ['command: a\r\n      command: b\r\n', [[8, 'Error']]],
  ['command: [echo, $PORT]\n      ports: [8080]', [[7, 'Warning']]],
  ['command: a\n      source: absent\n      envFile: absent.env', []],
  [`command: a\n      files: [{ name: data, from: absent, sha256: ${'a'.repeat(64)} }]`, []],
])('the findings of %j', (fields, expected) => {
  expect(
    findingsIn(`${service}      ${fields}`, 'yaml').map(({ line, severity }) => [line, severity]),
  ).toEqual(expected);
});

test('snippets make valid manifests', () => {
  const [web = '', pipeline = '', ...steps] = snippets.map(({ body }) =>
    body.replaceAll(/\$\{\d:([^}]*)\}|\\/g, '$1'),
  );
  const chain = pipeline + steps.join('\n').replaceAll(/^/gm, '    ');
  expect([web, chain].flatMap((text) => findingsIn(text, 'yaml'))).toEqual([]);
  expect(jobsIn(chain, 'yaml').map(({ name, line }) => `${name}:${line}`)).toEqual([
    'extract:7',
    'load:11',
    'transform:15',
    'report:19',
  ]);
});

test.each([
  [`${service}      envF`, ['envFile: ']],
  [`${service}      ports:\r\n        - pub`, ['publish: ']],
  [`${service}      health:\n        ready:\n          ht`, ['http: ']],
  [`${service}      mounts:\n        - vol`, ['volume: ']],
  [`${service}      runtime: was`, ['wasm']],
])('completion in the YAML %j', (text, inserts) => {
  expect(complete(schema, text, text.length)?.suggestions.map(({ insert }) => insert)).toEqual(inserts);
});

test.each([
  ['ki', ['kind = ']],
  ['kind = ', ['"Config"']],
  ['kind = "C', ['Config']],
  ['[[spec.services]] # web\r\neveryNode = t', ['true']],
  ['[[spec.services]]\nname = "a"\nnam', undefined],
  ['[[spec.services]]\nname = "a"\n[[spec.services.ports]]\nnam', ['name = ']],
])('completion in the TOML %j', (text, inserts) => {
  expect(completeToml(schema, text, text.length)?.suggestions.map(({ insert }) => insert)).toEqual(inserts);
});

test('clusters have the precedence of the CLI, and each gets only its own token', () => {
  const env = { XDG_CONFIG_HOME: directory };
  writeContexts(env, { current: 'home', peers: new Map([['home', ['https://127.0.0.1:1']]]) });
  keepCredentials('home', { token: 'stored' }, env);
  const project = join(directory, 'shop');
  mkdirSync(join(project, '.orion/dev'), { recursive: true });
  const dev = { dev: { pid: 1 }, agents: [], peers: [{ api: 'http://127.0.0.1:2' }] };
  writeFileSync(join(project, '.orion/dev/dev.json'), JSON.stringify(dev));
  expect(findTargets(env, []).preferred?.name).toBe('home');
  expect(findTargets(env, [project]).preferred?.name).toBe('dev (shop)');

  const variables = { ...env, ORION_PEERS: 'https://127.0.0.1:3', ORION_TOKEN: 'variable' };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const { all } = findTargets(variables, [project]);
  expect(all.map((target) => connectionOf(target).token)).toEqual(['variable', undefined, 'stored']);

  const member = memberOf(present(all[2], 'there is a context'), 'cabin');
  expect(flagsOf(member)).toEqual(['--context=home', '--cluster=cabin']);
  expect(targetById(all, member.id)).toEqual(member);
  expect(targetById(all.slice(0, 2), member.id)).toBeUndefined();
});

test('vscode install names the file if the editor is missing or fails', async () => {
  const missing = await orion(['vscode', 'install'], { PATH: directory });
  expect(missing.stderr).toMatch(/cannot find code, .*orion\.vsix/);
  writeFileSync(join(directory, 'codium'), '#!/bin/sh\necho too old >&2; exit 1', { mode: 0o755 });
  const failed = await orion(['vscode', 'install'], { PATH: directory });
  expect(failed.stderr).toMatch(/too old.*orion\.vsix/s);
  expect([missing.exitCode, failed.exitCode]).not.toContain(0);
});
