import fc from 'fast-check';
import { expect, test } from 'vitest';
import { gatewayLimits } from '../../../src/proxy/llm/limits.ts';
import { type Payload, parsePayload } from '../../../src/proxy/llm/payload.ts';

const parse = (body: string, type?: string): Promise<Payload> =>
  parsePayload(Buffer.from(body), '/v1/chat/completions', type);
const sent = (payload: Payload, model: string): string => Buffer.concat(payload.bodyFor(model)).toString();

test('the scanner agrees with JSON.parse', () =>
  fc.assert(
    fc.asyncProperty(
      fc.jsonValue(),
      fc.jsonValue(),
      fc.string(),
      fc.nat(2),
      async (messages, after, model, indent) => {
        const body = JSON.stringify({ messages, nested: { model: 'x' }, model, after }, undefined, indent);
        const payload = await parse(body);
        expect(payload.model).toBe(model);
        expect(sent(payload, model)).toBe(body);
        expect(JSON.parse(sent(payload, 'b'))).toEqual({ ...JSON.parse(body), model: 'b' });
      },
    ),
  ));

test.each([
  '',
  'hello',
  '["model"]',
  '{"model":1}',
  '{"model":"a"',
  '{"model":"a" "n":1}',
  '{"model":"a","model":"b"}',
  '{"model":"a","Model":"b"}',
  String.raw`{"model":"a","m\u006fdel":"b"}`,
  `{"model":"a",${'"n":1,'.repeat(gatewayLimits.fieldsMax)}"model":"b"}`,
  '{"model":"a","stream":true,"stream_options":7}',
])('invalid or ambiguous body %# is refused', async (body) => {
  await expect(parse(body)).rejects.toMatchObject({ status: 400 });
});

test.each([
  ['"stream":false', '"stream":false'],
  ['"stream":true', '"stream":true,"stream_options":{"include_usage":true}'],
  ['"stream_options":null,"stream":true', '"stream_options":{"include_usage":true},"stream":true'],
  ['"stream":true,"stream_options":{"x":1}', '"stream":true,"stream_options":{"x":1,"include_usage":true}'],
  [
    '"stream":true,"stream_options":{"include_usage":true}',
    '"stream":true,"stream_options":{"include_usage":true}',
  ],
])('only streams ask for usage, and other bytes stay: %s', async (before, after) => {
  const payload = await parse(`\uFEFF{"model":"a",\r\n"seed":9007199254740993,${before}}`);
  expect(sent(payload, 'b')).toBe(`\uFEFF{"model":"b",\r\n"seed":9007199254740993,${after}}`);
  expect(payload.isUsageAdded).toBe(before !== after);
});

test('other work runs while a large body is scanned', async () => {
  let turns = 0;
  let next = setImmediate(function count() {
    turns += 1;
    next = setImmediate(count);
  });
  await parse(`{"x":[${'[],'.repeat(gatewayLimits.sliceBytes * 10)}0],"model":"a"}`);
  clearImmediate(next);
  expect(turns).toBeGreaterThanOrEqual(30);
});

async function conversation(...contents: string[]): Promise<string | undefined> {
  const messages = contents.map((content, i) => ({
    role: ['system', 'user', 'assistant', 'user'][i],
    content,
  }));
  return (await parse(JSON.stringify({ model: 'a', messages }))).conversation;
}

test('the first message of the user identifies a conversation, even after a long system prompt', async () => {
  const system = 'x'.repeat(100_000);
  expect(await conversation(system, 'hi', 'hello', 'bye')).toBe(await conversation(system, 'hi'));
  expect(await conversation(system, 'ho')).not.toBe(await conversation(system, 'hi'));
  expect((await parse('{"model":"a","input":["text"]}')).conversation).toBeUndefined();
});

test('a form names its model once, after a file of any size', async () => {
  const type = 'multipart/form-data; boundary="edge"';
  const part = (name: string, value: string): string =>
    `--edge\r\nContent-Disposition: form-data; name=${name}\r\n\r\n${value}\r\n`;
  const model = part('"model"', 'a');
  for (let size = gatewayLimits.sliceBytes - 100; size < gatewayLimits.sliceBytes; size += 1) {
    const file = part('"file"; filename="x; name=model"', 'x'.repeat(size));
    expect(sent(await parse(`${file}${model}--edge--\r\n`, type), 'b')).toBe(
      `${file}${part('"model"', 'b')}--edge--\r\n`,
    );
  }
  for (const body of [
    model,
    `${model}${part('model', 'b')}--edge--`,
    `${model}${part('"x"; name="model"', 'b')}--edge--`,
    `{"model":"b"}\r\n${model}--edge--`,
  ])
    await expect(parse(body, type)).rejects.toMatchObject({ status: 400 });
});
