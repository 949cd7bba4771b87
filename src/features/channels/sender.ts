// Sends one request to a channel. Errors are built from codes and statuses only, because the texts of libraries and receivers
// may quote a secret. The receiver's own words are kept apart, in `detail`.

import type { LookupFunction } from 'node:net';
import { present } from '../../lib/assert.ts';
import { channelTypeOf, isWebUrl } from '../../model/channels.ts';
import type { Channel } from '../../model/objects.ts';
import { channelUses, type SecretUse } from '../../model/security/secret-uses.ts';
import { partsOf } from '../../model/services/reference-parts.ts';
import { callWebhook } from '../../platform/notify/http.ts';
import { printable } from '../../views/text.ts';
import type { SendFailure } from './delivery.ts';
import { formats } from './formats.ts';
import { channelLimits } from './limits.ts';
import type { Message } from './message.ts';
import { failureOf } from './responses.ts';
import { digestOf } from './text.ts';

export interface SenderOptions {
  readonly cluster: string;
  readonly openSecret: (use: SecretUse) => string | undefined;
  readonly lookup: LookupFunction;
  readonly wallMs: () => number;
  readonly signal: AbortSignal;
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'the server closed the connection',
  ENOTFOUND: 'host not found',
  ERR_INVALID_CHAR: 'a header contains an invalid character',
  EAUTH: 'the mail server rejected the login',
  EENVELOPE: 'the mail server rejected the sender or the recipients',
  EMESSAGE: 'the mail server rejected the message',
  ETLS: 'the mail server did not accept STARTTLS',
  ESOCKET: 'the connection to the mail server failed: check port, tls and its certificate',
};

/** Resolves to undefined once the receiver has accepted the messages. Never rejects. */
export async function send(
  options: SenderOptions,
  spec: Channel['spec'],
  messages: readonly Message[],
): Promise<SendFailure | undefined> {
  const secrets = new Map(channelUses(spec).map((use) => [use.secret, options.openSecret(use)]));
  const [missing] = [...secrets].find(([, text]) => text === undefined) ?? [];
  if (missing !== undefined) return { error: `cannot decrypt the secret "${missing}": set it again` };
  // Not AbortSignal.any: on Node 20, a long-lived signal keeps a reference for each one derived from it.
  const request = new AbortController();
  const abort = (): void => request.abort();
  const timer = setTimeout(abort, channelLimits.sendMs);
  options.signal.addEventListener('abort', abort);
  try {
    const failure = await transmit(
      { ...options, signal: request.signal },
      withSecrets(spec, secrets),
      messages,
    );
    return failure?.detail === undefined ? failure : { ...failure, detail: masked(failure.detail, secrets) };
  } catch (error) {
    if (request.signal.aborted) return { error: `no response within ${channelLimits.sendMs / 1_000} s` };
    const { code = 'unknown error', responseCode } = error as { code?: string; responseCode?: number };
    const reason = reasons[code] ?? `the request failed: ${code}`;
    if (responseCode === undefined) return { error: reason };
    return { error: `${reason} (SMTP ${responseCode})`, isRejection: code === 'EMESSAGE' };
  } finally {
    clearTimeout(timer);
    options.signal.removeEventListener('abort', abort);
  }
}

/** A receiver may quote a whole secret, or only the token in a secret URL. */
function masked(text: string, secrets: ReadonlyMap<string, string | undefined>): string {
  const parts = [...secrets.values()].flatMap((value = '') =>
    [value.trim()].concat(value.match(/[\w.-]{8,}/g) ?? []),
  );
  const clean = parts.filter(Boolean).reduce((rest, part) => rest.replaceAll(part, '***'), text);
  return printable(clean).slice(0, channelLimits.detailCharsMax);
}

function withSecrets(
  spec: Channel['spec'],
  secrets: ReadonlyMap<string, string | undefined>,
): Channel['spec'] {
  // A secret from a file or a pipe usually ends with a line feed.
  const filled = (text: string): string =>
    partsOf(text, true)
      .map((part) => (part.kind === 'text' ? part.text : secrets.get(part.name)?.replace(/\r?\n$/, '')))
      .join('');
  return JSON.parse(JSON.stringify(spec), (_key, value: unknown) =>
    typeof value === 'string' ? filled(value) : value,
  ) as Channel['spec'];
}

async function transmit(
  { cluster, lookup, wallMs, signal }: SenderOptions,
  spec: Channel['spec'],
  messages: readonly Message[],
): Promise<SendFailure | undefined> {
  const type = channelTypeOf(spec);
  if (type === 'email') {
    const { sendEmail } = await import('../../platform/notify/smtp.ts');
    const { title, body } = digestOf(cluster, messages);
    const server = present(spec.email, 'an email channel has a server');
    await sendEmail(server, { subject: title, text: body }, { lookup, signal });
    return undefined;
  }
  const target = spec[type] ?? '';
  if (!isWebUrl(target)) return { error: 'not an http:// or https:// URL: check the secret' };
  const url = new URL(target);
  if (type === 'telegram' && !url.searchParams.has('chat_id'))
    return { error: 'the URL must end with /sendMessage?chat_id=CHAT' };
  const { path, query = {}, body } = formats[type]({ url, cluster, messages, wallMs: wallMs() });
  url.pathname = path ?? url.pathname;
  for (const [key, value] of Object.entries(query))
    if (!url.searchParams.has(key)) url.searchParams.set(key, value);
  return failureOf(type, await callWebhook(url, { headers: spec.headers, body, lookup, signal }));
}
