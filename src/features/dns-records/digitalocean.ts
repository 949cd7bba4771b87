// DigitalOcean: https://docs.digitalocean.com/reference/api/ ("Domain Records").
//
// A record is a row of its own, and names are relative to the zone. A change adds before it removes: names never lose all their
// addresses in between.

import { z } from 'zod';
import { parseJson } from '../../lib/json.ts';
import { dnsRecordLimits } from './limits.ts';
import type { LinkRequest, ProviderLink } from './provider-link.ts';
import { type RecordSet, tooMany } from './provider.ts';
import type { RecordRow, RowChanges } from './record-rows.ts';
import { RowProvider } from './row-provider.ts';

export const digitaloceanUrl = 'https://api.digitalocean.com';

const pageSize = 200;

const pageSchema = z.object({
  domain_records: z.array(
    z.object({
      id: z.number(),
      type: z.string(),
      name: z.string(),
      data: z.string().nullable(),
      ttl: z.number(),
    }),
  ),
  links: z.object({ pages: z.object({ next: z.string().optional() }).optional() }).optional(),
});

const failureSchema = z.object({ message: z.string() });

export class Digitalocean extends RowProvider {
  readonly #zone: string;

  constructor(options: { readonly zone: string; readonly secret: string; readonly link: ProviderLink }) {
    super(options);
    this.#zone = options.zone;
  }

  protected async write(
    { name, type }: Pick<RecordSet, 'name' | 'type'>,
    changes: RowChanges,
    ttl: number | undefined,
  ): Promise<void> {
    for (const value of changes.added) {
      const data = type === 'CNAME' ? `${value}.` : value;
      await this.#ask({
        method: 'POST',
        path: this.#path(),
        body: JSON.stringify({ type, name: this.#relative(name), data, ttl }),
      });
    }
    for (const { id } of changes.altered) {
      await this.#ask({
        method: 'PATCH',
        path: `${this.#path()}/${id}`,
        body: JSON.stringify({ type, ttl }),
      });
    }
    for (const { id } of changes.removed) {
      await this.#ask({ method: 'DELETE', path: `${this.#path()}/${id}` });
    }
  }

  protected async rows(filter: string): Promise<readonly RecordRow[]> {
    const rows: RecordRow[] = [];
    for (let page = 1; ; page += 1) {
      const text = await this.#ask({ path: `${this.#path()}?per_page=${pageSize}&page=${page}${filter}` });
      const { domain_records: records, links } = this.link.read(pageSchema, parseJson(text));
      for (const { id, name, type, data, ttl } of records) {
        rows.push({
          id: String(id),
          name: name === '@' ? this.#zone : `${name}.${this.#zone}`,
          type,
          value: this.#valueOf(type, data ?? ''),
          ttlSeconds: ttl,
        });
      }
      if (links?.pages?.next === undefined || records.length === 0) return rows;
      if (rows.length > dnsRecordLimits.dnsZoneRecordsMax) throw tooMany(this.#zone);
    }
  }

  /** `@` stands for the zone. */
  #valueOf(type: string, data: string): string {
    if (type !== 'CNAME') return data;
    return data === '@' ? this.#zone : data.replace(/\.$/, '');
  }

  #relative(name: string): string {
    return name === this.#zone ? '@' : name.slice(0, -this.#zone.length - 1);
  }

  #path(): string {
    return `/v2/domains/${this.#zone}/records`;
  }

  async #ask(request: LinkRequest): Promise<string> {
    const response = await this.link.ask({ ...request, headers: this.headers });
    const isGone = request.method === 'DELETE' && response.status === 404;
    if (isGone || (response.status >= 200 && response.status < 300)) return response.text;
    const failure = failureSchema.safeParse(parseJson(response.text));
    throw this.link.failure(response, failure.data?.message ?? '');
  }
}
