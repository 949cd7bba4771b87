// Checks out one revision of a repository into a temporary directory, with the local git and the user's access.

import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';

export interface GitPlace {
  /** As git takes it. */
  readonly url: string;
  /** A branch, a tag or a commit. */
  readonly revision: string;
}

export interface Checkout {
  readonly directory: string;
  readonly commit: string;
  /** Removes the directory. */
  readonly remove: () => void;
}

/** Removes any credentials from a URL. */
export const withoutPassword = (url: string): string => url.replace(/^(https?:\/\/)[^/@]*@/, '$1');

const remoteUrl = /^(?:(?:https?|ssh|git|file):\/\/|[\w.-]+@[\w.-]+:)/;

/** Parses `source` as a repository; undefined for a directory. Relative paths start at `base`. */
export function gitPlaceOf(source: string, base: string): GitPlace | undefined {
  const [, url = '', revision = 'HEAD'] = /^([^#]*)(?:#(.*))?$/s.exec(source) ?? [];
  if (remoteUrl.test(source)) return { url, revision };
  return source.includes('#') || source.endsWith('.git') ? { url: resolve(base, url), revision } : undefined;
}

/** Throws `USAGE` if git is not installed, or cannot find the repository or revision. */
export async function checkOut({ url, revision }: GitPlace): Promise<Checkout> {
  const reported = withoutPassword(url);
  if (!/^[\w][\w./@^~+-]*$/.test(revision)) {
    throw new OrionError(
      'USAGE',
      `"${revision}" is not a revision of ${reported}: name a branch, a tag or a commit`,
    );
  }
  const directory = mkdtempSync(join(tmpdir(), 'orion-git-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  try {
    const run = (...args: readonly string[]): Promise<string> => git(directory, args);
    await run('init', '--quiet');
    await run('checkout', '--quiet', '--detach', await fetched(run, { url, revision }));
    if (existsSync(join(directory, '.gitmodules'))) {
      await run('remote', 'add', 'origin', url);
      await run('submodule', '--quiet', 'update', '--init', '--recursive', '--depth', '1');
    }
    const commit = readFileSync(join(directory, '.git/HEAD'), 'utf8').trim();
    return { directory, commit, remove };
  } catch (error) {
    remove();
    if (isOrionError(error)) throw error;
    throw new OrionError('USAGE', `cannot check out ${reported}: ${messageOf(error)}`, { cause: error });
  }
}

type Run = (...args: readonly string[]) => Promise<string>;

/** Fetches `revision`, and returns its local name. */
async function fetched(run: Run, { url, revision }: GitPlace): Promise<string> {
  const reported = withoutPassword(url);
  try {
    await run('fetch', '--quiet', '--depth', '1', '--no-tags', url, revision);
    return 'FETCH_HEAD';
  } catch (error) {
    if (isOrionError(error)) throw error;
    const isAbsent = /couldn't find remote ref|not our ref|unadvertised object/.test(messageOf(error));
    if (!isAbsent)
      throw new OrionError('USAGE', `cannot fetch ${reported}: ${messageOf(error)}`, { cause: error });
    if (!/^[0-9a-f]{4,64}$/.test(revision)) throw absent(reported, revision, error);
  }
  // Servers resolve only full commit ids, and some resolve none, so fetch all branches and tags.
  await run('fetch', '--quiet', url, '+refs/heads/*:refs/remotes/origin/*', '+refs/tags/*:refs/tags/*');
  try {
    return await run('rev-parse', '--verify', `${revision}^{commit}`);
  } catch (error) {
    throw absent(reported, revision, error);
  }
}

const absent = (url: string, revision: string, cause: unknown): OrionError =>
  new OrionError('USAGE', `${url} has no branch, tag or commit "${revision}"`, { cause });

const execute = promisify(execFile);

/** Returns git's output, or throws its error message. */
async function git(directory: string, args: readonly string[]): Promise<string> {
  // A hook of another repository may have set where git looks.
  const { GIT_DIR: _, GIT_WORK_TREE: __, GIT_INDEX_FILE: ___, ...env } = process.env;
  // The same files on every machine, whatever its user has set.
  const settings = [
    'core.autocrlf=false',
    'core.symlinks=true',
    'core.hooksPath=/dev/null',
    'advice.detachedHead=false',
    'maintenance.auto=false',
  ];
  try {
    const all = [...settings.flatMap((one) => ['-c', one]), ...args];
    const { stdout } = await execute('git', all, {
      cwd: directory,
      env: { ...env, LC_ALL: 'C' },
      maxBuffer: 16 * 1024 * 1024,
    });
    return stdout.trim();
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') {
      throw new OrionError('USAGE', 'git is not installed here: install it, or name a directory as source', {
        cause: error,
      });
    }
    const said = error instanceof Error && 'stderr' in error ? String(error.stderr).trim() : '';
    throw new Error(said === '' ? messageOf(error) : said.split('\n').slice(-3).join(' '), { cause: error });
  }
}
