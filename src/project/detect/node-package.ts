// A package.json: its scripts and dependencies, and the command that installs and builds it.

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isRaw } from '../../model/documents/raw.ts';
import { packageIn } from '../project.ts';
import { isSent } from '../sent-files.ts';

interface Manager {
  readonly name: string;
  /** Omits development dependencies. */
  readonly install: string;
  /** Includes them, also if the service has NODE_ENV=production, which its build gets, too. */
  readonly installAll: string;
}

const npm: Manager = { name: 'npm', install: 'npm ci --omit=dev', installAll: 'npm ci --include=dev' };
const bun: Manager = {
  name: 'bun',
  install: 'bun install --frozen-lockfile --production',
  installAll: 'bun install --frozen-lockfile',
};
const unlocked: Manager = {
  name: 'npm',
  install: 'npm install --omit=dev',
  installAll: 'npm install --include=dev',
};

/** By lock file. */
const managers: Readonly<Record<string, Manager>> = {
  'package-lock.json': npm,
  'npm-shrinkwrap.json': npm,
  'pnpm-lock.yaml': {
    name: 'pnpm',
    install: 'pnpm install --frozen-lockfile --prod',
    installAll: 'pnpm install --frozen-lockfile --prod=false',
  },
  'yarn.lock': {
    name: 'yarn',
    install: 'yarn install --frozen-lockfile --production',
    installAll: 'yarn install --frozen-lockfile --production=false',
  },
  'bun.lock': bun,
  'bun.lockb': bun,
};

export interface Installing {
  /** Undefined if there is nothing to install or build. */
  readonly command: string | undefined;
  readonly notes: readonly string[];
}

export class NodePackage {
  readonly directory: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly #manager: Manager;

  /** A directory without a package.json is an empty package. */
  constructor(directory: string) {
    this.directory = directory;
    this.fields = packageIn(directory);
    const [, manager = unlocked] =
      Object.entries(managers).find(([lock]) => isSent(directory, join(directory, lock))) ?? [];
    this.#manager = manager;
  }

  /** Without its scope; that of the directory if it has none. */
  get name(): string {
    const { name } = this.fields;
    return typeof name === 'string' ? name.replace(/^@[^/]*\//, '') : basename(this.directory);
  }

  get manager(): string {
    return this.#manager.name;
  }

  get isWorkspace(): boolean {
    return this.fields['workspaces'] !== undefined || existsSync(join(this.directory, 'pnpm-workspace.yaml'));
  }

  get scriptNames(): readonly string[] {
    return Object.keys(this.#map('scripts'));
  }

  script(name: string): string | undefined {
    const script = this.#map('scripts')[name];
    return typeof script === 'string' && script.trim() !== '' ? script.trim() : undefined;
  }

  /** The range of versions in which it depends on the package `name`, also for development. */
  versionOf(name: string): string | undefined {
    const version = this.#map('dependencies')[name] ?? this.#map('devDependencies')[name];
    return typeof version === 'string' ? version : undefined;
  }

  uses(...names: readonly string[]): boolean {
    return names.some((name) => this.versionOf(name) !== undefined);
  }

  /** Whether a dependency probably has the program `tool`, as `@nestjs/cli` has `nest`. */
  provides(tool: string, fields: readonly string[] = ['dependencies', 'devDependencies']): boolean {
    if (tool.length < 3 || /^(?:node|npm|run)$/.test(tool)) return false;
    const names = fields.flatMap((field) => Object.keys(this.#map(field)));
    return names.some((name) => !name.startsWith('@types/') && name.includes(tool));
  }

  /** `build`: the script to run afterwards. `line`: the command that will run, whose tools must be installed. */
  installing({
    build,
    line = '',
  }: {
    readonly build?: string | undefined;
    readonly line?: string;
  }): Installing {
    // The members of a workspace have tools of their own.
    const needsAll =
      build !== undefined ||
      this.isWorkspace ||
      line.split(/[^\w-]+/).some((word) => this.provides(word, ['devDependencies']));
    const packages = { ...this.#map('dependencies'), ...(needsAll && this.#map('devDependencies')) };
    const hasPackages = Object.keys(packages).length > 0 || this.isWorkspace;
    const { name, install, installAll } = this.#manager;
    const isLocked = this.#manager !== unlocked;
    const steps = [
      ...(hasPackages || isLocked ? [needsAll ? installAll : install] : []),
      ...(build === undefined ? [] : [`${name} run ${build}`]),
    ];
    const notes = [
      ...(hasPackages && !isLocked
        ? ['no lock file is sent, so nodes may install different versions: `npm install` writes one']
        : []),
      ...(name === 'npm' ? [] : [`each node needs ${name}`]),
    ];
    return { command: steps.length === 0 ? undefined : steps.join(' && '), notes };
  }

  #map(field: string): Readonly<Record<string, unknown>> {
    const value = this.fields[field];
    return isRaw(value) ? value : {};
  }
}
