// The HTTP request for each type of channel. Summaries can contain text of users, so markup and mentions are disabled.
//
// On ntfy, critical alerts have the priority `urgent` and warnings `high`, unless the URL sets `?priority=`. On Gotify, they have 8
// and 5. Alertmanager gets the annotations `summary` and, with `explain`, `description`.

import type { ChannelType } from '../../model/channels.ts';
import { forDiscord, forSlack } from '../../platform/notify/markup.ts';
import { channelLimits } from './limits.ts';
import type { Message } from './message.ts';
import { bodyOf, digestOf, textOf, titleOf } from './text.ts';

interface Content {
  readonly url: URL;
  readonly cluster: string;
  readonly messages: readonly Message[];
  readonly wallMs: number;
}

/** Returns the additions to the URL, and the body. */
type Format = (content: Content) => {
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object | string;
};

/** From the most urgent. ntfy shows these tags as emoji. */
const ntfyStyles = {
  critical: { priority: 'urgent', tags: 'rotating_light' },
  warning: { priority: 'high', tags: 'warning' },
  info: { priority: 'default', tags: 'information_source' },
  resolved: { priority: 'default', tags: 'white_check_mark' },
  explained: { priority: 'low', tags: 'speech_balloon' },
};

/** Gotify's app for Android shows a notification from 1 on, plays a sound from 4, and pops up from 8. */
const gotifyPriorities = { critical: 8, warning: 5, info: 4, resolved: 4, explained: 2 };

const levelOf = ({ state, severity }: Message): keyof typeof ntfyStyles =>
  state === 'firing' ? severity : state;

const discordSuppressEmbeds = 4;

export const formats: Readonly<Record<Exclude<ChannelType, 'email'>, Format>> = {
  heartbeat: () => ({}),
  webhook: ({ cluster, messages: [message] }) => ({ body: { cluster, ...message } }),
  ntfy: ({ cluster, messages }) => {
    const { title, body } = digestOf(cluster, messages);
    const levels = new Set<string>(messages.map(levelOf));
    const style = Object.entries(ntfyStyles).find(([level]) => levels.has(level))?.[1];
    return { query: { title, ...style }, body };
  },
  gotify: ({ url, cluster, messages }) => {
    const { title, body } = digestOf(cluster, messages);
    const priority = Math.max(...messages.map((one) => gotifyPriorities[levelOf(one)]));
    return {
      path: url.pathname.replace(/(\/message)?\/?$/, '/message'),
      body: { title, message: body, priority },
    };
  },
  slack: ({ cluster, messages }) => {
    const texts = messages.map((one) => `*${titleOf(cluster, one)}*\n${bodyOf(one)}`);
    return { body: { text: forSlack(texts.join('\n\n')), unfurl_links: false, unfurl_media: false } };
  },
  discord: ({ cluster, messages }) => {
    const texts = messages.map(
      (one) => `**${forDiscord(titleOf(cluster, one))}**\n${forDiscord(bodyOf(one))}`,
    );
    return {
      query: { wait: 'true' }, // Otherwise Discord reports success before it has stored the message.
      body: { content: texts.join('\n\n'), allowed_mentions: { parse: [] }, flags: discordSuppressEmbeds },
    };
  },
  telegram: ({ url, cluster, messages }) => {
    const text = messages.map((one) => textOf(cluster, one)).join('\n\n');
    return {
      body: {
        chat_id: url.searchParams.get('chat_id'),
        text: text.replaceAll('@', '@\u2060'), // Telegram finds mentions even in plain text.
        link_preview_options: { is_disabled: true },
      },
    };
  },
  alertmanager: ({ url, cluster, messages, wallMs }) => ({
    path: url.pathname.replace(/(\/api\/v2\/alerts)?\/?$/, '/api/v2/alerts'),
    body: messages.map(({ alert, subject, severity, summary, explanation, since, resolvedAt, test }) => {
      const validMs = test === true ? channelLimits.testValidMs : channelLimits.validMs;
      const endsMs = resolvedAt === undefined ? wallMs + validMs : Math.min(wallMs, Date.parse(resolvedAt));
      return {
        labels: { alertname: alert, cluster, severity, ...(subject !== '' && { subject }) },
        annotations: { summary, ...(explanation !== undefined && { description: explanation }) },
        // Alertmanager rejects an alert that ends before it starts.
        startsAt: new Date(Math.min(Date.parse(since), endsMs)).toISOString(),
        endsAt: new Date(endsMs).toISOString(),
      };
    }),
  }),
};
