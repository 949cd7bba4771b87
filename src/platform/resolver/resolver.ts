// Resolves host names for peers and agents. Plain `dns.lookup` shares its threads with file I/O, and an unresponsive DNS server
// holds one for seconds, so the name of one machine that is off would delay the log and all other names.
//
// N1. At most one lookup of a name is in flight, and concurrent callers share its result.
// N2. A lookup delays no other name, and no file: `ask` runs outside of this process (lookup-process.ts).
// N3. Addresses are cached until a later lookup finds others. They are returned immediately, and refreshed in the background once
//     older than `addressFreshMs`. So established links cause no lookups, and survive a DNS outage.

import type { LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { resolverLimits } from './limits.ts';

/** The addresses of a host name, one at least. Rejects with an error like that of `dns.lookup`, with its `code`. */
export type AskForAddresses = (name: string) => Promise<readonly LookupAddress[]>;

interface Known {
  readonly addresses: readonly LookupAddress[];
  /** End of the last lookup, in monotonic milliseconds. */
  readonly askedMs: number;
}

/** RFC 6761, 6.3: this name always means the machine itself. */
const loopback: readonly LookupAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

export class Resolver {
  readonly #ask: AskForAddresses;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #known = new Map<string, Known>();
  readonly #asking = new Map<string, Promise<readonly LookupAddress[]>>();

  constructor({ ask, clock }: { readonly ask: AskForAddresses; readonly clock: Clock }) {
    this.#ask = ask;
    this.#clock = clock;
  }

  /** The addresses of a host name, or the IP address itself. Rejects as {@link AskForAddresses} does. */
  async addressesOf(host: string): Promise<readonly LookupAddress[]> {
    const family = isIP(host);
    if (family !== 0) return [{ address: host, family }];
    const name = host.toLowerCase();
    if (name === 'localhost') return loopback;
    const known = this.#known.get(name);
    if (known === undefined) return this.#lookUp(name);
    if (this.#clock.monotonicMs() - known.askedMs >= resolverLimits.addressFreshMs) {
      this.#lookUp(name).catch(() => undefined); // N3: keep the cached addresses
    }
    return known.addresses;
  }

  /** The `lookup` option of `net.connect` and of everything that is built on it. */
  readonly lookup: LookupFunction = (host, { all, family }, callback) => {
    const wanted = family === 'IPv4' ? 4 : family === 'IPv6' ? 6 : (family ?? 0);
    const response = (found: readonly LookupAddress[]): void => {
      const addresses = found.filter((one) => wanted === 0 || one.family === wanted);
      const first = addresses[0];
      if (first === undefined) callback(lookupError('ENOTFOUND', host), '');
      else if (all === true) callback(null, addresses);
      else callback(null, first.address, first.family);
    };
    void this.addressesOf(host).then(response, (error: NodeJS.ErrnoException) => callback(error, ''));
  };

  /** Concurrent callers share one lookup of a name (N1). */
  #lookUp(name: string): Promise<readonly LookupAddress[]> {
    const asking = this.#asking.get(name) ?? this.#begin(name);
    this.#asking.set(name, asking);
    return asking;
  }

  async #begin(name: string): Promise<readonly LookupAddress[]> {
    try {
      const addresses = await this.#ask(name);
      this.#keep(name, addresses);
      return addresses;
    } catch (error) {
      const known = this.#known.get(name);
      if (known !== undefined) this.#keep(name, known.addresses);
      throw error;
    } finally {
      this.#asking.delete(name);
    }
  }

  #keep(name: string, addresses: readonly LookupAddress[]): void {
    this.#known.delete(name);
    this.#known.set(name, { addresses, askedMs: this.#clock.monotonicMs() });
    for (const oldest of this.#known.keys()) {
      if (this.#known.size <= resolverLimits.namesMax) break;
      this.#known.delete(oldest);
    }
  }
}

/** An error of the form that `dns.lookup` gives. */
export function lookupError(code: string, host: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`getaddrinfo ${code} ${host}`), {
    code,
    syscall: 'getaddrinfo',
    hostname: host,
  });
}
