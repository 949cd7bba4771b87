// The program behind `webhook` and `email` of a [[plugin]]: an ordinary plugin that acknowledges events once they are sent.
// It reports a failure and ends. The leader then shows the reason, restarts it with back-off, and sends the events again.

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { messageOf } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import type { EmailConfig, WebhookConfig } from '../../../platform/config/plugins.ts';
import type { FromPlugin, ToPlugin } from '../../../protocol/plugin-messages.ts';
import { Outbox } from './outbox.ts';
import { webhookChannel } from './webhook.ts';

/** The leader sends events in bursts: after the first one, the rest has this long to arrive. */
const gatherMs = 200;

const { ORION_NOTIFY = '', ORION_CLUSTER = '' } = process.env;
const config = JSON.parse(ORION_NOTIFY) as
  | { readonly webhook: WebhookConfig }
  | { readonly email: EmailConfig };
const { repeatSeconds } = 'webhook' in config ? config.webhook : config.email;
const channel =
  'webhook' in config
    ? webhookChannel(config.webhook, ORION_CLUSTER)
    : (await import('./email.ts')).emailChannel(config.email, ORION_CLUSTER);
const outbox = new Outbox({ charsMax: channel.charsMax, repeatMs: repeatSeconds * 1_000 });
const write = (message: FromPlugin): void => void process.stdout.write(`${JSON.stringify(message)}\n`);

const input = createInterface({ input: process.stdin });
input.on('close', () => process.exit());
input.on('line', (line) => {
  const message = JSON.parse(line) as ToPlugin;
  if (message.type === 'event') outbox.add({ id: message.id, ...message.event });
});

try {
  for (;;) {
    const batch = outbox.take(performance.now());
    if (batch === undefined) {
      await once(input, 'line');
      await sleep(gatherMs);
      continue;
    }
    const hasNews = batch.notices.length > 0;
    if (hasNews) await channel.send(batch.notices);
    write({ type: 'ack', id: batch.lastId });
    if (hasNews) await sleep(channel.pauseMs);
  }
} catch (error) {
  write({ type: 'error', message: messageOf(error) });
}
