// Runs the system's git.

import { OrionError } from '../../lib/errors.ts';
import { bulkTool, tryRun } from '../process/run.ts';

/** Resolves with the output. Rejects with git's message, or with `USAGE` if git is not installed. */
export type Git = (...args: readonly string[]) => Promise<string>;

/** A fetch takes as long as the repository and the network need, and a listing names every file. */
export const gitTool = { ...bulkTool, outputBytesMax: 128 * 1024 ** 2 };

/** The same files on every machine, whatever its user has set, and no background processes. */
const settings = [
  'core.autocrlf=false',
  'core.symlinks=true',
  'core.hooksPath=/dev/null',
  'core.fsmonitor=false',
  'submodule.recurse=false',
  'maintenance.auto=false',
  'gc.auto=0',
];

/** git sets these for hooks and remote helpers. They describe the caller's repository. */
const repositoryVariable =
  /^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|PREFIX|QUARANTINE_PATH|(ALTERNATE_)?OBJECT_DIRECTOR(Y|IES)|\w+_PATHSPECS)$/;

/** Lines that follow the cause of an error. */
const boilerplate =
  /^(hint:|Please make sure you have|and the repository exists|fatal: Could not read from remote)/;

export const settingArgs = (pairs: readonly string[]): readonly string[] =>
  pairs.flatMap((pair) => ['-c', pair]);

export const gitEnvironment = (): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !repositoryVariable.test(name))),
  LC_ALL: 'C',
});

/** Removes the credentials of all URLs in `text`. */
export const withoutPassword = (text: string): string => text.replaceAll(/(https?:\/\/)[^/\s]*@/g, '$1');

/** Splits the output of a command with `-z`. */
export const recordsOf = (output: string): readonly string[] => output.split('\0').slice(0, -1);

export const gitIn =
  (directory: string): Git =>
  async (...args) => {
    const options = { ...gitTool, cwd: directory, env: gitEnvironment() };
    const { stdout, stderr, error } = await tryRun(['git', ...settingArgs(settings), ...args], options);
    if (error === undefined) return stdout.trimEnd();
    if (error.kind === 'missing')
      throw new OrionError('USAGE', 'git is not installed here: install it, or name a directory as source', {
        cause: error,
      });
    const lines = stderr.split(/[\r\n]+/).filter((line) => line !== '' && !boilerplate.test(line));
    throw new Error(withoutPassword(lines.slice(-3).join(' ') || error.message), { cause: error });
  };
