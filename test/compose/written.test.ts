// Real Compose reads the files that `orion adopt` and `orion eject` write with the values that they were written from.

import * as fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { composeText, variablesText } from '../../src/importing/compose/write.ts';
import { flatFilesOf } from '../../src/importing/eject/parts.ts';
import type { KeptProject } from '../../src/importing/kept-project.ts';

const program = process.env['ORION_TEST_COMPOSE'] ?? '';

function servicesIn(files: Readonly<Record<string, string>>): Record<string, Record<string, unknown>> {
  const cwd = mkdtempSync(join(tmpdir(), 'orion-written-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const args = ['-p', 'test', 'config', '--format', 'json'];
  const output = execFileSync(program, args, { cwd, env: {}, encoding: 'utf8', stdio: 'pipe' });
  // Its output is a Compose file again, in which each dollar sign is doubled.
  return JSON.parse(output.replaceAll('$$', '$')).services;
}

const words =
  `0o022 0X1F 0b1 0022 1_000 _1 1e3 1:30 .inf .NaN +1 ~ null Null yes No on y << = 2001-12-14 --- ... - ? : # & * ! | > ' " \\ \\n \\0 % @ \`
  $ $$ $A \${A} \${A:?x} { } [ ] ,`.split(/\s+/);
const characters = Array.from(' \t\n\r\u001b\u007f\u0085\u009f\u00a0\u2028\u2029\ufeff\uffff😀');
const text = fc.oneof(
  fc.constantFrom(...words),
  fc.string({ unit: fc.constantFrom(...words, ...characters), maxLength: 5 }),
  fc.string({ unit: 'binary' }),
);
/** Compose keeps labels and variables as `NAME=VALUE` while it merges files. */
const key = text.filter((one) => /^[^=$\n]+$/.test(one) && one !== '__proto__');
const many = { minKeys: 40, maxKeys: 80, noNullPrototype: true };

describe.skipIf(!existsSync(program))('Compose reads', () => {
  test.for([false, true])('each text as it was written (as an override: %s)', (replaces) => {
    const service = fc.record({
      environment: fc.dictionary(
        key.filter((one) => !/\s/.test(one)),
        text,
        many,
      ),
      labels: fc.dictionary(key, text, many),
      command: fc.array(text, { minLength: 1 }),
    });
    const first = 'services: { web: { image: web, labels: { old: x }, user: root } }';
    fc.assert(
      fc.property(service, (web) => {
        const written = composeText(
          { services: { web: { image: 'web', ...web, ...(replaces && { user: null }) } } },
          { replaces },
        );
        const files = replaces
          ? { 'compose.yaml': first, 'compose.override.yaml': written }
          : { 'compose.yaml': written };
        const { environment, labels, command, user } = servicesIn(files)['web'] ?? {};
        expect({ environment, labels, command, user }).toEqual(web);
      }),
      { numRuns: 20, endOnFailure: true },
    );
  });

  test('each variable as it was written', () => {
    fc.assert(
      fc.property(fc.array(text, { minLength: 60, maxLength: 80 }), (values) => {
        const variables = new Map(values.map((value, at) => [`V${at}`, value]));
        const command = [...variables.keys()].map((name) => `\${${name}}`);
        const file = JSON.stringify({ services: { web: { image: 'web', command } } });
        const { web } = servicesIn({ 'compose.yaml': file, '.env': variablesText(variables) });
        expect(web?.['command']).toEqual(values);
      }),
      { numRuns: 20, endOnFailure: true },
    );
  });

  test("the same values in a user's file whose references have changed", () => {
    const web =
      'services:\n  web:\n    image: web\n    environment: { A: 0022, B: 0X1F, C: 9007199254740993, D: 1e3, E: }\n';
    const main = `include:\n- path: db/compose.yaml\n  project_directory: db\n  env_file:\n  - db/own.env\n${web}`;
    const parts = [{ name: 'db/compose.yaml', text: 'services: { db: { image: db } }' }];
    const files = flatFilesOf({ files: [{ name: 'compose.yaml', text: main }], parts } as KeptProject);
    const services = servicesIn({ ...files, '.env': '' });
    expect(Object.keys(services)).toEqual(['db', 'web']);
    expect(services['web']).toEqual(servicesIn({ 'compose.yaml': web })['web']);
  });
});
