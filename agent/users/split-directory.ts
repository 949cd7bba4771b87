// Owners and modes of the agent's directories with `--run-as`. They are set at each start, which also converts the directory of an agent that ran
// as the user of its services, while these keep running.
//
//   ./                root 0755; its files are 0600
//   replicas/, logs/  root 0711, 0710; a user can open the files that it owns there, but cannot replace them
//   sources/          root 0755; each version's directory belongs to the user of its app, and is closed to others
//   volumes/          root 0710, or 0711 once apps have users (handover.ts); each volume's directory and marker are root's, and its data keeps its owners
//   files/            root 0711; a user can read a named file whose digest it knows
//   users/            those of apps (app-users.ts)
//   home/             the user's, if it cannot write its own home directory

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { OrionError } from '../../src/lib/errors.ts';
import { isAppId } from '../../src/model/services/app-users.ts';
import { quickTool, tryRunSync } from '../../src/platform/process/run.ts';
import { makeDirectory } from '../files.ts';
import { filesDirectoryOf } from '../llm/paths.ts';
import { shareOutputDirectory } from '../replicas/output.ts';
import { isAlive } from '../runtimes/process/process-table.ts';
import { readRun } from '../runtimes/process/shim.ts';
import { hangs, hangsAt, reach } from '../shares/shares.ts';
import { dataName, isDiskMissing, volumesDirectoryOf } from '../volumes/paths.ts';
import { type Access, giveDirectory, takeDirectory, takeTree } from './ownership.ts';
import { commandAs, type SystemUser } from './users.ts';

/** Exists once each volume is closed by its own directory. */
export const closedMarkerOf = (dataDirectory: string): string =>
  join(dataDirectory, 'users', 'volumes-closed');

/** Call while no other agent uses the directory. Throws CONFIG_INVALID. */
export function splitDirectory(dataDirectory: string, user: SystemUser): void {
  makeDirectory(dataDirectory);
  const path = fs.realpathSync(dataDirectory);
  const names = fs.readdirSync(path);
  const isUnused = names.every((name) => ['volumes', 'disks.json'].includes(name)); // `orion uninstall --data` keeps them.
  if (!isUnused && !names.some((name) => /^(replicas|credentials\.json|lost\+found)$/.test(name))) {
    throw invalid(`${path} contains other files, and --run-as changes their owner; use an empty directory`);
  }
  const code = [process.execPath, fileURLToPath(import.meta.url)].map((file) => fs.realpathSync(file));
  verifyAccess(user, [...code, dirname(path), dirname(dataDirectory)]);

  const owner = fs.statSync(path).uid;
  const take = (directory: string, access: Access): readonly string[] => {
    // An operator may have moved the directory to another disk.
    const isMoved = fs.lstatSync(directory, { throwIfNoEntry: false })?.uid === 0;
    takeDirectory(isMoved ? fs.realpathSync(directory) : directory, access);
    const entries = fs.readdirSync(directory).map((name) => join(directory, name));
    return entries.filter((entry) => owner === 0 || !removeForeignLink(entry, owner));
  };
  for (const entry of take(path, { mode: 0o755 })) {
    // Running Node services load the recorder for each new thread.
    if (!isDirectory(entry)) takeTree(entry, basename(entry) === 'lag-recorder.cjs' ? 0o644 : 0o600);
  }
  for (const name of ['access', 'image-volumes', 'mount-points', 'pauses']) {
    for (const entry of take(join(path, name), { mode: 0o700 }))
      if (!isDirectory(entry)) takeTree(entry, 0o600);
  }
  for (const entry of take(join(path, 'programs'), { mode: 0o755 })) takeDirectory(entry, { mode: 0o755 });
  for (const entry of take(join(path, 'sources'), { mode: 0o755, gid: user.gid })) {
    if (!isDirectory(entry)) takeTree(entry, 0o600);
    else if (!isAppId(fs.lstatSync(entry).uid)) {
      giveVersion(entry, user);
      fs.chmodSync(entry, 0o700);
    }
  }
  for (const entry of take(filesDirectoryOf(path), { mode: 0o711, gid: user.gid })) takeTree(entry);
  // Without their disk, only the replicas with volumes fail. A link of another user is replaced, wherever it leads.
  const volumes = volumesDirectoryOf(path);
  const isAway =
    (hangs(volumes) && owner === 0) || (isDiskMissing(volumes) && fs.lstatSync(volumes).uid === 0);
  const hasAppUsers = fs.existsSync(closedMarkerOf(path));
  for (const entry of isAway ? [] : take(volumes, { mode: hasAppUsers ? 0o711 : 0o710, gid: user.gid })) {
    if (hangsAt(reach(entry))) continue;
    if (!isDirectory(entry)) takeTree(entry, 0o600);
    else {
      const { mode, gid } = fs.lstatSync(entry); // They say which processes use it (H2 of handover.ts).
      takeDirectory(entry, { mode: mode & 0o711, gid });
      for (const name of fs.readdirSync(entry)) {
        if (name !== dataName && !isDirectory(join(entry, name))) takeTree(join(entry, name), 0o600);
      }
    }
  }
  const shared = ['replicas', 'logs'].flatMap((name) =>
    take(join(path, name), { mode: name === 'logs' ? 0o710 : 0o711, gid: user.gid }),
  );
  const running = new Set(shared.filter(isRunningShim).map((runFile) => basename(runFile, '.run')));
  for (const entry of shared) {
    const id = /^(.+)\.(run|run\.in|run\.user|log)$/.exec(basename(entry))?.[1];
    const isInUse = id !== undefined && running.has(id) && fs.lstatSync(entry).isFile();
    if (running.has(basename(entry, '.run.out'))) shareOutputDirectory(entry, user);
    else if (!isInUse && !(owner === 0 && isContainerDirectory(entry))) takeTree(entry, 0o600);
  }
}

/** The mounted files in it have their own owners and modes, on which a running container relies. */
const isContainerDirectory = (path: string): boolean =>
  path.endsWith('.run.files') && isDirectory(path) && fs.lstatSync(path).uid === 0;

/** A directory that the user cannot search would turn "not found" into "permission denied". */
const searchableScript = `for entry; do
  known=$entry
  until [ -e "$known/" ]; do known=\${known%/*}; done
  if [ -x "$known/" ]; then echo "$entry"; fi
done`;

/** `user` with a home and a temporary directory that it can write, and the part of the agent's `PATH` that it can search. */
export function withEnvironment(user: SystemUser, dataDirectory: string): SystemUser {
  const entries = (process.env['PATH'] ?? '').split(':').filter((entry) => entry.startsWith('/'));
  const path = runShell(user, searchableScript, entries).output.replaceAll('\n', ':');
  const canWrite = (directory: string): boolean =>
    runShell(user, '[ -d "$1" ] && [ -w "$1" ]', [directory]).hasPassed;
  const home = canWrite(user.home) ? user.home : join(dataDirectory, 'home');
  if (home !== user.home) giveDirectory(home, user, 0o700);
  const variables = { ...(path !== '' && { PATH: path }), ...(!canWrite(tmpdir()) && { TMPDIR: '/tmp' }) };
  return { ...user, home, variables };
}

const accessScript = `for path; do
  if [ -d "$path" ]; then [ -x "$path" ]; else [ -r "$path" ]; fi || { echo "cannot access $path"; exit 1; }
  if [ -O "$path" ] || { [ -w "$path" ] && [ ! -k "$path" ]; }; then echo "can modify $path"; exit 1; fi
done`;

/** The user must reach these paths, and must not be able to replace them. */
function verifyAccess(user: SystemUser, paths: readonly string[]): void {
  const { hasPassed, output } = runShell(user, accessScript, paths.flatMap(fromRoot));
  if (hasPassed) return;
  throw invalid(
    `--run-as: the user ${user.name} ${output.startsWith('can') ? '' : 'cannot run programs: '}${output}; ` +
      'Node, orion and the parents of the data directory must be readable but not writable for it, as in /opt and /var/lib',
  );
}

const fromRoot = (path: string): readonly string[] =>
  path === '/' ? [path] : [...fromRoot(dirname(path)), path];

function runShell(
  user: SystemUser,
  script: string,
  args: readonly string[],
): { readonly hasPassed: boolean; readonly output: string } {
  const command = commandAs(user, ['/bin/sh', '-c', script, 'orion', ...args]);
  const { stdout, stderr, error } = tryRunSync(command, {
    ...quickTool,
    cwd: '/',
    env: {},
    timeoutMs: 30_000,
  });
  const hasExited = error === undefined || error.kind === 'exited';
  return { hasPassed: error === undefined, output: hasExited ? `${stdout}${stderr}`.trim() : error.message };
}

/** Removes a hard link that `owner` made to another user's file. True if it was one. */
function removeForeignLink(path: string, owner: number): boolean {
  const entry = fs.lstatSync(path);
  const isForeign = !entry.isDirectory() && entry.nlink > 1 && entry.uid !== owner;
  if (isForeign) fs.unlinkSync(path);
  return isForeign;
}

/** A version that a root agent unpacked without `--run-as`. Each directory changes its owner last, and files with other names keep theirs. */
function giveVersion(path: string, user: SystemUser): void {
  const entry = fs.lstatSync(path);
  if (entry.uid !== 0) return;
  if (entry.isDirectory()) {
    fs.chmodSync(path, entry.mode & 0o755);
    for (const name of fs.readdirSync(path)) giveVersion(join(path, name), user);
  }
  if (entry.isDirectory() || entry.nlink === 1) fs.lchownSync(path, user.uid, user.gid);
}

/** Shims that an unprivileged agent started still write their run file and their log. */
function isRunningShim(path: string): boolean {
  const shim = path.endsWith('.run') && fs.lstatSync(path).isFile() ? readRun(path)?.shim : undefined;
  return shim !== undefined && isAlive(shim);
}

const isDirectory = (path: string): boolean => fs.lstatSync(path).isDirectory();

const invalid = (message: string): OrionError => new OrionError('CONFIG_INVALID', message);
