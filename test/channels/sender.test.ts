// The requests of each type of channel, against local servers.

import { lookup } from 'node:dns';
import { expect, test } from 'vitest';
import { alertLimits } from '../../src/features/alerts/limits.ts';
import type { Message } from '../../src/features/channels/message.ts';
import { send, type SenderOptions } from '../../src/features/channels/sender.ts';
import { batchOf } from '../../src/features/channels/text.ts';
import { serve } from '../agent/git/repository.ts';
import { startMailServer, startWebhook } from '../plugins/receivers.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';

const message: Message = {
  id: '1',
  alert: 'node-down',
  subject: 'pi',
  state: 'firing',
  severity: 'critical',
  summary: '<!here> @all',
  affected: [],
  since: '2030-01-01T12:00:00.000Z',
};
const title = '[home] Critical: node-down pi';
const since = '\nSince 2030-01-01 12:00 UTC';

const withSecret = (value?: string): SenderOptions => ({
  cluster: 'home',
  openSecret: () => value,
  lookup,
  wallMs: () => Date.parse(message.since),
  signal: new AbortController().signal,
});

test.each([
  ['heartbeat', 'GET /secret-path', ''],
  ['webhook', 'POST /secret-path', { cluster: 'home', ...message }],
  ['ntfy', new URLSearchParams({ title, priority: 'urgent' }).toString(), `<!here> @all${since}`],
  ['gotify', 'POST /secret-path/message?', { title, message: `<!here> @all${since}`, priority: 8 }],
  ['slack', 'POST', { text: `*${title}*\n&lt;!here&gt; @all${since}` }],
  [
    'discord',
    'wait=true',
    { content: expect.stringContaining('\\<!here>'), allowed_mentions: { parse: [] } },
  ],
  ['telegram', 'POST', { chat_id: '7', text: `${title}\n<!here> @\u2060all${since}` }],
  ['alertmanager', '/secret-path/api/v2/alerts', [{ endsAt: '2030-01-01T13:00:00.000Z' }]],
])('the request for %s', async (type, target, body) => {
  const { url, accepted } = await startWebhook();
  const options = withSecret(`${url.replace('//', '//me:pw@')}\n`);
  expect(await send(options, { [type]: '${secrets.url}?chat_id=7' }, [message])).toBeUndefined();
  const text = accepted[0]?.body ?? '';
  expect({ ...accepted[0], body: typeof body === 'string' ? text : JSON.parse(text) }).toMatchObject({
    target: expect.stringContaining(target),
    headers: { authorization: `Basic ${btoa('me:pw')}` },
    body,
  });
});

test.each([1, 400, alertLimits.summaryCharsMax])(
  'summaries of %i characters fit Discord and ntfy',
  async (chars) => {
    const { url, accepted } = await startWebhook();
    for (const [type, character] of [
      ['discord', '*'],
      ['ntfy', '€'],
    ] as const) {
      const burst = Array.from({ length: 100 }, () => ({ ...message, summary: character.repeat(chars) }));
      await send(withSecret(), { [type]: url }, batchOf('home', type, burst));
    }
    const [discord = '', ntfy = ''] = accepted.map(({ body }) => body);
    expect((JSON.parse(discord) as { content: string }).content.length).toBeLessThanOrEqual(2_000);
    expect(Buffer.byteLength(ntfy)).toBeLessThan(4_096);
  },
);

test('errors quote no part of a secret', async () => {
  const { url } = await startWebhook(() => 429);
  const spec = { webhook: '${secrets.a}' };
  expect([
    await send(withSecret(url), spec, [message]),
    await send(withSecret('hunter2'), spec, [message]),
    await send(withSecret(), spec, [message]),
    await send(withSecret('hunter\n2'), { webhook: url, headers: { Key: '${secrets.a}' } }, [message]),
  ]).toEqual([
    { error: 'HTTP 429 Too Many Requests', retryAfterMs: 0 },
    { error: 'not an http:// or https:// URL: check the secret' },
    { error: 'cannot decrypt the secret "a": set it again' },
    { error: 'a header contains an invalid character' },
  ]);
});

test.each([
  ['heartbeat', 200, 'OK (not found)', { error: expect.stringContaining('no check with this id') }],
  ['heartbeat', 200, '{"ok":false,"msg":"Monitor not found"}', { detail: 'Monitor not found' }],
  [
    'telegram',
    400,
    '{"description":"chat not found"}',
    { error: 'HTTP 400 Bad Request', detail: 'chat not found', isRejection: true },
  ],
  ['slack', 410, 'channel_is_archived', { detail: 'channel_is_archived' }],
  ['discord', 404, '{"message":"Unknown Webhook","code":10015}', { detail: 'Unknown Webhook' }],
  ['gotify', 401, '{"errorDescription":"bad token s3cret-t0ken"}', { detail: 'bad token ***' }],
  ['slack', 404, '<h1>an internal page</h1>', { detail: undefined }],
])('%s fails with the response %i %s', async (type, status, body, failure) => {
  const origin = await serve((_request, response) => response.writeHead(status).end(body));
  const options = withSecret(`${origin}/s3cret-t0ken?chat_id=7`);
  expect(await send(options, { [type]: '${secrets.url}' }, [message])).toMatchObject(failure);
});

test.each([1, 1_000_000])('a body that stalls after %i bytes does not fail a request', async (bytes) => {
  const webhook = await serve((_request, response) => response.write('x'.repeat(bytes)));
  expect(await send(withSecret(), { webhook }, [message])).toBeUndefined();
});

const account = {
  host: '127.0.0.1',
  user: 'me',
  password: '${secrets.a}',
  from: 'a@example.org',
  to: ['b@example.org'],
};

test('an email has the title as its subject', async () => {
  const { port, lines } = await startMailServer();
  expect(
    await send(withSecret('pw'), { email: { ...account, port, tls: 'off' } }, [message]),
  ).toBeUndefined();
  expect(lines).toEqual(expect.arrayContaining([`AUTH PLAIN ${btoa('\0me\0pw')}`, `Subject: ${title}`]));
});

test.each([
  ['no STARTTLS', undefined, undefined],
  ['an untrusted certificate', undefined, selfSigned('localhost')],
  ['no implicit TLS', 'implicit', undefined],
] as const)('a mail server with %s gets no password', async (_what, tls, certificate) => {
  const { port, lines } = await startMailServer(certificate);
  const failure = await send(withSecret('pw'), { email: { ...account, port, tls } }, [message]);
  expect(failure?.error).toMatch(/tls/i);
  expect(lines.join()).not.toContain('AUTH PLAIN');
});
