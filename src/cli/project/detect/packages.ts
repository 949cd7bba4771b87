// Detects the start and install commands of a Node project or a single Node program.

import { existsSync } from 'node:fs';
import { basename, extname, join } from 'node:path';
import { splitShellWords } from '../../../model/manifest/shell-words.ts';
import { entriesWith, isMap, nameFrom, packageIn, portIn, textOf } from '../project.ts';
import type { Program } from './program.ts';

type Package = Readonly<Record<string, unknown>>;

interface Manager {
  readonly name: string;
  /** Omits development dependencies. */
  readonly install: string;
  readonly installAll: string;
}

const npm: Manager = { name: 'npm', install: 'npm ci --omit=dev', installAll: 'npm ci' };

/** By lock file. */
const managers: Readonly<Record<string, Manager>> = {
  'package-lock.json': npm,
  'npm-shrinkwrap.json': npm,
  'pnpm-lock.yaml': {
    name: 'pnpm',
    install: 'pnpm install --frozen-lockfile --prod',
    installAll: 'pnpm install --frozen-lockfile',
  },
  'yarn.lock': {
    name: 'yarn',
    install: 'yarn install --frozen-lockfile --production',
    installAll: 'yarn install --frozen-lockfile --production=false',
  },
  'bun.lock': {
    name: 'bun',
    install: 'bun install --frozen-lockfile --production',
    installAll: 'bun install --frozen-lockfile',
  },
};

const unlocked: Manager = { name: 'npm', install: 'npm install --omit=dev', installAll: 'npm install' };

/** Where tools put the pages that their `build` script makes. */
const siteDirectories: Readonly<Record<string, string>> = {
  vite: 'dist',
  astro: 'dist',
  parcel: 'dist',
  'react-scripts': 'build',
  '@11ty/eleventy': '_site',
  gatsby: 'public',
};

/** Packages whose use suggests that a program listens on a port. */
const serverPackages = [
  'express',
  'fastify',
  'koa',
  '@hapi/hapi',
  '@nestjs/core',
  'next',
  'nuxt',
  'hono',
  'ws',
];

export const scriptPattern = /\.[cm]?[jt]s$/;

const entries = entriesWith(['js', 'mjs', 'cjs', 'ts', 'mts']);

/** What a start script runs by itself, without `npm start`. */
interface Started {
  readonly runtime: 'node' | 'bun';
  readonly entry: string;
  readonly args: readonly string[];
}

/** The Node program in `directory`, if any. `file`: the one to run, relative to `directory`. */
export function packageProgram(directory: string, file?: string): Program | undefined {
  const found = packageIn(directory);
  const title =
    typeof found['name'] === 'string' ? found['name'].replace(/^@[^/]*\//, '') : basename(directory);
  const name = nameFrom(file === undefined || isGeneric(file) ? title : basename(file, extname(file)));
  const isThere = (one: unknown): one is string =>
    typeof one === 'string' && existsSync(join(directory, one));
  const script = file === undefined ? scriptOf(found, 'start') : undefined;
  const started =
    file === undefined ? startedBy(script) : { runtime: 'node' as const, entry: file, args: [] };
  const build = scriptOf(found, 'build');
  const isBuilt = build !== undefined && started !== undefined && !isThere(started.entry);
  if (started !== undefined && (isThere(started.entry) || isBuilt)) {
    return run(started, { directory, found, name, isBuilt });
  }
  if (script !== undefined)
    return byManager(script, { directory, found, name, isBuilt: build !== undefined });
  const site = build === undefined ? undefined : siteOf(found);
  if (site !== undefined) {
    const { command, notes } = installing(directory, found, { isBuilt: true });
    const fields = {
      source: directory,
      build: command,
      runtime: 'static',
      path: site,
      static: { fallback: 'index.html' },
    };
    return {
      name,
      fields,
      description: `the site that \`${command}\` makes in ${site}`,
      port: 'PORT',
      notes,
    };
  }
  const entry = [found['main'], ...entries].find((one) => isThere(one) && scriptPattern.test(one));
  if (typeof entry !== 'string') return undefined;
  return run({ runtime: 'node', entry, args: [] }, { directory, found, name, isBuilt: false });
}

/**
 * The install command of the project in `directory`, and `command` adjusted to find a tool among its
 * packages. Undefined without a package.json.
 */
export function packagedCommand(
  directory: string,
  command: readonly string[],
): { readonly build: string | undefined; readonly command: readonly string[] } | undefined {
  if (!existsSync(join(directory, 'package.json'))) return undefined;
  const found = packageIn(directory);
  const [program = '', ...words] = command;
  const isManager = ['npm', 'yarn', 'pnpm', 'npx'].includes(program);
  const script = scriptOf(found, words.find((word) => word !== 'run' && !word.startsWith('-')) ?? '');
  const tool = isManager ? (script ?? words[0] ?? '').split(/\s/)[0] : program;
  const isBuilt = scriptOf(found, 'build') !== undefined && program !== 'node';
  const { command: build } = installing(directory, found, { isBuilt, tool });
  const packages = { ...packagesIn(found, 'dependencies'), ...packagesIn(found, 'devDependencies') };
  return { build, command: Object.hasOwn(packages, program) ? ['npx', ...command] : command };
}

/** Generic names that do not identify a program. */
const isGeneric = (file: string): boolean => /^(?:server|app|main|index)\.\w+$/.test(basename(file));

interface Running {
  readonly directory: string;
  readonly found: Package;
  readonly name: string;
  /** Whether the program is the output of the `build` script. */
  readonly isBuilt: boolean;
}

function run({ runtime, entry, args }: Started, { directory, found, name, isBuilt }: Running): Program {
  const file = entry.replace(/^\.\//, '');
  const { command, notes } = installing(directory, found, { isBuilt });
  const text = textOf(join(directory, file));
  const listens =
    isBuilt || /\bPORT\b|\blisten\s*\(|\bserve\s*\(/.test(text) || usesAny(found, serverPackages);
  return {
    name,
    fields: {
      source: directory,
      ...(command !== undefined && { build: command }),
      runtime,
      entry: file,
      ...(args.length > 0 && { args }),
    },
    description: `${file} with ${runtime}${built(command)}`,
    port: portIn(text) ?? (listens ? 'PORT' : undefined),
    notes,
  };
}

const built = (command: string | undefined): string =>
  command === undefined ? '' : `, after \`${command}\``;

/** A start script that only its package manager can run. */
function byManager(script: string, { directory, found, name, isBuilt }: Running): Program {
  const { manager, command, notes } = installing(directory, found, { isBuilt, tool: script.split(/\s/)[0] });
  return {
    name,
    fields: {
      source: directory,
      ...(command !== undefined && { build: command }),
      runtime: 'command',
      command: [manager, 'start'],
    },
    description: `\`${manager} start\` (${script})${built(command)}`,
    port: 'PORT',
    notes,
  };
}

/** The command that installs a project's packages, if it needs any. */
function installing(
  directory: string,
  found: Package,
  { isBuilt, tool }: { readonly isBuilt: boolean; readonly tool?: string | undefined },
): { readonly manager: string; readonly command: string | undefined; readonly notes: readonly string[] } {
  const lock = [...Object.keys(managers), 'bun.lockb'].find((file) => existsSync(join(directory, file)));
  const manager = lock === undefined ? unlocked : (managers[lock] ?? managers['bun.lock'] ?? unlocked);
  const needsAll = isBuilt || (tool !== undefined && tool in packagesIn(found, 'devDependencies'));
  const packages = {
    ...packagesIn(found, 'dependencies'),
    ...(needsAll && packagesIn(found, 'devDependencies')),
  };
  const steps = [
    ...(Object.keys(packages).length > 0 || lock !== undefined
      ? [needsAll ? manager.installAll : manager.install]
      : []),
    ...(isBuilt ? [`${manager.name} run build`] : []),
  ];
  const isLoose = lock === undefined && Object.keys(packages).length > 0;
  return {
    manager: manager.name,
    command: steps.length === 0 ? undefined : steps.join(' && '),
    notes: isLoose
      ? ['there is no lock file, so nodes may install different versions: `npm install` writes one']
      : [],
  };
}

function siteOf(found: Package): string | undefined {
  const tool = Object.keys(siteDirectories).find((one) => usesAny(found, [one]));
  return tool === undefined ? undefined : siteDirectories[tool];
}

function usesAny(found: Package, names: readonly string[]): boolean {
  const packages = { ...packagesIn(found, 'dependencies'), ...packagesIn(found, 'devDependencies') };
  return names.some((name) => Object.hasOwn(packages, name));
}

function packagesIn(
  found: Package,
  field: 'dependencies' | 'devDependencies',
): Readonly<Record<string, unknown>> {
  const packages = found[field];
  return isMap(packages) ? packages : {};
}

function scriptOf({ scripts }: Package, name: string): string | undefined {
  const script = isMap(scripts) ? scripts[name] : undefined;
  return typeof script === 'string' && script.trim() !== '' ? script.trim() : undefined;
}

/** Undefined if the script needs a shell, a Node option, or a tool of the project. */
function startedBy(script: string | undefined): Started | undefined {
  if (script === undefined || /[$&|;<>*?`(){}]/.test(script)) return undefined;
  const split = splitShellWords(script);
  const [program, ...words] = split.kind === 'words' ? split.words : [];
  if (program !== 'node' && program !== 'bun') return undefined;
  const [entry, ...args] = program === 'bun' && words[0] === 'run' ? words.slice(1) : words;
  return entry !== undefined && scriptPattern.test(entry) && !entry.startsWith('-')
    ? { runtime: program, entry, args }
    : undefined;
}
