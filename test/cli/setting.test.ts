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
  expect(await given(Buffer.from('\ufeffs3cret\r\n'))).toEqual([0, '', ['s3cret']]);
  const utf16 = Buffer.from('\ufeffgr\u00fcn', 'utf16le');
  for (const bytes of [utf16, Buffer.from(utf16).swap16()])
    expect(await given(bytes)).toEqual([0, '', ['gr\u00fcn']]);
});

test('bytes that are no text in a known encoding are refused: they would be kept as other ones', async () => {
  const refused = like('error: cannot read standard input: … save it as UTF-8\n');
  const utf32 = Buffer.from('fffe000061000000', 'hex');
  for (const bytes of [Buffer.from('f\u00fcr', 'latin1'), Buffer.from('s3cret', 'utf16le'), utf32])
    expect(await given(bytes)).toEqual([2, refused, []]);
});

test('a text that is too large is refused with its size and the limit, before it is sent', async () => {
  expect(await given(Buffer.alloc(300_000, 'x'))).toEqual([
    1,
    like('error: … 300000 bytes … at most 262144\n'),
    [],
  ]);
});
