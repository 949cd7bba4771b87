// Notifications by email, over SMTP. With `starttls`, a server that offers no encryption gets neither password nor message.

import { createTransport } from 'nodemailer';
import { messageOf } from '../../../lib/errors.ts';
import type { EmailConfig } from '../../../platform/config/plugins.ts';
import { pluginLimits } from '../limits.ts';
import { type Channel, lineOf, titleOf } from './channel.ts';

const defaultPorts = { starttls: 587, implicit: 465, off: 25 } as const;

export function emailChannel(
  { host, port, tls, user, password, from, to }: EmailConfig,
  cluster: string,
): Channel {
  const transport = createTransport({
    host,
    port: port ?? defaultPorts[tls],
    secure: tls === 'implicit',
    requireTLS: tls === 'starttls',
    ignoreTLS: tls === 'off',
    ...(user !== undefined && password !== undefined && { auth: { user, pass: password } }),
    connectionTimeout: pluginLimits.notifyMs,
    greetingTimeout: pluginLimits.notifyMs,
    socketTimeout: pluginLimits.notifyMs,
  });
  return {
    charsMax: Infinity,
    pauseMs: 30_000,
    send: async (notices) => {
      const [title, ...others] = notices.map(titleOf);
      const subject = `[orion ${cluster}] ${title}${others.length === 0 ? '' : ` and ${others.length} more`}`;
      const text = notices.map((notice) => `${notice.lastSeen} ${lineOf(notice)}\n`).join('');
      try {
        await transport.sendMail({
          from,
          to,
          subject,
          text,
          headers: { 'Auto-Submitted': 'auto-generated' },
        });
      } catch (error) {
        throw new Error(`email cannot be sent through ${host}: ${messageOf(error)}`, { cause: error });
      }
    },
  };
}
