// Chooses the user of a process before each start, and gives it the replica's files. These may belong to the shared user (app-users.ts),
// to an app that had them before, or, after an import, to anyone.
//
// H1. No running replica loses its files. One that still has a former user is restarted first, and so gets the new one. If it must
//     not be, or if an attempt of a job starts, the new replica takes that former user instead.
// H2. Only an app's user can enter its versions and its volumes, whatever the modes of the files in them.
// H3. A volume goes to the user as a whole, except for the files of containers that mount it, too.
// H4. In the directories on the host that it runs in or names, the files of the shared user go to the app, once. If another app, a
//     container, another node or a person may need them too, they are opened to the shared user's group instead.
// H5. An app that has run as the shared user starts with a copy of that user's home, made while none of its replicas runs.

import * as fs from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { hash128 } from '../../src/lib/hash.ts';
import { isWithin } from '../../src/lib/posix-path.ts';
import { until } from '../../src/lib/until.ts';
import { isAppId } from '../../src/model/services/app-users.ts';
import { volumeNamesOf } from '../../src/model/services/volumes.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import type { ModuleHost } from '../module.ts';
import { failure, type Launch, type ReplicaStep } from '../replicas/step.ts';
import { hangs, isOnShare } from '../shares/shares.ts';
import { ensureMode } from '../volumes/directories.ts';
import { dataName, overlaps, volumesDirectoryOf } from '../volumes/paths.ts';
import { diskRootsOf } from '../volumes/places/disk-records.ts';
import type { AppUsers } from './app-users.ts';
import {
  changeOwner,
  copyHome,
  type Directory,
  directoryAt,
  hasFilesOf,
  hasHomeFiles,
  hasLinkOfApp,
  openToGroup,
} from './change-owner.ts';
import { namedPathsOf } from './named-paths.ts';
import { openOnlyTo } from './ownership.ts';
import { closedMarkerOf } from './split-directory.ts';

type Host = Pick<ModuleHost, 'directory' | 'supervisor' | 'assigned' | 'runtimes'>;

/** How long the move of written files waits for a replica to restart. */
const evictionMs = 120_000;

const isProcess = ({ workload }: Assigned): boolean => workload.runtime !== 'container';

const mayRestart = ({ workload }: Assigned): boolean =>
  workload.run === undefined && workload.restart !== 'never';

/** The ids that login.defs(5) gives to people. */
const isPerson = (uid: number): boolean => uid >= 1_000 && uid < 60_000;

/** A working directory such as /, /tmp or /usr/bin says nothing about the files in it. */
const isSystemPath = (path: string): boolean =>
  /^\/[^/]*$|^\/(dev|proc|sys)\/|^\/(usr|var)\/[^/]*$/.test(path);

export class Handover {
  readonly #host: Host;
  readonly #users: AppUsers;
  readonly #queue = new KeyedQueue();
  /** By id: the replicas that have their user, and no process yet. */
  readonly #starting = new Map<string, Assigned>();
  /** Ids of the replicas that have to restart (H1). */
  readonly #outdated = new Set<string>();
  #areFormerVolumesClosed = false;

  constructor(host: Host, users: AppUsers) {
    this.#host = host;
    this.#users = users;
  }

  /** Before the build. */
  readonly earlyStep: ReplicaStep = {
    name: 'user',
    run: ({ replica: { assigned } }) => {
      this.#outdated.delete(assigned.assignmentId);
      return isProcess(assigned) ? this.#prepare(assigned).catch(failureOf) : undefined;
    },
    teardown: (assigned, cause) => {
      if (cause !== 'removed') return;
      this.#outdated.delete(assigned.assignmentId);
      this.#users.forget(assigned);
      const others = this.#host.assigned().filter((one) => one.assignmentId !== assigned.assignmentId);
      if (assigned.access?.isPreview === true) this.#users.prunePreviews(others);
    },
  };

  /** After the replicas that it replaces have stopped, if they had to. */
  readonly step: ReplicaStep = {
    name: 'files of its user',
    run: (launch) => (isProcess(launch.replica.assigned) ? this.#admit(launch).catch(failureOf) : undefined),
    onStarted: ({ assignmentId }) => void this.#starting.delete(assignmentId),
    teardown: ({ assignmentId }) => void this.#starting.delete(assignmentId),
  };

  isOutdated({ assignmentId }: Assigned): boolean {
    return this.#outdated.has(assignmentId);
  }

  /** Chooses its user, and gives that a home. */
  async #prepare(assigned: Assigned): Promise<void> {
    const users = this.#users;
    const wanted = users.wantedIdOf(assigned);
    const fixed = [...this.#sharersOf(assigned), ...this.#inFormerHome(assigned)].find(
      (one) => users.idOf(one) !== wanted && (!mayRestart(assigned) || !this.#canChange(one)),
    );
    const id = fixed === undefined ? wanted : users.idOf(fixed);
    users.choose(assigned, id);
    if (id === users.shared.uid) return;
    await this.#queue.take([`home ${id}`], async () => {
      const user = users.of(assigned);
      await this.#once(id, 'home', async () => {
        if (assigned.user?.hadSharedUser !== true) return;
        this.#evict(this.#inFormerHome(assigned));
        await until(() => this.#inFormerHome(assigned).length === 0, { timeoutMs: evictionMs });
        const [other] = this.#inFormerHome(assigned);
        if (other !== undefined)
          throw new Error(`${other.service} uses its home as another user: stop it once`);
        await copyHome(users.shared, user, users.directoryOf(id)); // H5
      });
    });
    if (!this.#areFormerVolumesClosed) await this.#closeFormerVolumes();
  }

  /** H5. The replicas of its app that may still write to the home that it is to get a copy of. */
  #inFormerHome(assigned: Assigned): readonly Assigned[] {
    const users = this.#users;
    const { user } = assigned;
    if (user?.hadSharedUser !== true || fs.existsSync(this.#markerOf(users.wantedIdOf(assigned), 'home')))
      return [];
    const others = this.#activeBeside(assigned).filter(
      (one) => one.user?.id === user.id && users.idOf(one) === users.shared.uid,
    );
    return hasHomeFiles(users.shared) ? others : [];
  }

  /** H2. Gives the directory of a version to the user of `assigned`. No replica of another user may run in it. */
  async #takeVersion(
    assigned: Assigned,
    path: string | undefined = this.#versionOf(assigned),
  ): Promise<void> {
    const entry = path === undefined ? undefined : await directoryAt(path);
    if (entry === undefined) return;
    const { shared } = this.#users;
    const id = this.#users.idOf(assigned);
    if (entry.uid !== id) await changeOwner(entry.path, { from: entry.uid, to: id });
    const [gid, mode] = id === shared.uid ? [shared.gid, 0o700] : [this.#users.sitesGroup, 0o750];
    if (entry.uid === id && entry.mode === mode) return;
    fs.lchownSync(entry.path, id, gid);
    fs.chmodSync(entry.path, mode);
  }

  /**
   * Gives it the directory of an earlier version, whose written files it is about to get. False if another user runs there and has
   * no data: its files then move when it has ended.
   */
  async takeEarlierVersion(
    assigned: Assigned,
    path: string,
    { hasData }: { readonly hasData: boolean },
  ): Promise<boolean> {
    const others = (): readonly Assigned[] =>
      this.#ofOtherUsers(
        assigned,
        this.#activeBeside(assigned).filter((one) => this.#versionOf(one) === path),
      );
    if (others().length > 0) {
      if (!hasData) return false;
      this.#evict(others());
      await until(() => others().length === 0, { timeoutMs: evictionMs });
      if (others().length > 0)
        throw new Error(`${others()[0]?.service} uses them as another user: stop it once`);
    }
    await this.#takeVersion(assigned, path);
    return true;
  }

  /** H2, H3. `directory` has the `data` of the volume `name`. Before `step`, another user may still need it. */
  async takeVolume(assigned: Assigned, name: string, directory: string): Promise<void> {
    if (assigned.user === undefined) {
      // A rootless engine, or a cluster that can still return to the previous release, whose agent resets the group.
      if (fs.existsSync(closedMarkerOf(this.#host.directory)))
        return openOnlyTo(this.#users.shared.gid, directory);
      return ensureMode(directory, 0o711);
    }
    const sharers = this.#activeBeside(assigned).filter((one) => volumeNamesOf(one.workload).includes(name));
    if (this.#ofOtherUsers(assigned, sharers).length > 0) return;
    const { shared } = this.#users;
    const [data, id] = [await directoryAt(join(directory, dataName)), this.#users.idOf(assigned)];
    const isOfProcesses = data !== undefined && (data.uid === shared.uid || isAppId(data.uid));
    const isOwn = isOfProcesses || !assigned.user.containerVolumes.includes(name);
    if (data !== undefined && data.uid !== id) {
      for (const from of new Set([shared.uid, ...(isOwn ? [data.uid] : [])])) {
        if (from === id) continue;
        const change = (): Promise<void> => changeOwner(data.path, { from, to: id });
        await (isOwn ? change() : this.#once(id, directory, change));
      }
    }
    openOnlyTo(id === shared.uid ? shared.gid : id, directory);
  }

  async #admit({ replica: { assigned }, isWanted, waitFor }: Launch): Promise<void> {
    const directories = await this.#findHostFiles(assigned);
    const blocking = (): readonly Assigned[] =>
      this.#ofOtherUsers(
        assigned,
        this.#sharersOf(
          assigned,
          directories.map(({ path }) => path),
        ),
      );
    while (blocking().length > 0) {
      await this.#prepare(assigned); // Others may have started or ended since the build.
      const others = blocking();
      if (others.length === 0) break;
      this.#evict(others);
      await waitFor(
        `${others[0]?.service}, which uses its files as another user, to stop`,
        until(() => !isWanted() || blocking().length !== others.length),
      );
      if (!isWanted()) return;
    }
    this.#starting.set(assigned.assignmentId, assigned);
    const take = async (): Promise<void> => {
      await this.#takeVersion(assigned);
      for (const directory of directories) await this.#takeHostFiles(assigned, directory);
    };
    await waitFor(
      'its files to pass to its user',
      this.#queue.take([`files ${this.#users.idOf(assigned)}`], take),
    );
  }

  /** H1. The others end by themselves. */
  #evict(replicas: readonly Assigned[]): void {
    for (const one of replicas) if (this.#canChange(one)) this.#outdated.add(one.assignmentId);
  }

  #canChange(assigned: Assigned): boolean {
    return mayRestart(assigned) && this.#users.idOf(assigned) !== this.#users.wantedIdOf(assigned);
  }

  #ofOtherUsers(assigned: Assigned, replicas: readonly Assigned[]): readonly Assigned[] {
    return replicas.filter((one) => this.#users.idOf(one) !== this.#users.idOf(assigned));
  }

  #activeBeside({ assignmentId }: Assigned): readonly Assigned[] {
    const all = [...this.#host.supervisor().running.map((one) => one.assigned), ...this.#starting.values()];
    return all.filter((one) => isProcess(one) && one.assignmentId !== assignmentId);
  }

  /** The active replicas that use its version or its volumes, and those of its app that use one of these `directories`. */
  #sharersOf(assigned: Assigned, directories = this.#hostPathsOf(assigned)): readonly Assigned[] {
    const [version, volumes] = [this.#versionOf(assigned), volumeNamesOf(assigned.workload)];
    return this.#activeBeside(assigned).filter(
      (one) =>
        (version !== undefined && this.#versionOf(one) === version) ||
        volumeNamesOf(one.workload).some((name) => volumes.includes(name)) ||
        (one.user?.id === assigned.user?.id && this.#usesAny(one, directories)),
    );
  }

  #usesAny(assigned: Assigned, directories: readonly string[]): boolean {
    return this.#hostPathsOf(assigned).some((path) =>
      directories.some((one) =>
        isSystemPath(path) || isSystemPath(one) ? path === one && path !== '/' : overlaps(path, one),
      ),
    );
  }

  #versionOf({ workload }: Assigned): string | undefined {
    if (workload.source === undefined) return undefined;
    const sources = join(this.#host.directory, 'sources');
    return join(sources, relative(sources, workload.path).split('/', 1)[0] ?? '');
  }

  /** The server of a static site keeps the shared user. */
  #hostPathsOf(assigned: Assigned): readonly string[] {
    const { runtime, source, path, mounts = [] } = assigned.workload;
    if (runtime === 'static' || runtime === 'container') return [];
    const given = [...(source === undefined ? [path] : []), ...mounts.map((one) => one.source)];
    return [...given.map((one) => resolve(one)), ...namedPathsOf(assigned)].filter(
      (one) => one !== '/' && !isWithin(one, [this.#host.directory]),
    );
  }

  /** H4. Its directories on the host that have files of another user of processes, with that user as `uid`. */
  async #findHostFiles(assigned: Assigned): Promise<readonly Directory[]> {
    const { shared } = this.#users;
    const id = this.#users.idOf(assigned);
    const paths = this.#hostPathsOf(assigned).filter((path) => !hangs(path));
    if (id === shared.uid || paths.length === 0) return [];
    const { directory } = this.#host;
    const { workload, user } = assigned;
    const ofAgent = [fs.realpathSync(directory), ...diskRootsOf(directory), ...this.#users.memoryDirectories];
    const found = new Map<string, Directory>();
    for (const path of paths) {
      if (!isOnShare(path) && (await hasLinkOfApp(path))) continue;
      const isGiven = [workload.path, ...(workload.mounts ?? []).map(({ source }) => source)].some(
        (one) => resolve(one) === path,
      );
      const entry = (await directoryAt(path)) ?? (isGiven ? undefined : await directoryAt(dirname(path)));
      if (entry === undefined || entry.uid === id || ofAgent.some((one) => overlaps(one, entry.path)))
        continue;
      if (!isGiven && isWithin(shared.home, [entry.path])) continue; // H5
      const isOpen = (entry.mode & 0o2070) === (0o2000 | ((entry.mode & 0o700) >> 3));
      if (entry.uid === shared.uid || isAppId(entry.uid)) {
        const mayTake = entry.uid === shared.uid || user?.hadSharedUser === true;
        if (mayTake && !isOpen) found.set(entry.path, entry);
      } else if (!isSystemPath(entry.path)) {
        await this.#once(id, entry.path, async () => {
          if (await hasFilesOf(shared.uid, entry.path)) found.set(entry.path, { ...entry, uid: shared.uid });
          return !found.has(entry.path);
        });
      }
    }
    return [...found.values()];
  }

  async #takeHostFiles(assigned: Assigned, { path, uid }: Directory): Promise<void> {
    const { shared } = this.#users;
    const [id, entry] = [this.#users.idOf(assigned), await directoryAt(path)];
    if (id === shared.uid || entry === undefined) return;
    // An image may have the id of the shared user, and a database refuses a directory that is open to a group.
    const mounted = this.#host
      .assigned()
      .flatMap((one) => (isProcess(one) ? [] : (one.workload.mounts ?? [])))
      .flatMap(({ source }) => (overlaps(source, path) ? source : []));
    const isNeeded =
      uid !== shared.uid ||
      mounted.length > 0 ||
      isOnShare(path) ||
      isPerson(uid) ||
      isWithin(shared.home, [entry.path]) ||
      this.#host.assigned().some((one) => one.user?.id !== assigned.user?.id && this.#usesAny(one, [path]));
    const change = isNeeded
      ? openToGroup(
          entry.path,
          uid,
          shared,
          mounted.filter((one) => !isWithin(path, [one])),
        )
      : changeOwner(entry.path, { from: uid, to: id });
    const problem = await change.then(() => 'its file system ignores the change', messageOf);
    const after = await directoryAt(path);
    if (after?.uid === uid && (after.mode & 0o200) !== 0 && (after.mode & 0o020) === 0) {
      throw new Error(
        `${path} belongs to another user, and this app has its own (${problem}): let the group of ${shared.name} write to it, such as with \`chgrp -R ${shared.gid} ${path}; chmod -R g+rwX ${path}\`, or with the options of its mount`,
      );
    }
    await this.#once(id, path, () => Promise.resolve());
  }

  /** Runs `work` until it has once ended without returning false, for this user and subject. */
  async #once(id: number, subject: string, work: () => Promise<boolean | void>): Promise<void> {
    const marker = this.#markerOf(id, subject);
    if (!fs.existsSync(marker) && (await work()) !== false)
      fs.writeFileSync(marker, '', { mode: 0o600, flush: true });
  }

  #markerOf(id: number, subject: string): string {
    return join(this.#users.directoryOf(id), `done-${hash128(subject)}`);
  }

  /** H2 for the volumes that the shared user still has. An earlier release left them open to its group, and so to all apps. */
  async #closeFormerVolumes(): Promise<void> {
    const { directory, runtimes } = this.#host;
    const { shared } = this.#users;
    const volumes = volumesDirectoryOf(directory);
    if (hangs(volumes) || !fs.existsSync(volumes)) return;
    for (const name of namesIn(volumes)) {
      const path = join(volumes, name);
      if (name.startsWith('.') || hangs(path) || (await directoryAt(path))?.mode !== 0o711) continue;
      const users = this.#host.assigned().filter(({ workload }) => volumeNamesOf(workload).includes(name));
      const isNeeded = users.some(({ workload }) => runtimes[workload.runtime].mountsAsRoot?.() !== true);
      openOnlyTo(isNeeded ? shared.gid : 0, path);
      const data = isNeeded && users.every(isProcess) ? await directoryAt(join(path, dataName)) : undefined;
      if (data?.uid === shared.uid) await fs.promises.chmod(data.path, data.mode & ~0o077);
    }
    if (!fs.existsSync(closedMarkerOf(directory)))
      fs.writeFileSync(closedMarkerOf(directory), '', { mode: 0o600 });
    ensureMode(volumes, 0o711); // For previews, which are not in its group.
    this.#areFormerVolumesClosed = true;
  }
}

const failureOf = (error: unknown): ReturnType<typeof failure> =>
  failure('SPAWN_FAILED', `its user cannot get its files: ${messageOf(error)}`);
