// Detects what a file or directory contains for `orion start`, and which directory to upload.

import { existsSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, extname, join, relative, resolve } from 'node:path';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { splitShellWords } from '../../model/manifest/shell-words.ts';
import { nameFrom } from '../../model/names.ts';
import { isTooBroad } from '../sent-files.ts';
import { dockerfileIn, dockerfileProgram, isDockerfile } from './dockerfile.ts';
import { hintFor } from './hints.ts';
import { otherProjectIn } from './languages.ts';
import { packageProgram, scriptPattern } from './packages.ts';
import { processFileIn } from './process-files.ts';
import type { Program } from './program.ts';

/** Interpreters by file extension. */
const interpreters: Readonly<Record<string, readonly string[]>> = {
  '.py': ['python3', '-u'],
  '.sh': ['sh'],
  '.rb': ['ruby'],
  '.php': ['php'],
  '.pl': ['perl'],
};

/** The user's options for the program. */
export interface Wanted {
  readonly command?: string | undefined;
  readonly build?: string | undefined;
  /** The command that hints add these options to. Default: `orion start PATH`. */
  readonly typed?: string;
}

/** Undefined if `path` does not exist. Throws `USAGE` with a hint if `orion start` cannot run it. */
export function programAt(path: string, wanted: Wanted, workingDirectory: string): Program | undefined {
  const place = resolve(workingDirectory, path);
  const stats = statOf(place);
  if (stats === undefined) return undefined;
  const directory = stats.isDirectory() ? place : directoryFor(place, workingDirectory);
  if (isTooBroad(directory)) {
    const message = `${path} lies in ${directory}, and that whole directory would be uploaded to the nodes: move it to a separate directory`;
    throw new OrionError('USAGE', message);
  }
  if (wanted.command !== undefined) return commandProgram(wanted.command, directory, wanted);
  const dockerfile = stats.isDirectory() ? dockerfileIn(directory) : basename(place);
  if (dockerfile !== undefined && isDockerfile(dockerfile) && wanted.build === undefined) {
    const asProcess = unlessUnknown(() => inDirectory(directory, path, wanted));
    return {
      ...dockerfileProgram(directory, dockerfile, asProcess),
      ...(stats.isDirectory() && { asProcess }),
    };
  }
  const found = stats.isDirectory() ? inDirectory(directory, path, wanted) : ofFile(place, directory, path);
  if (wanted.build === undefined) return found;
  return {
    ...found,
    fields: { ...found.fields, build: wanted.build },
    description: `${found.description.replace(/, after `.*`$/, '')}, after \`${wanted.build}\``,
  };
}

/** The program in the directory `path`, if detection finds one without any option. */
export function detectedIn(path: string): Program | undefined {
  if (statOf(path)?.isDirectory() !== true) return undefined;
  return unlessUnknown(() => programAt(path, {}, process.cwd()));
}

function unlessUnknown(detect: () => Program | undefined): Program | undefined {
  try {
    return detect();
  } catch (error) {
    if (isOrionError(error, 'USAGE')) return undefined;
    throw error;
  }
}

function statOf(place: string): Stats | undefined {
  try {
    return statSync(place);
  } catch {
    return undefined;
  }
}

/** The project of a file: the nearest directory with a package.json, not above the working directory. */
function directoryFor(file: string, workingDirectory: string): string {
  const own = dirname(file);
  if (isDockerfile(basename(file))) return own;
  for (let directory = own; ; directory = dirname(directory)) {
    if (existsSync(join(directory, 'package.json'))) return directory;
    if (directory === workingDirectory || dirname(directory) === directory) return own;
  }
}

function commandProgram(command: string, directory: string, { build }: Wanted): Program {
  const split = splitShellWords(command);
  if (split.kind === 'unterminated' || split.words.length === 0) {
    throw new OrionError(
      'USAGE',
      `--command "${command}" is not a valid command: write it as --command 'python3 app.py'`,
    );
  }
  return {
    name: nameFrom(basename(directory)),
    fields: {
      source: directory,
      ...(build !== undefined && { build }),
      runtime: 'command',
      command: [...split.words],
    },
    description: `${command}${build === undefined ? '' : `, after \`${build}\``}`,
    port: 'PORT',
    notes: [],
  };
}

function inDirectory(directory: string, path: string, { typed = `orion start ${path}` }: Wanted): Program {
  const program = packageProgram(directory);
  if (program !== undefined) {
    const list = processFileIn(directory);
    const note = `${list} is not used: orion import ${join(path, list ?? '')} converts all its processes`;
    return list === undefined ? program : { ...program, notes: [...program.notes, note] };
  }
  // A site would publish the source of a server.
  if (existsSync(join(directory, 'index.html')) && otherProjectIn(directory)?.hasProgram !== true)
    return site(directory);
  throw new OrionError('USAGE', `orion does not know how to run ${path}: ${hintFor(directory, path, typed)}`);
}

const site = (directory: string): Program => ({
  name: nameFrom(basename(directory)),
  fields: { source: directory, runtime: 'static' },
  description: 'a static site',
  port: 'PORT',
  notes: [],
});

function ofFile(file: string, directory: string, path: string): Program {
  const entry = relative(directory, file);
  const extension = extname(file);
  if (scriptPattern.test(file) && !basename(file).startsWith('ecosystem.config.')) {
    const program = packageProgram(directory, entry);
    if (program !== undefined) return program;
  }
  const interpreter = interpreters[extension];
  const isProgram = interpreter !== undefined || (extension === '' && (statSync(file).mode & 0o111) !== 0);
  if (isProgram) {
    const command = [...(interpreter ?? []), interpreter === undefined ? `./${entry}` : entry];
    return {
      name: nameFrom(basename(file, extension)),
      fields: { source: directory, runtime: 'command', command },
      description: command.join(' '),
      port: undefined,
      notes: [],
    };
  }
  if (extension === '.html') return site(directory);
  const hint = /\.(?:ya?ml|json|toml|[cm]?js)$|^Procfile/.test(basename(file))
    ? `a manifest is applied (orion apply -f ${path}), and a file of Compose or PM2 imported (orion import ${path})`
    : `specify the command: orion start ${dirname(path)} --command 'PROGRAM ${basename(path)}'`;
  throw new OrionError('USAGE', `${path} is not a program that orion recognises: ${hint}`);
}
