// Writes settings as files before each start of a replica.
//
// F1. A file appears atomically: it is written under a temporary name, readable only by the service user (0600), and renamed.
// F2. A relative path stays inside the workload's directory, even through symbolic links. No directory is created.
// F3. No message includes a file's content.
//
// Files are not removed with their last replica. The path may be on a shared file system, or several agents may share a machine,
// so replicas that this agent does not know may use the same file. A stale file is better than a running service that loses its
// configuration.
//
// Files are not synced: after a power cut nothing runs that could read them, and the next start writes them again.

import * as fs from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import type { Workload } from '../../src/model/objects.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';

export interface SettingFiles {
  readonly assignmentId: string;
  readonly workload: Pick<Workload, 'path' | 'files'>;
}

/** Writes the files of a workload. Returns the reason of a failure, as a sentence. */
export function writeFiles({ assignmentId, workload }: SettingFiles): string | undefined {
  for (const { setting, path, data } of workload.files ?? []) {
    const place = placeOfFile(workload.path, path);
    const cannot = (why: string): string =>
      `the setting ${setting} cannot be written to ${place.path}: ${why}`;
    if (place.kind === 'none') return cannot(place.why);
    const { directory } = place;
    try {
      const temporary = join(directory, `.${assignmentId}.orion`);
      replaceFile(join(directory, basename(place.path)), data, { temporary }); // F1
    } catch (error) {
      return cannot(messageOf(error));
    }
  }
  return undefined;
}

/** Resolves the location of a workload's file. `directory` is the real path of its parent. */
export function placeOfFile(
  workload: string,
  file: string,
):
  | { readonly kind: 'found'; readonly path: string; readonly directory: string }
  | { readonly kind: 'none'; readonly path: string; readonly why: string } {
  const path = resolve(workload, file);
  const none = (why: string) => ({ kind: 'none', path, why }) as const;
  try {
    const directory = fs.realpathSync(dirname(path));
    const isInside = isAbsolute(file) || isBelow(directory, fs.realpathSync(workload));
    return isInside ? { kind: 'found', path, directory } : none(`a symbolic link leads out of ${workload}`); // F2
  } catch (error) {
    if (!isErrno(error, 'ENOENT')) return none(messageOf(error));
    return none(`the directory ${dirname(path)} does not exist on this node`);
  }
}

function isBelow(path: string, root: string): boolean {
  return path === root || path.startsWith(root.endsWith(sep) ? root : root + sep);
}
