// Amazon Route 53: https://docs.aws.amazon.com/Route53/latest/APIReference/
//
// Record sets change as a whole. A DELETE names the values that it deletes, and a batch is atomic, so a set that another client
// changed meanwhile is left alone (P1 of provider.ts).

import aws4, { type Credentials } from 'aws4';
import type { BufferedResponse } from '../../platform/net/request.ts';
import { dnsRecordLimits } from './limits.ts';
import type { LinkRequest, ProviderLink } from './provider-link.ts';
import {
  type DnsProvider,
  isSameSet,
  ProviderError,
  type RecordSet,
  type RecordType,
  tooMany,
} from './provider.ts';
import { changeBatch, elementsOf, recordSetOf, textOf } from './route53-xml.ts';

export const route53Url = 'https://route53.amazonaws.com';

/** The service is global; requests are signed for this region. */
const region = 'us-east-1';

const pageSize = 300;

/** Matches the error for a change of a set that does not exist. */
const isOtherSet =
  /but the values provided do not match the current values|but it was not found|but it already exists/;

export class Route53 implements DnsProvider {
  readonly #zone: string;
  readonly #url: string;
  readonly #credentials: Credentials;
  readonly #link: ProviderLink;
  readonly #wallMs: () => number;
  #zoneId: string | undefined;

  constructor(options: {
    readonly zone: string;
    readonly zoneId: string | undefined;
    readonly url: string;
    /** `ACCESS_KEY_ID:SECRET_ACCESS_KEY`. Throws FORBIDDEN for another text. */
    readonly secret: string;
    readonly link: ProviderLink;
    readonly wallMs: () => number;
  }) {
    this.#zone = options.zone;
    this.#zoneId = options.zoneId?.replace(/^\/hostedzone\//, '');
    this.#url = options.url;
    this.#credentials = credentialsOf(options.secret);
    this.#link = options.link;
    this.#wallMs = options.wallMs;
  }

  async list(): Promise<readonly RecordSet[]> {
    const sets: RecordSet[] = [];
    let start = '';
    for (;;) {
      const { text } = await this.#ask({ path: `${await this.#path()}?maxitems=${pageSize}${start}` });
      for (const element of elementsOf(text, 'ResourceRecordSet')) {
        const set = recordSetOf(element);
        if (set !== undefined) sets.push(set);
      }
      if (textOf(text, 'IsTruncated') !== 'true') return merged(sets);
      if (sets.length > dnsRecordLimits.dnsZoneRecordsMax) throw tooMany(this.#zone);
      const next = new URLSearchParams();
      for (const key of ['name', 'type', 'identifier']) {
        const value = textOf(text, `NextRecord${key.charAt(0).toUpperCase()}${key.slice(1)}`);
        if (value !== undefined) next.set(key, value);
      }
      start = `&${next.toString()}`;
    }
  }

  async read(name: string, type: RecordType): Promise<RecordSet | undefined> {
    const from = new URLSearchParams({ maxitems: '1', name: `${name}.`, type }).toString();
    const { text } = await this.#ask({ path: `${await this.#path()}?${from}` });
    const [first] = elementsOf(text, 'ResourceRecordSet');
    const set = first === undefined ? undefined : recordSetOf(first);
    return set?.name === name && set.type === type ? set : undefined; // The list begins there, whether or not it exists.
  }

  async change(before: RecordSet | undefined, after: RecordSet | undefined): Promise<void> {
    if (isSameSet(before, after)) return;
    const path = await this.#path();
    await this.#ask({ method: 'POST', path, body: changeBatch(before, after) }, ({ text }) =>
      isOtherSet.test(text) ? this.#link.conflict((after ?? before)?.name ?? '') : undefined,
    );
  }

  async #path(): Promise<string> {
    this.#zoneId ??= await this.#findZone();
    return `/2013-04-01/hostedzone/${this.#zoneId}/rrset`;
  }

  async #findZone(): Promise<string> {
    const { text } = await this.#ask({
      path: `/2013-04-01/hostedzonesbyname?dnsname=${this.#zone}.&maxitems=10`,
    });
    const zones = elementsOf(text, 'HostedZone').filter(
      (zone) => textOf(zone, 'Name') === `${this.#zone}.` && textOf(zone, 'PrivateZone') !== 'true',
    );
    const [id, ...others] = zones.map((zone) => textOf(zone, 'Id')?.replace('/hostedzone/', ''));
    if (id !== undefined && others.length === 0) return id;
    const how = id === undefined ? 'no public zone' : 'several zones called';
    throw new ProviderError('NOT_FOUND', `Route 53 has ${how} ${this.#zone}: set options.zoneId`);
  }

  /** `toError` maps a failure to the error for the caller. */
  async #ask(
    { method = 'GET', path, body = '' }: LinkRequest,
    toError: (response: BufferedResponse) => ProviderError | undefined = () => undefined,
  ): Promise<BufferedResponse> {
    const { host, pathname, search } = new URL(this.#url + path);
    const date = new Date(this.#wallMs()).toISOString().replaceAll(/[-:]|\.\d+/g, '');
    const unsigned = { 'X-Amz-Date': date, ...(body !== '' && { 'Content-Type': 'text/xml' }) };
    const signed = aws4.sign(
      { service: 'route53', region, method, host, path: pathname + search, headers: unsigned, body },
      this.#credentials,
    );
    const headers = signed.headers as Record<string, string>;
    const response = await this.#link.ask({ method, path, headers, ...(body === '' ? {} : { body }) });
    if (response.status === 200) return response;
    const code = textOf(response.text, 'Code');
    const isBusy = code === 'Throttling' || code === 'PriorRequestNotComplete'; // with status 400
    const words = [code, textOf(response.text, 'Message')].filter(Boolean).join(': ');
    throw toError(response) ?? this.#link.failure(response, words, isBusy ? 'RATE_LIMITED' : undefined);
  }
}

function credentialsOf(secret: string): Credentials {
  const [, accessKeyId, secretAccessKey] = /^([A-Z0-9]+):(\S+)$/.exec(secret.trim()) ?? [];
  if (accessKeyId !== undefined && secretAccessKey !== undefined) return { accessKeyId, secretAccessKey };
  const message =
    'the secret for Route 53 is not in the form ACCESS_KEY_ID:SECRET_ACCESS_KEY: set it again so';
  throw new ProviderError('FORBIDDEN', message);
}

/** Weighted and other routed sets appear several times under one name; orion treats them as one. */
function merged(sets: readonly RecordSet[]): readonly RecordSet[] {
  const byKey = new Map<string, RecordSet>();
  for (const set of sets) {
    const key = `${set.type} ${set.name}`;
    const known = byKey.get(key);
    const values = [...new Set([...(known?.values ?? []), ...set.values])];
    byKey.set(key, { ...set, values });
  }
  return [...byKey.values()];
}
