// Notifications by webhook, in the format of Slack or Discord, as plain text, or as JSON.
// Events can contain text of users, so the templates escape markup and mentions.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../lib/errors.ts';
import type { WebhookConfig } from '../../../platform/config/plugins.ts';
import { pluginLimits } from '../limits.ts';
import { type Channel, detailOf, lineOf, type Notice, titleOf } from './channel.ts';

type Template = (cluster: string, notices: readonly Notice[]) => object | string;

const iconOf = ({ type }: Notice): string => (type === 'Warning' ? ':warning:' : ':information_source:');

const forSlack = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

const forDiscord = (text: string): string => text.replaceAll(/[\\*_~`|[\]<]/g, String.raw`\$&`);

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
      const waitMs = Number(response.headers.get('retry-after') ?? 1) * 1_000;
      if (response.status === 429 && waitMs <= pluginLimits.notifyMs) {
        await sleep(waitMs);
        response = await post(config, body);
      }
      if (!response.ok) throw new Error(`the webhook answered with status ${response.status}`);
    },
  };
}

async function post({ url, headers }: WebhookConfig, body: object | string): Promise<Response> {
  const isText = typeof body === 'string';
  try {
    const all = new Headers(headers);
    if (!isText && !all.has('content-type')) all.set('content-type', 'application/json');
    const response = await fetch(url, {
      method: 'POST',
      headers: all,
      body: isText ? body : JSON.stringify(body),
      redirect: 'manual',
      signal: AbortSignal.timeout(pluginLimits.notifyMs),
    });
    await response.body?.cancel();
    return response;
  } catch (error) {
    throw new Error(`the webhook cannot be called: ${reasonOf(error)}`, { cause: error });
  }
}

/** A TypeError of `fetch` may quote the URL or a header, which are secret; its cause does not. */
function reasonOf(error: unknown): string {
  if (!(error instanceof TypeError)) return messageOf(error);
  if (error.cause === undefined) return 'a header is invalid, or the URL contains a password';
  return messageOf(error.cause) || 'the connection failed';
}
