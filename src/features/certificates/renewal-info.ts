// Reads ACME Renewal Information (ARI, RFC 9773). It needs no account, so the peer does this without the ACME library.

import type { LookupFunction } from 'node:net';
import { z } from 'zod';
import type { AcmeOptions } from '../../model/network/acme-options.ts';
import { version } from '../../model/version.ts';
import { request } from '../../platform/net/request.ts';
import { retryAfterSeconds } from './failures.ts';
import { certificateLimits } from './limits.ts';

export interface RenewalInfo {
  /** The window in which the CA suggests renewing. */
  readonly startMs: number;
  readonly endMs: number;
  /** When to ask again. */
  readonly retryAfterSeconds: number | undefined;
}

/** Undefined if the CA does not offer ARI. `id`: see certificate-id.ts. */
export type ReadRenewalInfo = (id: string) => Promise<RenewalInfo | undefined>;

const directorySchema = z.object({ renewalInfo: z.string().optional() });
const timeSchema = z.iso.datetime({ offset: true }).transform((time) => Date.parse(time));
const infoSchema = z.object({
  suggestedWindow: z.object({ start: timeSchema, end: timeSchema }).refine(({ start, end }) => start < end),
});

/** The reader fetches the CA's directory once, at its first call. */
export function renewalInfoReader(
  { directory, ca }: Pick<AcmeOptions, 'directory' | 'ca'>,
  lookup: LookupFunction,
): ReadRenewalInfo {
  let baseUrl: Promise<string | undefined> | undefined;
  return async (id) => {
    baseUrl ??= getJson(directory, directorySchema, { ca, lookup }).then(({ body }) => body.renewalInfo);
    const base = await baseUrl;
    if (base === undefined) return undefined;
    const { body, retryAfter } = await getJson(`${base.replace(/\/$/, '')}/${id}`, infoSchema, {
      ca,
      lookup,
    });
    const { start, end } = body.suggestedWindow;
    return { startMs: start, endMs: end, retryAfterSeconds: retryAfterSeconds(retryAfter) };
  };
}

async function getJson<T>(
  url: string,
  schema: z.ZodType<T>,
  { ca, lookup }: { readonly ca: string | undefined; readonly lookup: LookupFunction },
): Promise<{ readonly body: T; readonly retryAfter: string | undefined }> {
  if (new URL(url).protocol !== 'https:') throw new Error(`${url} does not use HTTPS`);
  const { status, headers, text } = await request(
    { url, lookup, agent: 'shared', tls: { ca } },
    {
      headers: { 'user-agent': `orion/${version}` },
      signal: AbortSignal.timeout(certificateLimits.renewalInfoMs),
      bytesMax: certificateLimits.renewalInfoBytesMax,
    },
  );
  if (status !== 200) throw new Error(`${url} responded with status ${status}`);
  const parsed = schema.safeParse(JSON.parse(text));
  if (!parsed.success) throw new Error(`the response of ${url} is invalid`);
  return { body: parsed.data, retryAfter: headers['retry-after'] };
}
