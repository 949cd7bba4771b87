// The state that the steps of the translation share: the app under construction, and its members.

import type { RandomRecipe } from '../../../lib/random-secret.ts';
import type { ClusterFacts, StoredValue } from '../../../model/commit-plan.ts';
import type { DataFacts } from '../../../model/data-facts.ts';
import type { EngineAddresses } from '../../../model/network/default-address.ts';
import { type Hosts, hostsIn } from '../../../model/network/hosts.ts';
import type { StackFacts } from '../../../model/network/stack-facts.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { Findings, ServiceDraft } from '../../draft.ts';
import { shortNameOf } from '../../image-ports.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import type { Scope, UnsetVariable } from '../load/interpolation.ts';
import type { LoadOptions, Project } from '../load/project.ts';
import type { Names } from './names.ts';
import type { RunningApp } from './running-app.ts';
import type { Protection, Storage } from './storage.ts';

/** What `orion start` knows about the cluster. `orion import` only prints, and knows none of it. */
export interface Cluster {
  readonly isSecure: boolean;
  /** The names of its settings. */
  readonly settings: ReadonlySet<string>;
  /** The names of its volumes. */
  readonly volumes: ReadonlySet<string>;
  /** The paths that its services mount. */
  readonly mountSources: ReadonlySet<string>;
  readonly stacks?: StackFacts | undefined;
  /** The program that listens on a TCP port of this machine, if that is a node. */
  readonly listenerOn?: ((port: number) => string | undefined) | undefined;
  /** A container of Traefik on this machine, if that is a node. */
  readonly localTraefik?: string | undefined;
  /** Those of this machine's engine, if that is a node. */
  readonly engineAddresses?: EngineAddresses | undefined;
  /** Which of its nodes run on this machine, and so have the files next to the Compose file. */
  readonly localNodes: { readonly kind: 'all' | 'none' } | { readonly kind: 'some'; readonly name: string };
  readonly data?: DataFacts | undefined;
  /** Only an exported file needs them. */
  readonly services?: readonly Service[];
  /** Only `orion start` can turn paths into volumes. */
  readonly protection?: Protection;
}

/** For a project whose files are on no node. */
export const remoteCluster = (cluster: ClusterFacts): Cluster => ({
  isSecure: cluster.isSecure,
  settings: new Set(cluster.settings),
  volumes: new Set(cluster.volumes),
  mountSources: new Set(cluster.mountSources),
  stacks: cluster.stacks,
  localNodes: { kind: 'none' },
  data: cluster.data,
});

export interface Port {
  readonly name: string;
  readonly target: number;
  /** On the network of its node: the same as `target`. */
  readonly port?: number;
  readonly publish?: number;
  /** The number of ports in a range. */
  readonly count?: number;
  readonly address?: string;
  readonly protocol?: 'udp';
}

export interface Build {
  /** The key `build`, which may be that of another service. */
  readonly field: Field;
  readonly source: string | NonNullable<ServiceSpec['source']>;
  /** The Dockerfile, within `source`. */
  readonly file: string;
  /** Names the files that are not sent. */
  readonly note?: string | undefined;
}

/** A Compose service that becomes a service of the app. */
export interface Member {
  /** Its name in the Compose file. */
  readonly title: string;
  readonly service: Field;
  /** Undefined: it runs its `image`. */
  readonly build: Build | undefined;
  readonly draft: ServiceDraft;
  /** Several steps add to these. */
  readonly container: Record<string, unknown>;
  readonly placement: Record<string, unknown>;
  readonly env: Map<string, string>;
  /** By the name of a value of `env`: the variables that it lacks. */
  readonly unsetIn: Map<string, readonly UnsetVariable[]>;
  readonly ports: Port[];
}

/** Supplies the variables that have no value (coolify.ts). */
export interface Unset {
  /** Whether the file itself refers to the secret, which must then keep its value. */
  isInFile(secret: string): boolean;
  readonly given: LoadOptions['variables'];
  readonly textFor: Scope['whenUnset'];
  generated(name: string, valueOf: Scope['valueOf']): string | undefined;
  withReferences(text: string, app: App): string;
  checkText(text: string, app: App): void;
}

export interface App {
  /** In the cluster. */
  readonly name: string;
  readonly project: Project;
  readonly cluster: Cluster | undefined;
  /** See `LoadOptions.adapts`. */
  readonly adapts: boolean;
  /** See `LoadOptions.engineInternals`. */
  readonly engineInternals: readonly string[];
  /** See `LoadOptions.defaultAddresses`. */
  readonly defaultAddresses: Readonly<Record<string, string>>;
  /** See `LoadOptions.formerAddresses`. */
  readonly formerAddresses: ReadonlyMap<string, readonly string[]>;
  /** See `LoadOptions.engineSubnets`. */
  readonly engineSubnets: NonNullable<LoadOptions['engineSubnets']>;
  readonly unset: Unset;
  /** By title. */
  readonly members: ReadonlyMap<string, Member>;
  readonly volumeNames: Names;
  readonly storage: Storage;
  readonly running: RunningApp;
  /** Of secrets and settings. */
  readonly valueNames: Names;
  /** Comments on the whole app. */
  readonly findings: Findings;
  /** By name. */
  readonly stored: Map<string, StoredValue>;
  readonly randomSecrets: Map<string, RandomRecipe>;
  readonly routes: Record<string, unknown>[];
}

/** The top-level definition that `reference` names, such as a volume. Throws INVALID if there is none. */
export function definitionOf({ model }: Project, section: string, reference: Field): Field {
  const name = reference.text();
  const definitions = model.get(section)?.entries() ?? [];
  reference.spend(costOfSearch(definitions.length));
  const [, definition] = definitions.find(([key]) => key === name) ?? [];
  if (definition !== undefined) return definition;
  throw reference.error(`"${name}" is not defined: add it to "${section}" at the top level of the file`);
}

/** Such as `web` for `ghcr.io/me/web:3`. Empty if it names no image. */
export const imageNameOf = ({ service }: Member): string => shortNameOf(service.get('image')?.text() ?? '');

/** Whether its services may have shares, SELinux labels and mount propagation. */
export const mayUseMountOptions = ({ cluster }: App): boolean => cluster?.stacks?.isAdmin !== false;

export const isOnHost = ({ container }: Member): boolean => container['network'] === 'host';

export const hostsOf = ({ cluster }: App): Hosts => hostsIn(cluster?.stacks?.hosts);

/** Adds to an option of the container that is a list. */
export function addToOption({ container }: Member, option: string, values: readonly string[]): void {
  container[option] = [...new Set([...((container[option] ?? []) as readonly string[]), ...values])];
}

/** Pays for one search through all members and their ports. */
export function payForPortSearch({ project, members }: App): void {
  let items = members.size;
  for (const { ports } of members.values()) items += ports.length;
  project.model.spend(costOfSearch(items));
}

/** The name of a volume, network, secret or config that Compose does not create; otherwise undefined. */
export function externalNameOf(definition: Field, key: string): string | undefined {
  const external = definition.get('external');
  if (external?.content instanceof Map) return external.get('name')?.text() ?? key;
  return external?.flag() === true ? (definition.get('name')?.text() ?? key) : undefined;
}

/** Undefined if nothing is left. */
export function withoutAbsent(
  fields: Readonly<Record<string, unknown>>,
): Record<string, unknown> | undefined {
  const given = Object.entries(fields).filter(
    ([, value]) => value !== undefined && !(Array.isArray(value) && value.length === 0),
  );
  return given.length === 0 ? undefined : Object.fromEntries(given);
}
