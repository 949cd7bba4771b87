// Replaces the caretakers of a machine, such as Watchtower and autoheal (src/importing/caretakers/), by orion's updates and checks.
//
// R1. Each adopted container gets the care that it has had, also from a caretaker that stays, since that skips orion's containers.
// R2. A caretaker is retired only if no container that stays under Compose gets its care. One that is among the services of a
//     project is planned as a project of its own, so it can stay while the others become an app.
// R3. It is stopped before the first conversion, and removed after the last. It runs again if one of its wards was not adopted.
//     A journal has it meanwhile, so an interrupted command still knows its duties.

import {
  careOf,
  caretakerOf,
  isEngineSocket,
  takeoverText,
} from '../../../importing/caretakers/caretaker.ts';
import type { Caretaker, Described } from '../../../importing/caretakers/described.ts';
import { describeCompose } from '../../../importing/compose/compose.ts';
import { validName } from '../../../importing/compose/translate/names.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { Care } from '../../../model/services/care.ts';
import { type Engine, ignoreMissing } from '../../../platform/engine/engine.ts';
import { stopContainer } from './host/operations.ts';
import type { HostProject } from './host/projects.ts';
import { diskOf, saveFile } from './host/written-file.ts';
import type { Journal } from './journal.ts';
import { arePresent, restore } from './originals.ts';

/** A project that has only caretakers. */
export interface Post {
  /** As in the plan. */
  readonly name: string;
  readonly project: HostProject;
  /** The app among whose services they were (R2). */
  readonly parent: string | undefined;
  /** The user has named its directory, or none. */
  readonly isChosen: boolean;
  /** For each caretaker, by app: what it does for the containers of that app. */
  readonly wards: ReadonlyMap<Caretaker, ReadonlyMap<string, readonly Care[]>>;
}

interface Surroundings {
  readonly isChosen: (project: HostProject) => boolean;
  /** The names after `--skip`. A project of caretakers among them declines the offer. */
  readonly skipped: ReadonlySet<string>;
  /** The apps whose conversion has begun. */
  readonly begun: ReadonlySet<string>;
  /** The ids of the caretakers that an interrupted command has stopped (R3). */
  readonly stopped: ReadonlySet<string>;
}

interface Surveyed {
  readonly project: HostProject;
  readonly name: string;
  readonly wards: readonly Described[];
  /** By service. */
  readonly caretakers: ReadonlyMap<string, Caretaker>;
}

/** Returns the projects to plan: each with its care (R1), and with its caretakers as a further one (R2). */
export function separate(
  found: readonly HostProject[],
  surroundings: Surroundings,
): { readonly projects: readonly HostProject[]; readonly posts: readonly Post[] } {
  const all = found.map((one) => survey(one, surroundings));
  const posts = all.map((one) => postOf(one, all, surroundings));
  const projects = all.flatMap((one, at) => {
    const post = posts[at];
    if (post === undefined) return withCare(one, all);
    return post.parent === undefined ? post.project : [withCare(one, all), post.project];
  });
  return { projects, posts: posts.filter((one) => one !== undefined) };
}

/** A caretaker that is only a file has done nothing for the containers that run. */
const reaches = (owner: Surveyed, other: Surveyed): boolean =>
  owner.project.containers.length > 0 || other.project.containers.length === 0;

/** Without its own caretakers. */
function withCare(one: Surveyed, all: readonly Surveyed[]): HostProject {
  const { project, wards, caretakers } = one;
  const active = all
    .filter((owner) => reaches(owner, one))
    .flatMap((owner) => Array.from(owner.caretakers.values()));
  const care = Object.fromEntries(wards.map((ward) => [ward.service, careOf(active, ward)]));
  return {
    ...project,
    containers: project.containers.filter(({ service }) => !caretakers.has(service)),
    options: { ...project.options, care },
  };
}

function postOf(
  owner: Surveyed,
  all: readonly Surveyed[],
  { begun, isChosen }: Surroundings,
): Post | undefined {
  const { name, caretakers } = owner;
  if (caretakers.size === 0) return undefined;
  const wardsOf = (caretaker: Caretaker): ReadonlyMap<string, readonly Care[]> =>
    new Map(
      all
        .filter((other) => reaches(owner, other))
        .map((other) => [other.name, other.wards.flatMap((one) => caretaker.careOf(one) ?? [])] as const)
        .filter(([, cares]) => cares.length > 0),
    );
  const isMixed = owner.wards.length > 0 || begun.has(name);
  const project = isMixed ? detached(owner) : { ...owner.project, name };
  return {
    name: validName(project.name),
    project: { ...project, obstacles: ['it updates or restarts containers'] }, // So it is not imported.
    parent: isMixed ? name : undefined,
    isChosen: isChosen(project),
    wards: new Map(Array.from(caretakers.values(), (one) => [one, wardsOf(one)])),
  };
}

function survey(project: HostProject, { skipped, stopped, begun }: Surroundings): Surveyed {
  const { name, described } = project.containers.length > 0 ? ofContainers(project) : ofFile(project);
  const works = ({ service }: Described): boolean =>
    project.containers.every((one) => one.service !== service || one.isRunning || stopped.has(one.id));
  const caretakers = new Map(
    described.filter(works).flatMap((one) => {
      const caretaker = caretakerOf(one);
      return caretaker === undefined ? [] : [[one.service, caretaker] as const];
    }),
  );
  const wards = described.filter(({ service }) => !caretakers.has(service));
  const isDeclined = wards.length === 0 && skipped.has(name) && !begun.has(name);
  return { project, name, wards, caretakers: isDeclined ? new Map() : caretakers };
}

type Description = { readonly name: string; readonly described: readonly Described[] };

const ofContainers = (project: HostProject): Description => ({
  name: validName(project.name),
  described: project.containers.map(({ service, name, image, labels, mounts, details }) => ({
    service,
    name,
    image,
    labels,
    words: details.words,
    variables: details.variables,
    mounts: mounts.map(({ target }) => target),
  })),
});

/** The plan reports a file that cannot be read. */
function ofFile(project: HostProject): Description {
  try {
    return describeCompose(diskOf(project), project.paths, project.options);
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return { name: validName(project.name), described: [] };
  }
}

/** The caretakers of `project`. With the engine's socket, they need no network. But one with fixed addresses cannot exist twice. */
function detached({ project, name, caretakers }: Surveyed): HostProject {
  const services = [...caretakers.keys()];
  const fixed = new Set(project.containers.flatMap(({ details }) => details.fixedOn));
  const containers = project.containers
    .filter(({ service }) => services.includes(service))
    .map((one) =>
      one.mounts.some(({ target }) => isEngineSocket(target))
        ? Object.assign({}, one, { networks: one.networks.filter((network) => fixed.has(network)) })
        : one,
    );
  return { ...project, name: `${name}-${services.join('-')}`, containers, text: undefined };
}

/** R2. The projects that keep it, out of those that stay under Compose. */
export const dependentsOf = ({ parent, wards }: Post, stays: (app: string) => boolean): readonly string[] =>
  [...new Set([...wards.values()].flatMap((apps) => Array.from(apps.keys())).concat(parent ?? []))].filter(
    stays,
  );

/** A line for each caretaker whose duties orion takes over. `adopted` includes the post, if it is retired. */
export function offersOf(post: Post, adopted: ReadonlySet<string>): readonly string[] {
  const { name, parent, wards } = post;
  const isRetired = adopted.has(name);
  return [...wards].flatMap(([caretaker, all]) => {
    const taken = new Map([...all].filter(([app]) => adopted.has(app)));
    if (taken.size === 0 && !isRetired) return [];
    const title = parent === undefined ? caretaker.title : `${caretaker.title} of ${parent}`;
    const fate = isRetired ? 'is removed' : 'stays, for the containers that stay';
    const refusal = parent === undefined && post.isChosen ? `. To decline that: --skip ${name}` : '';
    return `${title} ${fate}: ${takeoverText(caretaker, taken)}${refusal}`;
  });
}

/** Stops, removes and restores the containers of posts (R3). */
export class Retirement {
  readonly #engine: Engine;
  readonly #journal: Journal;
  readonly #say: (text: string) => void;

  constructor(engine: Engine, journal: Journal, say: (text: string) => void) {
    this.#engine = engine;
    this.#journal = journal;
    this.#say = say;
  }

  get stopped(): ReadonlySet<string> {
    return new Set(
      [...this.#journal.read().values()].flatMap(({ originals }) => originals.map(({ id }) => id)),
    );
  }

  /** Retires `posts` around the conversion of `apps`. Returns the results of `convert`, with those of the posts. */
  async around<Result extends string>(
    posts: readonly Post[],
    apps: readonly string[],
    convert: () => Promise<ReadonlyMap<string, Result>>,
  ): Promise<ReadonlyMap<string, Result | 'adopted' | 'returned'>> {
    try {
      for (const post of posts) await this.#stop(post);
      const results = new Map<string, Result | 'adopted' | 'returned'>(await convert());
      const stays = (app: string): boolean => apps.includes(app) && results.get(app) !== 'adopted';
      for (const post of posts) {
        const isNeeded = dependentsOf(post, stays).length > 0;
        if (!isNeeded) await this.#remove(post);
        results.set(post.name, isNeeded ? 'returned' : 'adopted');
      }
      return results;
    } finally {
      await this.restore();
    }
  }

  /** Starts those again that are stopped, and still exist. */
  async restore(): Promise<void> {
    for (const [key, { originals }] of this.#journal.read()) {
      for (const original of originals) {
        if (!(await arePresent(this.#engine, [original]))) continue;
        // It needs no address of its own, and its network may belong to an app by now.
        const [problem] = await restore(this.#engine, [{ ...original, addressOn: {} }]);
        this.#say(problem === undefined ? `${original.name} runs again` : `error: ${problem}`);
      }
      this.#journal.end(key);
    }
  }

  async #stop({ name, project }: Post): Promise<void> {
    saveFile(project);
    const running = project.containers.filter(({ isRunning }) => isRunning);
    if (running.length > 0) this.#journal.begin(name, project);
    for (const { id } of running) await stopContainer(this.#engine, id).catch(ignoreMissing);
  }

  /** Without their volumes. */
  async #remove({ name, project }: Post): Promise<void> {
    for (const { id } of project.containers)
      await this.#engine.perform({ method: 'DELETE', path: `/containers/${id}` }).catch(ignoreMissing);
    this.#say(`replaced: ${name}`);
  }
}
