// The ports on which the proxy accepts connections for services: published ports on every node, and the ports of each service's
// own addresses (service-address.ts).
//
// P1. The ports follow the rows. A removed port accepts nothing more, and its connections stay open.
// P2. While other machines may not connect, only loopback addresses are opened, whatever `address` a port has.

import { isLoopback } from '../lib/address.ts';
import { type NetworkRowOf, parseNetworkKey } from '../model/network/network-rows.ts';
import { addressOfService, routedAddressOf } from '../model/network/service-address.ts';
import type { Place } from './ports.ts';
import type { NetworkTable } from './table.ts';

type ServicePort = NetworkRowOf['service']['ports'][number];

/** The service port behind a listening address. */
export interface Target {
  readonly service: string;
  /** Name of its port. */
  readonly port: string;
}

interface PublishedPortsOptions {
  readonly table: NetworkTable;
  /** Each returns a function that releases the claim. */
  readonly claim: Readonly<Record<ServicePort['protocol'], (place: Place, target: Target) => () => void>>;
}

export class PublishedPorts {
  readonly #options: PublishedPortsOptions;
  /** Release functions, by service and then by address. */
  readonly #claimed = new Map<string, Map<string, () => void>>();
  #isExposed = false;
  #isRouted = false;

  constructor(options: PublishedPortsOptions) {
    this.#options = options;
    options.table.onChange((changed) => {
      for (const key of changed) {
        const { kind, name } = parseNetworkKey(key) ?? {};
        if (kind === 'service' && name !== undefined) this.#follow(name);
      }
    });
  }

  get isRouted(): boolean {
    return this.#isRouted;
  }

  /** `isExposed`: other machines may connect. */
  expose(isExposed: boolean): void {
    if (isExposed === this.#isExposed) return;
    this.#isExposed = isExposed;
    this.#followAll();
  }

  /** `isRouted`: the machine has the routed addresses of services. */
  route(isRouted: boolean): void {
    if (isRouted === this.#isRouted) return;
    this.#isRouted = isRouted;
    this.#followAll();
  }

  #followAll(): void {
    for (const [service] of this.#options.table.entries('service')) this.#follow(service);
  }

  #follow(service: string): void {
    const { table, claim } = this.#options;
    const wanted = new Map(
      (table.get('service', service)?.ports ?? []).flatMap((port) =>
        this.#placesOf(service, port).map((place) => {
          const { protocol, name } = port;
          const key = [protocol, place.host, place.port, name].join(' ');
          return [key, { place, protocol, name }] as const;
        }),
      ),
    );
    const claimed = this.#claimed.get(service) ?? new Map<string, () => void>();
    for (const [key, giveUp] of claimed) {
      if (wanted.has(key)) continue;
      claimed.delete(key);
      giveUp();
    }
    for (const [key, { place, protocol, name }] of wanted) {
      if (!claimed.has(key)) claimed.set(key, claim[protocol](place, { service, port: name }));
    }
    if (claimed.size > 0) this.#claimed.set(service, claimed);
    else this.#claimed.delete(service);
  }

  #placesOf(service: string, { port, publish, only }: ServicePort): Place[] {
    const places = [{ host: addressOfService(service), port }];
    if (this.#isRouted) places.push({ host: routedAddressOf(service), port });
    if (publish !== undefined) places.push({ host: this.#isExposed ? 'any' : 'loopback', port: publish });
    if (only === undefined) return places;
    const host = this.#isExposed ? only.address : loopbackWithin(only.address); // P2
    return host === undefined ? places : [...places, { host, port: only.port }];
  }
}

function loopbackWithin(address: string): string | undefined {
  if (address === '0.0.0.0') return '127.0.0.1';
  if (address === '::') return '::1';
  return isLoopback(address) ? address : undefined;
}
