// The system users of an installed machine. The agent runs as root, and needs none.

import {
  existsSync,
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { removeTreeSync } from '../../platform/fs/remove-tree.ts';
import { agentDirectory, clusterFile, homeDirectory, peerDirectory } from './machine.ts';
import type { System } from './system.ts';

/** Runs services, builds, hooks, checks and `orion exec`. */
export const serviceUser = 'orion';
export const peerUser = 'orion-peer';
export const proxyUser = 'orion-proxy';
/** Fetches and evaluates followed repositories. */
export const gitUser = 'orion-git';

const noHome = '/nonexistent';

export interface Account {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

export function accountOf(user: string, system: System): Account | undefined {
  try {
    const [, , uid, gid, , home = ''] = system.run('getent', 'passwd', user).split(':');
    return { uid: Number(uid), gid: Number(gid), home };
  } catch {
    return undefined;
  }
}

/** Creates the user unless it exists. */
export function ensureAccount(user: string, system: System, home = noHome): Account {
  const found = accountOf(user, system);
  if (found !== undefined) return found;
  const options = ['--no-create-home', '--home-dir', home, '--shell', '/usr/sbin/nologin'];
  system.run('useradd', '--system', '--user-group', ...options, user);
  const [, , uid, gid] = system.run('getent', 'passwd', user).split(':');
  return { uid: Number(uid), gid: Number(gid), home };
}

/** Whether `user` passes a check of test(1) on `path`. The kernel decides, so groups and ACLs count. */
export function canAccess(user: string, check: '-r' | '-w' | '-x', path: string, system: System): boolean {
  const account = accountOf(user, system);
  if (account === undefined) return false;
  const as = [`--reuid=${account.uid}`, `--regid=${account.gid}`, '--init-groups'];
  return system.run('setpriv', ...as, 'sh', '-c', '! test "$0" "$1" || echo yes', check, path) !== '';
}

/** Gives the service user a home in `directory`, which only root can write. Keeps a writable home that an administrator chose. */
export function ensureHome(directory: string, account: Account, system: System): void {
  const home = homeDirectory(directory);
  const isOurs = [directory, home, agentDirectory(directory), peerDirectory(directory)].includes(
    account.home,
  );
  if (!isOurs && canAccess(serviceUser, '-w', account.home, system)) return;
  if (!existsSync(home)) createHome(directory, account);
  chownSync(`${home}/`, account.uid, account.gid); // The slash rejects a hard link to a file.
  chmodSync(home, 0o700);
  // usermod refuses to change the home of a user with running processes, except below a prefix.
  if (account.home !== home) system.run('usermod', '--prefix', '/.', '--home', home, serviceUser);
}

/** `directory` was the home before. What the user kept there, such as a rootless engine's storage, stays at its path and is linked. */
function createHome(directory: string, { uid }: Account): void {
  const staged = `${homeDirectory(directory)}.new`;
  removeTreeSync(staged);
  mkdirSync(staged, { mode: 0o700 });
  const ours = new Set([peerDirectory(directory), agentDirectory(directory), clusterFile(directory)]);
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    if (!ours.has(path) && lstatSync(path).uid === uid) symlinkSync(join('..', name), join(staged, name));
  }
  renameSync(staged, homeDirectory(directory));
}

/** Removes the users that orion created for `directory`. Throws INTERNAL while one of them has processes. */
export function removeAccounts(directory: string, system: System): void {
  const homes = {
    [peerUser]: [noHome],
    [proxyUser]: [noHome],
    [gitUser]: [noHome],
    [serviceUser]: [directory, homeDirectory(directory)],
  };
  for (const [user, ours] of Object.entries(homes)) {
    if (ours.includes(accountOf(user, system)?.home ?? '')) system.run('userdel', user);
  }
}
