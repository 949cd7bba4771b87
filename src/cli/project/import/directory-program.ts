// Converts an imported command that runs in a directory. The directory is uploaded, and the command runs
// there.

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { packagedCommand, packageProgram, scriptPattern } from '../detect/packages.ts';
import type { Program } from '../detect/program.ts';
import type { ServiceDraft } from './draft.ts';

/** The path as written in a manifest in the working directory. */
export const pathFor = (directory: string): string => {
  const path = relative(process.cwd(), directory);
  if (path === '') return '.';
  return path.startsWith('..') ? directory : `./${path}`;
};

/**
 * Sets the command to run in `directory`, detecting one if `command` is absent. Undefined if none is
 * detected.
 */
export function setDirectoryProgram(
  draft: ServiceDraft,
  directory: string,
  command: readonly string[] | undefined,
): { readonly port: Program['port'] } | undefined {
  const program = programOf(directory, command);
  if (program === undefined) return undefined;
  const { source: _source, ...fields } = program.fields;
  draft.set('source', pathFor(directory));
  for (const [field, value] of Object.entries(fields)) draft.set(field, value);
  for (const note of program.notes) draft.say(note, 'build');
  return { port: program.port };
}

type Found = Pick<Program, 'fields' | 'port' | 'notes'>;

function programOf(directory: string, command: readonly string[] | undefined): Found | undefined {
  if (command === undefined) return packageProgram(directory) ?? siteIn(directory);
  const [first, script = '', ...args] = command;
  if (first === 'node' && scriptPattern.test(script) && existsSync(join(directory, script))) {
    const program = packageProgram(directory, script);
    if (program !== undefined)
      return { ...program, fields: { ...program.fields, ...(args.length > 0 && { args }) } };
  }
  const packaged = packagedCommand(directory, command) ?? pythonCommand(directory, command);
  const { build, command: words = command } = packaged ?? {};
  return {
    fields: { ...(build !== undefined && { build }), runtime: 'command', command: words },
    port: undefined,
    notes: [],
  };
}

const siteIn = (directory: string): Found | undefined =>
  existsSync(join(directory, 'index.html'))
    ? { fields: { runtime: 'static' }, port: 'PORT', notes: [] }
    : undefined;

/** Installs Python packages and their executables into a separate directory. */
function pythonCommand(
  directory: string,
  command: readonly string[],
): { readonly build: string; readonly command: readonly string[] } | undefined {
  if (!existsSync(join(directory, 'requirements.txt'))) return undefined;
  const [program = '', ...args] = command;
  const isOwn = /^(?:python[\d.]*|flask|gunicorn|uvicorn|celery|hypercorn|streamlit|django-admin)$/.test(
    program,
  );
  return {
    build: 'python3 -m venv .venv && .venv/bin/pip install -r requirements.txt',
    command: isOwn ? [`.venv/bin/${program.replace(/^python.*/, 'python')}`, ...args] : command,
  };
}
