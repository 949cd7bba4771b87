// The networks of an ejected app. Its own ones keep their keys, and so their definitions in the user's file.
//
// A network that it shares has its name as key in every project, because Compose refuses one that it has created under another key.
// So the first project that starts creates it. One that exists already is external: Compose would refuse or replace it.
// The same goes for the network of a LAN, under the name and with the interface that it has on this machine.

import type { Lan, NodeLans, UsedSubnet } from '../../model/network/lan-schema.ts';
import { lansOf, macOf, networkFor, ownLanPrefix, parentFor } from '../../model/network/lan.ts';
import { asksForIsolation } from '../../model/network/segments.ts';
import type { ServiceSpec } from '../../model/objects.ts';

export interface NetworkFacts {
  /** The networks on which other apps of the cluster are. */
  readonly ofOthers: ReadonlySet<string>;
  /** The networks of this machine's engine, each with the key under which Compose has created it. */
  readonly existing: ReadonlyMap<string, string | undefined>;
  readonly subnets?: readonly UsedSubnet[];
  /** The interfaces of this machine. */
  readonly links?: NodeLans['links'];
}

interface Member {
  readonly name: string;
  readonly spec: ServiceSpec;
}

export class EjectedNetworks {
  readonly #project: string;
  readonly #services: readonly Member[];
  readonly #facts: NetworkFacts;

  constructor(project: string, services: readonly Member[], facts: NetworkFacts) {
    this.#project = project;
    this.#services = services;
    this.#facts = facts;
  }

  /** The arguments of `docker network create` for those that Compose does not create. */
  get creations(): readonly string[] {
    const lans = this.#lans.flatMap((lan) => {
      const { driver, subnet, gateway } = lan;
      const name = this.#existingFor(lan);
      const options = [
        `-d ${driver} -o parent=INTERFACE --subnet ${subnet}`,
        gateway && `--gateway ${gateway}`,
      ];
      return name === undefined ? [] : [...options, name].filter(Boolean).join(' ');
    });
    return [...this.#external, ...new Set(lans)];
  }

  /** For the top level of a file. `withOwn`: no other file defines the app's own networks. */
  definitions(withOwn: boolean): object {
    const own = withOwn ? this.#names.flatMap((name) => this.#ownKeyOf(name) ?? []) : [];
    return Object.fromEntries([
      ...own.map((key) => [key, this.#optionsOf(`${this.#project}_${key}`)]),
      ...this.#shared.map((name) => [
        name,
        this.#external.includes(name) ? { name, external: true } : { name, ...this.#optionsOf(name) },
      ]),
      ...this.#lans.map((lan) => [this.#keyOf(lan), this.#definitionOf(lan)]),
    ]);
  }

  /** `networks` of a service. `joinsAll`: it also needs the network that all containers of an app have, unless that is isolated. */
  of({ name, spec }: Member, joinsAll: boolean): object | undefined {
    const bridgeNames = spec.container?.network === undefined ? this.#names : [];
    const lans = lansOf(spec).map((lan) => {
      // Docker takes the first name as the gateway, and only Compose 2.33 and later have a key for another order.
      const own = this.#existingFor(lan) ?? lan.network;
      const isLate =
        lan.defaultRoute === true && (lansOf(spec).length > 1 || bridgeNames.some((other) => other < own));
      return [this.#keyOf(lan), { ...endpointOf(lan), gw_priority: isLate ? 1 : undefined }] as const;
    });
    if (spec.container?.network !== undefined) return lans.length > 0 ? Object.fromEntries(lans) : undefined;
    const inApp = spec.container?.aliases ?? [];
    // A service on every node has reached the others through the cluster's names.
    const isMerged = joinsAll && !this.#services.some((one) => asksForIsolation({ spec: one.spec }));
    const further = spec.everyNode === true ? this.#names : isMerged ? [this.#default] : [];
    const joined: NonNullable<ServiceSpec['networks']> = [
      ...further.map((network) => ({ name: network, aliases: inApp })),
      ...(spec.networks ?? [{ name: this.#default, aliases: inApp }]),
    ];
    const bridges = Object.fromEntries(
      joined.map((network) => {
        const key = this.#ownKeyOf(network.name);
        const aliases = [
          name,
          `${name}.orion`,
          ...(network.aliases ?? []),
          ...(key === undefined ? [] : inApp),
        ];
        return [key ?? network.name, { aliases: [...new Set(aliases)], ipv4_address: network.address }];
      }),
    );
    return { ...bridges, ...Object.fromEntries(lans) };
  }

  #definitionOf(lan: Lan): object {
    const { network, driver, mode, gateway, ipv6 } = lan;
    const name = this.#existingFor(lan);
    if (name !== undefined) return { name, external: true };
    const parent = parentFor(lan, { links: this.#facts.links ?? [], networks: [] }) ?? lan.parent;
    return {
      name: network,
      driver,
      driver_opts: { parent, [`${driver}_mode`]: mode },
      internal: gateway === undefined || undefined,
      enable_ipv6: ipv6 && true,
      ipam: { config: [lan, ipv6 ?? []].flat().map((one) => ({ subnet: one.subnet, gateway: one.gateway })) },
    };
  }

  /** The agent removes a network of its own with the last container. */
  #existingFor(lan: Lan): string | undefined {
    const { name, taken = [] } = networkFor(lan, this.#facts.subnets ?? []) ?? {};
    const hasOthers = taken.some((address) => this.#lans.every((one) => one.address !== address));
    return name?.startsWith(ownLanPrefix) === true && !hasOthers ? undefined : name;
  }

  #keyOf({ network }: Lan): string {
    return this.#ownKeyOf(network) ?? network;
  }

  get #lans(): readonly Lan[] {
    return this.#services.flatMap(({ spec }) => lansOf(spec));
  }

  get #external(): readonly string[] {
    return this.#shared.filter((name) => this.#facts.existing.has(name));
  }

  #optionsOf(network: string): object {
    const joined = this.#services
      .flatMap(({ spec }) => spec.networks ?? [])
      .filter(({ name }) => name === network);
    const { subnet, gateway } = joined.find((one) => one.subnet !== undefined) ?? {};
    return {
      internal: joined.some(({ internal }) => internal) || undefined,
      ipam: subnet && { config: [{ subnet, gateway }] },
    };
  }

  get #default(): string {
    return `${this.#project}_default`;
  }

  get #names(): readonly string[] {
    const listed = this.#services.flatMap(({ spec }) => spec.networks ?? []).map(({ name }) => name);
    return [...new Set([this.#default, ...listed])];
  }

  get #shared(): readonly string[] {
    return this.#names.filter((name) => this.#ownKeyOf(name) === undefined);
  }

  #ownKeyOf(name: string): string | undefined {
    const { ofOthers, existing } = this.#facts;
    if (!name.startsWith(`${this.#project}_`) || ofOthers.has(name)) return undefined;
    const key = name.slice(this.#project.length + 1);
    return !existing.has(name) || existing.get(name) === key ? key : undefined;
  }
}

const endpointOf = ({ driver, address, ipv6, mac, aliases }: Lan): object => ({
  aliases,
  ipv4_address: address,
  ipv6_address: ipv6?.address,
  mac_address: driver === 'macvlan' ? (mac ?? macOf(address)) : undefined,
});
