// Notifications by email.

import { messageOf } from '../../../lib/errors.ts';
import type { EmailConfig } from '../../../platform/config/plugins.ts';
import { sendEmail } from '../../../platform/notify/smtp.ts';
import { type Channel, lineOf, titleOf } from './channel.ts';

export function emailChannel(config: EmailConfig, cluster: string): Channel {
  return {
    charsMax: Infinity,
    pauseMs: 30_000,
    send: async (notices) => {
      const [title, ...others] = notices.map(titleOf);
      const subject = `[orion ${cluster}] ${title}${others.length === 0 ? '' : ` and ${others.length} more`}`;
      const text = notices.map((notice) => `${notice.lastSeen} ${lineOf(notice)}\n`).join('');
      try {
        await sendEmail(config, { subject, text });
      } catch (error) {
        throw new Error(`email cannot be sent through ${config.host}: ${messageOf(error)}`, { cause: error });
      }
    },
  };
}
