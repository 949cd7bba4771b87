// Notifications against local servers. The tests of email run the built program.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Channel, Notice } from '../../src/features/plugins/notify/channel.ts';
import { Outbox } from '../../src/features/plugins/notify/outbox.ts';
import { webhookChannel } from '../../src/features/plugins/notify/webhook.ts';
import type { WebhookConfig } from '../../src/platform/config/plugins.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';
import { seen } from '../state/lab.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { startMailServer, startWebhook } from './receivers.ts';

const notice = (message: string, id = '1'): Notice => ({
  id,
  ...seen({
    type: 'Warning',
    reason: 'NodeDown',
    message,
    regarding: { kind: 'Node', name: 'pi', uid: 'u' },
  }),
});

const webhook = (url: string, template: WebhookConfig['template'] = 'json'): Channel =>
  webhookChannel({ url, template, headers: { Authorization: 'Bearer key' }, repeatSeconds: 0 }, 'home');

test.each([
  ['json', { cluster: 'home', events: [notice('<!here> *a*')] }],
  ['slack', { text: 'orion *home*\n:warning: *NodeDown node/pi*: &lt;!here&gt; *a*' }],
  [
    'discord',
    {
      content: 'orion **home**\n:warning: **NodeDown node/pi**: \\<!here> \\*a\\*',
      allowed_mentions: { parse: [] },
    },
  ],
  ['text', 'orion home\nWarning NodeDown node/pi: <!here> *a*'],
] as const)('the template %s', async (template, expected) => {
  const { url, accepted } = await startWebhook();
  await webhook(url, template).send([notice('<!here> *a*')]);
  const bodies = accepted.map(({ headers, body }): unknown =>
    headers['content-type'] === 'application/json' ? JSON.parse(body) : body,
  );
  expect(bodies).toEqual([expected]);
  expect(accepted[0]?.headers.authorization).toBe('Bearer key');
});

test('a rate limit is waited for; other failures are reported without the URL', async () => {
  const statuses = [429, 200, 404];
  const { url, accepted } = await startWebhook(() => statuses.shift() ?? 200);
  await webhook(url).send([notice('a')]);
  await expect(webhook(url).send([notice('a')])).rejects.toThrow(/^the webhook answered with status 404$/);
  for (const wrong of ['secret-path', url.replace('http://', 'https://me:secret@')]) {
    await expect(webhook(wrong).send([notice('a')])).rejects.toThrow(
      /^the webhook cannot be called(?!.*secret)/,
    );
  }
  expect(accepted).toHaveLength(1);
});

test("a burst is split into messages within Discord's limit", async () => {
  const { url, accepted } = await startWebhook();
  const channel = webhook(url, 'discord');
  const outbox = new Outbox({ charsMax: channel.charsMax, repeatMs: 0 });
  for (let at = 0; at < 64; at += 1) outbox.add(notice('*'.repeat(at * 8)));
  for (let batch = outbox.take(0); batch !== undefined; batch = outbox.take(0))
    await channel.send(batch.notices);
  const texts = accepted.map(({ body }) => (JSON.parse(body) as { content: string }).content);
  expect(texts.filter((text) => text.length > 2_000)).toEqual([]);
  expect(texts.join().match(/NodeDown/g)).toHaveLength(64);
});

test('a repeated event is acknowledged without a message until its time has passed', () => {
  const outbox = new Outbox({ charsMax: 1_000, repeatMs: 100 });
  const batches = [0, 99, 100].map((nowMs) => {
    outbox.add(notice('same', String(nowMs)));
    return outbox.take(nowMs);
  });
  expect(batches.map((batch) => `${batch?.lastId}: ${batch?.notices.length}`)).toEqual([
    '0: 1',
    '99: 0',
    '100: 1',
  ]);
});

test('a warning is reported again after its recovery was, so that the last message is true', () => {
  const outbox = new Outbox({ charsMax: 1_000, repeatMs: 100 });
  const [down, late] = [notice('down'), notice('late')];
  const up: Notice = { ...notice('up'), type: 'Normal' };
  for (const one of [down, late, down, up, up, down]) outbox.add(one);
  expect(outbox.take(0)?.notices).toEqual([down, late, up, down]);
});

/** The program's answer to two events. */
async function mail(port: number, env: Readonly<Record<string, string>> = {}): Promise<unknown> {
  const account = { user: 'me', password: 'pw', from: 'a@example.org', to: ['b@example.org'] };
  const email = { host: 'localhost', port, tls: 'starttls', repeatSeconds: 0, ...account };
  const child = spawn(process.execPath, [helperPath('notifier')], {
    env: { ...env, ORION_CLUSTER: 'home', ORION_NOTIFY: JSON.stringify({ email }) },
  });
  const events = [notice('gone'), notice('lost', '2')];
  child.stdin.write(
    events.map(({ id, ...event }) => `${JSON.stringify({ type: 'event', id, event })}\n`).join(''),
  );
  const answer = String(await once(child.stdout, 'data'));
  child.stdin.end();
  await once(child, 'exit');
  return JSON.parse(answer);
}

test('events go into one email, after STARTTLS and a login', async () => {
  const certificate = selfSigned('localhost');
  const file = join(await tempDirectory(), 'ca.pem');
  writeFileSync(file, certificate.chain);
  const { port, lines } = await startMailServer(certificate);
  expect(await mail(port, { NODE_EXTRA_CA_CERTS: file })).toEqual({ type: 'ack', id: '2' });
  expect(lines).toEqual(
    expect.arrayContaining([
      'STARTTLS',
      `AUTH PLAIN ${btoa('\0me\0pw')}`,
      'RCPT TO:<b@example.org>',
      'Subject: [orion home] NodeDown node/pi and 1 more',
      expect.stringContaining('Warning NodeDown node/pi: lost'),
    ]),
  );
});

test.each([
  [/STARTTLS/, undefined],
  [/self.signed/, selfSigned('localhost')],
])('a mail server without trusted encryption gets no password: %s', async (reason, certificate) => {
  const { port, lines } = await startMailServer(certificate);
  expect(await mail(port)).toEqual({ type: 'error', message: expect.stringMatching(reason) });
  expect(lines.join()).not.toMatch(/AUTH|MAIL/);
});
