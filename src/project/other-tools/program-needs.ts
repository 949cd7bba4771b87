// Finds the prerequisites of an imported command, and comments on those that a node will lack.

import { existsSync, statSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { simpleCommandsIn } from '../../importing/command-line.ts';
import type { ServiceDraft } from '../../importing/draft.ts';
import { NodePackage } from '../detect/node-package.ts';
import { textOf } from '../project.ts';
import { contains, isSent } from '../sent-files.ts';
import { pythonBin, toolchainsIn } from './toolchains.ts';

export interface Needs {
  readonly directory: string;
  /** The command line, and the scripts of package.json that it runs. */
  readonly text: string;
  /** As written: names to find in PATH, and paths. */
  readonly programs: readonly string[];
  /** Absolute: programs and scripts with a relative path. */
  readonly files: readonly string[];
  /** The names of the scripts of package.json. */
  readonly scripts: readonly string[];
}

const interpreter = /^(?:node|bun|deno|tsx|ts-node|nodemon|python[\d.]*|ruby|php|perl|sh|bash|java)$/;
const scriptFile = /^[^-$/].*\.(?:[cm]?[jt]sx?|py|rb|php|pl|sh|jar)$/;
const scriptsMax = 16;

export function needsOf(line: string, directory: string): Needs {
  const project = new NodePackage(directory);
  const lines = [line];
  const programs = new Set<string>();
  const files = new Set<string>();
  const scripts = new Set<string>();
  for (const text of lines) {
    for (const [program = '', ...args] of simpleCommandsIn(text)) {
      if (program === 'cd') break; // The paths after it are unknown.
      programs.add(program);
      const script = scriptRunBy(project, program, args);
      if (script !== undefined && !scripts.has(script) && scripts.size < scriptsMax) {
        scripts.add(script);
        lines.push(project.script(script) ?? '');
      }
      const file = script === undefined ? fileRunBy(program, args) : undefined;
      if (file !== undefined) files.add(resolve(directory, file));
    }
  }
  return {
    directory,
    text: lines.join('\n'),
    programs: [...programs],
    files: [...files],
    scripts: [...scripts],
  };
}

function scriptRunBy(project: NodePackage, program: string, args: readonly string[]): string | undefined {
  // With an option first, such as --prefix, it may be the script of another package.
  const [first = '-', second = '-'] = args;
  const name = first === 'run' ? second : first;
  if (!/^(?:npm|yarn|pnpm|bun)$/.test(program) || name.startsWith('-') || scriptFile.test(name))
    return undefined;
  if (args.some((word) => /^(?:-w|--workspace|--prefix)/.test(word))) return undefined;
  return first === 'run' || name === 'start' || project.script(name) !== undefined ? name : undefined;
}

function fileRunBy(program: string, args: readonly string[]): string | undefined {
  if (/^[^/$~]+\//.test(program)) return program;
  if (!interpreter.test(basename(program))) return undefined;
  const [first = '-'] = args;
  if (program === 'node' && /^[\w.][\w./-]*$/.test(first) && first !== 'TEXT') return first;
  return args.find((word) => scriptFile.test(word) && !word.includes('*'));
}

/** What every node has. */
const builtIn = new Set(
  'node npm npx sh bash echo sleep export source . set test [ [[ true false mkdir cp rm cat if then else fi for while do done TEXT'.split(
    ' ',
  ),
);

interface Place {
  /** The directory that is sent. */
  readonly root: string;
  /** The directories whose packages are installed. */
  readonly projects: readonly string[];
  /** Whether the build makes files of its own. */
  readonly builds: boolean;
}

export function sayMissing(draft: ServiceDraft, needs: Needs, place: Place): void {
  const { directory, programs, files, scripts } = needs;
  const own = new NodePackage(directory);
  for (const script of scripts) {
    if (own.script(script) !== undefined || (script === 'start' && existsSync(join(directory, 'server.js'))))
      continue;
    draft.todo(`No package.json here has the script "${script}": add it, or correct command and source.`);
  }
  for (const file of files) {
    const isRun = programs.some((program) => resolve(directory, program) === file);
    sayMissingFile(draft, file, { ...place, isRun });
  }
  for (const program of programs) {
    if (/heroku-(?:php|hhvm)|^bin\/(?:start-(?:nginx|pgbouncer|stunnel)|boot)/.test(program)) {
      draft.todo(
        `${program} comes from a buildpack of Heroku: write a command that starts the server itself.`,
      );
    } else if (!builtIn.has(program) && !/^[^/]+\/|\$/.test(program) && !isInstalled(program, place)) {
      draft.say(`Each node needs the program ${program}.`);
    }
  }
  for (const name of ['.venv', 'venv']) {
    if (isSent(place.root, join(directory, name, 'pyvenv.cfg'))) {
      draft.todo(`${name} works only on this machine: list it in .orionignore.`, 'source');
    }
  }
}

function sayMissingFile(draft: ServiceDraft, file: string, place: Place & { readonly isRun: boolean }): void {
  const { root, projects, builds, isRun } = place;
  const name = relative(root, file);
  const [, tool] = /node_modules\/(?:\.bin\/)?((?:@[^/]+\/)?[^/]+)/.exec(name) ?? [];
  if (tool !== undefined) {
    if (projects.some((project) => new NodePackage(project).provides(tool))) return;
    draft.todo(`${name} is not installed, since no package.json lists ${tool}: npm install ${tool}`);
  } else if (isSent(root, file) || isSent(root, `${file}.js`)) {
    const isExecutable = !isRun || ((statSync(file, { throwIfNoEntry: false })?.mode ?? 0) & 0o100) !== 0;
    if (!isExecutable) draft.todo(`${name} is not executable: chmod +x ${name}`);
  } else if (builds) {
    draft.note(`The build must make ${name}.`, 'build');
  } else if (existsSync(file) && contains(root, file)) {
    draft.todo(
      `${name} is ignored, so it is not sent: write !${name.split('/')[0] ?? ''} in .orionignore, or a build that makes it.`,
    );
  } else {
    draft.todo(`${name} is not in this directory: correct source, or write a build that makes it.`);
  }
}

function isInstalled(program: string, { projects }: Place): boolean {
  return projects.some(
    (project) =>
      new NodePackage(project).provides(program) ||
      toolchainsIn(project).some(
        ({ file, bin, needs = '' }) =>
          needs.split(' ').includes(program) ||
          (bin === pythonBin && program.startsWith('python')) ||
          (bin !== undefined &&
            textOf(join(project, file))
              .toLowerCase()
              .includes(program.split('-')[0] ?? '')),
      ),
  );
}
