// The results of a hook's request to servers that misbehave.

import { lookup } from 'node:dns';
import { expect, test } from 'vitest';
import { sendRequest } from '../../agent/hooks/request.ts';
import { limits } from '../../src/lib/limits.ts';
import { serveRaw, upgrade } from '../platform/raw-server.ts';

const send = (url: string) =>
  sendRequest({ url }, { variables: {}, facts: {}, lookup }, new AbortController().signal);

test('an unrequested 101 fails the hook', async () => {
  expect(await send(await serveRaw((socket) => socket.write(upgrade)))).toMatchObject({
    hasPassed: false,
    words: expect.stringContaining('unexpected protocol upgrade'),
  });
});

test.each([
  [200, 'half', ''],
  [500, 'half', 'half'],
  [500, 'x'.repeat(5_000), 'x'.repeat(limits.hookReportChars)],
])('the status %i decides, although the body breaks off (case %#)', async (status, body, output) => {
  const url = await serveRaw((socket) =>
    socket.end(`HTTP/1.1 ${status} X\r\ncontent-length: 9999\r\n\r\n${body}`),
  );
  expect(await send(url)).toEqual({ hasPassed: status === 200, words: `answered ${status}`, output });
});
