// A provider that calls a user's program; docs/guides/network/dns.md, describes the requests.

import { z } from 'zod';
import { parseJson } from '../../lib/json.ts';
import type { ProviderLink } from './provider-link.ts';
import { type DnsProvider, type RecordSet, type RecordType, recordTypes } from './provider.ts';

const responseSchema = z.object({
  records: z.array(
    z.object({
      name: z.string(),
      type: z.string(),
      values: z.array(z.string()),
      ttl: z.number(),
    }),
  ),
});
const failureSchema = z.object({ message: z.string() });

export class Webhook implements DnsProvider {
  readonly #zone: string;
  readonly #token: string | undefined;
  readonly #link: ProviderLink;

  constructor(options: {
    readonly zone: string;
    readonly secret: string | undefined;
    readonly link: ProviderLink;
  }) {
    this.#zone = options.zone;
    this.#token = options.secret?.trim();
    this.#link = options.link;
  }

  list(): Promise<readonly RecordSet[]> {
    return this.#records({});
  }

  async read(name: string, type: RecordType): Promise<RecordSet | undefined> {
    const records = await this.#records({ name, type });
    return records.find((set) => set.name === name && set.type === type);
  }

  async change(before: RecordSet | undefined, after: RecordSet | undefined): Promise<void> {
    const set = after ?? before;
    if (set === undefined) return;
    const { name, type } = set;
    await this.#ask({ action: 'change', name, type, before: rowOf(before), after: rowOf(after) }, name);
  }

  async #records(filter: object): Promise<readonly RecordSet[]> {
    const text = await this.#ask({ action: 'list', ...filter });
    const { records } = this.#link.read(responseSchema, parseJson(text));
    return records.flatMap(({ name, type, values, ttl }) => {
      const known = recordTypes.find((one) => one === type);
      return known === undefined || values.length === 0
        ? []
        : [{ name: name.toLowerCase().replace(/\.$/, ''), type: known, values, ttlSeconds: ttl }];
    });
  }

  async #ask(question: Question, name = this.#zone): Promise<string> {
    const response = await this.#link.ask({
      method: 'POST',
      path: '',
      headers: {
        'content-type': 'application/json',
        ...(this.#token === undefined ? {} : { authorization: `Bearer ${this.#token}` }),
      },
      body: JSON.stringify({ zone: this.#zone, ...question }),
      isRead: question.action === 'list',
    });
    if (response.status >= 200 && response.status < 300) return response.text;
    if (response.status === 409) throw this.#link.conflict(name);
    throw this.#link.failure(response, failureSchema.safeParse(parseJson(response.text)).data?.message ?? '');
  }
}

interface Question {
  readonly action: 'list' | 'change';
  readonly [field: string]: unknown;
}

/** As the program gets it; null: there is none. */
const rowOf = (set: RecordSet | undefined): object | null =>
  set === undefined ? null : { values: set.values, ttl: set.ttlSeconds };
