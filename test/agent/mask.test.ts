import * as fc from 'fast-check';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { cutMark } from '../../agent/logs/cut.ts';
import { mask } from '../../agent/secrets/mask.ts';

const masked = (text: string, ...secrets: readonly string[]): string =>
  mask(
    text,
    secrets.map((one) => Buffer.from(one)),
  );

const odd = `p@ss/"wö rd"+\\<1>%41😀`;
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const ascii = (text: string): string =>
  text.replaceAll(/[^ -~]|[<>]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

test.each([
  ['plain', odd],
  ['in a URL', encodeURIComponent(odd)],
  ['with lower-case escapes', encodeURIComponent(odd).replaceAll(/%../g, (escape) => escape.toLowerCase())],
  ['in a form', new URLSearchParams({ a: odd }).toString().slice(2)],
  ['in JSON', JSON.stringify(odd).slice(1, -1)],
  ['in ASCII JSON', ascii(JSON.stringify(odd).slice(1, -1)).replaceAll('/', '\\/')],
  ['in JSON within JSON', JSON.stringify(JSON.stringify(odd).slice(1, -1)).slice(1, -1)],
  ['inspected', inspect(odd).slice(1, -1)],
  ['in base64', base64(odd)],
  ['in hex', Buffer.from(odd).toString('hex')],
])('a secret is masked %s', (_, form) => {
  expect(masked(`grüße: <${form}> was refused`, `${odd}\n`)).toBe('grüße: <***> was refused');
});

test.each(['a', 'ab', 'abc'])('a password is masked in the basic authentication of %s', (user) => {
  expect(masked(`Basic ${base64(`${user}:hunter2-hunter3`)}`, 'hunter2-hunter3')).toMatch(
    /^Basic .{0,6}\*\*\*.{0,3}$/,
  );
});

test.each([
  [
    'a line',
    '-----BEGIN KEY-----\r\nMIIEvQIB\r\n-----END KEY-----\r\n',
    'bad line MIIEvQIB here',
    'bad line *** here',
  ],
  ['a password in a URL', 'postgres://app:hunter22@db/app', 'login hunter22 failed', 'login *** failed'],
  ['a variable', 'DEBUG=true\nTOKEN="abc123xy"\n', 'it is true: abc123xy is old', 'it is true: *** is old'],
  ['a field', '{"user":"me","key":"abc123xy"}', 'key abc123xy, me', 'key ***, me'],
  ['all of a short one', '7x9', 'pin 7x9.', 'pin ***.'],
  ['nothing of an empty one', '\n', 'a\nb', 'a\nb'],
])('%s is masked', (_, secret, text, expected) => {
  expect(masked(text, secret)).toBe(expected);
});

test('a secret that a limit has cut is masked, down to its last four characters', () => {
  fc.assert(
    fc.property(fc.stringMatching(/^[A-Z0-9]{8,60}$/), fc.nat(), (secret, at) => {
      const length = 4 + (at % (secret.length - 3));
      const [head, tail] = [secret.slice(0, length), secret.slice(-length)];
      for (const [before, after] of [
        ['', ''],
        ['it wrote:\n', '\nmore'],
        ['it wrote:\n…', cutMark],
      ]) {
        expect(masked(`${before}${tail} or ${head}${after}`, secret)).toBe(`${before}*** or ***${after}`);
      }
    }),
  );
});

test('other text stays, also where it shares a word with a secret', () => {
  const text = 'exited with code 1; it wrote last:\nError: the database password is wrong: 100% \\o/';
  expect(masked(text, 'my-database-password-123', odd)).toBe(text);
});

const publicTexts = [
  'postgres:16',
  'immich',
  'service immich',
  'immich-server-0-1c',
  '/var/lib/postgresql/data',
];

test.each([
  ['postgres', 'the image postgres:16 cannot be fetched', 'the image postgres:16 cannot be fetched'],
  [
    'postgres',
    'initdb: /var/lib/postgresql/data: password=postgres',
    'initdb: /var/lib/postgresql/data: password=***',
  ],
  ['immich', 'the service immich has the password immich', 'the service immich has the password ***'],
  ['postgres', 'postgresql cannot reach my_postgres-db.', '*** cannot reach ***.'],
  ['immich', 'redis://:immich@immich-server-0-1c', 'redis://:***@immich-server-0-1c'],
  ['immich', `Basic ${base64('immich')}`, 'Basic ***'],
  ['immich-server-0-1c', 'password=immich-server-0-1c', 'password=***'],
  ['db://me:hunter2@immich-server-0-1c/x', 'at db://me:hunter2@immich-server-0-1c/x!', 'at ***!'],
])('the secret %s is masked in "%s", except as a mere part of a public text', (secret, text, expected) => {
  expect(mask(text, [Buffer.from(secret)], publicTexts)).toBe(expected);
});
