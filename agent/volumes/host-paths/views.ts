// Mounts a volume at its converted path, and takes it away again, in every mount namespace (H2 and H3 of
// host-paths.ts). A container gets no mounts of the host after its start, and keeps those that it has got.
//
// A *door* is a place at which a namespace sees the covered path: on the host, or in a container that mounts
// the path or a parent. A *view* is a mount of the volume on a door. A container that mounts the path while
// that has a view gets a *direct* mount of the volume instead. Replicas have such mounts, too, so they are
// changed only while no replica uses the volume. They then get the covered path, and so become doors.

import * as fs from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { fileSystemOf } from '../../../src/platform/fs/mount-table.ts';
import { bootTag } from '../../boot.ts';
import { type ConvertedPath, openPlain, statsOf } from './converted-path.ts';
import { isNote, notePathOf } from './covering.ts';
import {
  listNamespaces,
  type Mount,
  mountIdOf,
  type Namespace,
  namespaceOf,
  writerOn,
} from './namespaces.ts';
import type { Root } from './record.ts';

/** How long a seal waits for programs to close their files. */
const sealMs = 5_000;

/** An app must not give the users of the host a program that runs as root, or a device. */
const viewOptions = ['nosuid', 'nodev'];

interface Door {
  readonly point: string;
  /** The mount in which it is. */
  readonly base: Mount;
  readonly view: Mount | undefined;
  /** The part of the volume that it shows. */
  readonly subPath: string;
}

const isIn = (inner: Root, outer: Root | undefined): boolean =>
  inner.device === outer?.device && isWithin(inner.root, [outer.root]);

const isReadOnly = ({ options }: Mount): boolean => options.includes('ro');

const rootOf = (path: string, mount: Mount | undefined): Root => {
  const { device, root, point } = present(mount, 'a file is in a mount');
  return { device, root: join(root, relative(point, path)) };
};

const inodeOf = (path: string): string =>
  String(fs.lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ino);

export class Views {
  /** Of other namespaces, which do not keep the rest from changing. */
  readonly problems: string[] = [];
  readonly #path: ConvertedPath;
  readonly #own: Namespace;
  readonly #all: readonly Namespace[];
  /** The namespaces of the replicas that use the volume. Undefined if none does. */
  readonly #replicas: readonly (string | undefined)[] | undefined;

  constructor(path: ConvertedPath, replicas: readonly number[] | undefined) {
    const all = listNamespaces();
    this.#path = path;
    [this.#own] = all;
    this.#replicas = replicas?.map(namespaceOf);
    this.#all = all.filter((one) => one.isOwn || this.#replicas?.includes(one.id) !== true);
    this.#follow();
  }

  /** `data`: the directory of the volume. Other namespaces than those of `containers` only inherit a view. */
  show(data: string, isWritable: boolean, containers: readonly number[]): void {
    if (process.getuid?.() !== 0) return;
    const { path, file = '' } = this.#path.record;
    const source = join(data, file);
    const mountOfSource = this.#mountOf(openPlain(source));
    const shown = { ...rootOf(source, mountOfSource), inode: inodeOf(source), boot: bootTag() };
    const before = this.#path.record.shown;
    if (before !== undefined && !(isIn(shown, before) && shown.inode === before.inode)) this.withdraw(false);
    if (this.#hostView() === undefined && !isNote(notePathOf(path, this.#path.record)))
      throw new Error('the path is missing or was replaced: mount its disk, or move it back');
    this.#path.update({ shown });
    const options = [...viewOptions, ...(mountOfSource?.isNoexec === true ? ['noexec'] : [])];
    const wanted = new Set([this.#own.id, ...containers.map(namespaceOf)]);
    this.#inEach((namespace) => {
      // A new view may spread to the next door.
      for (const { point } of this.#doorsOf(namespace)) {
        const door = this.#doorsOf(namespace).find((one) => one.point === point);
        const target = door && namespace.open(point, (door.view ?? door.base).id);
        if (door === undefined || target === undefined) continue;
        if (door.view === undefined && !wanted.has(namespace.id)) continue;
        const mustBeReadOnly = !isWritable || isReadOnly(door.base);
        if (door.view === undefined)
          namespace.attach(target, openPlain(join(source, door.subPath)), [
            mustBeReadOnly ? 'ro' : 'rw',
            ...options,
          ]);
        else if (isReadOnly(door.view) !== mustBeReadOnly)
          namespace.setReadOnly(target, door.view, mustBeReadOnly);
      }
    });
  }

  /**
   * Leaves the note everywhere. A program that is in a view keeps it, so each turns read-only first.
   * `isStrict`: if that fails, it changes nothing, and throws.
   */
  withdraw(isStrict: boolean): void {
    if (this.#path.record.shown === undefined) return;
    const direct = new Map(this.#all.map((one) => [one, this.#directMountsOf(one)]));
    this.#freeze(isStrict);
    this.#inEach((namespace) => {
      for (const view of this.#viewsOf(namespace)) {
        const target = namespace.open(view.point, view.id);
        if (target !== undefined) namespace.detach(target);
      }
    });
    this.#inEach((namespace) => {
      for (const mount of direct.get(namespace) ?? []) this.#turnIntoDoor(namespace, mount);
    });
    this.#path.update({ shown: undefined });
  }

  /** Once the path is an ordinary one, the mounts of its parts get those parts again. */
  releaseParts(): void {
    const { path, parts } = this.#path.record;
    if (parts.length === 0) return;
    this.#inEach((namespace) => {
      for (const { point, base, subPath } of this.#doorsOf(namespace)) {
        const target = subPath === '' ? undefined : namespace.open(point, base.id);
        if (target !== undefined)
          namespace.attach(target, openPlain(join(path, subPath)), [isReadOnly(base) ? 'ro' : 'rw']);
      }
    });
    this.#path.update({ parts: [] });
  }

  #freeze(isStrict: boolean): void {
    const endMs = performance.now() + (isStrict ? sealMs : 0);
    const thaws: (() => void)[] = [];
    for (const namespace of this.#all) {
      for (const mount of [...this.#viewsOf(namespace), ...this.#directMountsOf(namespace)]) {
        const target = isReadOnly(mount) ? undefined : namespace.open(mount.point, mount.id);
        if (target === undefined) continue;
        const error = retry(() => namespace.setReadOnly(target, mount, true), endMs);
        if (error === undefined) thaws.push(() => namespace.setReadOnly(target, mount, false));
        if (error === undefined || !isStrict || namespace.isGone) continue;
        for (const thaw of thaws) retry(thaw, 0);
        const writer = writerOn(mount);
        throw new Error(
          writer === undefined
            ? `it cannot be made read-only for ${namespace.title}: ${error}`
            : `${writer} has a file there open for writing: close that file, or stop the program`,
        );
      }
    }
  }

  #turnIntoDoor(namespace: Namespace, mount: Mount): void {
    const { record } = this.#path;
    const { point, parent, id, root } = mount;
    const old = namespace.open(point, id);
    if (old === undefined) return;
    const subPath = relative(record.shown?.root ?? root, root);
    const known = new Set(this.#all.map((one) => one.id));
    const others = record.parts.filter(
      (one) => known.has(one.namespace) && !(one.namespace === namespace.id && one.point === point),
    );
    if (subPath !== '')
      this.#path.update({ parts: [...others, { namespace: namespace.id, point, subPath }] });
    const covered = fs.fstatSync(old).isDirectory() ? record.path : notePathOf(record.path, record);
    namespace.detach(old);
    const target = namespace.open(point, parent);
    if (target !== undefined) namespace.attach(target, openPlain(covered), [isReadOnly(mount) ? 'ro' : 'rw']);
  }

  /** Updates the record after a rename: of what the views show, or of a directory above the path. */
  #follow(): void {
    const { shown, path } = this.#path.record;
    if (shown === undefined) return;
    const isMoved = statsOf(path) === undefined;
    const view = this.#own
      .mounts()
      .filter(({ device, point }) => device === shown.device && basename(point) === basename(path))
      .filter(
        ({ point, options }) =>
          point === path || (isMoved && viewOptions.every((one) => options.includes(one))),
      )
      .findLast(
        ({ point }) =>
          inodeOf(point) === shown.inode && statsOf(join(dirname(point), 'volume.json')) === undefined,
      );
    if (view !== undefined) this.#path.update({ path: view.point, shown: { ...shown, root: view.root } });
  }

  #mountOf(file: number): Mount | undefined {
    const id = mountIdOf(file);
    return this.#own.mounts().find((one) => one.id === id);
  }

  #hostView(): Mount | undefined {
    const { path, shown } = this.#path.record;
    return this.#own.mounts().findLast((one) => one.point === path && isIn(one, shown));
  }

  #doorsOf(namespace: Namespace): Door[] {
    const { path, shown, parts } = this.#path.record;
    const below = this.#own.mounts().filter((one) => !(one.point === path && isIn(one, shown)));
    const covered = rootOf(path, fileSystemOf(path, below) as Mount | undefined);
    const mounts = namespace.mounts();
    return mounts.flatMap((base) => {
      const isCovered = isIn(base, covered);
      const part = parts.find(
        (one) => isCovered && one.namespace === namespace.id && one.point === base.point,
      );
      if (part === undefined && !isIn(covered, base)) return [];
      const point = part?.point ?? join(base.point, relative(base.root, covered.root));
      const view = mounts.find((one) => one.parent === base.id && one.point === point && isIn(one, shown));
      return { point, base, view, subPath: part?.subPath ?? '' };
    });
  }

  #viewsOf(namespace: Namespace): Mount[] {
    return this.#doorsOf(namespace).flatMap(({ view }) => view ?? []);
  }

  #directMountsOf(namespace: Namespace): Mount[] {
    if (this.#replicas !== undefined) return [];
    const views = new Set(this.#viewsOf(namespace).map(({ id }) => id));
    const { name, shown } = this.#path.record;
    // Those of the agent: its pins and staged views, and the files of a synchronous volume.
    const isOfAgent = ({ point }: Mount): boolean =>
      point.includes('/run/orion-') || point.endsWith(`/${name}/data`);
    return namespace.mounts().filter((one) => isIn(one, shown) && !views.has(one.id) && !isOfAgent(one));
  }

  #inEach(change: (namespace: Namespace) => void): void {
    for (const namespace of this.#all) {
      try {
        change(namespace);
      } catch (error) {
        if (namespace.isOwn) throw error;
        if (!namespace.isGone)
          this.problems.push(`restart the container of ${namespace.title}: ${messageOf(error)}`);
      }
    }
  }
}

/** Returns the last error, unless an attempt succeeds before `endMs`. */
function retry(attempt: () => void, endMs: number): string | undefined {
  for (;;) {
    try {
      attempt();
      return undefined;
    } catch (error) {
      if (performance.now() >= endMs) return messageOf(error);
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  }
}
