// Waits until the authoritative DNS servers of a zone serve a TXT record. A recursive resolver would cache its absence.
//
// The wait never fails an order: behind a firewall or with split-horizon DNS, the CA sees records that the leader cannot.

import { NODATA, NOTFOUND, Resolver } from 'node:dns/promises';
import { formatAddress } from '../../lib/address.ts';
import type { Clock } from '../../lib/clock.ts';
import { sleep } from '../../lib/until.ts';
import { dnsRecordLimits } from './limits.ts';

interface TextRecord {
  readonly zone: string;
  readonly name: string;
  readonly value: string;
}

interface PropagationOptions {
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>;
  readonly signal: AbortSignal;
  /** Resolvers that find the authoritative servers. Default: the machine's. */
  readonly resolvers?: readonly string[];
  /** The port of the authoritative servers. Default: 53. */
  readonly port?: number;
}

/** The addresses of one DNS server, each with its port. */
type Server = readonly string[];

const { propagationPollMs, propagationMarginMs, propagationAssumedMs, propagationMaxMs } = dnsRecordLimits;

export async function untilPropagated(record: TextRecord, options: PropagationOptions): Promise<void> {
  const { clock, signal } = options;
  const startMs = clock.monotonicMs();
  const servers = await authoritativeServers(record.zone, options);
  for (;;) {
    signal.throwIfAborted();
    const results = await Promise.all(servers.map((server) => query(server, record)));
    if (results.length > 0 && results.every((result) => result === 'served'))
      return sleep(propagationMarginMs, { clock });
    const limitMs = results.includes('missing') ? propagationMaxMs : propagationAssumedMs;
    if (clock.monotonicMs() - startMs >= limitMs) return;
    await sleep(propagationPollMs, { clock });
  }
}

async function authoritativeServers(
  zone: string,
  { resolvers, port = 53 }: PropagationOptions,
): Promise<readonly Server[]> {
  const resolver = newResolver(resolvers);
  const names = await orNone(resolver.resolveNs(zone));
  return Promise.all(
    names.map(async (name) => {
      const hosts = await Promise.all([orNone(resolver.resolve4(name)), orNone(resolver.resolve6(name))]);
      return hosts.flat().map((host) => formatAddress({ host, port }));
    }),
  );
}

async function query(server: Server, { name, value }: TextRecord): Promise<'served' | 'missing' | 'unknown'> {
  if (server.length === 0) return 'unknown';
  try {
    const texts = await newResolver(server).resolveTxt(name); // A new resolver has no cached response.
    return texts.some((parts) => parts.join('') === value) ? 'served' : 'missing';
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === NODATA || code === NOTFOUND ? 'missing' : 'unknown';
  }
}

function newResolver(addresses: readonly string[] | undefined): Resolver {
  const resolver = new Resolver({ timeout: propagationPollMs, tries: 1 });
  if (addresses !== undefined) resolver.setServers(addresses);
  return resolver;
}

const orNone = (lookup: Promise<string[]>): Promise<string[]> => lookup.catch(() => []);
