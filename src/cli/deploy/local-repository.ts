// The repository from which the user pushes.

import { join, resolve } from 'node:path';
import { type Checkout, checkOut } from '../../platform/git/checkout.ts';
import { type Git, gitIn } from '../../platform/git/git.ts';
import { textOf } from '../../project/project.ts';
import type { RefUpdate } from './helper-protocol.ts';

export class LocalRepository {
  readonly #git: Git;

  /** `directory`: GIT_DIR, which git sets for its helpers. */
  constructor(directory: string) {
    this.#git = (...args) => gitIn('.')(`--git-dir=${directory}`, ...args);
  }

  /** Undefined if `revision` names no commit here. */
  commitOf(revision: string): Promise<string | undefined> {
    return this.#git('rev-parse', '--verify', `${revision}^{commit}`).catch(() => undefined);
  }

  /**
   * Why `commit` may not replace `deployed`, in words that git knows and explains. git's own check is not enough: it passes a push on
   * to the helper if it lacks the listed commit, and another push may have finished since the list.
   */
  async conflictOf(
    { isForced, expected }: RefUpdate,
    commit: string,
    deployed: string | undefined,
  ): Promise<string | undefined> {
    if (deployed === undefined) return undefined;
    if (expected !== undefined) return expected === deployed ? undefined : 'stale info';
    if (isForced) return undefined;
    return this.#git('merge-base', '--is-ancestor', deployed, commit).then(
      () => undefined,
      async () => ((await this.commitOf(deployed)) === undefined ? 'fetch first' : 'non-fast forward'),
    );
  }

  async checkOut(commit: string): Promise<Checkout> {
    return checkOut({ url: await this.#commonDirectory(), revision: commit, isShared: true });
  }

  /** Unlike the directory of a linked worktree, it has the hooks and the LFS objects. */
  async #commonDirectory(): Promise<string> {
    return resolve(await this.#git('rev-parse', '--git-common-dir'));
  }

  /** Whether the hook of Git LFS will look for an LFS server at `remote`. It then fails the push before the helper gets it. */
  async uploadsLfsTo(remote: string): Promise<boolean> {
    if (!textOf(join(await this.#commonDirectory(), 'hooks/pre-push')).includes('git lfs')) return false;
    const keys = (await this.#git('config', '--name-only', '--list')).split('\n');
    return !keys.includes('lfs.url') && !keys.includes(`remote.${remote}.lfsurl`);
  }
}
