// Tabs, invisible characters and Markdown fences are named as the cause of the errors that they lead to.

import { expect, test } from 'vitest';
import { isOrionError, type Issue } from '../../src/lib/errors.ts';
import { type DocumentFormat, parseDocument } from '../../src/model/documents/document.ts';
import { strayCharactersIn } from '../../src/model/documents/paste-faults.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { mistakesIn } from '../../src/model/manifest/mistakes.ts';

const manifest = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }

spec:
  services:
    - name: web
      image: "nginx:1"
      # two
      replicas: 2
      stop: &stop
        signal: TERM
      ports:
        - 80
  jobs:
    - name: tidy
      path: /srv
      entry: a.js
      stop: *stop
      retries: 1
`;

function issuesOf(read: () => unknown): readonly Issue[] {
  try {
    read();
    return [];
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return error.issues;
  }
}

const causesIn = (text: string, format: DocumentFormat = 'yaml'): readonly string[] =>
  issuesOf(() => parseDocument(text, format)).map(
    ({ line, message }) => `${line} ${/fence|a tab|U\+\w+/.exec(message)?.[0] ?? 'other'}`,
  );

test.each(['00A0', '200B'])(
  'U+%s is named or harmless at the edges and inside of every word of a manifest',
  (code) => {
    const character = String.fromCodePoint(Number.parseInt(code, 16));
    const expected = JSON.stringify(parseManifests(manifest, 'yaml'));
    const unexplained = manifest.split('').flatMap((next, at) => {
      if (/^(?:\w{3}| {3})$/.test(manifest.slice(Math.max(0, at - 2), at + 1))) return [];
      const isReplaced = code === '00A0' && next === ' ';
      const text = manifest.slice(0, at) + character + manifest.slice(isReplaced ? at + 1 : at);
      const line = manifest.slice(0, at).split('\n').length;
      const issues = issuesOf(() => parseManifests(text, 'yaml'));
      if (issues.length > 0) {
        const isNamed = issues.some((issue) => issue.line === line && issue.message.includes(code));
        return isNamed ? [] : [{ text: text.split('\n')[line - 1], issues }];
      }
      const read = parseManifests(text, 'yaml');
      const isWarned = read.flatMap(mistakesIn).some(({ message }) => message.includes(code));
      return isWarned || JSON.stringify(read) === expected
        ? []
        : [{ text: text.split('\n')[line - 1], issues }];
    });
    expect(unexplained).toEqual([]);
  },
);

test('a tab is named in the indentation of every line', () => {
  const lines = manifest.split('\n');
  for (const [at, line] of lines.entries()) {
    if (!/^ +[^ #]/.test(line)) continue;
    for (const changed of [
      line.replace(/^ +/, '\t'),
      line.replace('  ', '\t'),
      line.replace(/ {2}(?! )/, '\t'),
    ]) {
      expect(causesIn(lines.with(at, changed).join('\n'))).toEqual([`${at + 1} a tab`]);
    }
  }
});

test.each([
  ['```yaml\na: 1\n```\n', ['1 fence', '3 fence']],
  ['a: 1\n```', ['2 fence']],
  ['~~~ yml\r\na: 1\r\n~~~\r\n', ['1 fence', '3 fence']],
  ['Use this file:\n\n  ```yaml title="a"\n  a: 1\n  ```\n', ['3 fence', '5 fence']],
  ['```\na: |\n  ```sh\n  ls\n  ```\n```\n', ['1 fence', '6 fence']],
  ['a:\n  -\tb: 1\n    c: 2\n', ['2 a tab']],
  ['a: |\n  one\n\ttwo\n', ['3 a tab']],
  [`a: "${'x'.repeat(100)}"\u200b\n`, ['1 U+200B']],
  ['a: "one\u201d\nb: 2\n', ['1 U+201D']],
  ['a: [1]\u2028\n', ['1 U+2028']],
  // Harmless ones do not hide another error.
  ['a: 10 \u00a0kg\nb: |\n  ```\n  \tx\nc: [1\n', ['6 other']],
  ['{\n\t"a": 1\n\t"b": 2\n}', ['2 other']],
])('the causes in %j are %j', (text, causes) => {
  expect([...new Set(causesIn(text))]).toEqual(causes);
});

test('the same holds for JSON', () => {
  expect(causesIn('```json\n{}\n```\n', 'json')).toEqual(['1 fence', '3 fence']);
  expect(causesIn('{\n\t"a":\u00a01\n}', 'json')).toEqual(['2 U+00A0']);
  expect(causesIn('{\n\t"a": "\u00a0",\n}', 'json')).toEqual(['3 other']);
});

test('a text that parses keeps its tabs, fences and invisible characters', () => {
  const text =
    'a:\t"x\u200b"\n\t# comment\nb: |\n  ```\n  \tmake\nc: it\u2019s 10\u00a0kg\nd\u200b: e\u00a0\n';
  expect(parseDocument(text, 'yaml').value).toMatchObject({ a: 'x\u200b', b: '```\n\tmake\n' });
  expect(strayCharactersIn(text)).toMatchObject({
    inKeys: [{ line: 7 }],
    inValues: [{ line: 1 }, { line: 6 }, { line: 7 }],
  });
});
