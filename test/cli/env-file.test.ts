// .env files as people write them.

import { expect, test } from 'vitest';
import { parseEnvFile } from '../../src/project/env-file.ts';
import { like } from '../wording.ts';

const parsed = (...lines: readonly string[]) => parseEnvFile(lines.join('\n'), '.env');

test('quotes, comments, export, several lines and line ends of Windows are read as by other programs', () => {
  const text = [
    '# a comment',
    '',
    'PLAIN=one two  # three',
    'export SHELL_LIKE = yes',
    'EMPTY=',
    'NONE= # nothing',
    'SINGLE=\'a "b" $C #d\\n\'',
    'DOUBLE="a \'b\' \\"c\\" \\$D\\nnext" # comment',
    'BACK=`it\'s "so"`',
    'KEY="-----BEGIN KEY-----',
    'abc=',
    '-----END KEY-----"',
    "  INDENTED=it's",
    'JSON={"a":1}',
    'PLAIN=again',
    'URL=postgres://${PLAIN}:$x@${settings.host}/${UNKNOWN}',
  ];
  const variables = {
    PLAIN: 'again',
    SHELL_LIKE: 'yes',
    EMPTY: '',
    NONE: '',
    SINGLE: 'a "b" $C #d\\n',
    DOUBLE: 'a \'b\' "c" $D\nnext',
    BACK: 'it\'s "so"',
    KEY: '-----BEGIN KEY-----\nabc=\n-----END KEY-----',
    INDENTED: "it's",
    JSON: '{"a":1}',
    URL: 'postgres://again:$x@${settings.host}/${UNKNOWN}',
  };
  expect(parseEnvFile(text.join('\n'), '.env')).toEqual(variables);
  expect(parseEnvFile(text.join('\r\n'), '.env')).toEqual(variables);
});

test.each([
  [['A=1', 'B'], '.env:2: write it as NAME=value'],
  [['A: secret'], '.env:1: write it as NAME=value'],
  [['A-B=secret'], like('.env:1: the name … letters, digits and _ …')],
  [['', 'A="x', 'y'], '.env:2: the quote " of A is never closed'],
  [["A='secret'secret"], like(".env:1: A … closing ' … in quotes")],
  [['COLOUR=#secret'], like(".env:1: … # in COLOUR … COLOUR='…'")],
  [['PASSWORD=secret#secret # c'], like(".env:1: … # in PASSWORD … PASSWORD='…'")],
])('%j is refused with its line and the form to write, and without its value', (lines, message) => {
  expect(() => parsed(...lines)).toThrow(expect.objectContaining({ message }));
  expect(() => parsed(...lines)).not.toThrow('secret');
});
