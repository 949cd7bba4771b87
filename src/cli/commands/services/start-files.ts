// The files from which `orion start` has imported an app. A file that appears in its directory later, such as a Compose file for
// development, must not replace the app unnoticed. They are files of this machine, so the user's configuration directory lists them.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { lineOf } from '../../../importing/command-line.ts';
import { messageOf } from '../../../lib/errors.ts';
import type { Job, Service } from '../../../model/objects.ts';
import { makeDirectories } from '../../../platform/fs/directories.ts';
import { isImportedFrom } from '../../../project/detect/origin.ts';
import type { FileDraft } from '../../../project/other-tools/convert-file.ts';
import { contextFileOf, type Environment } from '../../connection/context-file.ts';
import { ownerOf } from './start-owner.ts';
import type { Reporting } from './stored-values.ts';

export type Imported = FileDraft & { readonly files: readonly string[] };

type Programs = readonly (Service | Job)[];

const ownIn = (programs: Programs, { name, directory }: Imported): Programs =>
  programs.filter((one) => ownerOf(one) === name && isImportedFrom(one, directory));

/** One for each program, because only those tell the apps of two clusters apart. */
const listOf = ({ metadata: { name, uid, createdAt } }: Service | Job, env: Environment): string =>
  join(dirname(contextFileOf(env)), 'started-files', encodeURIComponent(`${name}.${uid}.${createdAt}`));

const linesOf = ({ directory, files }: Imported): string =>
  files.map((file) => relative(directory, file)).join('\n');

const inOneLine = (lines: string): string => lines.replaceAll('\n', ', ');

/** The warning to confirm if `draft` comes from other files than the running app, and `given` does not name them all. */
export function changeOfFiles(
  draft: Imported,
  programs: Programs,
  { given, env }: { readonly given: readonly string[]; readonly env: Environment },
): string | undefined {
  if (draft.files.every((file) => given.some((path) => resolve(path) === resolve(file)))) return undefined;
  const own = ownIn(programs, draft);
  const list = own.map((one) => listOf(one, env)).find((file) => existsSync(file));
  const after = linesOf(draft);
  if (list === undefined) {
    const isProcesses = own.length > 0 && own.every(({ spec }) => spec.runtime !== 'container');
    return isProcesses && draft.together
      ? `${draft.name} runs as processes, and would now run ${inOneLine(after)} (to keep them, name their Procfile or ecosystem file)`
      : undefined;
  }
  const before = readFileSync(list, 'utf8');
  if (before === after) return undefined;
  const hint = hintToKeep(draft, before, after);
  return `${draft.name} was started from ${inOneLine(before)}, and would now run ${inOneLine(after)} (to keep its files, ${hint})`;
}

function hintToKeep({ name, directory }: Imported, before: string, after: string): string {
  const paths = before.split('\n').map((file) => relative('.', resolve(directory, file)));
  const missing = paths.filter((path) => !existsSync(path));
  if (missing.length > 0) return `restore ${missing.join(', ')}`;
  // A single Compose file is always merged with its override file.
  if (paths.length === 1 && after.startsWith(`${before}\n`)) return 'rename the override file';
  return `name them: ${lineOf({ kind: 'words', words: ['orion', 'start', ...paths, '--name', name] })}`;
}

export function recordFiles(draft: Imported, programs: Programs, { env, say }: Reporting): void {
  try {
    for (const list of ownIn(programs, draft).map((one) => listOf(one, env))) {
      makeDirectories(dirname(list), 0o700);
      writeFileSync(list, linesOf(draft));
    }
  } catch (error) {
    say(`warning: the next start will not notice other files in ${draft.directory}: ${messageOf(error)}`);
  }
}
