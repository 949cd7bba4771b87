// The ports on which the proxy accepts connections for services: published ports on every node, and the ports of each service's
// own addresses (service-address.ts).
//
// P1. The ports follow the rows. A removed port accepts nothing more, and its connections stay open.
// P2. While other machines may not connect, only loopback addresses are opened, whatever `address` a port has.
// P3. A port that this machine keeps for an app leads only there (port-places.ts).
// P4. The holder of another node's address serves that node's ports at an alias, to which its kernel leads them.

import { isLoopback } from '../lib/address.ts';
import {
  keptAddressesKey,
  keptPortsKey,
  type NetworkRowOf,
  parseNetworkKey,
} from '../model/network/network-rows.ts';
import { isKept, type KeptPort, keptPortsOn, placesAt, placesOf } from '../model/network/port-places.ts';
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
  #nodes: readonly string[] = [];
  #isExposed = false;
  #isRouted = false;

  constructor(options: PublishedPortsOptions) {
    this.#options = options;
    options.table.onChange((changed) => {
      if (changed.includes(keptPortsKey) || changed.includes(keptAddressesKey)) this.#followAll();
      for (const key of changed) {
        const { kind, name } = parseNetworkKey(key) ?? {};
        if (kind === 'service' && name !== undefined) this.#follow(name);
      }
    });
  }

  get isRouted(): boolean {
    return this.#isRouted;
  }

  /** Those of this machine. */
  get nodes(): readonly string[] {
    return this.#nodes;
  }

  get kept(): readonly KeptPort[] {
    return keptPortsOn(this.#options.table.get('kept', 'ports'), this.#nodes);
  }

  /** Returns a test for the TCP ports that services publish. The kernel may lead those to a container, whoever listens. */
  tcpPorts(): (port: number) => boolean {
    const ranges = this.#options.table.entries('service').flatMap(([service, { ports }]) =>
      ports
        .filter(({ protocol }) => protocol === 'tcp')
        .flatMap((row) =>
          placesOf(service, row, [])
            .filter(({ address }) => !this.#isExposed || !isLoopback(address ?? ''))
            .map(({ port }) => ({ port, end: port + (row.count ?? 1) })),
        ),
    );
    return (asked) => ranges.some(({ port, end }) => port <= asked && asked < end);
  }

  /** `nodes`: those of this machine. */
  serveFor(nodes: readonly string[]): void {
    if (String(nodes) === String(this.#nodes)) return;
    this.#nodes = nodes;
    this.#followAll();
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

  #placesOf(service: string, row: ServicePort): Place[] {
    const { protocol, port } = row;
    const { kept } = this;
    const hosts = [addressOfService(service), ...(this.#isRouted ? [routedAddressOf(service)] : [])];
    // A listener at any of these would keep the engine from the port.
    const ofEngine = kept.filter(({ target }) => target === undefined);
    return [
      ...hosts
        .filter((address) => !isKept(ofEngine, { protocol, port, address }))
        .map((host) => ({ host, port })),
      ...placesOf(service, row, kept).flatMap((one) => this.#opened(one)), // P3
      ...this.#atAliases(service, row),
    ];
  }

  /** The places at the aliases of the addresses that this machine holds (P4). */
  #atAliases(service: string, row: ServicePort): Place[] {
    const { table } = this.#options;
    return (table.get('addresses', 'kept')?.kept ?? [])
      .filter(({ holder = '' }) => this.#isExposed && this.#nodes.includes(holder))
      .flatMap((one) =>
        placesAt(one, service, row, table.get('kept', 'ports')).map(({ port }) => ({
          host: one.alias,
          port,
        })),
      );
  }

  /** The addresses to listen on: only loopback, unless other machines may connect (P2). */
  #opened({ port, address }: Pick<KeptPort, 'port' | 'address'>): Place[] {
    if (address === undefined) return [{ host: this.#isExposed ? 'any' : 'loopback', port }];
    const host = this.#isExposed ? address : loopbackWithin(address);
    return host === undefined ? [] : [{ host, port }];
  }
}

function loopbackWithin(address: string): string | undefined {
  if (address === '0.0.0.0') return '127.0.0.1';
  if (address === '::') return '::1';
  return isLoopback(address) ? address : undefined;
}
