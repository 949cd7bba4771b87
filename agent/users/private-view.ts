// What the programs of an app see in place of the directories that all users share. It extends the mount namespace of no-devices.ts.
//
// P1. /tmp, /var/tmp, /dev/shm and the home of `--run-as` are the app's own. /etc/passwd and /etc/group also list its user.
// P2. A directory in them that the replica needs stays at its path. If it needs the whole, or a file directly in it, that stays shared.
// P3. Root mounts only on directories that the app cannot replace, and follows no link to the source.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isWithin } from '../../src/lib/posix-path.ts';
import { quote } from '../../src/lib/shell.ts';
import { takeDirectory } from './ownership.ts';

export interface Replacement {
  readonly shared: string;
  /** Root's and sticky, unless there is a `frame`. */
  readonly own: string;
  /** An empty directory of root, which takes the place of `own` if a part of `shared` stays (P3). */
  readonly frame?: string;
}

export interface Needs {
  /** Paths that must stay as they are. */
  readonly paths: readonly string[];
  /** Paths that arguments and variables name. They count if they exist, and are not one of the shared directories. */
  readonly named: readonly string[];
  /** A named file of this user does not count: the app has written it before it had its own. */
  readonly sharedUid: number;
}

/** The command that root puts before a program, and the shared directories that it replaces. `accounts` has `passwd` and `group`. */
export function privateView(
  accounts: string,
  replacements: readonly Replacement[],
  needs: Needs,
): { readonly prefix: readonly string[]; readonly replaced: readonly string[] } {
  const lines = ['set -e', ...['passwd', 'group'].map((name) => bind(join(accounts, name), `/etc/${name}`))];
  const replaced: string[] = [];
  for (const { shared, own, frame = own } of replacements) {
    const kept = keptIn(shared, needs);
    if (kept === undefined) continue;
    lines.push(`if [ -d ${quote(own)} ]; then`); // The sandbox of a trial has its own /dev/shm.
    for (const name of kept) {
      const source = quote(join(shared, name));
      takeDirectory(join(frame, name), { mode: 0o700 });
      lines.push(
        `if cd -P ${source} 2> /dev/null && [ "$PWD" = ${source} ]; then ${bind('.', join(frame, name))}; fi`,
      );
    }
    lines.push(bind(kept.length === 0 ? own : frame, shared), 'fi');
    replaced.push(shared);
  }
  return { prefix: ['/bin/sh', '-c', [...lines, 'cd /', 'exec "$@"'].join('\n'), 'orion'], replaced };
}

const bind = (source: string, target: string): string =>
  `mount -n -c --rbind ${quote(source)} ${quote(target)}`;

/** P2. The names of the directories that stay. Undefined if all of `shared` does. */
function keptIn(shared: string, { paths, named, sharedUid }: Needs): readonly string[] | undefined {
  if (paths.includes(shared) || fs.lstatSync(shared, { throwIfNoEntry: false })?.isDirectory() !== true)
    return undefined;
  const namesOf = (all: readonly string[]): readonly string[] =>
    all.flatMap((path) =>
      path !== shared && isWithin(path, [shared]) ? path.slice(shared.length + 1).split('/', 1) : [],
    );
  const entryOf = (name: string): fs.Stats | undefined =>
    fs.lstatSync(join(shared, name), { throwIfNoEntry: false });
  const counts = (entry?: fs.Stats): boolean =>
    entry !== undefined && (entry.uid !== sharedUid || !entry.isFile());
  const names = new Set([...namesOf(paths), ...namesOf(named).filter((name) => counts(entryOf(name)))]);
  return [...names].every((name) => entryOf(name)?.isDirectory() === true) ? [...names] : undefined;
}
