// The agent's data directory: it holds the agent's identity, and only one agent may use it at a time.
//
//   LOCK           the process that uses the directory
//   identity.json  the agent's id and start count
//   peers.json     the last known addresses of peers
//   signers.json   the peers whose takeover this agent may follow
//   desired.json   the last accepted set of assignments
//   hooks.json     the hook runs that this agent has started, and their results
//   pauses/        what a pause has frozen, while it lasts (volumes/pausing/guard.ts)
//   replicas/      each assignment's record, and the run file that its shim writes
//   sources/       service files that the cluster distributes (sources/versions.ts)
//   disks.json     the named disks (volumes/places/disk-records.ts)
//   volumes/       the data of volumes (volumes/directories.ts)
//   logs/          a log and its timestamps for each assignment; previous/ has those of removed replicas
//   builds/        the source of the running Dockerfile build, and the list of cached layers
//   programs/      links to versions of runtimes whose files have other names
//   network.json   with network-secrets.json: what the proxy needs to work without a peer
//   reserve/       space for a start and for deletions on a full disk (src/platform/fs/reserve.ts)
//   usage.json     the usage history, while the agent restarts
//
// L1. The lock file appears atomically with its content (link), and identifies a process by pid, start time and boot id.
// L2. A stale lock is moved aside and checked again before it is replaced, so only one of two competing agents wins.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../src/lib/assert.ts';
import { isErrno, OrionError } from '../src/lib/errors.ts';
import { randomHex } from '../src/lib/hash.ts';
import { unfinishedSuffix } from '../src/platform/fs/durable-file.ts';
import {
  agentIdentitySchema,
  type AgentIdentity,
  type ProcessIdentity,
} from '../src/protocol/agent/agent-directory.ts';
import { makeDirectory, readWhole, writeWhole } from './files.ts';
import { readLock } from './lock.ts';
import { identify, isAlive } from './runtimes/process/process-table.ts';
import { splitDirectory } from './users/split-directory.ts';
import type { SystemUser } from './users/users.ts';

export interface AgentDirectory {
  readonly path: string;
  readonly identity: AgentIdentity;
  /** Releases the lock. */
  release(): void;
}

/**
 * Creates or opens the directory and locks it. Throws CONFIG_INVALID, DISK_FULL, or DIRECTORY_LOCKED if another agent uses it.
 * `user` is the `--run-as` user.
 */
export function openDirectory(path: string, user?: SystemUser): AgentDirectory {
  if (user !== undefined) {
    // Before the lock is taken, since its file is not safe to write yet.
    const lock = join(path, 'LOCK');
    const holder =
      fs.existsSync(path) && fs.lstatSync(lock, { throwIfNoEntry: false })?.isFile()
        ? readLock(lock)
        : undefined;
    if (holder !== undefined && isAlive(holder)) throw locked(path, holder);
    splitDirectory(path, user);
  }
  for (const name of ['', 'replicas', 'logs']) makeDirectory(join(path, name));
  try {
    return openMade(path);
  } catch (error) {
    if (!isErrno(error, 'ENOSPC')) throw error;
    const message = `no space left in ${path}: free some disk space, or give the agent another directory`;
    throw new OrionError('DISK_FULL', message, { cause: error });
  }
}

function openMade(path: string): AgentDirectory {
  const release = takeLock(path);
  try {
    removeUnfinished(join(path, 'replicas'));
    return { path, identity: beginStart(join(path, 'identity.json')), release };
  } catch (error) {
    release();
    throw error;
  }
}

/** Removes the temporary files of an agent that was killed while writing. */
function removeUnfinished(directory: string): void {
  for (const name of fs.readdirSync(directory)) {
    if (name.endsWith(unfinishedSuffix)) fs.rmSync(join(directory, name), { force: true });
  }
}

/**
 * Durably increments the start count. It is never below the minutes since 1970, so an agent whose directory was wiped does not
 * reuse sequence numbers.
 */
function beginStart(path: string): AgentIdentity {
  const known = readWhole(path, agentIdentitySchema);
  const start = Math.max((known?.start ?? 0) + 1, Math.floor(Date.now() / 60_000));
  const identity = { format: 1, agentId: known?.agentId ?? randomHex(16), start } as const;
  writeWhole(path, identity);
  return identity;
}

function takeLock(directory: string): () => void {
  const path = join(directory, 'LOCK');
  const own = join(directory, `LOCK.${randomHex(8)}`);
  const self = present(identify(process.pid), 'a process that runs has an identity');
  try {
    fs.writeFileSync(own, JSON.stringify(self));
    while (!tryLink(own, path)) {
      const holder = readLock(path);
      if (holder !== undefined && isAlive(holder)) throw locked(directory, holder);
      moveStaleAside(directory, path);
    }
  } finally {
    fs.rmSync(own, { force: true });
  }
  let isHeld = true;
  return () => {
    if (isHeld) fs.rmSync(path, { force: true }); // Only once: later, another agent may hold it.
    isHeld = false;
  };
}

/** Moves a stale lock aside and checks it again, so only one of two competing agents wins (L2). */
function moveStaleAside(directory: string, path: string): void {
  const aside = join(directory, `LOCK.${randomHex(8)}`);
  try {
    fs.renameSync(path, aside);
  } catch (error) {
    if (isErrno(error, 'ENOENT')) return;
    throw error;
  }
  const holder = readLock(aside);
  if (holder !== undefined && isAlive(holder)) {
    tryLink(aside, path);
    fs.unlinkSync(aside);
    throw locked(directory, holder);
  }
  fs.unlinkSync(aside);
}

function tryLink(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (error) {
    if (isErrno(error, 'EEXIST')) return false;
    throw error;
  }
}

const locked = (directory: string, holder: ProcessIdentity): OrionError =>
  new OrionError(
    'DIRECTORY_LOCKED',
    `process ${holder.pid} is the agent of ${directory}; stop it first, or use another directory`,
  );
