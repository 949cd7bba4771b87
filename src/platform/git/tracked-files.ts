// Reads the index of a working tree: the files that git tracks, whatever .gitignore says.

import { tryRunSync } from '../process/run.ts';
import { gitEnvironment, gitTool, recordsOf } from './git.ts';

export interface IndexEntry {
  readonly path: string;
  readonly id: string;
  readonly isSubmodule: boolean;
}

/** Parses the output of `git ls-files -z --stage`. */
export const parseIndex = (output: string): readonly IndexEntry[] =>
  recordsOf(output).map((record) => {
    const [mode, id = ''] = record.split(' ', 2);
    return { path: record.slice(record.indexOf('\t') + 1), id, isSubmodule: mode === '160000' };
  });

/** Empty without git, or if `root` is not the top of a working tree. */
export function trackedFiles(root: string): readonly IndexEntry[] {
  // With --git-dir, git also reads the repository of another user, as under sudo. So its settings must start no program:
  // neither a file monitor nor a transport.
  const command = ['git', '--git-dir=.git', '-c', 'core.fsmonitor=', 'ls-files', '-z', '--stage'];
  const env = { ...gitEnvironment(), GIT_ALLOW_PROTOCOL: '' };
  const { stdout, error } = tryRunSync(command, { ...gitTool, cwd: root, env });
  if (error?.hasStarted === true && error.kind !== 'exited') throw error; // An empty list would drop tracked files silently.
  return error === undefined ? parseIndex(stdout) : [];
}
