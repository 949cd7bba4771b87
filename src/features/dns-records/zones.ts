// The zones of the setting `orion-dns`, each with the provider that keeps its records.

import type { LookupFunction } from 'node:net';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { dnsSetting, type DnsZone, parseDnsZones, zoneOf } from '../../model/network/dns-zones.ts';
import type { View } from '../../server/state/view.ts';
import type { ChallengeRecords } from './challenge-records.ts';
import { Cloudflare, cloudflareUrl } from './cloudflare.ts';
import { Digitalocean, digitaloceanUrl } from './digitalocean.ts';
import { untilPropagated } from './propagation.ts';
import { type LinkOptions, ProviderLink } from './provider-link.ts';
import type { DnsProvider } from './provider.ts';
import { Route53, route53Url } from './route53.ts';
import { Webhook } from './webhook.ts';

export interface DnsZonesOptions {
  readonly view: Pick<View, 'settings'>;
  /** The text of a secret; undefined if it is missing or this peer cannot decrypt it. */
  readonly secret: (name: string) => string | undefined;
  readonly lookup: LookupFunction;
  readonly clock: Clock;
}

/** Right to write in one term (provider-link.ts, L3). */
export type Leading = Pick<LinkOptions, 'mayWrite' | 'signal'>;

export class DnsZones {
  readonly #options: DnsZonesOptions;
  #read: { readonly text: string; readonly zones: readonly DnsZone[] } = { text: '[]', zones: [] };

  constructor(options: DnsZonesOptions) {
    this.#options = options;
  }

  /** Throws MALFORMED or INVALID for a setting that predates validation. */
  get all(): readonly DnsZone[] {
    const text = this.#options.view.settings.get(dnsSetting)?.spec.data ?? '[]';
    if (text !== this.#read.text) this.#read = { text, zones: parseDnsZones(text) };
    return this.#read.zones;
  }

  /** Undefined for a zone in which nothing is written. Throws NOT_FOUND without its secret, and FORBIDDEN if that is reserved or has another form. */
  open(zone: DnsZone, leading: Leading): DnsProvider | undefined {
    if (zone.provider === 'wildcard' || zone.provider === 'local') return undefined;
    const { lookup, clock } = this.#options;
    const link = (provider: string, url: string): ProviderLink =>
      new ProviderLink({ provider, url, lookup, clock, ...leading });
    const { zone: name, provider, options } = zone;
    switch (provider) {
      case 'digitalocean':
        return new Digitalocean({
          zone: name,
          secret: this.#secret(zone.secret),
          link: link('DigitalOcean', options.url ?? digitaloceanUrl),
        });
      case 'cloudflare':
        return new Cloudflare({
          zone: name,
          zoneId: options.zoneId,
          secret: this.#secret(zone.secret),
          link: link('Cloudflare', options.url ?? cloudflareUrl),
        });
      case 'route53': {
        const url = options.url ?? route53Url;
        return new Route53({
          zone: name,
          zoneId: options.zoneId,
          url,
          secret: this.#secret(zone.secret),
          link: link('Route 53', url),
          wallMs: () => clock.wallMs(),
        });
      }
      case 'webhook':
        return new Webhook({
          zone: name,
          secret: zone.secret === undefined ? undefined : this.#secret(zone.secret),
          link: link('the webhook', options.url),
        });
      default:
        return unreachable(provider);
    }
  }

  /**
   * For `host`, which may begin with `*.`; to be used on the leader. Throws NOT_FOUND when no zone of the setting holds it or the secret
   * is missing, and INVALID when its provider has no TXT records, each with a hint.
   */
  challengeRecords(host: string, leading: Leading): ChallengeRecords {
    const zone = zoneOf(this.all, host);
    if (zone === undefined) {
      const message = `no zone of the setting ${dnsSetting} holds ${host}: add one with its DNS provider`;
      throw new OrionError('NOT_FOUND', message);
    }
    const provider = this.open(zone, leading);
    if (provider === undefined) {
      const message = `the zone ${zone.zone} has the provider ${zone.provider}, which keeps no TXT records: use another challenge, or a provider with an API`;
      throw new OrionError('INVALID', message);
    }
    const name = `_acme-challenge.${host.replace(/^\*\./, '')}`;
    const { clock } = this.#options;
    return {
      ...challengesAt(provider, { name, ttlSeconds: zone.ttl }),
      untilServed: (value) =>
        untilPropagated({ zone: zone.zone, name, value }, { clock, signal: leading.signal }),
    };
  }

  #secret(name: string): string {
    const text = this.#options.secret(name);
    if (text !== undefined) return text;
    const message = `the cluster has no secret ${name} for its DNS provider: orion secret set ${name} -f FILE`;
    throw new OrionError('NOT_FOUND', message);
  }
}

/** Retries after a concurrent change of a set: several challenges for one name may be set at once. */
const triesMax = 5;

function challengesAt(
  provider: DnsProvider,
  { name, ttlSeconds }: { readonly name: string; readonly ttlSeconds: number },
): Pick<ChallengeRecords, 'add' | 'remove'> {
  const change = async (next: (values: readonly string[]) => readonly string[]): Promise<void> => {
    for (let attempt = 1; ; attempt += 1) {
      const before = await provider.read(name, 'TXT');
      const old = before?.values ?? [];
      const values = next(old);
      if (values.length === old.length) return;
      const after = { name, type: 'TXT', values, ttlSeconds: before?.ttlSeconds ?? ttlSeconds } as const;
      try {
        await provider.change(before, values.length === 0 ? undefined : after);
        return;
      } catch (error) {
        if (attempt === triesMax || !isOrionError(error, 'CONFLICT')) throw error;
      }
    }
  };
  return {
    add: (value) => change((values) => (values.includes(value) ? values : [...values, value])),
    remove: (value) => change((values) => values.filter((one) => one !== value)),
  };
}
