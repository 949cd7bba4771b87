// Converts an imported command that runs in a directory: which files are sent, how each node builds them, and what runs.

import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import {
  argumentsOf,
  type CommandLine,
  inDirectory,
  lineOf,
  parseLine,
} from '../../importing/command-line.ts';
import type { ServiceDraft } from '../../importing/draft.ts';
import { checkoutRoot } from '../checkout.ts';
import { builtBy } from '../detect/frameworks.ts';
import { type Listening, listeningIn, listeningOf, sourceOf } from '../detect/listening.ts';
import { NodePackage } from '../detect/node-package.ts';
import { contains, isSent, isTooBroad } from '../sent-files.ts';
import { type Needs, needsOf, sayMissing } from './program-needs.ts';
import { listsPackages, pythonBin, type Toolchain, toolchainsIn } from './toolchains.ts';

/** The path as written in a manifest in the working directory. */
export function pathFor(path: string): string {
  if (checkoutRoot() !== undefined || !contains(process.cwd(), path)) return path;
  return path === process.cwd() ? '.' : `./${relative(process.cwd(), path)}`;
}

export interface ProgramOptions {
  /** The directory of the whole project. */
  readonly home: string;
  /** The working directory. */
  readonly directory: string;
  readonly command: CommandLine;
  /** Runs with the same files before each start. */
  readonly before?: CommandLine | undefined;
  /** Whether the `build` script of package.json runs even if the program is not its output, as on Heroku. */
  readonly alwaysBuilds?: boolean;
}

export class DirectoryProgram {
  /** The directory that is sent. */
  readonly root: string;
  readonly directory: string;
  readonly needs: Needs;
  /** The program's own text, as far as it can be found. */
  readonly source: string;
  readonly #options: ProgramOptions;
  readonly #command: CommandLine;
  /** The directories whose packages are installed, outermost first. */
  readonly #projects: readonly string[];

  constructor(options: ProgramOptions) {
    const { command, directory } = afterChangeOfDirectory(options);
    this.#options = options;
    this.#command = command;
    this.directory = directory;
    this.needs = needsOf(lineOf(command), directory);
    const { files } = this.needs;
    this.root = rootOf(options.home, directory, files);
    const places = [this.root, ...[directory, ...files.map(dirname)].map((path) => this.#projectOf(path))];
    this.#projects = [...new Set(places)].filter(listsPackages);
    this.source = files
      .map((file) => [this.#projectOf(dirname(file)), file] as const)
      .map(([project, file]) => sourceOf(project, file))
      .join('\n');
  }

  listening(env: Readonly<Record<string, string>>): Listening {
    const found = [listeningOf(this.needs.text), listeningIn(this.source, env)].find(({ port }) => port);
    if (found !== undefined) return found;
    const { defaultPort } = builtBy(new NodePackage(this.directory)) ?? {};
    return defaultPort !== undefined && this.source === ''
      ? { port: 'PORT', defaultPort }
      : { port: undefined };
  }

  /** Sets the files and their build. Returns false if they are not sent. */
  setFiles(draft: ServiceDraft): boolean {
    const { root, directory } = this;
    if (isTooBroad(root)) {
      const text = `The files must be in ${directory} on each node. To send them, move the program to a directory of its own, and write that as source.`;
      draft.set('path', directory);
      draft.todo(text, 'path');
      return false;
    }
    draft.set('source', pathFor(root));
    if (directory !== root) draft.set('path', `/${relative(root, directory)}`);
    const { before } = this.#options;
    const other = before && needsOf(lineOf(before), directory);
    const ofNode = this.#projects.map((project) => this.#nodeStep(draft, project, other));
    const toolchains = this.#toolchains();
    const steps = [
      ...toolchains.map(({ project, toolchain }) => ({ project, step: stepOf(draft, toolchain) })),
      ...ofNode,
    ].flatMap(({ project, step }) =>
      step === undefined ? [] : [inDirectory(relative(root, project), step)],
    );
    if (steps.length > 0) draft.set('build', steps.join(' && '));
    const builds =
      ofNode.some(({ isBuilt }) => isBuilt) || toolchains.some(({ toolchain }) => toolchain.compiles);
    for (const needs of [this.needs, other]) {
      if (needs !== undefined) sayMissing(draft, needs, { root, projects: this.#projects, builds });
    }
    return true;
  }

  /** Sets the files, their build, and what runs. */
  setIn(draft: ServiceDraft): void {
    this.setFiles(draft);
    const command = this.#command;
    const [runtime = '', entry = '-', ...args] = command.kind === 'words' ? command.words : [];
    const isEntry =
      /^(?:node|bun)$/.test(runtime) && this.needs.files.includes(resolve(this.directory, entry));
    if (isEntry && !entry.startsWith('..') && this.#bins(command).length === 0) {
      draft.set('runtime', runtime);
      draft.set('entry', entry.replace(/^\.\//, ''));
      if (args.length > 0) draft.set('args', args);
    } else {
      draft.set('runtime', 'command');
      draft.set('command', argumentsOf(command, this.#bins(command)));
    }
    const { before } = this.#options;
    if (before !== undefined) {
      const action = { command: argumentsOf(before, this.#bins(before)), timeoutSeconds: beforeSecondsMax };
      draft.set('hooks', { beforeStart: [action] });
    }
  }

  get isPython(): boolean {
    return (
      this.needs.programs.some((program) => /python[\d.]*$/.test(program)) ||
      this.#toolchains().some(({ toolchain }) => toolchain.bin === pythonBin)
    );
  }

  /** The nearest directory at or above `path` that lists packages, and that is sent. */
  #projectOf(path: string): string {
    const { root } = this;
    if (path === root || !contains(root, path)) return root;
    const isOwn = listsPackages(path) && isSent(root, path) && !relative(root, path).includes('node_modules');
    return isOwn ? path : this.#projectOf(dirname(path));
  }

  #toolchains(): readonly { readonly project: string; readonly toolchain: Toolchain }[] {
    return this.#projects.flatMap((project) =>
      toolchainsIn(project).map((toolchain) => ({ project, toolchain })),
    );
  }

  /** The directories with the programs of the installed packages. */
  #bins(command: CommandLine): readonly string[] {
    const isDirect =
      command.kind === 'words' &&
      /^(?:node|bun|npm|npx|yarn|pnpm)$|node_modules/.test(command.words[0] ?? '');
    const bins = [
      ...this.#toolchains().flatMap(({ project, toolchain: { bin } }) =>
        bin === undefined ? [] : [join(project, bin)],
      ),
      ...this.#projects
        .filter((project) => !isDirect && hasPackage(project))
        .map((project) => join(project, 'node_modules/.bin')),
    ];
    return bins.map((bin) => relative(this.directory, bin));
  }

  #nodeStep(
    draft: ServiceDraft,
    project: string,
    other: Needs | undefined,
  ): { readonly project: string; readonly step: string | undefined; readonly isBuilt: boolean } {
    if (!hasPackage(project)) return { project, step: undefined, isBuilt: false };
    const { root, needs } = this;
    const own = new NodePackage(project);
    const outer = new NodePackage(root);
    const { alwaysBuilds = false } = this.#options;
    const script = [...(alwaysBuilds ? ['heroku-postbuild'] : []), 'build'].find((name) => own.script(name));
    const isComplete =
      needs.scripts.length === 0 && needs.files.length > 0 && needs.files.every((file) => isSent(root, file));
    const isBuilt = script !== undefined && (alwaysBuilds || !isComplete || builtBy(own) !== undefined);
    if (script !== undefined && !isBuilt) {
      draft.say(
        `The build script does not run, since the program is sent as it is. If it needs more, add to build: ${own.manager} run build`,
      );
    }
    if (project !== root && outer.isWorkspace) {
      const isLeft = isBuilt && outer.script('build') === undefined;
      return { project, step: isLeft ? `${outer.manager} run ${script}` : undefined, isBuilt };
    }
    const line = `${needs.text} ${other?.text ?? ''}`;
    const { command, notes } = own.installing({ build: isBuilt ? script : undefined, line });
    for (const note of notes) draft.say(`Packages: ${note}.`, 'build');
    return { project, step: command, isBuilt };
  }
}

/** Below the default deadline of a rollout. */
const beforeSecondsMax = 280;

const hasPackage = (directory: string): boolean => existsSync(join(directory, 'package.json'));

/** `cd api && node main.js` is `node main.js` in `api`. */
function afterChangeOfDirectory(options: ProgramOptions): Pick<ProgramOptions, 'command' | 'directory'> {
  const [, path, rest] = /^cd ([\w./-]+) *(?:&&|;) *(.+)$/.exec(lineOf(options.command)) ?? [];
  if (path === undefined || rest === undefined || options.before !== undefined) return options;
  const directory = resolve(options.directory, path);
  return isSent(options.home, directory) ? { command: parseLine(rest), directory } : options;
}

/** `directory`, or a parent within `home` if that has the program, its packages or its workspace. */
function rootOf(home: string, directory: string, files: readonly string[]): string {
  let root = directory;
  for (let parent = directory; parent !== home && contains(home, parent);) {
    parent = dirname(parent);
    const lacksFile = files.some((file) => contains(parent, file) && !contains(root, file));
    const hasPackages =
      listsPackages(parent) && (!listsPackages(root) || new NodePackage(parent).isWorkspace);
    if (lacksFile || (hasPackages && !isTooBroad(parent))) root = parent;
  }
  return root;
}

function stepOf(draft: ServiceDraft, { file, build, needs }: Toolchain): string | undefined {
  if (build === undefined)
    draft.todo(
      `What ${file} lists is not installed: write the command as build, or install it on each node.`,
    );
  else draft.say(`For ${file}, each node needs ${needs ?? ''}.`, 'build');
  return build;
}
