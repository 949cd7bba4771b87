// Decides from a Traefik's own configuration whether routes can serve its sites with the same restrictions.
//
// K1. A configuration that cannot be read, or that restricts in a way that routes lack, gives no routes.

import { resolve } from 'node:path';
import { parseDocument } from 'yaml';
import {
  below,
  groupsBelow,
  isSecure,
  isWeb,
  type Labels,
  listIn,
} from '../../../../importing/compose/translate/traefik-labels.ts';
import { addMiddlewares, type Effects } from '../../../../importing/compose/translate/traefik-middlewares.ts';
import { matchesOf } from '../../../../importing/compose/translate/traefik-rule.ts';
import { isWildcard } from '../../../../lib/address.ts';
import { groupBy } from '../../../../lib/group-by.ts';
import type { OwnProxy } from '../../../../model/network/hosts.ts';
import {
  defaultEntryPoint,
  entryPointKey,
  type Middlewares,
  middlewaresSchema,
} from '../../../../model/network/middlewares.ts';
import { mountedFilesOf } from './mounted-files.ts';
import type { Program } from './programs.ts';

export interface Traefik {
  /** Or why there are none. */
  readonly routes: NonNullable<OwnProxy['routes']> | string;
  /** The middlewares of its files of which routes lack a part that restricts no access. */
  readonly dropped: readonly string[];
  /** All of its configuration that could be read, in lower case. */
  readonly text: string;
}

const unreadable = 'its configuration cannot be read as YAML, flags or variables';

const isOff = (flag = ''): boolean => /^(?:false|f|0)$/i.test(flag);

/** `all`: the containers of its machine. */
export function readTraefik(program: Program, all: readonly Program[]): Traefik {
  const files = staticFilesOf(program);
  const options = files && (files.size > 0 ? flattened(files) : optionsOf(program));
  const source = options?.get('providers.file.directory') ?? options?.get('providers.file.filename');
  const mounted =
    source === undefined ? new Map<string, string>() : mountedFilesOf(program, resolve('/', source));
  const dynamicFiles = new Map([...(mounted ?? [])].filter(([path]) => /\.(?:ya?ml|toml)$/.test(path)));
  const dynamic = source !== undefined && !mounted?.size ? undefined : flattened(dynamicFiles);
  const text = [
    ...(files?.values() ?? []),
    ...[...(options ?? [])].map((pair) => pair.join('=')),
    ...dynamicFiles.values(),
  ]
    .join('\n')
    .toLowerCase();
  if (options === undefined || dynamic === undefined) return { routes: unreadable, dropped: [], text };
  const problem = entryProblemOf(program, options) ?? routerProblemOf(dynamic, all.map(labelsOf));
  if (problem !== undefined) return { routes: problem, dropped: [], text };

  const entries = [...groupsBelow(options, 'entrypoints.')].filter(([name]) => isWeb(name) || isSecure(name));
  const { middlewares, dropped } = middlewaresIn(dynamic);
  const routes = {
    exposedByDefault: !isOff(options.get('providers.docker.exposedbydefault')),
    tls:
      entries.length > 0 &&
      entries.every(([name, own]) => isSecure(name) || below(own, 'http.redirections.').size > 0),
    first: [...new Set(entries.flatMap(([, own]) => listIn(own.get('http.middlewares'))))],
    middlewares: { ...middlewares, ...openEntryPointsOf(options) },
  };
  return { routes, dropped, text };
}

/** Traefik reads the first file that it finds, and then neither flags nor variables. */
function staticFilesOf(program: Program): ReadonlyMap<string, string> | undefined {
  const named = optionsOf(program).get('configfile');
  const usual = ['/etc/traefik', '/root/.config', '/'].flatMap((directory) =>
    ['toml', 'yaml', 'yml'].map((suffix) => resolve(directory, `traefik.${suffix}`)),
  );
  for (const path of named === undefined ? usual : [resolve('/', named), ...usual]) {
    const files = mountedFilesOf(program, path);
    if (files?.size !== 0) return files;
  }
  return new Map();
}

function optionsOf({ words, variables }: Program): Labels {
  const flags = words.flatMap((word, at) => {
    const [, name, value] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const next = words[at + 1]?.startsWith('-') === false ? words[at + 1] : undefined;
    return name === undefined ? [] : [[name.toLowerCase(), value ?? next ?? 'true'] as const];
  });
  const fromVariables = Object.entries(variables).flatMap(([name, value = '']) =>
    name.startsWith('TRAEFIK_')
      ? [[name.slice('TRAEFIK_'.length).toLowerCase().replaceAll('_', '.'), value] as const]
      : [],
  );
  if (flags.length === 0) return new Map(fromVariables);
  // A repeated flag adds to a list.
  const lists = [...groupBy(flags, ([name]) => name)].filter(([name]) => name.endsWith('.middlewares'));
  return new Map([
    ...flags,
    ...lists.map(([name, all]) => [name, all.map(([, value]) => value).join()] as const),
  ]);
}

/** In the form of labels. Undefined for TOML, and for a template. */
function flattened(files: ReadonlyMap<string, string>): Labels | undefined {
  const labels = new Map<string, string>();
  const add = (name: string, value: unknown): void => {
    if (typeof value !== 'object' || value === null) labels.set(name, String(value));
    else if (Array.isArray(value) && value.every((one) => typeof one === 'string'))
      labels.set(name, value.join());
    else if (Object.keys(value).length === 0) labels.set(name, 'true');
    else
      for (const [key, part] of Object.entries(value)) add(`${name}${name && '.'}${key.toLowerCase()}`, part);
  };
  for (const [path, text] of files) {
    const document = parseDocument(text, { merge: true });
    // A value may come from a template, but the structure may not.
    if (path.endsWith('.toml') || document.errors.length > 0 || /^\s*\{\{/m.test(text)) return undefined;
    try {
      add('', JSON.parse(JSON.stringify(document.toJS())));
    } catch {
      return undefined; // Its aliases are circular, or too many.
    }
  }
  return labels;
}

/** Without any, Traefik has one for plain HTTP. */
function entryPointsOf(options: Labels): readonly (readonly [string, Labels])[] {
  const found = groupsBelow(options, 'entrypoints.');
  return found.size > 0 ? [...found] : [['http', new Map([['address', ':80']])]];
}

const isDefault = (own: Labels): boolean => !isOff(own.get('asdefault') ?? 'false');

/** Those that `entryProblemOf` has checked, but none that only redirects. */
function openEntryPointsOf(options: Labels): Middlewares {
  const all = entryPointsOf(options);
  const open = all.filter(
    ([name, own]) => (isWeb(name) || isSecure(name)) && below(own, 'http.redirections.').size === 0,
  );
  const hasTls = ([name, own]: (typeof all)[number]): boolean =>
    isSecure(name) || [...own.keys()].some((key) => /^http\.tls\b/.test(key));
  const optionsFor = (entries: typeof all): Middlewares[string] =>
    entries.every(hasTls) ? { tls: 'auto' } : {};
  const defaults = open.filter(([, own]) => isDefault(own) || !all.some(([, other]) => isDefault(other)));
  return Object.fromEntries([
    ...open.map((entry) => [entryPointKey(entry[0]), optionsFor([entry])]),
    ...(defaults.length === 0 ? [] : [[entryPointKey(defaultEntryPoint), optionsFor(defaults)]]),
  ]);
}

function entryProblemOf({ ports, network }: Program, options: Labels): string | undefined {
  if (![...options.keys()].some((name) => name.startsWith('providers.docker')))
    return 'it does not seem to read labels';
  if (options.has('providers.docker.constraints')) return 'it has constraints';
  const entries = entryPointsOf(options);
  for (const [name, own] of entries) {
    const wanted = isWeb(name) ? 80 : isSecure(name) ? 443 : undefined;
    if (wanted === undefined && isDefault(own)) return `its default entry point is ${name}`;
    if (wanted === undefined) continue;
    const port = Number(/^(?:0\.0\.0\.0|\[::\])?:(\d+)(?:\/tcp)?$/.exec(own.get('address') ?? '')?.[1]);
    const isOpen =
      network === 'host'
        ? port === wanted
        : ports.some(
            ({ target, publish, address }) =>
              target === port && publish === wanted && (address === undefined || isWildcard(address)),
          );
    if (!isOpen) return `its entry point ${name} is not at port ${wanted} of all addresses`;
    if (own.has('http.tls.options')) return `its entry point ${name} has TLS options`;
  }
  return Object.keys(openEntryPointsOf(options)).length > 0
    ? undefined
    : 'it serves no router at an entry point web or websecure';
}

/** Undefined if the rule may match any host. */
function hostsOf(rule: string): readonly (string | undefined)[] {
  return matchesOf(rule, () => {})?.map(({ host }) => host) ?? [undefined];
}

const labelsOf = ({ labels }: Program): Labels =>
  below(new Map(Object.entries(labels).map(([name, value]) => [name.toLowerCase(), value])), 'traefik.');

const routersIn = (labels: Labels): readonly (readonly [string, Labels])[] => [
  ...groupsBelow(labels, 'http.routers.'),
];

/** Whether `router` may close a part of a site of `containers`. */
function restricts(router: Labels, containers: readonly Labels[]): boolean {
  if (!router.has('middlewares') && router.get('service') !== 'noop@internal') return false;
  const hosts = new Set(containers.flatMap(routersIn).flatMap(([, own]) => hostsOf(own.get('rule') ?? '')));
  return (
    hosts.size > 0 && hostsOf(router.get('rule') ?? '').some((host) => host === undefined || hosts.has(host))
  );
}

/** The routes of a container know only the routers in its own labels. */
function routerProblemOf(dynamic: Labels, containers: readonly Labels[]): string | undefined {
  if (below(dynamic, 'tls.options.default.clientauth').size > 0) return 'it asks for client certificates';
  const ofFiles = routersIn(dynamic).flatMap(([name, own]) =>
    restricts(own, containers) ? `${name}@file` : [],
  );
  const ofOthers = containers.flatMap((labels) =>
    routersIn(labels).flatMap(([name, own]) => {
      const service = own
        .get('service')
        ?.toLowerCase()
        .replace(/@docker$/, '');
      const defines = (one: Labels): boolean => below(one, `http.services.${service}.`).size > 0;
      return !defines(labels) && restricts(own, containers.filter(defines)) ? `${name}@docker` : [];
    }),
  );
  const [name] = [...ofFiles, ...ofOthers];
  return name && `its router ${name} may restrict a part of the same sites`;
}

/** Those that have an equivalent. */
function middlewaresIn(dynamic: Labels): { middlewares: Middlewares; dropped: readonly string[] } {
  const own = groupsBelow(dynamic, 'http.middlewares.');
  const middlewares: Middlewares = {};
  const dropped = new Set<string>();
  for (const name of own.keys()) {
    const effects: Effects = { options: {}, prefixes: [], guards: [], dropped: [] };
    addMiddlewares(effects, [name], {
      provider: 'file',
      own,
      shared: new Map(),
      spend: () => {},
      forwardAuthOf: () => undefined,
    });
    const { data } = middlewaresSchema.safeParse({ [`${name}@file`]: effects.options });
    if (data === undefined || effects.guards.length + effects.prefixes.length > 0) continue;
    Object.assign(middlewares, data);
    for (const part of effects.dropped) dropped.add(part.split('.')[0] ?? '');
  }
  return { middlewares, dropped: [...dropped] };
}
