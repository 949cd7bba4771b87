// Manifests in TOML.

import fc from 'fast-check';
import { stringify } from 'smol-toml';
import { expect, test } from 'vitest';
import { parseDocument } from '../../src/model/documents/document.ts';
import { partsOf } from '../../src/model/documents/value-path.ts';
import { parseManifests } from './file-schema.ts';

const head = 'apiVersion = "orion/v1"\nkind = "Config"\nmetadata.name = "shop"\n';
const web = `${head}[[spec.services]]\nname = "web"\npath = "/srv"\nentry = "server.js"\n`;

test.each(['\n', '\r\n'])('it means what the same YAML means, with unquoted text as written (%j)', (end) => {
  const toml = `\ufeff${web}runtimeVersion = 20.10\nports = [80]\nenv = { V = 1.10, DAY = 2026-01-02 03:04:05, MODE = 0o644 } # c\n`;
  const yaml = `{ apiVersion: orion/v1, kind: Config, metadata: { name: shop }, spec: { services: [{ name: web, path: /srv,
    entry: server.js, runtimeVersion: "20.10", ports: [80], env: { V: "1.10", DAY: "2026-01-02 03:04:05", MODE: "0o644" } }] } }`;
  expect(parseManifests(toml.replaceAll('\n', end), 'toml')).toEqual(parseManifests(yaml, 'yaml'));
});

test('lines are found in nested lists of tables, inline tables and after long strings', () => {
  const text = `[[a.b]]\nx = """\n[[a.b]]\n"""\n[[a.b.c]]\n[[ a."b" ]] # [[a.b]]\n[[a.b.c]]\n[[a.b.c]]\nd = [\n  1,\n  { 'e'.f = 2 },\n]\n[a.b.g]\nh = 1`;
  const { lineOf } = parseDocument(text, 'toml');
  const paths = [
    'a.b[0].c[0]',
    'a.b[1]',
    'a.b[1].c[1].absent',
    'a.b[1].c[1].d[1].e.f',
    'a.b[1].g.h',
    'absent',
  ];
  expect(paths.map((path) => lineOf(partsOf(path)))).toEqual([5, 6, 8, 11, 14, undefined]);
});

test('every number of any document is found', () => {
  const numbersIn = (value: unknown, path: (string | number)[]): [typeof path, string][] => {
    if (typeof value !== 'object' || value === null)
      return typeof value === 'number' ? [[path, String(value)]] : [];
    const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
    return entries.flatMap(([key, one]) => numbersIn(one, [...path, key]));
  };
  fc.assert(
    fc.property(fc.object({ values: [fc.integer(), fc.string(), fc.boolean()], maxDepth: 4 }), (object) => {
      const { value, writtenAt } = parseDocument(stringify(object), 'toml');
      for (const [path, text] of numbersIn(value, [])) expect(writtenAt(path)).toBe(text);
    }),
  );
});

test.each([
  ['replica = 2', 'INVALID', /unknown key/],
  ['env.__proto__ = "x"', 'INVALID', /__proto__/],
  ['name = "again"', 'MALFORMED', /^column 1: .*already defined/],
  ['image = “nginx”', 'MALFORMED', /^column 9: /],
  [`args = ${'['.repeat(5_000)}`, 'MALFORMED', /nested/],
])('mistake %# is reported with its line', (line, code, message) => {
  expect(() => parseManifests(web + line, 'toml')).toThrow(
    expect.objectContaining({
      code,
      issues: [expect.objectContaining({ line: 8, message: expect.stringMatching(message) })],
    }),
  );
});
