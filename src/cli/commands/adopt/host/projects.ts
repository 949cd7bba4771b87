// Finds the projects of an engine, each with a Compose file that gives its containers. The containers are the truth: the user's
// file counts only if it agrees with them. It changes nothing.

import { resolve } from 'node:path';
import { type ComposeDraft, convertCompose } from '../../../../importing/compose/compose.ts';
import type { LoadOptions } from '../../../../importing/compose/load/project.ts';
import { validName } from '../../../../importing/compose/translate/names.ts';
import { changesIn, lossesIn } from '../../../../importing/containers/changes.ts';
import {
  composeFileOf,
  doubtfulImagesOf,
  localImagesOf,
  stoppedIn,
} from '../../../../importing/containers/compose-file.ts';
import { type Comparison, compareProject } from '../../../../importing/containers/differences.ts';
import {
  defaultAddressOf,
  mountsOf,
  networksOf,
  portsOf,
  variablesIn,
} from '../../../../importing/containers/facts.ts';
import {
  composeLabelOf,
  type Container,
  type Group,
  hasImage,
  type Host,
  isRunning,
  joinedIn,
  nameOf,
  type RestartPolicy,
  serviceOf,
} from '../../../../importing/containers/inspected.ts';
import { obstaclesIn } from '../../../../importing/containers/obstacles.ts';
import { differingOptions } from '../../../../importing/containers/options.ts';
import { messageOf, OrionError } from '../../../../lib/errors.ts';
import { groupBy } from '../../../../lib/group-by.ts';
import { type Engine, EngineGone } from '../../../../platform/engine/engine.ts';
import { localDisk } from '../../../../project/other-tools/compose/local-disk.ts';
import type { Environment } from '../../../connection/context-file.ts';
import { readContainers, readHost } from './engine-state.ts';
import { type Carried, type Given, OwnLayers } from './own-layers.ts';
import { diskOf, writtenFileOf } from './written-file.ts';

interface HostContainer {
  readonly id: string;
  readonly name: string;
  readonly service: string;
  readonly state: string;
  readonly isRunning: boolean;
  readonly startedAt: string;
  readonly networkMode: string;
  /** Those of `--pid` and `--ipc`. */
  readonly otherModes?: readonly (string | undefined)[];
  readonly restart: RestartPolicy;
  readonly image: string;
  readonly imageId: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly networks: readonly string[];
  /** On those networks, while it runs. */
  readonly addresses?: readonly string[];
  /** The same by network. */
  readonly addressOn?: Readonly<Record<string, string>>;
  readonly mounts: readonly {
    readonly type: string;
    readonly source: string;
    readonly volume: string | undefined;
    readonly target: string;
    readonly readOnly: boolean;
  }[];
  readonly ports: readonly {
    readonly address: string;
    readonly published: number;
    readonly target: number;
    readonly protocol: string;
  }[];
  /** See `Program` of access/programs.ts. */
  readonly details: {
    readonly words: readonly string[];
    readonly variables: Readonly<Record<string, string | undefined>>;
    readonly exposed: readonly number[];
    readonly fixedOn: readonly string[];
  };
}

interface ProjectFile {
  readonly source: 'file' | 'containers';
  readonly paths: readonly string[];
  readonly options: LoadOptions;
  /** Of the file that was written from the containers (written-file.ts). */
  readonly text: string | undefined;
  /** Why the user's file is not used. */
  readonly differences: readonly string[];
  /** Why the project must stay as it is. */
  readonly obstacles: readonly string[];
}

export interface HostProject extends ProjectFile {
  readonly name: string;
  /** Includes those that are stopped. */
  readonly containers: readonly HostContainer[];
  /** Where Compose was run, which may have been in another container. */
  readonly directory: string | undefined;
  readonly isRootless?: boolean;
  /** Its engine is not that of the agent, which lacks an image of it. */
  readonly hasForeignImages?: boolean;
  /** Its variables and files that only a secure cluster keeps private. */
  readonly secrets?: readonly string[];
  /** Reads `options.layers` again, since its containers write until they stop. */
  readonly readLayers?: (source: ProjectFile['source']) => Promise<Carried>;
  readonly localImages: readonly string[];
  readonly doubtfulImages: ReturnType<typeof doubtfulImagesOf>;
  /** What its app will lack, as far as no file shows it. */
  readonly changes: readonly string[];
  /** The data that its app does not get. */
  readonly losses?: readonly string[];
}

/** The ids that these names of images have in the agent's engine. Undefined if that cannot be asked. */
export type ImagesOnNode = (names: readonly string[]) => Promise<readonly (string | undefined)[] | undefined>;

/** Sorted by name. A container that cannot be read holds back only its own project. Throws EngineError or EngineGone. */
export async function readProjects(
  engine: Engine,
  env: Environment,
  imagesOnNode?: ImagesOnNode,
  onProject?: (done: number, count: number) => void,
): Promise<readonly HostProject[]> {
  const [host, found] = await Promise.all([readHost(engine), readContainers(engine)]);
  const withImage = found.filter(hasImage);
  const ids = await imagesOnNode?.(
    withImage.map(({ Config, Image, hasCurrentImage }) => (hasCurrentImage && Config.Image) || Image),
  );
  const all = found.map((one) =>
    Object.assign(one, {
      hasForeignImage: ids !== undefined && ids[withImage.indexOf(one)] !== one.image?.Id,
      HostConfig: withJoinedNames(one, found),
    }),
  );
  const groups = [...groupBy(all, (one) => composeLabelOf(one, 'project') ?? one).values()].map(
    (containers): Group => ({ name: projectNameOf(containers), containers, host }),
  );
  const byApp = groupBy(groups, ({ name }) => validName(name));
  const projects: HostProject[] = [];
  for (const group of groups) {
    onProject?.(projects.length, groups.length);
    const obstacles = [
      ...obstaclesIn(group),
      ...nameConflictsOf(group, byApp.get(validName(group.name)) ?? []),
    ];
    const isReadable = group.containers.every(hasImage);
    try {
      projects.push(isReadable ? await projectOf(engine, group, obstacles, env) : leftAsIs(group, obstacles));
    } catch (error) {
      if (error instanceof EngineGone) throw error;
      projects.push(leftAsIs(group, [`its containers cannot be read: ${messageOf(error)}`]));
    }
  }
  return projects.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** A project without a file. The plan needs its containers, so that the others take nothing from it. */
const leftAsIs = ({ name, containers, host }: Group, obstacles: readonly string[]): HostProject => ({
  name,
  containers: containers.map((one) => summaryOf(one, host)),
  directory: labelOf(containers, 'project.working_dir'),
  source: 'containers',
  paths: [],
  options: { env: {}, name, profiles: [] },
  text: undefined,
  differences: [],
  obstacles,
  localImages: [],
  doubtfulImages: [],
  changes: [],
});

/** `early`: the obstacles that need no file. */
async function projectOf(
  engine: Engine,
  plain: Group,
  early: readonly string[],
  env: Environment,
): Promise<HostProject> {
  const own = await OwnLayers.read(engine, plain, early.length === 0);
  const { group } = own;
  const { containers, host } = group;
  const { copied, ...file } = fileOf(own, env);
  const givenBy = (source: ProjectFile['source']): Given | undefined =>
    source === 'file' ? copied : undefined;
  const { layers, obstacles, changes, secrets } = own.beyond(givenBy(file.source));
  const restarted = file.source === 'file' ? stoppedIn(group) : [];
  return {
    ...leftAsIs(group, early),
    ...file,
    options: {
      ...file.options,
      engineInternals: host.networks.filter(({ Internal }) => Internal === true).map(({ Name }) => Name),
      defaultAddresses: defaultAddressesOf(group),
      formerAddresses: formerAddressesOf(group),
      engineSubnets: host.subnets,
      layers,
    },
    isRootless: host.info.SecurityOptions?.includes('name=rootless') === true,
    hasForeignImages: containers.some(({ hasForeignImage }) => hasForeignImage),
    obstacles: [...early, ...file.obstacles, ...obstacles],
    secrets,
    readLayers: async (source) => (await OwnLayers.read(engine, plain, true)).beyond(givenBy(source)),
    localImages: localImagesOf(group),
    doubtfulImages: doubtfulImagesOf(group),
    changes: [
      ...restarted.map((title) => `${title} has ended, and runs again`),
      ...changes,
      ...changesIn(group),
    ],
    losses: lossesIn(group),
  };
}

const defaultAddressesOf = ({ containers, host }: Group): LoadOptions['defaultAddresses'] =>
  Object.fromEntries(
    containers
      .map((one) => [serviceOf(one), defaultAddressOf(one, host)] as const)
      .filter(([, address]) => address !== ''),
  );

const formerAddressesOf = ({ containers }: Group): LoadOptions['formerAddresses'] =>
  Object.fromEntries(
    containers.filter(isRunning).map((one) => [serviceOf(one), Object.values(addressesOf(one))]),
  );

const addressesOf = ({ NetworkSettings }: Container): Readonly<Record<string, string>> =>
  Object.fromEntries(
    Object.entries(NetworkSettings.Networks ?? {}).flatMap(([name, { IPAddress }]) =>
      IPAddress ? [[name, IPAddress]] : [],
    ),
  );

/** The id of a container whose namespace it joins ends with that container, so one of another project is given by its name. */
function withJoinedNames(container: Container, containers: readonly Container[]): Container['HostConfig'] {
  const project = composeLabelOf(container, 'project');
  const named = (['NetworkMode', 'PidMode', 'IpcMode'] as const).flatMap((key) => {
    const mode = container.HostConfig[key] ?? '';
    const owner = mode.startsWith('container:') ? joinedIn({ containers }, mode) : undefined;
    const isForeign = owner && (project === undefined || composeLabelOf(owner, 'project') !== project);
    return isForeign ? [[key, `container:${nameOf(owner)}`] as const] : [];
  });
  return { ...container.HostConfig, ...Object.fromEntries(named) };
}

/** That of a running container counts first. */
const labelOf = (containers: readonly Container[], name: string): string | undefined =>
  [...containers.filter(isRunning), ...containers].map((one) => composeLabelOf(one, name)).find(Boolean);

/** It is also the name of a directory, and any container can have any label. */
const projectNameOf = (containers: readonly Container[]): string =>
  (labelOf(containers, 'project') ?? containers.map(nameOf).join(''))
    .toLowerCase()
    .replaceAll(/[^\w-]/g, '-');

const nameConflictsOf = (group: Group, namesakes: readonly Group[]): readonly string[] =>
  namesakes
    .filter((other) => other !== group)
    .flatMap(({ containers }) => containers.filter(isRunning).slice(0, 1))
    .map((other) => `its app would have the same name as that of ${nameOf(other)}: rename a container`);

function fileOf(layers: OwnLayers, env: Environment): ProjectFile & { readonly copied: Given | undefined } {
  const { group } = layers;
  const { name, containers } = group;
  const directory = labelOf(containers, 'project.working_dir') ?? '/';
  const pathsIn = (label: string): readonly string[] | undefined =>
    labelOf(containers, `project.${label}`)
      ?.split(',')
      .map((path) => resolve(directory, path));
  const paths = pathsIn('config_files');
  const options = { env, name, profiles: [], isExact: true, envFiles: pathsIn('environment_file') };
  const own = paths && compared(paths, options, group);
  const { text, stopped, obstacles } = composeFileOf(group);
  const written = {
    paths: [writtenFileOf(name, env)],
    options: { env: {}, name, profiles: [], isExact: true },
    text,
  };
  let differences = own?.differences ?? [];
  if (paths !== undefined && own?.differences.length === 0) {
    const file = { paths, options: own.options, text: undefined };
    const [ours, actual] = [draftOf(file), draftOf(written)];
    differences = [
      ...layers.differencesFrom(own.copied),
      ...(ours && actual ? differingOptions(ours, actual, group.host.isPodman) : []),
    ];
    if (differences.length === 0)
      return { ...file, source: 'file', differences, obstacles: [], copied: own.copied };
  }
  return {
    ...written,
    source: 'containers',
    differences: [...differences, ...stopped.map((title) => `${title} is stopped, and stays so`)],
    obstacles,
    copied: own?.copied,
  };
}

/** Undefined if the import fails, which the plan reports for the file that counts. */
function draftOf(file: Pick<ProjectFile, 'paths' | 'options' | 'text'>): ComposeDraft | undefined {
  try {
    return convertCompose(diskOf(file), file.paths, { ...file.options, isPlan: true });
  } catch (error) {
    if (error instanceof OrionError) return undefined;
    throw error;
  }
}

function compared(paths: readonly string[], options: LoadOptions, group: Group): Comparison {
  const disk = localDisk();
  const unusable = (why: string): Comparison => ({ options, differences: [why], copied: new Map() });
  const missing = paths.find((path) => !disk.isFile(path));
  if (missing !== undefined) return unusable(`its file ${missing} is not on this machine`);
  try {
    return compareProject(disk, paths, options, group);
  } catch (error) {
    if (!(error instanceof OrionError)) throw error;
    return unusable(`its file cannot be read: ${error.message}`);
  }
}

const summaryOf = (container: Container, host: Host): HostContainer => ({
  id: container.Id,
  name: nameOf(container),
  service: serviceOf(container),
  state: container.State.Status,
  isRunning: isRunning(container),
  startedAt: container.State.StartedAt,
  networkMode: container.HostConfig.NetworkMode,
  otherModes: [container.HostConfig.PidMode, container.HostConfig.IpcMode],
  restart: container.HostConfig.RestartPolicy,
  image: container.Config.Image ?? '',
  imageId: container.Image,
  labels: container.Config.Labels ?? {},
  networks: networksOf(container),
  addresses: Object.values(addressesOf(container)),
  addressOn: addressesOf(container),
  mounts: mountsOf(container).map(({ Type, Source, Name, Destination, RW }) => ({
    type: Type,
    source: Source,
    volume: Name,
    target: Destination,
    readOnly: !RW,
  })),
  ports: portsOf(container, host).map(({ address, published, port }) => ({
    address,
    published: Number.parseInt(published, 10) || 0,
    target: Number.parseInt(port, 10),
    protocol: port.split('/')[1] ?? 'tcp',
  })),
  details: {
    words: container.Args ?? [],
    variables: Object.fromEntries(variablesIn(container.Config)),
    exposed: Object.keys({ ...container.image?.Config?.ExposedPorts, ...container.Config.ExposedPorts })
      .filter((port) => !port.endsWith('/udp'))
      .map((port) => Number.parseInt(port, 10)),
    fixedOn: Object.entries(container.NetworkSettings.Networks ?? {})
      .filter(([, { IPAMConfig }]) => IPAMConfig?.IPv4Address || IPAMConfig?.IPv6Address)
      .map(([name]) => name),
  },
});
