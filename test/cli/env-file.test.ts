// .env files as people write them.

import { expect, test } from 'vitest';
import { parseEnvFile } from '../../src/cli/project/env-file.ts';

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
  [['A-B=1'], '.env:1: the name of a variable has letters, digits and _ alone'],
  [['', 'A="x', 'y'], '.env:2: the quote " of A is never closed'],
  [["A='x'y"], ".env:1: A continues after its closing ': put all of its value in quotes"],
  [
    ['COLOUR=#fff'],
    ".env:1: programs read the # in COLOUR differently: put its value in quotes, as in COLOUR='…'",
  ],
  [
    ['PASSWORD=a#b # c'],
    ".env:1: programs read the # in PASSWORD differently: put its value in quotes, as in PASSWORD='…'",
  ],
])('%j is refused with its line and the form to write, and without its value', (lines, message) => {
  expect(() => parsed(...lines)).toThrow(expect.objectContaining({ message }));
});
