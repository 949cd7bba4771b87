// The Compose file that was written from containers: in memory for a plan, and then among the user's settings.

import { dirname, join } from 'node:path';
import type { Disk } from '../../../../importing/compose/load/disk.ts';
import { makeDirectories } from '../../../../platform/fs/directories.ts';
import { writeDurably } from '../../../../platform/fs/durable-file.ts';
import { localDisk } from '../../../../project/other-tools/compose/local-disk.ts';
import { contextFileOf, type Environment } from '../../../connection/context-file.ts';

interface Source {
  readonly paths: readonly string[];
  /** Of the only path. Undefined for the user's own files. */
  readonly text: string | undefined;
}

export const writtenFileOf = (project: string, env: Environment): string =>
  join(dirname(contextFileOf(env)), 'adopted', project, 'compose.yaml');

/** The files of this machine as they are after {@link saveFile}. */
export function diskOf({ paths: [file], text }: Source): Disk {
  const disk = localDisk();
  if (text === undefined) return disk;
  return {
    ...disk,
    isFile: (path) => path === file || disk.isFile(path),
    isPrivate: (path) => path === file || disk.isPrivate(path),
    textOf: (path) => (path === file ? text : disk.textOf(path)),
  };
}

/** Only its owner can read it, because it has the containers' passwords. */
export function saveFile({ paths: [file], text }: Source): void {
  if (file === undefined || text === undefined) return;
  makeDirectories(dirname(file), 0o700);
  writeDurably(file, text);
}
