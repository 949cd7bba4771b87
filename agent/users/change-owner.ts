// Passes the files of one user to another, or opens them to a group. Programs of that user may still run, so no link is followed.

import * as fs from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { isAppId } from '../../src/model/services/app-users.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import { bulkTool, quickTool, run, tryRun } from '../../src/platform/process/run.ts';
import { rename } from '../file-systems/operations.ts';
import { isOnShare } from '../shares/shares.ts';
import { giveDirectory } from './ownership.ts';
import { commandAs, type SystemUser } from './users.ts';

export interface Directory {
  /** Without links. */
  readonly path: string;
  readonly uid: number;
  readonly mode: number;
}

/** Undefined if there is none. It never blocks the agent. */
export async function directoryAt(path: string): Promise<Directory | undefined> {
  if (isOnShare(path)) {
    const { stdout } = await tryRun(
      ['/bin/sh', '-c', 'cd -P "$0" && stat -c "%u %a" . && pwd', path],
      quickTool,
    );
    const [, uid, mode = '', real] = /^(\d+) (\d+)\n(.+)\n$/s.exec(stdout) ?? [];
    return real === undefined ? undefined : { path: real, uid: Number(uid), mode: Number.parseInt(mode, 8) };
  }
  return Promise.all([fs.promises.realpath(path), fs.promises.stat(`${path}/`)]).then(
    ([real, { uid, mode }]) => ({ path: real, uid, mode: mode & 0o7777 }),
    () => undefined,
  );
}

/** As in the kernel. */
const linksMax = 40;

/** Whether `path` leads through a link that an app has made, and so anywhere that the app likes. */
export async function hasLinkOfApp(path: string, depth = 0): Promise<boolean> {
  if (path === '/') return false;
  if (depth > linksMax || (await hasLinkOfApp(dirname(path), depth))) return true;
  const entry = await fs.promises.lstat(path).catch(() => undefined);
  if (entry?.isSymbolicLink() !== true) return false;
  const target = resolve(await fs.promises.realpath(dirname(path)), await fs.promises.readlink(path));
  return isAppId(entry.uid) || hasLinkOfApp(target, depth + 1);
}

export async function hasFilesOf(uid: number, path: string): Promise<boolean> {
  return (
    (await tryRun(['find', path, '-xdev', '-uid', String(uid), '-print', '-quit'], bulkTool)).stdout !== ''
  );
}

/** Groups and modes stay. chown(1) changes a directory after its content, so the owner of `path` shows whether it has finished. */
export async function changeOwner(
  path: string,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  await run(['chown', '-R', '-h', '-P', `--from=+${from}`, `+${to}`, '--', path], bulkTool);
}

/** Gives the group of `shared` the rights of the owner, on the files of `uid` and on new ones, except in `spared`. It runs as that owner. */
export async function openToGroup(
  path: string,
  uid: number,
  shared: SystemUser,
  spared: readonly string[],
): Promise<void> {
  const pruned = spared.flatMap((one) => [
    '-path',
    `./${relative(path, one).replaceAll(/[*?[\\]/g, '\\$&')}`,
    '-prune',
    '-o',
  ]);
  const change = ['-exec', 'chgrp', `+${shared.gid}`, '{}', '+', '-exec', 'chmod', 'g=u', '{}', '+'];
  const inherit = ['-type', 'd', '-exec', 'chmod', 'g+s', '{}', '+'];
  const find = [
    'find',
    '.',
    '-xdev',
    ...pruned,
    '-uid',
    String(uid),
    '!',
    '-type',
    'l',
    ...change,
    ...inherit,
  ];
  const command = [
    '/bin/sh',
    '-c',
    'cd "$0" && exec "$@"',
    path,
    ...commandAs({ ...shared, uid, confinement: undefined }, find),
  ];
  await tryRun(command, bulkTool); // It fails for the directories that are closed to that owner, too.
}

/** Caches, the installations of runtimes, and the images of a rootless engine. */
const notCopied = [
  '.npm',
  '.cache',
  '.nvm',
  '.fnm',
  '.volta',
  '.asdf',
  '.local/share/containers',
  '.local/share/docker',
  '.local/share/fnm',
  '.local/share/mise',
];

export const hasHomeFiles = ({ home }: SystemUser): boolean =>
  fs.existsSync(home) && namesIn(home).some((name) => !notCopied.includes(name));

/** Fills the home of `user`, in the directory `own`, from that of `shared`. No program of `user` may have run yet. */
export async function copyHome(shared: SystemUser, user: SystemUser, own: string): Promise<void> {
  const staged = join(own, 'home.new');
  await removeTree(staged);
  giveDirectory(staged, shared, 0o700);
  const excluded = notCopied.map((path) => `--exclude=./${path}`).join(' ');
  const script = `tar -c -C "$0" ${excluded} --one-file-system --ignore-failed-read . | tar -x -p -C "$1"`;
  const asShared = { ...shared, groups: [...shared.groups, user.gid] };
  await run(commandAs(asShared, ['/bin/sh', '-c', script, shared.home, staged]), { ...bulkTool, cwd: '/' });
  await changeOwner(staged, { from: shared.uid, to: user.uid });
  await run(['sync', '-f', staged], bulkTool);
  await removeTree(user.home);
  rename(staged, user.home);
}
