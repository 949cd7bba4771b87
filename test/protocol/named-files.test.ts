// Named files in a manifest.

import { expect, test } from 'vitest';
import type { Manifest } from '../../src/model/command.ts';
import { type ParseOptions, readManifests, renderManifests } from '../../src/model/manifest/manifest.ts';
import { mistakesIn } from '../../src/model/manifest/mistakes.ts';

const sha256 = 'ab'.repeat(32);
const weights = { name: 'weights', sha256, url: 'https://example.org/q4.gguf' };

function parse(fields: object, options: ParseOptions = {}, list = 'services'): Manifest[] {
  const spec = { [list]: [{ name: 'qwen', path: '/', command: ['serve'], ...fields }] };
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'ai' }, spec });
  return readManifests(text, 'yaml', options).map(({ manifest }) => manifest);
}

const issue = (path: string, message: string): Error =>
  expect.objectContaining({
    issues: [
      { path: expect.stringContaining(`[0].${path}`), line: 1, message: expect.stringContaining(message) },
    ],
  });

test('named files are stored apart from settings, and exported with them', () => {
  const setting = { setting: 'config', path: 'config.json' };
  const files = [
    { ...weights, sha256: `SHA256:${sha256.toUpperCase()}` },
    setting,
    { name: 'own', from: 'a' },
  ];
  const args = ['${files.weights}', '${port}', '$${files.other}'];
  const manifests = parse({ files, args, ports: [{ name: 'http' }] }, { readDigest: () => sha256 });
  expect(manifests[0]?.services[0]?.spec).toMatchObject({
    files: [setting],
    namedFiles: [weights, { name: 'own', sha256 }],
  });
  expect(manifests.flatMap(mistakesIn)).toEqual([]);
  expect(readManifests(renderManifests(manifests), 'json', {}).map(({ manifest }) => manifest)).toEqual(
    manifests,
  );
});

test.each([
  [{ name: undefined }, 'name', 'required'],
  [{ sha256: undefined }, 'sha256', 'required'],
  [{ sha256: '../credentials.json' }, 'sha256', '64 hexadecimal digits'],
  [{ url: './q4.gguf' }, 'url', 'for a local file, write from'],
  [{ url: 'https://ann:password@example.org/q4' }, 'url', 'credentials'],
  [{ path: 'q4.gguf' }, 'path', 'orion chooses the path'],
  [{ from: 'q4.gguf' }, 'from', 'either url or from'],
  [{ from: 'q4.gguf', url: undefined }, 'from', 'only `orion apply`'],
])('%o is refused at %s', (fields, path, message) => {
  expect(() => parse({ files: [{ ...weights, ...fields }] })).toThrow(issue(`files[0].${path}`, message));
});

test('names are unique, references resolve, a digest pins a local file, and jobs have no named files', () => {
  expect(() => parse({ files: [weights, weights] })).toThrow(issue('files[1].name', 'duplicate'));
  expect(() => parse({ files: [weights], env: { M: '${files.w}' } })).toThrow(
    issue('env.M', 'no file is named "w"'),
  );
  const pinned = { files: [{ name: 'own', from: 'a', sha256 }] };
  expect(() => parse(pinned, { readDigest: () => '0'.repeat(64) })).toThrow(
    issue('files[0].from', 'SHA-256 is 0'),
  );
  expect(() => parse({ files: [weights] }, {}, 'jobs')).toThrow(issue('files', 'only services'));
});

test('the first part of a local split model brings the others', () => {
  const files = [{ name: 'own', from: 'q4-00001-of-00003.gguf' }];
  const readDigest = (path: string): string => path.charAt('q4-0000'.length).repeat(64);
  expect(parse({ files }, { readDigest })[0]?.services[0]?.spec.namedFiles).toEqual([
    { name: 'own', sha256: '1'.repeat(64) },
    { name: 'own-00002-of-00003', sha256: '2'.repeat(64) },
    { name: 'own-00003-of-00003', sha256: '3'.repeat(64) },
  ]);
});

test('a split model with URLs must list all parts', () => {
  const files = [1, 3].map((n) => ({
    name: `w${n}`,
    sha256,
    url: `https://example.org/q4-0000${n}-of-00003.gguf?download=true`,
  }));
  expect(() => parse({ files })).toThrow(issue('files[0]', '00002-of-00003'));
});
