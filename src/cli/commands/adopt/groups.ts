// Which projects of a machine share directories, volumes of the engine or namespaces, and what follows from that. Pure.
//
// B1. A shared directory stays a plain one until all its projects are apps, and is then converted for all at once (shared-data.ts).
//     So each of them can be adopted, fail and return to Compose by itself.
// B2. A volume of the engine and a namespace cannot be used from both sides. Their projects are *bound*: they stop together, and
//     are adopted together or not at all.
// B3. Apps that share any of these are a *group*, which moves as one.

import { directoryAround, isData, type SharedDirectory, type Use } from '../../../importing/sharing.ts';
import { isWithin } from '../../../lib/posix-path.ts';
import { containerNameLabel, usualNameOf } from '../../../model/services/compose-names.ts';
import { dataOf, isVariant, mountsOf, overlaps, pathsOf, type Place } from './data.ts';
import { itemsOf, type Subject } from './relations.ts';
import type { Tools } from './tools.ts';

/** What only the disk of the machine knows. */
export interface Paths {
  readonly isOnNetwork: (path: string) => boolean;
  readonly realPathOf: (path: string) => string;
  readonly isFile: (path: string) => boolean;
}

/** The names that the containers of its app have. */
export const containerNamesOf = ({ draft }: Subject): readonly string[] =>
  (draft?.services ?? []).map(
    (one) =>
      (one.get('labels') as Record<string, string> | undefined)?.[containerNameLabel] ??
      usualNameOf(one.name),
  );

/** Whether a container of `subject` is in a namespace of one of `other`, such as the network of a VPN. */
export function joins(subject: Subject, other: Subject): boolean {
  const joined = [
    ...(subject.draft?.data.joined.keys() ?? []),
    ...subject.project.containers
      .flatMap(({ networkMode, otherModes = [] }) => [networkMode, ...otherModes])
      .flatMap((mode) => /^container:(.+)/.exec(mode ?? '')?.[1] ?? []),
  ];
  return joined.some(
    (one) =>
      containerNamesOf(other).includes(one) ||
      other.project.containers.some(({ id, name }) => name === one || id === one),
  );
}

const engineVolumesOf = (subject: Subject): readonly string[] =>
  dataOf(subject).flatMap(({ volume }) => volume ?? []);

/** Whether they share a namespace or a volume of the engine (B2). */
const areBound = (a: Subject, b: Subject): boolean =>
  joins(a, b) || joins(b, a) || engineVolumesOf(a).some((one) => engineVolumesOf(b).includes(one));

/** The sets of `all` that `areTied` connects, also through others. */
function connected(all: readonly Subject[], areTied: typeof areBound): readonly (readonly Subject[])[] {
  const left = new Set(all);
  return all.flatMap((first) => {
    const found = left.delete(first) ? [first] : [];
    for (const one of found)
      found.push(...[...left].filter((other) => areTied(one, other) && left.delete(other)));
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
  connected(all, areBound).map((set) => Array.from(new Set([...startOrderOf(set), ...set])));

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

export class Groups {
  readonly #all: readonly Subject[];
  readonly #tools: Tools;
  readonly #paths: Paths;
  readonly #uses: ReadonlyMap<Subject, readonly Use[]>;
  readonly #fates: ReadonlyMap<Subject, readonly Fate[]>;
  readonly #groups: readonly (readonly Subject[])[];

  /** `taken`: those of `all` that are apps, or become apps. */
  constructor(all: readonly Subject[], taken: readonly Subject[], tools: Tools, paths: Paths) {
    [this.#all, this.#tools, this.#paths] = [all, tools, paths];
    const written = taken.flatMap((one) => this.#mountedBy(one)).filter(({ isWritable }) => isWritable);
    this.#uses = new Map(
      taken.map((one) => [one, [...this.#mountedBy(one), ...this.#unsentOf(one, written)]]),
    );
    const uses = [...this.#uses.values()].flat();
    this.#fates = new Map(
      [...this.#uses].map(([one, own]) => [one, own.map((use) => this.#fateOf(use, one, uses))]),
    );
    const sharesData = (a: Subject, b: Subject): boolean =>
      this.copiedOf(a).some(({ path }) => this.copiedOf(b).some((other) => other.path === path));
    this.#groups = connected(taken, (a, b) => areBound(a, b) || sharesData(a, b));
  }

  fatesOf(subject: Subject): readonly Fate[] {
    return this.#fates.get(subject) ?? [];
  }

  /** B3. It includes `subject`. */
  groupOf(subject: Subject): readonly Subject[] {
    return this.#groups.find((one) => one.includes(subject)) ?? [subject];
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
  #unsentOf(subject: Subject, written: readonly Use[]): readonly Use[] {
    const others = written.filter(
      ({ app, source }) => app !== subject.name && !isWithin(subject.draft?.directory ?? '/', [source]),
    );
    return itemsOf(subject, 'mounts')
      .flatMap(({ files }) => (files === undefined ? [] : this.#useOf(subject, files, false)))
      .filter(({ real }) => others.some((one) => overlaps(one.real, real)));
  }

  #fateOf(use: Use, subject: Subject, all: readonly Use[]): Fate {
    const mayHold = ({ source }: Use): boolean =>
      this.#all.every(
        ({ draft }) => draft?.directory === source || !isWithin(draft?.directory ?? '/', [source]),
      );
    const whole = directoryAround(use, all, mayHold);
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
    const follows = (other: Subject, path: string): boolean =>
      this.#uses.get(other)?.some((one) => uses.includes(one) && isWithin(path, [one.source])) === true;
    const reaches = ({ path, volume }: Place): boolean =>
      volume === undefined && overlaps(this.#paths.realPathOf(path), root.real);
    return this.#all
      .filter(
        (other) => other !== subject && mountsOf(other).some(reaches) && !isVariant(other, this.#uses.keys()),
      )
      .find((other) =>
        this.#tools.claims(other, subject).some((one) => reaches(one) && !follows(other, one.path)),
      )?.name;
  }
}
