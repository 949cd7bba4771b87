// Compares a Compose project with its containers. Both are reduced to facts: texts by a title, such as "the mount at /data".
//
// D1. A difference names its title and never a value, which may be a password.

import { groupBy } from '../../lib/group-by.ts';
import { resolve } from '../../lib/posix-path.ts';
import { agentVariables } from '../../model/manifest/rules.ts';
import type { Disk } from '../compose/load/disk.ts';
import type { Field } from '../compose/load/field.ts';
import { type LoadOptions, loadProject, type Project } from '../compose/load/project.ts';
import { definitionOf, externalNameOf, type Member } from '../compose/translate/app.ts';
import { UnsetVariables } from '../compose/translate/coolify.ts';
import { labelsOf, readEnvironment } from '../compose/translate/environment.ts';
import { targetOf } from '../compose/translate/files.ts';
import { joinedTitle, membersOf } from '../compose/translate/members.ts';
import { commandLineOf } from '../compose/translate/program.ts';
import { networksOf as networkKeysOf } from '../compose/translate/shared-networks.ts';
import { Findings } from '../draft.ts';
import { needsDigest, stoppedIn } from './compose-file.ts';
import {
  canonicalImage,
  defaultAddressOf,
  entrypointOf,
  isAnonymous,
  mountsOf,
  networksOf,
  portsOf,
  variablesIn,
  variablesOf,
} from './facts.ts';
import { type Config, type Container, type Group, isRunning, joinedIn, serviceOf } from './inspected.ts';
import { isOfTool, restartTextOf } from './settings.ts';

type Fact = readonly [title: string, value: string | undefined];

export interface Comparison {
  /** With the profiles that the containers show. */
  readonly options: LoadOptions;
  readonly differences: readonly string[];
  /** By service and path: the files that Compose copies into containers, from `content` or `environment`. */
  readonly copied: ReadonlyMap<string, ReadonlyMap<string, string | undefined>>;
}

/** Throws like {@link loadProject}. */
export function compareProject(
  disk: Disk,
  paths: readonly string[],
  given: LoadOptions,
  group: Group,
): Comparison {
  const unset = new UnsetVariables(given);
  const byService = groupBy(group.containers, serviceOf);
  const profiles = profilesOf(
    loadProject(disk, paths, { ...given, profiles: ['*'] }, unset.textFor),
    byService,
  );
  const options = { ...given, profiles };
  const project = loadProject(disk, paths, options, unset.textFor);
  const members = membersOf(project, new Findings(() => {}), () => true);
  const differences = [...byService]
    .filter(([title, containers]) => !members.has(title) && containers.some(isRunning))
    .map(([title]) => `${title} runs, but the file does not give it`);
  for (const [title, member] of members) {
    readEnvironment(member, { project, unset });
    const containers = byService.get(title) ?? [];
    const { service } = member;
    const replicas = (service.get('deploy')?.get('replicas') ?? service.get('scale'))?.number() ?? 1;
    if (containers.length !== replicas)
      differences.push(
        `${title}: the number of containers is ${containers.length}, and ${replicas} in the file`,
      );
    // The file would start it. A step that has completed runs at each `docker compose up`, too.
    if (stoppedIn(group).includes(title) && !containers.every(hasCompleted))
      differences.push(`${title}: the file starts it`);
    if (member.build !== undefined || service.get('pull_policy')?.text() === 'always')
      differences.push(
        `${title}: the file builds or pulls an image, which may differ from the one that runs`,
      );
    for (const container of containers) {
      const image = container.image?.Config ?? {};
      const usual = defaultAddressOf(container, group.host);
      const wanted = new Map([
        ...factsOfService(member, project, image),
        ...(service.get('ports')?.items() ?? []).flatMap((item) => portsOfItem(item, usual)),
        ...labelFacts([...Object.entries(image.Labels ?? {}), ...labelsOf(service, { project, unset })]),
      ]);
      const actual = new Map(factsOfContainer(container, group, wanted));
      for (const fact of new Set([...wanted.keys(), ...actual.keys()]))
        if (wanted.get(fact) !== actual.get(fact))
          differences.push(`${title}: ${fact} differs from the file`);
    }
  }
  const copied = new Map([...members].map(([title, { service }]) => [title, copiesOf(service, project)]));
  return { options, differences: [...new Set(differences)], copied };
}

const hasCompleted = ({ State, HostConfig }: Container): boolean =>
  State.Status === 'exited' &&
  State.ExitCode === 0 &&
  !['always', 'unless-stopped'].includes(HostConfig.RestartPolicy.Name);

/** Those whose services all have containers. */
function profilesOf({ services }: Project, existing: ReadonlyMap<string, unknown>): readonly string[] {
  const pairs = [...services].flatMap(([title, service]) =>
    (service.get('profiles')?.texts() ?? []).map((profile) => ({ profile, title })),
  );
  return [...groupBy(pairs, ({ profile }) => profile)]
    .filter(([, all]) => all.every(({ title }) => existing.has(title)))
    .map(([profile]) => profile);
}

const variableFacts = (variables: Iterable<readonly [string, string | undefined]>): readonly Fact[] =>
  [...variables]
    .filter(([name]) => !agentVariables.includes(name))
    .map(([name, value]) => [`the variable ${name}`, value]);

const labelFacts = (labels: readonly (readonly [string, string])[]): readonly Fact[] =>
  labels.filter(([name]) => !isOfTool(name)).map(([name, value]) => [`the label ${name}`, value]);

const mountFact = (target: string, source: string, isReadOnly = false): Fact => [
  `the mount at ${resolve('/', target)}`,
  source + (isReadOnly ? ' read-only' : ''),
];

const volumeText = (name: string, options: Iterable<readonly [string, string]>, subpath = ''): string =>
  JSON.stringify([name, subpath, ...[...options].map((pair) => pair.join('=')).toSorted()]);

const portFact = (address: string, published: string, port: string): Fact => [
  `the port ${[address.replace(/^0\.0\.0\.0$/, ''), published.replace(/^0$/, ''), port].filter(Boolean).join(':')}`,
  'published',
];

/** The name of an anonymous volume counts only if `wanted` gives one. */
function factsOfContainer(
  container: Container,
  group: Group,
  wanted: ReadonlyMap<string, string | undefined>,
): readonly Fact[] {
  const { Config, HostConfig, hasCurrentImage } = container;
  const hasItsName = hasCurrentImage && (Config.Image?.includes('@') === true || !needsDigest(container));
  const owner = joinedIn(group, HostConfig.NetworkMode);
  const mode = /^(?:host$|none$|container:)/.test(HostConfig.NetworkMode)
    ? HostConfig.NetworkMode
    : undefined;
  const mounts = mountsOf(container).map((mount) => {
    const { Type, Name = '', Source, Destination, RW } = mount;
    if (Type !== 'volume') return mountFact(Destination, Type === 'bind' ? resolve('/', Source) : Type, !RW);
    const options = group.host.volumes.find((one) => one.Name === Name)?.Options ?? {};
    const subpath = HostConfig.Mounts?.find(({ Target }) => Target === Destination)?.VolumeOptions?.Subpath;
    const [title, anonymous] = mountFact(Destination, 'anonymous', !RW);
    if (isAnonymous(mount) && wanted.get(title) === anonymous) return [title, anonymous] as const;
    return mountFact(Destination, volumeText(Name, Object.entries(options), subpath), !RW);
  });
  const optional: readonly Fact[] = [
    ['the runtime', group.host.isPodman ? undefined : HostConfig.Runtime],
    ...Object.entries(container.NetworkSettings.Networks ?? {}).map(([name, { IPAddress }]): Fact => [
      `the address in ${name}`,
      IPAddress,
    ]),
  ];
  return [
    ['the image', hasItsName ? canonicalImage(Config.Image ?? '') : container.Image],
    ...(container.secretVariables ?? []).map((name): Fact => [`the secret ${name}`, 'given']),
    ['the command', JSON.stringify([...entrypointOf(container, group.host), ...(Config.Cmd ?? [])])],
    ['the user', Config.User || undefined],
    ...variableFacts(variablesOf(container, group.host)),
    ...mounts,
    ...Object.keys(HostConfig.Tmpfs ?? {}).map((target) => mountFact(target, 'tmpfs')),
    ...settingFactsOf(container),
    ...portsOf(container, group.host).map(({ address, published, port }) =>
      portFact(address, published, port),
    ),
    ['the network mode', owner === undefined ? mode : serviceOf(owner)],
    ...networksOf(container).map((name): Fact => [`the network ${name}`, 'joined']),
    // These count only if the file names them. Podman reports no runtime, and a stopped container has no address.
    ...optional.flatMap(([title, value]): Fact[] =>
      wanted.has(title) ? [[title, value || wanted.get(title)]] : [],
    ),
  ];
}

/** The further settings that decide where a container writes, who reaches it, and whether it runs. */
const settingFactsOf = ({ Config, HostConfig }: Container): readonly Fact[] => [
  ['the working directory', resolve('/', Config.WorkingDir ?? '')],
  ['the restart policy', restartTextOf(HostConfig.RestartPolicy)?.replace(/:.*/, '')],
  ['privileged', String(HostConfig['Privileged'] === true)],
  ['read_only', String(HostConfig['ReadonlyRootfs'] === true)],
  ...labelFacts(Object.entries(Config.Labels ?? {})),
];

function settingFactsOfService(service: Field, image: Config): readonly Fact[] {
  const policy = service.get('deploy')?.get('restart_policy');
  const restart = policy
    ? (policy.get('condition')?.text() ?? 'any')
    : (service.get('restart')?.text() ?? '');
  return [
    ['the working directory', resolve('/', service.get('working_dir')?.text() || (image.WorkingDir ?? ''))],
    [
      'the restart policy',
      restart.replace(/^(?:no|none|false)$|:.*/, '').replace('any', 'always') || undefined,
    ],
    ...['privileged', 'read_only'].map((key): Fact => [key, String(service.get(key)?.flag() === true)]),
  ];
}

function factsOfService(member: Member, project: Project, image: Config): readonly Fact[] {
  const { service, env } = member;
  const name = service.get('image')?.text() || `${project.name}-${member.title}`;
  const [entrypoint, command] = ['entrypoint', 'command'].map((key) => {
    const field = service.get(key);
    return field && commandLineOf(field).words;
  });
  const usual = entrypoint === undefined ? (image.Cmd ?? []) : [];
  const words = [...(entrypoint ?? image.Entrypoint ?? []), ...(command?.length ? command : usual)];
  const mode = service.get('network_mode')?.text() || undefined;
  const networks = (mode === undefined ? networkKeysOf(member) : []).map(([key, options]) => {
    const definition = project.model.get('networks')?.get(key) ?? options.part(null);
    return [engineNameOf(project, definition, key), options.get('ipv4_address')?.text()] as const;
  });
  const runtime = service.get('runtime')?.text();
  return [
    ['the image', canonicalImage(name)],
    ['the command', JSON.stringify(words)],
    ['the user', service.get('user')?.text() || image.User || undefined],
    ...settingFactsOfService(service, image),
    ...variableFacts([...variablesIn(image), ...env]),
    ...Object.keys(image.Volumes ?? {}).map((target) => mountFact(target, 'anonymous')),
    ...mountsOfService(service, project),
    ...(service.get('tmpfs')?.texts() ?? []).map((one) => mountFact(one.replace(/:.*/, ''), 'tmpfs')),
    ...filesOf(service, project).flatMap(([target, definition]) => {
      const file = definition.get('file')?.filePath();
      return file ? [mountFact(target, file, true)] : [];
    }),
    ['the network mode', mode === 'bridge' ? undefined : (joinedTitle(project, mode ?? '') ?? mode)],
    ...networks.map(([network]): Fact => [`the network ${network}`, 'joined']),
    ...networks.flatMap(([network, address]): Fact[] =>
      address ? [[`the address in ${network}`, address]] : [],
    ),
    ...(runtime ? [['the runtime', runtime] as const] : []),
  ];
}

const engineNameOf = (project: Project, definition: Field, key: string): string =>
  externalNameOf(definition, key) ?? (definition.get('name')?.text() || `${project.name}_${key}`);

/** The targets of its secrets and configs, each with its definition. */
const filesOf = (service: Field, project: Project): readonly (readonly [string, Field])[] =>
  (['secrets', 'configs'] as const).flatMap((section) =>
    (service.get(section)?.items() ?? []).map((item) => {
      const definition = definitionOf(project, section, item.get('source') ?? item);
      return [targetOf(section, item), definition] as const;
    }),
  );

const contentOf = (definition: Field): string | undefined => {
  const variable = definition.get('environment')?.text();
  return variable === undefined ? definition.get('content')?.text() : definition.variable(variable);
};

function copiesOf(service: Field, project: Project): ReadonlyMap<string, string | undefined> {
  const copies = filesOf(service, project).filter(([, definition]) => definition.get('file') === undefined);
  return new Map(copies.map(([target, definition]) => [target, contentOf(definition)]));
}

/** The mounts of `volumes_from` are not listed, so they count as differences, and a written file spells them out. */
const mountsOfService = (service: Field, project: Project): readonly Fact[] =>
  (service.get('volumes')?.items() ?? []).map((item) => {
    const [type, source] = [item.get('type')?.text() ?? 'volume', item.get('source')];
    const fact = (text: string): Fact =>
      mountFact(item.get('target')?.text() ?? '', text, item.get('read_only')?.flag());
    if (source === undefined || source.text() === '') return fact(type === 'volume' ? 'anonymous' : type);
    if (type !== 'volume') return fact(source.filePath());
    const definition = definitionOf(project, 'volumes', source);
    const options = (definition.get('driver_opts')?.entries() ?? []).map(
      ([key, one]) => [key, one.text()] as const,
    );
    const subpath = item.get('volume')?.get('subpath')?.text();
    return fact(volumeText(engineNameOf(project, definition, source.text()), options, subpath));
  });

/** `usual`: the address of a port that names none. */
function portsOfItem(item: Field, usual: string): readonly Fact[] {
  const textOf = (key: string): string => item.get(key)?.text() ?? '';
  const [address, published] = [textOf('host_ip').replace(/^\[(.*)\]$/, '$1') || usual, textOf('published')];
  const [first = 0, last = first] = textOf('target').split('-').map(Number);
  const protocol = textOf('protocol').toLowerCase() || 'tcp';
  return Array.from({ length: Math.min(last - first + 1, 2 ** 16) }, (_, at) => {
    const own = first === last || published === '' ? published : String(Number.parseInt(published, 10) + at);
    return portFact(address, own, `${first + at}/${protocol}`);
  });
}
