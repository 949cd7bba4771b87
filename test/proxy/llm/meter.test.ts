// Counting the tokens of responses, however they are split into chunks.

import { describe, expect, test } from 'vitest';
import { keyLimits } from '../../../src/proxy/llm/keys/limits.ts';
import { TokenMeter } from '../../../src/proxy/llm/keys/meter.ts';

const usage = { prompt_tokens: 120, completion_tokens: 34 };
const exact = { requests: 1, inputTokens: 120, outputTokens: 34 };
const event = (value: object): string => `data: ${JSON.stringify(value)}\n\n`;
const word = event({ choices: [{ delta: { content: 'größe "prompt_tokens": 999' } }], usage: null });
const done = 'data: [DONE]\n\n';
const stream = word + event({ choices: [], usage }) + done;

describe.for([1, 7, 1_000_000])('in chunks of %i bytes', (size) => {
  function pass(
    body: string,
    { type = 'text/event-stream', status = 200, isUsageAdded = true, isAborted = false, bodyBytes = 40 } = {},
  ): object {
    let counts = {};
    const meter = new TokenMeter({ model: 'a', bodyBytes, isUsageAdded }, (_model, used) => (counts = used));
    meter.onSent('a');
    meter.onHead(status, type);
    const bytes = Buffer.from(body);
    const sent: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += size)
      sent.push(meter.onBody(bytes.subarray(at, at + size), false));
    if (!isAborted) sent.push(meter.onBody(Buffer.alloc(0), true));
    meter.onEnd();
    return { ...counts, body: Buffer.concat(sent).toString() };
  }

  test.for(['\n', '\r\n'])('only a client that asked gets the usage event (%j)', (end) => {
    const body = stream.replaceAll('\n', end);
    expect(pass(body)).toEqual({ ...exact, body: (word + done).replaceAll('\n', end) });
    expect(pass(body, { isUsageAdded: false })).toEqual({ ...exact, body });
  });

  test('an event with both a choice and the usage is kept, also without a line end', () => {
    const body = event({ choices: [{ finish_reason: 'stop' }], usage }).trim();
    expect(pass(body)).toEqual({ ...exact, body });
  });

  test('the usage may be anywhere in a JSON response', () => {
    const body = JSON.stringify({ usage, data: word.repeat(20) }, null, 2);
    expect(pass(body, { type: 'application/json' })).toEqual({ ...exact, body });
  });

  test('an aborted stream counts its events, and an estimate of its prompt', () => {
    expect(pass(word.repeat(5), { isAborted: true })).toMatchObject({ inputTokens: 10, outputTokens: 5 });
    const start = event({ usage: { input_tokens: 7, output_tokens: 1 } });
    expect(pass(start + word + word, { isAborted: true })).toMatchObject({ inputTokens: 7, outputTokens: 3 });
    expect(pass(stream, { isAborted: true })).toMatchObject(exact);
  });

  test('a whole stream without a usage is estimated by its events and their text', () => {
    const events = ['a', 'hello', 'x'.repeat(400)].map((content) =>
      event({ choices: [{ delta: { content } }] }),
    );
    expect(pass(events.join('') + done)).toMatchObject({ inputTokens: 10, outputTokens: 102 });
  });

  test('an error costs no tokens, and an upload a bounded estimate', () => {
    expect(pass('{}', { status: 400 })).toEqual({ requests: 1, body: '{}' });
    expect(pass('hello', { type: 'text/plain', bodyBytes: 1e7 })).toMatchObject({
      inputTokens: keyLimits.estimatedTokensMax,
    });
  });
});

test('an endless line is not buffered', () => {
  const meter = new TokenMeter({ model: 'a', bodyBytes: 1, isUsageAdded: true }, () => {});
  meter.onHead(200, 'text/event-stream');
  expect(meter.onBody(Buffer.alloc(keyLimits.lineBytesMax + 1), false).length).toBeGreaterThan(0);
});
