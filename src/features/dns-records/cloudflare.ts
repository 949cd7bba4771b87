// Cloudflare: https://developers.cloudflare.com/api/ ("DNS Records").
//
// A record is a row of its own, and a batch of changes is one transaction.

import { z } from 'zod';
import { parseJson } from '../../lib/json.ts';
import { dnsRecordLimits } from './limits.ts';
import type { LinkRequest, ProviderLink } from './provider-link.ts';
import { ProviderError, type RecordSet, tooMany } from './provider.ts';
import type { RecordRow, RowChanges } from './record-rows.ts';
import { RowProvider } from './row-provider.ts';
import { quoted, unquoted } from './text-values.ts';

export const cloudflareUrl = 'https://api.cloudflare.com/client/v4';

const pageSize = 100;
/** The only TTL that a proxied record can have. */
const automaticTtl = 1;

const responseSchema = z.object({
  success: z.boolean(),
  errors: z.array(z.object({ code: z.number(), message: z.string() })).nullish(),
  result: z.unknown(),
  result_info: z.object({ total_pages: z.number().optional() }).nullish(),
});
const zonesSchema = z.array(z.object({ id: z.string(), name: z.string() }));
const recordsSchema = z.array(
  z.object({
    id: z.string(),
    type: z.string(),
    name: z.string(),
    content: z.string().nullish(),
    ttl: z.number(),
    proxied: z.boolean().nullish(),
  }),
);

type Reply = z.infer<typeof responseSchema>;

/** Codes of requests whose token is not in the right form. */
const tokenCodes = new Set([6003, 6111, 9106, 9109, 10000]);

export class Cloudflare extends RowProvider {
  readonly #zone: string;
  #zoneId: string | undefined;

  constructor(options: {
    readonly zone: string;
    readonly zoneId: string | undefined;
    readonly secret: string;
    readonly link: ProviderLink;
  }) {
    super(options);
    this.#zone = options.zone;
    this.#zoneId = options.zoneId;
  }

  protected async write(
    { name, type, isProxied }: RecordSet,
    changes: RowChanges,
    ttl: number | undefined,
  ): Promise<void> {
    const deletes = changes.removed.map(({ id }) => ({ id }));
    const patches = changes.altered.map(({ id }) => ({ id, ttl }));
    const posts = changes.added.map((value) => {
      const content = type === 'TXT' ? quoted(value) : value;
      return { type, name, content, ttl: isProxied ? automaticTtl : ttl, proxied: isProxied ?? false };
    });
    if (deletes.length + patches.length + posts.length === 0) return;
    const body = JSON.stringify({ deletes, patches, posts });
    await this.#ask({ method: 'POST', path: `${await this.#path()}/batch`, body });
  }

  protected async rows(filter: string): Promise<readonly RecordRow[]> {
    const path = await this.#path();
    const rows: RecordRow[] = [];
    for (let page = 1; ; page += 1) {
      const response = await this.#ask({ path: `${path}?per_page=${pageSize}&page=${page}${filter}` });
      for (const { id, type, name, content, ttl, proxied } of this.link.read(
        recordsSchema,
        response.result,
      )) {
        const value = type === 'TXT' ? unquoted(content ?? '') : (content ?? '');
        rows.push({
          id,
          type,
          name: name.toLowerCase(),
          value,
          ttlSeconds: ttl,
          isProxied: proxied === true,
        });
      }
      if (page >= (response.result_info?.total_pages ?? 1)) return rows;
      if (rows.length > dnsRecordLimits.dnsZoneRecordsMax) throw tooMany(this.#zone);
    }
  }

  async #path(): Promise<string> {
    this.#zoneId ??= await this.#findZone();
    return `/zones/${this.#zoneId}/dns_records`;
  }

  async #findZone(): Promise<string> {
    const { result } = await this.#ask({ path: `/zones?name=${this.#zone}` });
    const found = this.link.read(zonesSchema, result).find(({ name }) => name === this.#zone);
    if (found !== undefined) return found.id;
    const message = `Cloudflare shows no zone ${this.#zone} to the owner of the secret: allow it to read the zone, or set options.zoneId`;
    throw new ProviderError('NOT_FOUND', message);
  }

  async #ask(request: LinkRequest): Promise<Reply> {
    const response = await this.link.ask({ ...request, headers: this.headers });
    const parsed = responseSchema.safeParse(parseJson(response.text));
    if (response.status === 200 && parsed.data?.success === true) return parsed.data;
    const errors = parsed.data?.errors ?? [];
    const words = errors.map(({ code, message }) => `${message} (${code})`).join(', ');
    const isToken = response.status === 400 && errors.some(({ code }) => tokenCodes.has(code));
    throw this.link.failure(response, words, isToken ? 'FORBIDDEN' : undefined);
  }
}
