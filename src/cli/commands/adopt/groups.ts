// Which projects of a machine share directories, volumes of the engine or namespaces, and what follows from that. Pure.
//
// B1. A shared directory stays a plain one until all its projects are apps, and is then converted for all at once (shared-data.ts).
//     So each of them can be adopted, fail and return to Compose by itself.
// B2. A volume of the engine and a namespace cannot be used from both sides. Their projects are *bound*: they stop together, and
//     are adopted together or not at all.
// B3. Apps that share any of these are a *group*, which moves as one.

import { directoryAround, isData, type SharedDirectory, type Use } from '../../../importing/sharing.ts';
import { PathIndex } from '../../../lib/path-index.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { containerNameLabel, usualNameOf } from '../../../model/services/compose-names.ts';
import { dataOf, isBelow, isVariant, mountsOf, type Mounted, pathsOf, type Place } from './data.ts';
import { cached, itemsOf, matchedBy, type Subject } from './relations.ts';
import type { Tools } from './tools.ts';

/** What only the disk of the machine knows. */
export interface Paths {
  readonly isOnNetwork: (path: string) => boolean;
  readonly realPathOf: (path: string) => string;
  readonly isFile: (path: string) => boolean;
}

/** The names that the containers of its app have. */
export const containerNamesOf = cached(({ draft }): readonly string[] =>
  (draft?.services ?? []).map(
    (one) =>
      (one.get('labels') as Record<string, string> | undefined)?.[containerNameLabel] ??
      usualNameOf(one.name),
  ),
);

/** The containers whose namespaces it joins, by name or id. */
const joinedBy = cached(({ draft, project }): readonly string[] => [
  ...(draft?.data.joined.keys() ?? []),
  ...project.containers
    .flatMap(({ networkMode, otherModes = [] }) => [networkMode, ...otherModes])
    .flatMap((mode) => /^container:(.+)/.exec(mode ?? '')?.[1] ?? []),
]);

const containersOf = cached((subject): readonly string[] => [
  ...containerNamesOf(subject),
  ...subject.project.containers.flatMap(({ id, name }) => [id, name]),
]);

/** Whether a container of `subject` is in a namespace of one of `other`, such as the network of a VPN. */
export const joins = (subject: Subject, other: Subject): boolean =>
  joinedBy(subject).some((one) => containersOf(other).includes(one));

const engineVolumesOf = (subject: Subject): readonly string[] =>
  dataOf(subject).flatMap(({ volume }) => volume ?? []);

/** Returns a function from a project to those of `all` with which it shares a namespace or a volume of the engine (B2). */
function boundAmong(all: readonly Subject[]): (subject: Subject) => readonly Subject[] {
  const byVolume = matchedBy(all, engineVolumesOf);
  const byContainer = matchedBy(all, (one) => [...joinedBy(one), ...containersOf(one)]);
  return (one) => [
    ...byVolume(one),
    ...byContainer(one).filter((other) => joins(one, other) || joins(other, one)),
  ];
}

/** The sets of `all` that `tiesOf` connects, also through others. */
function connected(
  all: readonly Subject[],
  tiesOf: (subject: Subject) => readonly Subject[],
): readonly (readonly Subject[])[] {
  const left = new Set(all);
  return all.flatMap((first) => {
    const found = left.delete(first) ? [first] : [];
    for (const one of found)
      if (left.size > 0) found.push(...tiesOf(one).filter((other) => left.delete(other)));
    return found.length === 0 ? [] : [found];
  });
}

/** Each project follows those whose namespaces it joins. Those that join each other, and so could never start, are left out. */
export function startOrderOf(all: readonly Subject[]): readonly Subject[] {
  const waiting = all.filter((one) => all.some((other) => other !== one && joins(one, other)));
  return waiting.length === all.length
    ? []
    : [...all.filter((one) => !waiting.includes(one)), ...startOrderOf(waiting)];
}

/** B2. Each set is in the order of its starts. */
export const boundSetsOf = (all: readonly Subject[]): readonly (readonly Subject[])[] =>
  connected(all, boundAmong(all)).map((set) => Array.from(new Set([...startOrderOf(set), ...set])));

/** What becomes of a path that a project mounts. */
export interface Fate {
  readonly use: Use;
  /** The directory that becomes its volume. Undefined if it stays. */
  readonly root: string | undefined;
  /** It is converted only at the end (B1). */
  readonly isDeferred: boolean;
  /** No container writes to its root. */
  readonly isOnlyRead: boolean;
  /** The project that keeps it on the machine. */
  readonly keeper: string | undefined;
}

const indexOf = (uses: readonly Use[]): PathIndex<Use> => new PathIndex(uses, ({ real }) => real);

export class Groups {
  /** Those of all projects. */
  readonly #directories: PathIndex<string>;
  readonly #mounts: PathIndex<{ readonly subject: Subject; readonly mount: Mounted }>;
  readonly #tools: Tools;
  readonly #paths: Paths;
  readonly #uses: ReadonlyMap<Subject, readonly Use[]>;
  readonly #fates: ReadonlyMap<Subject, readonly Fate[]>;
  readonly #groups: ReadonlyMap<Subject, readonly Subject[]>;

  /** `taken`: those of `all` that are apps, or become apps. */
  constructor(all: readonly Subject[], taken: readonly Subject[], tools: Tools, paths: Paths) {
    [this.#tools, this.#paths] = [tools, paths];
    this.#directories = new PathIndex(
      all.map(({ draft }) => draft?.directory ?? '/'),
      String,
    );
    this.#mounts = new PathIndex(
      all.flatMap((subject) =>
        mountsOf(subject).flatMap((mount) => (mount.volume === undefined ? { subject, mount } : [])),
      ),
      ({ mount }) => paths.realPathOf(mount.path),
    );
    const mounted = new Map(taken.map((one) => [one, this.#mountedBy(one)]));
    const written = indexOf([...mounted.values()].flat().filter(({ isWritable }) => isWritable));
    this.#uses = new Map([...mounted].map(([one, own]) => [one, [...own, ...this.#unsentOf(one, written)]]));
    const uses = indexOf([...this.#uses.values()].flat());
    this.#fates = new Map(
      [...this.#uses].map(([one, own]) => [one, own.map((use) => this.#fateOf(use, one, uses))]),
    );
    const boundTo = boundAmong(taken);
    const sharingWith = matchedBy(taken, (one) => this.copiedOf(one).map(({ path }) => path));
    const groups = connected(taken, (one) => [...boundTo(one), ...sharingWith(one)]);
    this.#groups = new Map(groups.flatMap((group) => group.map((one) => [one, group])));
  }

  fatesOf(subject: Subject): readonly Fate[] {
    return this.#fates.get(subject) ?? [];
  }

  /** B3. It includes `subject`. */
  groupOf(subject: Subject): readonly Subject[] {
    return this.#groups.get(subject) ?? [subject];
  }

  /** What its conversions copy if there is space, or have copied. */
  copiedOf(subject: Subject): readonly Place[] {
    const fates = this.fatesOf(subject);
    const isOther = ({ path, volume }: Place): boolean =>
      volume !== undefined ||
      (fates.every(({ use }) => use.source !== path) && !this.#paths.isOnNetwork(path));
    const roots = new Set(fates.flatMap(({ root }) => root ?? []));
    return [...dataOf(subject).filter(isOther), ...[...roots].map((path) => ({ path }))];
  }

  #useOf({ name: app }: Subject, source: string, isWritable: boolean): Use {
    return { app, source, real: this.#paths.realPathOf(source), isWritable };
  }

  #mountedBy(subject: Subject): readonly Use[] {
    return pathsOf(subject)
      .filter(({ path, obstacle }) => obstacle === undefined && !this.#paths.isOnNetwork(path))
      .map(({ path, isWritable }) => this.#useOf(subject, path, isWritable));
  }

  /** The read-only files that would travel with it, if no other project wrote to them. */
  #unsentOf(subject: Subject, written: PathIndex<Use>): readonly Use[] {
    const isOfOther = ({ app, source }: Use): boolean =>
      app !== subject.name && !isWithin(subject.draft?.directory ?? '/', [source]);
    return itemsOf(subject, 'mounts')
      .flatMap(({ files }) => (files === undefined ? [] : this.#useOf(subject, files, false)))
      .filter(({ real }) => written.around(real).some(isOfOther));
  }

  #fateOf(use: Use, subject: Subject, all: PathIndex<Use>): Fate {
    const mayHold = ({ source }: Use): boolean =>
      !this.#directories.around(source).some((directory) => isBelow(directory, source));
    const { root: outermost } = directoryAround(use, all.around(use.real), mayHold);
    const whole = {
      root: outermost,
      uses: all.around(outermost.real).filter(({ real }) => isWithin(real, [outermost.real])),
    };
    const isOnlyRead = whole.uses.every(({ isWritable }) => !isWritable);
    const isWanted =
      isData(whole, true) &&
      (use.isWritable || mayHold(whole.root)) &&
      !(isOnlyRead && this.#paths.isFile(use.source));
    const keeper = this.#keeperOf(whole, subject);
    if (isWanted && keeper === undefined) {
      const isDeferred = !use.isWritable || whole.uses.length > 1;
      return { use, root: whole.root.source, isDeferred, isOnlyRead, keeper };
    }
    const rival = this.#keeperOf({ root: use, uses: [use] }, subject);
    const root = use.isWritable && rival === undefined ? use.source : undefined;
    return { use, root, isDeferred: false, isOnlyRead, keeper: keeper ?? rival };
  }

  /** A project that would go on using the original. */
  #keeperOf({ root, uses }: SharedDirectory, subject: Subject): string | undefined {
    const parts = new Set(uses);
    const follows = (other: Subject, path: string): boolean =>
      this.#uses.get(other)?.some((one) => parts.has(one) && isWithin(path, [one.source])) === true;
    return this.#mounts
      .around(root.real)
      .find(
        ({ subject: other, mount }) =>
          other !== subject &&
          !follows(other, mount.path) &&
          !isVariant(other, this.#uses.keys()) &&
          this.#tools.claims(other, subject).includes(mount),
      )?.subject.name;
  }
}
