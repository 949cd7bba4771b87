// The networks of an ejected app. Its own ones keep their keys, and so their definitions in the user's file.
//
// A network that it shares has its name as key in every project, because Compose refuses one that it has created under another key.
// So the first project that starts creates it. One that exists already is external: Compose would refuse or replace it.

import { asksForIsolation } from '../../model/network/segments.ts';
import type { ServiceSpec } from '../../model/objects.ts';

export interface NetworkFacts {
  /** The networks on which other apps of the cluster are. */
  readonly ofOthers: ReadonlySet<string>;
  /** The networks of this machine's engine, each with the key under which Compose has created it. */
  readonly existing: ReadonlyMap<string, string | undefined>;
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

  /** The names of those that Compose does not create. */
  get external(): readonly string[] {
    return this.#shared.filter((name) => this.#facts.existing.has(name));
  }

  /** For the top level of a file. `withOwn`: no other file defines the app's own networks. */
  definitions(withOwn: boolean): object {
    const own = withOwn ? this.#names.flatMap((name) => this.#ownKeyOf(name) ?? []) : [];
    return Object.fromEntries([
      ...own.map((key) => [key, this.#optionsOf(`${this.#project}_${key}`)]),
      ...this.#shared.map((name) => [
        name,
        this.external.includes(name) ? { name, external: true } : { name, ...this.#optionsOf(name) },
      ]),
    ]);
  }

  /** `networks` of a service. `joinsAll`: it also needs the network that all containers of an app have, unless that is isolated. */
  of({ name, spec }: Member, joinsAll: boolean): object | undefined {
    if (spec.container?.network !== undefined) return undefined;
    const inApp = spec.container?.aliases ?? [];
    // A service on every node has reached the others through the cluster's names.
    const isMerged = joinsAll && !this.#services.some((one) => asksForIsolation({ spec: one.spec }));
    const further = spec.everyNode === true ? this.#names : isMerged ? [this.#default] : [];
    const joined: NonNullable<ServiceSpec['networks']> = [
      ...further.map((network) => ({ name: network, aliases: inApp })),
      ...(spec.networks ?? [{ name: this.#default, aliases: inApp }]),
    ];
    return Object.fromEntries(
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
