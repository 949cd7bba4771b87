// Notifications by webhook, in the format of Slack or Discord, as plain text, or as JSON.
// Events can contain text of users, so the templates escape markup and mentions.

import { lookup } from 'node:dns';
import { messageOf } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import type { WebhookConfig } from '../../../platform/config/plugins.ts';
import { callWebhook, type WebhookResponse } from '../../../platform/notify/http.ts';
import { forDiscord, forSlack } from '../../../platform/notify/markup.ts';
import { pluginLimits } from '../limits.ts';
import { type Channel, detailOf, lineOf, type Notice, titleOf } from './channel.ts';

type Template = (cluster: string, notices: readonly Notice[]) => object | string;

const iconOf = ({ type }: Notice): string => (type === 'Warning' ? ':warning:' : ':information_source:');

const templates: Readonly<Record<WebhookConfig['template'], Template>> = {
  json: (cluster, events) => ({ cluster, events }),
  text: (cluster, notices) => [`orion ${cluster}`, ...notices.map(lineOf)].join('\n'),
  slack: (cluster, notices) => {
    const lines = notices.map((one) => `${iconOf(one)} *${titleOf(one)}*: ${forSlack(detailOf(one))}`);
    return { text: [`orion *${cluster}*`, ...lines].join('\n') };
  },
  discord: (cluster, notices) => {
    const lines = notices.map((one) => `${iconOf(one)} **${titleOf(one)}**: ${forDiscord(detailOf(one))}`);
    return { content: [`orion **${cluster}**`, ...lines].join('\n'), allowed_mentions: { parse: [] } };
  },
};

export function webhookChannel(config: WebhookConfig, cluster: string): Channel {
  return {
    charsMax: config.template === 'discord' ? 900 : 3_000, // Discord takes 2,000 characters, with markup and escapes.
    pauseMs: 1_000,
    send: async (notices) => {
      const body = templates[config.template](cluster, notices);
      let response = await post(config, body);
      const waitMs = response.retryAfterMs ?? 1_000;
      if (response.status === 429 && waitMs <= pluginLimits.notifyMs) {
        await sleep(waitMs);
        response = await post(config, body);
      }
      if (!response.ok) throw new Error(`the webhook answered with status ${response.status}`);
    },
  };
}

async function post({ url, headers }: WebhookConfig, body: object | string): Promise<WebhookResponse> {
  const signal = AbortSignal.timeout(pluginLimits.notifyMs);
  try {
    return await callWebhook(new URL(url), { headers, body, lookup, signal });
  } catch (error) {
    throw new Error(`the webhook cannot be called: ${messageOf(error)}`, { cause: error });
  }
}
