// The setting `orion-dns`: the zones whose records the cluster manages, and their providers.

import { z } from 'zod';
import { parseYamlSetting } from '../documents/yaml-setting.ts';

export const dnsSetting = 'orion-dns';

/** In lower case, without a dot at the end. */
const domainPattern =
  /^(?=.{1,253}$)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/;

const urlSchema = z
  .url({ protocol: /^https?$/, error: 'a URL is expected here, as https://dns.example.org' })
  .transform((url) => url.replace(/\/+$/, ''));

const addressesSchema = z.union(
  [z.enum(['private', 'public']), z.array(z.union([z.ipv4(), z.ipv6()])).min(1)],
  { error: 'write public, private, or a list of IP addresses' },
);

/** Of every provider that keeps records for addresses. Absent: the public addresses of the nodes, or if there are none, the private ones. */
const common = { addresses: addressesSchema.optional() };

const ttlRule = 'write 60 to 86400 seconds';

const zoneShape = {
  zone: z.string().regex(domainPattern, 'write a domain in lower case, as example.org'),
  ttl: z.int('write a number of seconds').min(60, ttlRule).max(86_400, ttlRule).default(60),
};
const token = { secret: z.string({ error: 'it is required: the name of the secret that holds the token' }) };

const zoneSchema = z.discriminatedUnion(
  'provider',
  [
    z.strictObject({
      ...zoneShape,
      ...token,
      provider: z.literal('digitalocean'),
      options: z.strictObject({ ...common, url: urlSchema.optional() }).default({}),
    }),
    z.strictObject({
      ...zoneShape,
      ...token,
      provider: z.literal('cloudflare'),
      options: z
        .strictObject({ ...common, url: urlSchema.optional(), zoneId: z.string().min(1).optional() })
        .default({}),
    }),
    z.strictObject({
      ...zoneShape,
      ...token,
      provider: z.literal('route53'),
      options: z
        .strictObject({ ...common, url: urlSchema.optional(), zoneId: z.string().min(1).optional() })
        .default({}),
    }),
    z.strictObject({
      ...zoneShape,
      provider: z.literal('webhook'),
      secret: z.string().optional(),
      options: z.strictObject({ ...common, url: urlSchema }),
    }),
    z.strictObject({ ...zoneShape, provider: z.literal('wildcard') }),
    z.strictObject({ ...zoneShape, provider: z.literal('local') }),
  ],
  { error: 'write one of digitalocean, cloudflare, route53, wildcard, local, webhook' },
);

export type DnsZone = z.infer<typeof zoneSchema>;

/** Whether requests to `url` are safe from eavesdropping. */
const isPrivate = (url: string | undefined): boolean =>
  url === undefined ||
  url.startsWith('https:') ||
  /^(localhost|127\.[\d.]+|\[::1\])$/.test(new URL(url).hostname);

const zonesSchema = z.array(zoneSchema).superRefine((zones, context) => {
  const seen = new Set<string>();
  for (const [index, one] of zones.entries()) {
    const { zone } = one;
    if (seen.has(zone)) {
      context.addIssue({ code: 'custom', path: [index, 'zone'], message: 'this zone stands twice' });
    }
    seen.add(zone);
    if (!('secret' in one) || one.secret === undefined || isPrivate(one.options.url)) continue;
    const message = 'write https: others on the way could read the secret';
    context.addIssue({ code: 'custom', path: [index, 'options', 'url'], message });
  }
});

/** Throws MALFORMED or INVALID with every problem and its line. */
export const parseDnsZones = (text: string): readonly DnsZone[] =>
  parseYamlSetting(dnsSetting, zonesSchema, text);

/** Empty for an invalid setting that predates validation. */
export function validZones(text: string): readonly DnsZone[] {
  try {
    return parseDnsZones(text);
  } catch {
    return [];
  }
}

/** The zones that the nodes' DNS servers serve. */
export const localZones = (text: string): readonly DnsZone[] =>
  validZones(text).filter(({ provider }) => provider === 'local');

/** The zone that holds `host`, which may begin with `*.`: the longest. */
export function zoneOf<Zone extends Pick<DnsZone, 'zone'>>(
  zones: readonly Zone[],
  host: string,
): Zone | undefined {
  const holding = zones.filter(({ zone }) => host === zone || host.endsWith(`.${zone}`));
  return holding.toSorted((a, b) => b.zone.length - a.zone.length)[0];
}
