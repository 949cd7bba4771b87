// Checks out one revision of a repository, with the content of its Git LFS files and its submodules.
//
// Why not `git submodule update`: it cannot fetch shallowly from every server, and leaves LFS pointers in submodules.

import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { boundedCommit, type Commit } from '../../model/commit.ts';
import { plainOriginOf } from '../../model/plain-tokens.ts';
import { removeTreeSync } from '../fs/remove-tree.ts';
import { type Git, gitIn, recordsOf, withoutPassword } from './git.ts';
import { fetchLfsFiles, withoutLfs } from './lfs.ts';
import { type IndexEntry, parseIndex } from './tracked-files.ts';

export interface GitPlace {
  /** As git takes it. */
  readonly url: string;
  /** A branch, a tag or a commit. */
  readonly revision: string;
  /** `url` is the user's own git directory, and `revision` a full id: objects are read in place, as by `git clone --shared`. */
  readonly isShared?: true;
}

export interface Checkout {
  readonly directory: string;
  readonly commit: string;
  readonly details: Commit;
  /** Removes the directory. */
  readonly remove: () => void;
}

const submoduleDepthMax = 8;

const remoteUrl = /^(?:(?:https?|ssh|git|file):\/\/|[\w.-]+@[\w.-]+:)/;
const networkUrl = /^(?:(?:https?|ssh|git):\/\/|\w[\w.@-]*:(?!:|\/\/))/;

/** Parses `source` as a repository; undefined for a directory. Relative paths start at `base`. */
export function gitPlaceOf(source: string, base: string): GitPlace | undefined {
  const [, url = '', revision = 'HEAD'] = /^([^#]*)(?:#(.*))?$/s.exec(source) ?? [];
  if (remoteUrl.test(source)) return { url, revision };
  return source.includes('#') || source.endsWith('.git') ? { url: resolve(base, url), revision } : undefined;
}

/** Uses a temporary directory. Throws like `checkOutInto`. */
export async function checkOut(place: GitPlace): Promise<Checkout> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-git-'));
  const remove = (): void => void removeTreeSync(directory);
  try {
    const details = await checkOutInto(directory, place);
    return { directory, commit: details.id, details, remove };
  } catch (error) {
    remove();
    throw error;
  }
}

/** `directory` is empty. Throws `INVALID` if the commit itself is at fault, and otherwise `USAGE`. */
export async function checkOutInto(directory: string, place: GitPlace, depth = 0): Promise<Commit> {
  const { url, revision } = place;
  const reported = withoutPassword(url);
  if (!/^\w[\w./@^~+-]*$/.test(revision))
    throw new OrionError(
      'USAGE',
      `"${revision}" is not a revision of ${reported}: name a branch, a tag or a commit`,
    );
  if (reported !== url && depth === 0 && plainOriginOf(url) !== undefined)
    throw new OrionError(
      'USAGE',
      `the credentials in the URL would go unencrypted to ${reported}: use https or ssh, or remove them, and let git ask`,
    );
  const git = gitIn(directory);
  try {
    await git(
      'init',
      '--quiet',
      '--template=',
      ...(/^[0-9a-f]{64}$/.test(revision) ? ['--object-format=sha256'] : []),
    );
    await git('remote', 'add', '--', 'origin', url);
    const start = place.isShared ? await shareObjects(directory, place) : await fetchRevision(git, place);
    await git(...withoutLfs, 'checkout', '--quiet', '--detach', start);
    const [log, index] = await Promise.all([
      git('log', '-1', '--no-show-signature', '--encoding=UTF-8', '--format=%H%n%an%n%s'),
      git('ls-files', '-z', '--stage'),
    ]);
    await fetchLfsFiles(directory, localPathOf(url));
    for (const entry of parseIndex(index)) {
      if (entry.isSubmodule) await checkOutSubmodule({ directory, url, depth }, entry);
    }
    const [id = '', author = '', message = ''] = log.split('\n');
    return boundedCommit({ id, author, message });
  } catch (error) {
    if (isOrionError(error)) throw error;
    throw new OrionError('USAGE', `cannot check out ${reported}: ${messageOf(error)}`, { cause: error });
  }
}

function localPathOf(url: string): string | undefined {
  if (url.startsWith('/')) return url;
  return url.startsWith('file://') ? decodeURIComponent(new URL(url).pathname) : undefined;
}

/** Returns the revision. Throws if one of its files is missing, as in a partial clone, where a checkout might only warn. */
async function shareObjects(directory: string, { url, revision }: GitPlace): Promise<string> {
  writeFileSync(join(directory, '.git/objects/info/alternates'), `${url}/objects\n`);
  writeFileSync(join(directory, '.git/shallow'), `${revision}\n`);
  await gitIn(directory)('rev-list', '--objects', '--quiet', revision);
  return revision;
}

/** Returns the local name of the revision. */
async function fetchRevision(git: Git, { url, revision }: GitPlace): Promise<string> {
  const reported = withoutPassword(url);
  const absent = (cause: unknown): OrionError =>
    new OrionError('USAGE', `${reported} has no branch, tag or commit "${revision}"`, { cause });
  const download: Git = (...args) => git('fetch', '--quiet', '--no-tags', ...args);
  try {
    await download('--depth=1', 'origin', revision).catch((error: unknown) => {
      if (!messageOf(error).includes('does not support shallow')) throw error;
      return download('origin', revision); // A plain web server.
    });
    return 'FETCH_HEAD';
  } catch (error) {
    if (!/couldn't find remote ref|not our ref|unadvertised object/.test(messageOf(error)))
      throw new OrionError('USAGE', `cannot fetch ${reported}: ${messageOf(error)}`, { cause: error });
    if (!/^[0-9a-f]{4,64}$/.test(revision)) throw absent(error);
  }
  // Servers resolve only full commit ids, and some resolve none, so fetch all branches and tags.
  await download('origin', '+refs/heads/*:refs/remotes/origin/*', '+refs/tags/*:refs/tags/*');
  try {
    return await git('rev-parse', '--verify', `${revision}^{commit}`);
  } catch (error) {
    throw absent(error);
  }
}

interface Superproject {
  readonly directory: string;
  readonly url: string;
  readonly depth: number;
}

async function checkOutSubmodule(parent: Superproject, { path, id }: IndexEntry): Promise<void> {
  try {
    if (parent.depth >= submoduleDepthMax)
      throw new OrionError('INVALID', `submodules are nested more than ${submoduleDepthMax} deep`);
    const url = await submoduleUrl(parent, { path, id });
    if (url !== undefined)
      await checkOutInto(join(parent.directory, path), { url, revision: id }, parent.depth + 1);
  } catch (error) {
    const code = isOrionError(error) ? error.code : 'INVALID';
    throw new OrionError(code, `submodule ${path}: ${messageOf(error)}`, { cause: error });
  }
}

/** Undefined for a submodule that is not in .gitmodules, or has `update = none`. A clone leaves those empty too. */
async function submoduleUrl(
  parent: Superproject,
  { path, id }: Pick<IndexEntry, 'path' | 'id'>,
): Promise<string | undefined> {
  const git = gitIn(parent.directory);
  const settings = await git('config', '-z', '--blob=HEAD:.gitmodules', '--list').then(
    recordsOf,
    (): readonly string[] => [],
  );
  const suffix = `.path\n${path}`;
  const name = settings
    .find((setting) => setting.endsWith(suffix))
    ?.slice('submodule.'.length, -suffix.length);
  if (name === undefined || settings.includes(`submodule.${name}.update\nnone`)) return undefined;
  // This validates the name, and resolves a relative URL.
  await git('--literal-pathspecs', 'submodule', '--quiet', 'init', '--', path);
  const url = await git('config', `submodule.${name}.url`);
  const local = localPathOf(parent.url);
  if (local === undefined) {
    if (networkUrl.test(url)) return url;
    throw new Error(`${url} must be an https, http, ssh or git URL`);
  }
  // A local repository has clones of its submodules, with the commits that were not pushed yet.
  const clone = ['modules', '.git/modules'].map((modules) => join(local, modules, name)).find(existsSync);
  return clone === undefined
    ? url
    : git(`--git-dir=${clone}`, 'cat-file', '-e', id).then(
        () => clone,
        () => url,
      );
}
