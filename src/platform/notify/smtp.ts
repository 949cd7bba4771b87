// Sends one email, for the notification plugin and for channels. With `starttls`, a server that offers no encryption gets neither
// password nor message.

import '../net/address-attempts.ts';
import { once } from 'node:events';
import { connect, type LookupFunction } from 'node:net';
import { createTransport } from 'nodemailer';
import type { Channel } from '../../model/objects.ts';

/** The longest wait for one reply of the server. */
const silenceMs = 15_000;

const defaultPorts = { starttls: 587, implicit: 465, off: 25 } as const;

/** With `network`, the caller resolves the host and can abort the connection. */
export async function sendEmail(
  server: NonNullable<Channel['spec']['email']>,
  content: { readonly subject: string; readonly text: string },
  network?: { readonly lookup: LookupFunction; readonly signal: AbortSignal },
): Promise<void> {
  const { host, tls = 'starttls', port = defaultPorts[tls], user, password, from, to } = server;
  // Nodemailer adds its own listener later, and reports the failure.
  const connection = network && connect({ host, port, ...network }).on('error', () => undefined);
  try {
    if (connection !== undefined) await once(connection, 'connect');
    const transport = createTransport({
      host,
      port,
      ...(connection !== undefined && { connection }),
      secure: tls === 'implicit',
      requireTLS: tls === 'starttls',
      ignoreTLS: tls === 'off',
      ...(user !== undefined && password !== undefined && { auth: { user, pass: password } }),
      connectionTimeout: silenceMs,
      greetingTimeout: silenceMs,
      socketTimeout: silenceMs,
    });
    await transport.sendMail({ from, to, ...content, headers: { 'Auto-Submitted': 'auto-generated' } });
  } finally {
    connection?.destroy();
  }
}
