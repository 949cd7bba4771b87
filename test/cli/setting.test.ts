import { expect, test } from 'vitest';
import { like } from '../wording.ts';
import { FakeApi } from './fake-api.ts';
import { setting } from './objects.ts';
import { orion } from './terminal.ts';

test.each([
  ['a password\n', 'a password'],
  ['a password\r\n', 'a password'],
  ['a password', 'a password'],
  ['', ''],
  ['two\nlines\n', 'two\nlines\n'],
  ['one\n\n', 'one\n\n'],
])('from standard input %j is taken as %j', async (input, data) => {
  const api = await FakeApi.start({ 'PUT /api/settings/pw': { body: setting('pw', data) } });
  const env = { ORION_PEERS: api.url };
  const outcome = await orion(['setting', 'set', 'pw', '-f', '-'], env, {}, { input });
  expect(outcome).toMatchObject({ exitCode: 0, stdout: 'setting/pw set\n' });
  expect(api.asked.map(({ body }) => JSON.parse(body))).toEqual([{ data }]);
});

const given = async (bytes: Uint8Array): Promise<[number, string, readonly unknown[]]> => {
  const api = await FakeApi.start({ 'PUT /api/settings/pw': { body: setting('pw', '') } });
  const args = ['setting', 'set', 'pw', '-f', '-'];
  const { exitCode, stderr } = await orion(args, { ORION_PEERS: api.url }, {}, { input: bytes });
  return [exitCode, stderr, api.asked.map(({ body }) => (JSON.parse(body) as { data: unknown }).data)];
};

test('a byte-order mark is not stored, and UTF-16 is stored as UTF-8', async () => {
  expect(await given(Buffer.from('\ufeffs3cret\r\n'))).toEqual([
    0,
    'setting pw is stored without its byte-order mark\n',
    ['s3cret'],
  ]);
  expect(await given(Buffer.from('\ufeffgr\u00fcn', 'utf16le'))).toEqual([
    0,
    like('setting pw … as UTF-8 … in UTF-16\n'),
    ['gr\u00fcn'],
  ]);
});

test('bytes that are no text in a known encoding are refused: they would be kept as other ones', async () => {
  const refused = 'error: cannot read standard input:';
  expect(await given(Buffer.from('a\nf\u00fcr', 'latin1'))).toEqual([
    2,
    like(`${refused} … line 2, column 2 … 0xFC … save it as UTF-8\n`),
    [],
  ]);
  expect(await given(Buffer.from('s3cret', 'utf16le'))).toEqual([
    2,
    like(`${refused} … UTF-16 without a byte-order mark … UTF-8\n`),
    [],
  ]);
});

test('a text that is too large is refused with its size and the limit, before it is sent', async () => {
  expect(await given(Buffer.alloc(300_000, 'x'))).toEqual([
    1,
    like('error: … 300000 bytes … at most 262144\n'),
    [],
  ]);
});
