// The users of apps on a node with `--run-as` (src/server/state/app-users.ts). Each has a directory in `users/` of the agent's:
//
//   ID/               root 0710, with the user's group
//   ID/home/          HOME
//   ID/tmp, var-tmp   its temporary files (private-view.ts). They are removed after a boot
//   ID/passwd, group  those of the machine, and the user
//
// A1. A user is in the groups of the *shared* user, that of `--run-as`. They lead to what an administrator has opened to all apps.
//     That of a preview is in none.
// A2. A replica keeps the user of its start, also for later agents: that user owns its report file. Below level 6, it is the shared one.
// A3. The servers of static sites run no code of an app. They have the shared user, and a group that reads the files of all versions.

import * as fs from 'node:fs';
import { delimiter, isAbsolute, join, resolve } from 'node:path';
import { appIds, isAppId } from '../../src/model/services/app-users.ts';
import { volumeNamesOf } from '../../src/model/services/volumes.ts';
import { engineSocket } from '../../src/platform/engine/engine-socket.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { builtPath } from '../../src/platform/helper-programs.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Interpreters } from '../runtimes/interpreters.ts';
import { bootId } from '../runtimes/process/process-table.ts';
import { userFileOf } from '../runtimes/process/shim.ts';
import { diskRootsOf } from '../volumes/places/disk-records.ts';
import { localIdOf } from './ids.ts';
import { namedPathsOf } from './named-paths.ts';
import { noTracingPrefix } from './no-tracing.ts';
import { giveDirectory, takeDirectory } from './ownership.ts';
import { type Needs, privateView } from './private-view.ts';
import type { SystemUser } from './users.ts';

export interface UserPlaces {
  /** The agent's. */
  readonly directory: string;
  /** The agent's directories in /dev/shm. */
  readonly memory: string;
  readonly secrets: string;
  readonly runFileOf: (assignmentId: string) => string;
}

interface AppUsersOptions extends UserPlaces {
  readonly shared: SystemUser;
  readonly interpreters: Pick<Interpreters, 'programFor'>;
}

const nameCharsMax = 32;

/** A3 of src/server/state/app-users.ts. */
const isOfPreview = (id: number): boolean => id >= appIds.from && id % 2 === 1;

export class AppUsers {
  readonly shared: SystemUser;
  readonly #options: AppUsersOptions;
  readonly #directory: string;
  /** By assignment. */
  readonly #chosen = new Map<string, number>();
  /** By the leader's id. */
  readonly #localIds = new Map<number, number>();
  /** The users whose directories this agent has set up. */
  readonly #opened = new Set<number>();

  constructor(options: AppUsersOptions) {
    this.shared = options.shared;
    this.#options = options;
    this.#directory = join(options.directory, 'users');
  }

  /** The agent's directories in memory, which have files of all apps. */
  get memoryDirectories(): readonly string[] {
    return [this.#options.memory, this.#options.secrets];
  }

  /**
   * The user that the leader has given to the replica. One that has used a container's volume as the shared user keeps that user: an image
   * may have the same id, so its files cannot be told from the container's.
   */
  wantedIdOf({ user, workload }: Assigned): number {
    if (user === undefined) return this.shared.uid;
    const isBound =
      user.hadSharedUser === true &&
      volumeNamesOf(workload).some((name) => user.containerVolumes.includes(name));
    return isBound ? this.shared.uid : this.#localIdOf(user.id);
  }

  /** The user of its present or last start (A2). */
  idOf(assigned: Assigned): number {
    if (assigned.workload.runtime === 'container') return this.shared.uid;
    const chosen = this.#chosen.get(assigned.assignmentId);
    if (chosen !== undefined) return chosen;
    const runFile = this.#options.runFileOf(assigned.assignmentId);
    if (!fs.existsSync(runFile)) return this.wantedIdOf(assigned);
    const { uid = this.shared.uid } = fs.lstatSync(userFileOf(runFile), { throwIfNoEntry: false }) ?? {};
    if (uid === 0) return this.wantedIdOf(assigned); // Root takes the files of a replica that has ended.
    this.#chosen.set(assigned.assignmentId, uid);
    return uid;
  }

  /** Sets the user of the replica's next start. */
  choose({ assignmentId }: Assigned, id: number): void {
    this.#chosen.set(assignmentId, id);
    this.#opened.delete(id); // The machine may have new users.
  }

  /** A trial must not change the files of the node, so it takes the user that has its working directory. Returns that user. */
  chooseForTrial(assigned: Assigned): SystemUser {
    const { uid = 0 } = fs.statSync(assigned.workload.path, { throwIfNoEntry: false }) ?? {};
    this.choose(assigned, uid === this.shared.uid || isAppId(uid) ? uid : this.wantedIdOf(assigned));
    return this.of(assigned);
  }

  forget({ assignmentId }: Assigned): void {
    this.#chosen.delete(assignmentId);
  }

  /** The user of all programs of the replica. Creates what they need, and may throw. */
  of(assigned: Assigned): SystemUser {
    const { shared } = this;
    const id = this.idOf(assigned);
    if (id === shared.uid) return shared;
    const isPreview = isOfPreview(assigned.user?.id ?? 0);
    const [own, name] = [this.directoryOf(id), `orion-${assigned.user?.app ?? id}`.slice(0, nameCharsMax)];
    const user = {
      ...shared,
      name,
      uid: id,
      gid: id,
      groups: [...new Set([id, ...(isPreview ? [] : [shared.gid, ...shared.groups])])],
      home: join(own, 'home'),
    };
    if (!this.#opened.has(id)) this.#open(user);
    const replacements = [
      { shared: shared.home, own: user.home, frame: join(own, 'frame') },
      { shared: '/dev/shm', own: join(this.#options.memory, String(id), 'shm') },
      { shared: '/var/tmp', own: join(own, 'var-tmp') },
      { shared: '/tmp', own: join(own, 'tmp') },
    ];
    const view = shared.confinement && privateView(own, replacements, this.#needsOf(assigned));
    return {
      ...user,
      variables: {
        ...shared.variables,
        TMPDIR: view?.replaced.includes('/tmp') === true ? '/tmp' : join(own, 'tmp'),
      },
      confinement: [
        ...(shared.confinement ?? []),
        ...(view?.prefix ?? []),
        ...(engineSocket() === undefined ? [] : noTracingPrefix),
      ],
    };
  }

  /** The user of the servers of static sites (A3). */
  get ofSites(): SystemUser {
    return { ...this.shared, groups: [...this.shared.groups, this.sitesGroup] };
  }

  get sitesGroup(): number {
    return this.#localIdOf(appIds.from);
  }

  directoryOf(id: number): string {
    return join(this.#directory, String(id));
  }

  /** Removes the directories of the previews that are not among `assigned`. Those of apps stay, since a home may have data. */
  prunePreviews(assigned: readonly Assigned[]): void {
    const used = new Set(assigned.flatMap((one) => one.user?.id ?? []));
    for (const name of namesIn(this.#directory)) {
      const wanted = Number(name.replace('for-', ''));
      if (!isOfPreview(wanted) || used.has(wanted)) continue;
      const id = this.#localIdOf(wanted);
      for (const path of [
        join(this.#directory, name),
        this.directoryOf(id),
        join(this.#options.memory, String(id)),
      ])
        removeTreeSync(path);
      this.#localIds.delete(wanted);
      this.#opened.delete(id);
    }
  }

  #localIdOf(wanted: number): number {
    const known = this.#localIds.get(wanted);
    if (known !== undefined) return known;
    takeDirectory(this.#directory, { mode: 0o711 });
    const id = localIdOf(wanted, this.#directory);
    this.#localIds.set(wanted, id);
    return id;
  }

  #open(user: SystemUser): void {
    const { name, uid, gid, home } = user;
    const [own, inMemory] = [this.directoryOf(uid), join(this.#options.memory, String(uid))];
    for (const path of [own, inMemory]) takeDirectory(path, { mode: 0o710, gid });
    const temporary = [join(own, 'tmp'), join(own, 'var-tmp'), join(inMemory, 'shm')];
    if (readOr(join(own, 'boot')) !== bootId) for (const path of temporary) removeTreeSync(path);
    for (const path of temporary) takeDirectory(path, { mode: 0o1777 });
    takeDirectory(join(own, 'frame'), { mode: 0o755 });
    giveDirectory(home, user, 0o700);
    const texts = {
      boot: bootId,
      passwd: `${readOr('/etc/passwd').trimEnd()}\n${name}:x:${uid}:${gid}::${home}:/bin/sh\n`,
      group: `${readOr('/etc/group').trimEnd()}\n${name}:x:${gid}:\n`,
    };
    for (const [file, text] of Object.entries(texts)) {
      if (readOr(join(own, file)) === text) continue;
      fs.writeFileSync(join(own, file), text); // In place, since running programs have it mounted.
      fs.chmodSync(join(own, file), 0o644);
    }
    this.#opened.add(uid);
  }

  #needsOf(assigned: Assigned): Needs {
    const { directory, memory, secrets, interpreters } = this.#options;
    const { workload } = assigned;
    const { path, entry = '', mounts = [], usedSecrets } = workload;
    const given = [
      ...mounts.map(({ source }) => source),
      ...(usedSecrets?.files ?? []).map((one) => one.path),
    ];
    const ofAgent = [directory, fs.realpathSync(directory), memory, secrets, ...diskRootsOf(directory)];
    const searched = (process.env['PATH'] ?? '').split(delimiter).filter(isAbsolute);
    const programs = [
      process.execPath,
      builtPath('.'),
      interpreters.programFor(workload) ?? '/',
      ...searched,
    ];
    return {
      paths: [...ofAgent, path, ...given].map((one) => resolve(path, one)),
      named: [...programs, entry, ...namedPathsOf(assigned)].map((one) => resolve(path, one)),
      sharedUid: this.shared.uid,
    };
  }
}
