// Delivers secrets to replicas. The agent only ever holds them sealed. For each start, a separate process (opener-main.ts) opens
// them, passes them to the shell that becomes the program, and exits.
//
// S1. Plain text travels through a pipe from that process to that shell. It never appears in an argument, in another process or
//     on disk.
// S2. The opener's request is a file next to the replica's record. Secrets in it are sealed; settings are not.
// S3. Hook and health check commands belong to the service, and get its variables in the same way.

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import type { Workload } from '../../src/model/objects.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { fileNameOfCredentials } from '../../src/platform/pki/credentials.ts';
import type { Assigned, DeliveredSecret } from '../../src/protocol/agent/agent.ts';
import { makePrivate } from '../private-directory.ts';
import { hangs } from '../shares/shares.ts';
import { giveDirectory, takeTree } from '../users/ownership.ts';
import { performNowAs } from '../users/user-files.ts';
import type { SystemUser } from '../users/users.ts';
import { makeSecretDirectory, pruneSecretFiles, secretDirectory, unlinkSecretFiles } from './secret-files.ts';

export type NamedSecret = readonly [name: string, secret: DeliveredSecret];

/** Replaced versions that a request remembers. */
const earlierMax = 32;

/** For opener-main.ts. */
export interface OpeningRequest {
  /** The file with the agent's key. */
  readonly credentials: string;
  readonly assignmentId: string;
  /** `path` of the workload. */
  readonly path: string;
  /** Where files are kept. */
  readonly directory: string;
  readonly used: NonNullable<Workload['usedSecrets']>;
  readonly secrets: NonNullable<Assigned['secrets']>;
  /** Replaced versions, which a running process may still have and print (masking.ts). */
  readonly earlier?: readonly NamedSecret[];
  /** That of the replica, if it is not the agent's. */
  readonly user?: SystemUser | undefined;
}

/** `start`: variables and files; `again`: variables for a program beside a replica that has its files. */
export type OpeningMode = 'start' | 'again';

/** The line of the run file that says why secrets could not be opened. */
export const unopenedWord = 'unopened';

/** `$0` is Node, then come opener, request and mode; the others are program and arguments. */
const besideScript = `__secrets=$(NODE_OPTIONS= "$0" "$1" "$2" "$3" < /dev/null) || exit 126
eval "$__secrets"
unset __secrets
shift 3
exec "$@"`;

interface WorkloadUsers {
  /** That of `--run-as`. */
  readonly user: SystemUser | undefined;
  userOf(assigned: Assigned): SystemUser | undefined;
}

export class SecretOpening {
  readonly #directory: string;
  /** Where files of replicas are kept. */
  readonly #files: string;
  readonly #users: WorkloadUsers | undefined;

  /** `directory`: the agent's. */
  constructor(agentId: string, directory: string, users?: WorkloadUsers) {
    this.#users = users;
    this.#directory = directory;
    this.#files = secretDirectory(agentId, directory);
    if (users?.user !== undefined) makeSecretDirectory(this.#files, directory, users.user);
  }

  /** What the shell that starts a replica runs before its program; empty without secrets. May throw. */
  command(assigned: Assigned): readonly string[] {
    const request = this.writeRequest(assigned);
    return request === undefined
      ? []
      : [process.execPath, helperPath('secretOpener'), request, 'start', unopenedWord];
  }

  /** The prefix for a hook or check command (S3). Throws only for `start`. */
  prefix(assigned: Assigned, mode: OpeningMode): readonly string[] {
    if (assigned.workload.usedSecrets === undefined) return [];
    try {
      this.writeRequest(assigned);
    } catch (error) {
      if (mode === 'start') throw error;
      // The request of the last start is still there.
    }
    const request = this.#requestOf(assigned.assignmentId);
    return ['/bin/sh', '-c', besideScript, process.execPath, helperPath('secretOpener'), request, mode];
  }

  /** Removes the secret files of an ended replica. */
  release(assigned: Assigned): void {
    const { assignmentId, workload } = assigned;
    if (workload.usedSecrets === undefined) return;
    const directory = this.filesOf(assignmentId);
    // A link on a share that hangs stays, and leads nowhere.
    const reachable = workload.usedSecrets.files.filter(({ path }) => !hangs(resolve(workload.path, path)));
    const files = { path: workload.path, files: reachable };
    const shared = this.#users?.user;
    if (shared === undefined) unlinkSecretFiles(directory, files);
    else if (workload.image === undefined && fs.existsSync(directory)) {
      performNowAs(this.#users?.userOf(assigned) ?? shared, { kind: 'unlinkSecrets', directory, files });
    }
    removeTreeSync(directory);
  }

  /** Takes the files of running containers away from the user of `--run-as`, who owned them before a conversion. */
  protect(replicas: readonly Assigned[]): void {
    if (this.#users?.user === undefined) return;
    for (const { assignmentId, workload } of replicas) {
      if (workload.image !== undefined) takeTree(this.filesOf(assignmentId));
    }
  }

  /** Removes the files of removed replicas, and of agents that no longer exist. */
  prune(isAssigned: (assignmentId: string) => boolean): void {
    pruneSecretFiles(this.#files, isAssigned);
  }

  remove(assigned: Assigned): void {
    this.release(assigned);
    fs.rmSync(this.#requestOf(assigned.assignmentId), { force: true });
  }

  /** Removes the request and the files of a start that has made no links on the node. */
  forget(assignmentId: string): void {
    removeTreeSync(this.filesOf(assignmentId));
    fs.rmSync(this.#requestOf(assignmentId), { force: true });
  }

  /** S2. Returns the path of the request, or undefined without secrets. May throw. */
  writeRequest(assigned: Assigned): string | undefined {
    const { assignmentId, workload, secrets = {} } = assigned;
    const { usedSecrets, path } = workload;
    if (usedSecrets === undefined) return undefined;
    const user = this.#users?.userOf(assigned);
    const directory = this.filesOf(assignmentId);
    if (usedSecrets.files.length > 0) {
      makeSecretDirectory(this.#files, this.#directory, this.#users?.user);
      if (user === undefined) makePrivate(directory);
      else if (workload.image === undefined) giveDirectory(directory, user, 0o700);
      else takeTree(directory);
    }
    const request: OpeningRequest = {
      credentials: join(this.#directory, fileNameOfCredentials),
      assignmentId,
      path,
      directory,
      used: usedSecrets,
      secrets,
      earlier: this.givenTo(assignmentId)
        .filter(([name, { version }]) => secrets[name]?.version !== version)
        .slice(0, earlierMax),
      user,
    };
    const file = this.#requestOf(assignmentId);
    replaceFile(file, JSON.stringify(request));
    return file;
  }

  /** Every version of a secret that a process of the replica got, also from an earlier agent. */
  givenTo(assignmentId: string): readonly NamedSecret[] {
    try {
      const { earlier = [], secrets } = JSON.parse(
        fs.readFileSync(this.#requestOf(assignmentId), 'utf8'),
      ) as OpeningRequest;
      return [...earlier, ...Object.entries(secrets)];
    } catch {
      return []; // None has started yet.
    }
  }

  #requestOf(assignmentId: string): string {
    return join(this.#directory, 'replicas', `${encodeURIComponent(assignmentId)}.secrets`);
  }

  /** Creates and returns `filesOf`, for a container. */
  makeFilesOf(place: string): string {
    makeSecretDirectory(this.#files, this.#directory, this.#users?.user);
    makePrivate(this.filesOf(place));
    return this.filesOf(place);
  }

  /** Where the files of a replica are kept. */
  filesOf(assignmentId: string): string {
    return join(this.#files, encodeURIComponent(assignmentId));
  }
}
