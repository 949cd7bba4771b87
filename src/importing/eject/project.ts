// Writes the Compose files of an app that leaves the cluster.
//
// compose.yaml is the user's own file if that still gives the services that run, and is otherwise written from them. Either way,
// compose.override.yaml has what changes without an edit of the file: images, the values of variables, networks, and where the data is.

import type { KeptPort } from '../../model/network/hosts.ts';
import { hasLan } from '../../model/network/lan.ts';
import { joinedServiceOf } from '../../model/services/container-options.ts';
import { substituted } from '../../model/services/substitution.ts';
import { composeText } from '../compose/write.ts';
import type { KeptProject } from '../kept-project.ts';
import { EjectedNetworks, type NetworkFacts } from './networks.ts';
import { type OwnFiles, ownFilesOf } from './own-file.ts';
import { composeServiceOf, conditionOfSpec, portsOf, privilegedKeys, scaleOf } from './service.ts';
import { type Storage, storageDefinitionsOf, storageOf } from './storage.ts';

/** A service with what its container has. */
export interface EjectedService extends Storage {
  readonly image: string;
  /** No registry serves it. */
  readonly isImageLocal: boolean;
  /** The HEALTHCHECK of its image is known to apply. */
  readonly hasImageCheck: boolean;
  /** Its ports have an address that its file does not show. */
  readonly hasDefaultAddress?: boolean;
  readonly env: Readonly<Record<string, string>>;
  /** Those of `spec` that it gets. */
  readonly devices: Storage['spec']['devices'];
}

interface EjectedApp {
  readonly name: string;
  readonly services: readonly EjectedService[];
  /** The values that its containers have, by the names of their secrets. */
  readonly secrets: ReadonlyMap<string, string>;
  readonly kept: KeptProject | undefined;
  readonly networks: NetworkFacts;
  /** The containers of this machine's engine, each with its Compose project. */
  readonly containers: ReadonlyMap<string, string | undefined>;
  /** By the services of other apps: the names of their containers. */
  readonly otherContainers?: ReadonlyMap<string, string>;
  /** Those that have another number in the cluster than in its file. `keeps` is about this machine. */
  readonly movedPorts: readonly KeptPort[];
}

interface EjectedProject {
  readonly files: Readonly<Record<string, string>>;
  /** Undefined if compose.yaml is the user's own file. */
  readonly whyWritten: string | undefined;
  /** The arguments of `docker network create` for each network that must exist before Compose starts. */
  readonly externalNetworks: readonly string[];
}

type Keys = Readonly<Record<string, unknown>>;

export function ejectedProject(app: EjectedApp): EjectedProject {
  const { services, kept } = app;
  // Under this name, Compose replaces the containers that an earlier release has left, and other projects know its networks.
  const name = kept?.name ?? app.name;
  const titles = new Map(kept?.services.map((one) => [one.name, one.title]));
  const titleOf = (service: string): string => titles.get(service) ?? service;
  const byTitle = (write: (service: EjectedService) => object): object =>
    Object.fromEntries(services.map((one) => [titleOf(one.name), write(one)]));
  const networks = new EjectedNetworks(name, services, app.networks);
  const own = ownFilesOf(kept, app);
  const isWritten = typeof own === 'string';

  const overOwn = (one: EjectedService, { unused, containerNames }: OwnFiles): Keys => {
    const running = serviceOf(one, app, titleOf);
    const keys = [...privilegedKeys, ...(unused.length > 0 ? ['depends_on', 'links'] : [])];
    const isTaken = [
      containerNames.get(titleOf(one.name)) ?? '',
      ...(one.spec.container?.aliases ?? []),
    ].some((container) => app.containers.has(container) && app.containers.get(container) !== name);
    return {
      ...Object.fromEntries(keys.map((key) => [key, running[key] ?? null])),
      ...removed,
      ...(hasLan(one.spec) && { mac_address: null }),
      ...(isTaken && { container_name: null }),
    };
  };
  // It continues at the port at which this machine serves it. On other nodes, that of its file belongs to another app.
  const keptPorts = app.movedPorts.filter(({ keeps }) => keeps !== false);
  const hasMoved = ({ spec }: EjectedService): boolean =>
    String(portsOf(spec, app.movedPorts)) !== String(portsOf(spec));
  const override = {
    name,
    services: {
      ...byTitle((one) => ({
        ...(!isWritten && overOwn(one, own)),
        ...overrideOf(one),
        ...((hasMoved(one) || one.hasDefaultAddress === true) && { ports: portsOf(one.spec, keptPorts) }),
        networks: networks.of(one, isWritten),
      })),
      ...(!isWritten && Object.fromEntries(own.unused.map((title) => [title, null]))),
    },
    networks: networks.definitions(isWritten),
    ...storageDefinitionsOf(services, app.secrets),
  };
  const used = Object.entries(override).filter(([, value]) => Object.keys(value as object).length > 0);
  const base = isWritten
    ? {
        'compose.yaml': composeText({ name, services: byTitle((one) => serviceOf(one, app, titleOf)) }),
      }
    : own.files;
  return {
    files: { ...base, 'compose.override.yaml': composeText(Object.fromEntries(used), { replaces: true }) },
    whyWritten: isWritten ? own : undefined,
    externalNetworks: networks.creations,
  };
}

function serviceOf(
  { name, spec, devices }: EjectedService,
  { services: all, otherContainers }: EjectedApp,
  titleOf: (service: string) => string,
): Keys {
  const conditions = new Map(all.map((one) => [one.name, conditionOfSpec(one.spec, one.hasImageCheck)]));
  const conditionOf = (service: string): string => conditions.get(service) ?? 'service_started';
  // Compose refuses a dependency on a service of another app.
  const dependsOn = spec.dependsOn?.filter((one) => conditions.has(one));
  const sharesMemory = all.some((one) => joinedServiceOf(one.spec.container?.ipc ?? '') === name);
  return {
    image: spec.image,
    ...composeServiceOf(
      { ...spec, dependsOn, devices },
      { titleOf, conditionOf, containerOf: (one) => otherContainers?.get(one) },
    ),
    ...(sharesMemory && spec.container?.ipc === undefined && { ipc: 'shareable' }),
  };
}

/** What these keys of the user's file refer to is now an image, a variable or a mount, or has been chosen. */
const removed = { build: null, env_file: null, secrets: null, volumes_from: null, profiles: null };

function overrideOf(service: EjectedService): object {
  const { name, spec, image, isImageLocal, env } = service;
  const { substitute, hostname, network, uts } = spec.container ?? {};
  const filled = (words: readonly string[] | undefined): readonly string[] | undefined =>
    words?.map((word) => substituted(word, substitute, env));
  const check = filled(spec.health?.ready?.command);
  const hasReplicaName =
    (hostname ?? network ?? uts) === undefined && scaleOf(spec) === 1 && spec.everyNode !== true;
  return {
    image,
    pull_policy: isImageLocal ? 'never' : null,
    ...(substitute && {
      entrypoint: filled(spec.command),
      command: spec.args.length > 0 ? filled(spec.args) : undefined,
      healthcheck: check && { test: ['CMD', ...check] },
    }),
    // Programs such as RabbitMQ keep their data under the host name.
    ...(hasReplicaName && { hostname: `${name}-0`.slice(0, 63) }),
    environment: env,
    ...storageOf(service),
  };
}
