// Converts Compose files to manifests. An image stays a container; a service that Compose would build runs
// from its directory, without an image.
//
// C1. A container with its own network cannot reach other services on loopback, so one that refers to other
//     services uses its node's network.
// C2. Unsupported options are omitted, with a comment that suggests an alternative.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isRaw, type Raw } from '../../../model/documents/raw.ts';
import { addressOfService } from '../../../model/network/service-address.ts';
import { nameFrom } from '../project.ts';
import { type ComposeProject, type ComposeService, mapOf, readCompose } from './compose-file.ts';
import { composeHealth } from './compose-health.ts';
import { setMounts } from './compose-mounts.ts';
import { setOptions } from './compose-options.ts';
import { type ComposePort, pairsOf, portsOf, wordsOf } from './compose-values.ts';
import { pathFor, setDirectoryProgram } from './directory-program.ts';
import { recipeIn } from './dockerfile.ts';
import { type ManifestDraft, namesFor, ServiceDraft, shown } from './draft.ts';
import { isHttpPort, portOfImage } from './image-ports.ts';
import { type Peer, type Reference, referencesIn, withAddressedPeers, withAddresses } from './peers.ts';
import { isToldByAgents, variablesOfFile } from './variables.ts';

export interface ImportOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly profiles: readonly string[];
}

/** A service during conversion. */
interface Entry {
  readonly title: string;
  readonly service: ComposeService;
  readonly draft: ServiceDraft;
  readonly variables: Readonly<Record<string, string>>;
  /** The variables that come from files that the manifest names. */
  readonly filed: Readonly<Record<string, string>>;
  readonly command: readonly string[] | undefined;
  readonly entrypoint: readonly string[] | undefined;
  /** Runs from a directory, not from an image. */
  readonly directory: string | undefined;
  readonly ports: readonly ComposePort[];
}

export function importCompose(file: string, options: ImportOptions): ManifestDraft {
  const project = readCompose(file, options);
  const notes = [...project.notes];
  const names = namesFor([...project.services.keys()]);
  const entries = [...names].flatMap(([title, name]) => {
    const service = project.services.get(title);
    const entry = service && entryOf(title, name, service, options);
    if (entry !== undefined) return [entry];
    notes.push(`Left out: ${title}, since ${whyNot(service)}.`);
    return [];
  });
  const titles = entries.map(({ title }) => title);
  const ports = new Map(entries.map((entry) => [entry.title, knownPorts(entry, entries, titles)]));
  const peers = new Map<string, Peer>();
  for (const entry of entries) {
    const { title, draft } = entry;
    peers.set(title, { name: draft.name, ports: setPorts(entry, ports.get(title) ?? [], titles) });
  }
  for (const entry of entries) complete(entry, ports.get(entry.title) ?? [], { project, names, peers });
  return { name: nameFrom(project.name), services: entries.map(({ draft }) => draft), notes };
}

const whyNot = (service: ComposeService | undefined): string => {
  const { build, image } = service?.value ?? {};
  if (build === undefined && image === undefined) return 'it has neither an image nor a directory to build';
  return `orion could not detect what runs in ${shown(isRaw(build) ? build['context'] : build)}: add a service with source and command`;
};

function entryOf(
  title: string,
  name: string,
  service: ComposeService,
  { env }: ImportOptions,
): Entry | undefined {
  const { value, directory: home } = service;
  const draft = new ServiceDraft(name);
  const entrypoint = wordsOf(value['entrypoint']);
  const command = wordsOf(value['command']);
  const build = value['build'];
  const context = isRaw(build) ? (build['context'] ?? '.') : build;
  const { variables, filed } = variablesOf(draft, service, env);
  const { ports, unread } = portsOf(value['ports']);
  for (const one of unread) draft.say(`Not understood, and left out: ports ${shown(one)}`);
  const shared = { title, service, draft, variables, filed, command, entrypoint };
  if (typeof context !== 'string') {
    if (typeof value['image'] !== 'string') return undefined;
    draft.set('image', value['image']);
    return { ...shared, directory: undefined, ports: [...ports, ...exposed(value, ports)] };
  }
  if (/^(?:https?:|git@|ssh:|git:)/.test(context)) {
    draft.set('source', context);
    draft.set(
      'command',
      [...(entrypoint ?? []), ...(command ?? ['npm', 'start'])],
      'what runs in the repository',
    );
    return { ...shared, directory: context, ports };
  }
  const directory = resolve(home, context);
  if (!existsSync(directory)) return undefined;
  const recipe = recipeIn(
    directory,
    isRaw(build) && typeof build['dockerfile'] === 'string' ? build['dockerfile'] : undefined,
  );
  const asked =
    entrypoint === undefined && command === undefined
      ? undefined
      : [...(entrypoint ?? []), ...(command ?? [])];
  const program = setDirectoryProgram(draft, directory, asked ?? recipe?.command);
  if (program === undefined) return undefined;
  draft.say(
    `It runs from this directory, without an image. To run an image: push it, and write image in place of source${draft.get('build') === undefined ? '' : ' and build'}.`,
    'source',
  );
  const listening = typeof program.port === 'number' ? program.port : undefined;
  const own = ports.map((port) => Object.assign(port, { isFixed: port.inner === listening }));
  const all =
    own.length > 0 ? own : exposed(value, []).concat((recipe?.exposed ?? []).slice(0, 1).map(inner));
  return { ...shared, variables: { ...recipe?.variables, ...variables }, directory, ports: all };
}

const inner = (port: number): ComposePort => ({
  inner: port,
  outer: undefined,
  protocol: 'tcp',
  isLocal: false,
});

/** `expose`: ports for other services alone. */
function exposed({ expose }: Raw, others: readonly ComposePort[]): ComposePort[] {
  return portsOf(expose).ports.filter((port) => !others.some((one) => one.inner === port.inner));
}

/** `environment` over `env_file`, as in Compose. */
function variablesOf(
  draft: ServiceDraft,
  { value, directory }: ComposeService,
  env: ImportOptions['env'],
): Pick<Entry, 'variables' | 'filed'> {
  const files = [value['env_file'] ?? []].flat().map((one) => (isRaw(one) ? one['path'] : one));
  const named: string[] = [];
  const filed: Record<string, string> = {};
  const result: Record<string, string> = {};
  for (const file of files) {
    const path = resolve(directory, String(file));
    if (!existsSync(path)) {
      draft.say(`Missing, and left out: env_file ${String(file)}`);
      continue;
    }
    const found = variablesOfFile(path);
    Object.assign(result, found);
    if (Object.keys(found).some(isToldByAgents)) continue;
    named.push(pathFor(path));
    Object.assign(filed, found);
  }
  if (named.length > 0) draft.set('envFile', named.length === 1 ? named[0] : named);
  for (const [name, given] of Object.entries(pairsOf(value['environment']))) {
    const known = given ?? env[name];
    if (known === undefined) draft.say(`${name} has no value here: add it to env`);
    else result[name] = known;
  }
  return { variables: result, filed };
}

/** The references to other services in its variables and arguments. */
function referencesOf(
  { variables, command = [], entrypoint = [] }: Entry,
  titles: readonly string[],
): readonly Reference[] {
  const inVariables = Object.entries(variables).flatMap(([name, text]) => referencesIn(text, titles, name));
  const inWords = [...entrypoint, ...command].flatMap((text) => referencesIn(text, titles));
  return inVariables.concat(inWords);
}

/** Its ports, and those on which others expect it or its image is known to listen. */
function knownPorts(
  { title, ports, directory, draft }: Entry,
  entries: readonly Entry[],
  titles: readonly string[],
): readonly ComposePort[] {
  const expected = entries
    .filter((one) => one.title !== title)
    .flatMap((one) => referencesOf(one, titles))
    .flatMap(({ peer, port }) => (peer === title && port !== undefined ? [port] : []));
  const image = directory === undefined ? portOfImage(String(draft.get('image'))) : undefined;
  const all = [...ports];
  for (const port of [
    ...expected,
    ...(all.length + expected.length === 0 && image !== undefined ? [image] : []),
  ]) {
    if (!all.some((one) => one.inner === port)) all.push(inner(port));
  }
  return all;
}

/** Sets `ports`, and returns those on which other services reach it. */
function setPorts(entry: Entry, ports: readonly ComposePort[], titles: readonly string[]): Peer['ports'] {
  const { draft, directory } = entry;
  const leadsToOthers = referencesOf(entry, titles).length > 0;
  const isShared = directory !== undefined || leadsToOthers; // C1
  const names = new Set<string>();
  const peerPorts: { inner: number; publish: number | undefined }[] = [];
  const written = ports.map((port, at) => {
    const { inner: target, outer, protocol, isLocal } = port;
    const publish = isLocal ? undefined : outer;
    const first = protocol === 'tcp' && isHttpPort(target) ? 'http' : `port-${target}`;
    const name = names.has(first) ? `${first}-${at}` : first;
    names.add(name);
    peerPorts.push({ inner: target, publish });
    if (isLocal) {
      draft.say(
        `Port ${target} was open to programs of one machine. Programs on every node find it at ${addressOfService(draft.name)}.`,
        'ports',
      );
    }
    const isFixed = port.isFixed === true;
    return {
      name,
      ...(isFixed && { port: target }),
      ...(!isShared && { target }),
      ...(publish !== undefined && !(isFixed && publish === target) && { publish }),
      ...(protocol === 'udp' && { protocol }),
    };
  });
  if (written.length === 0) return [];
  draft.set('ports', written);
  if (isShared && directory === undefined) {
    draft.say(
      `The program must listen on the port in PORT, not on ${ports[0]?.inner ?? ''}: to reach other services, the container uses the network of its node. If it cannot, add target, publish the ports of those services, and write the address of a node into env.`,
      'ports',
    );
  }
  return peerPorts;
}

interface Completing {
  readonly project: ComposeProject;
  readonly names: ReadonlyMap<string, string>;
  readonly peers: ReadonlyMap<string, Peer>;
}

function complete(entry: Entry, ports: readonly ComposePort[], { project, names, peers }: Completing): void {
  const { draft, service, directory } = entry;
  const { value } = service;
  const { variables, remarks } = withAddressedPeers(entry.variables, peers);
  const env = Object.fromEntries(
    Object.entries(variables).filter(
      ([name, text]) => entry.filed[name] !== text && !(isToldByAgents(name) && ports.length > 0),
    ),
  );
  if (Object.keys(env).length > 0) {
    draft.set('env', env);
    for (const [name, text] of remarks) if (Object.hasOwn(env, name)) draft.say(text, 'env', name);
  }
  if (directory === undefined) {
    const led = (words: readonly string[] | undefined): readonly string[] | undefined =>
      words?.map((word) => withAddresses(word, peers));
    draft.set('command', led(entry.entrypoint));
    draft.set('args', led(entry.command));
  }
  const needed = Array.isArray(value['depends_on'])
    ? value['depends_on'].map(String)
    : Object.keys(mapOf(value['depends_on']));
  const known = needed.flatMap((title) => (peers.has(title) ? (names.get(title) ?? []) : []));
  if (known.length > 0) draft.set('dependsOn', known);
  draft.set(
    'health',
    composeHealth(value['healthcheck'], { ports, isContainer: directory === undefined, draft }),
  );
  setMounts(entry, project);
  setOptions(draft, value, directory === undefined);
}
