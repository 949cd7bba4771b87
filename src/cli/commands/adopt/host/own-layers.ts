// The layers of a project's containers (layer.ts). Its Compose file gives the configs and secrets in them, and its app gets the rest.

import { stoppedIn } from '../../../../importing/containers/compose-file.ts';
import { type Container, type Group, nameOf, serviceOf } from '../../../../importing/containers/inspected.ts';
import { groupBy } from '../../../../lib/group-by.ts';
import { type Engine, EngineError } from '../../../../platform/engine/engine.ts';
import {
  configsIn,
  filesBeyond,
  type LayerFile,
  type OwnFiles,
  packLayer,
  pathOf,
  readLayer,
  someOf,
} from './layer.ts';

/** By service and path: the texts that a Compose file puts into containers. */
export type Given = ReadonlyMap<string, ReadonlyMap<string, string | undefined>>;

export interface Carried {
  /** See `LoadOptions.layers`. */
  readonly layers: Readonly<Record<string, string>>;
  readonly obstacles: readonly string[];
  /** For the plan. */
  readonly changes: readonly string[];
  /** What a setting would make readable. */
  readonly secrets: readonly string[];
}

type Member = readonly [container: Container, own: OwnFiles];

const isPrivate = ({ entry: { kind, path, mode } }: LayerFile): boolean =>
  kind === 'file' && (path.startsWith('/run/secrets/') || (mode & 0o004) === 0);

const areEqual = (a: readonly LayerFile[], b: readonly LayerFile[]): boolean =>
  a.length === b.length &&
  a.every((one, at) => b[at]?.entry.path === one.entry.path && b[at].content.equals(one.content));

function unreadable(error: unknown): OwnFiles {
  if (!(error instanceof EngineError)) throw error;
  return { files: [], obstacles: [`has files that the engine cannot read: ${error.message}`] };
}

export class OwnLayers {
  /** With the configs of the layers in `givenFiles`. */
  readonly group: Group;
  /** Those that will run. */
  readonly #members: readonly Member[];
  readonly #ofEngine: readonly string[];

  private constructor(group: Group, members: readonly Member[]) {
    this.#ofEngine = members.flatMap(([one]) => [
      ...(one.secretVariables ?? []),
      ...Object.keys(one.givenFiles ?? {}),
    ]);
    this.#members = members.map(([one, own]) => [
      { ...one, givenFiles: { ...one.givenFiles, ...configsIn(own, one) } },
      own,
    ]);
    const containers = group.containers.map(
      (one) => this.#members.find(([{ Id }]) => Id === one.Id)?.[0] ?? one,
    );
    this.group = { ...group, containers };
  }

  /** `isWanted`: false for a project that stays anyway. Throws EngineGone. */
  static async read(engine: Engine, group: Group, isWanted: boolean): Promise<OwnLayers> {
    const members: Member[] = [];
    const wanted = group.containers.filter((one) => isWanted && !stoppedIn(group).includes(serviceOf(one)));
    for (const one of wanted) members.push([one, await readLayer(engine, one).catch(unreadable)]);
    return new OwnLayers(group, members);
  }

  /** Like D1 of differences.ts, it names no value. */
  differencesFrom(given: Given): readonly string[] {
    return this.#members.flatMap(([container, { files }]) => {
      const { givenFiles = {} } = container;
      const wanted = given.get(serviceOf(container)) ?? new Map<string, string>();
      const actualAt = (path: string): string | undefined =>
        givenFiles[path] ?? files.find((one) => pathOf(one) === path)?.content.toString();
      return [...new Set([...wanted.keys(), ...Object.keys(givenFiles)])]
        .filter((path) => wanted.get(path) !== actualAt(path))
        .map((path) => `${serviceOf(container)}: ${path} differs from the file`);
    });
  }

  /** What the app gets besides its file. `ofFile`: undefined for one that is written from the containers. */
  beyond(ofFile: Given | undefined): Carried {
    const layers = new Map<string, string>();
    const obstacles = this.#members.flatMap(([one, own]) =>
      own.obstacles.map((why) => `${nameOf(one)} ${why}`),
    );
    const changes: string[] = [];
    // The user's own file says by itself what becomes of its secrets.
    const held = this.#members.flatMap(([one, own]) =>
      filesBeyond(own, [...(ofFile?.get(serviceOf(one))?.keys() ?? [])]),
    );
    const secrets = [...this.#ofEngine, ...held.filter(isPrivate).map(pathOf)];
    for (const [title, members] of groupBy(this.#members, ([one]) => serviceOf(one))) {
      const [files = [], ...others] = members.map(([one, own]) =>
        filesBeyond(own, [...(ofFile?.get(title)?.keys() ?? Object.keys(one.givenFiles ?? {}))]),
      );
      const [container] = members[0] ?? [];
      if (others.some((other) => !areEqual(other, files)))
        obstacles.push(`the containers of ${title} have different files outside their volumes`);
      if (files.length === 0 || container === undefined) continue;
      const packed = packLayer(files, container);
      layers.set(title, packed.text);
      obstacles.push(...packed.obstacles.map((why) => `${nameOf(container)} ${why}`));
      const paths = files.filter(({ isParent }) => !isParent).map(pathOf);
      changes.push(
        `${nameOf(container)} has ${someOf(paths)} outside its volumes, and gets today's state of that at each start`,
      );
    }
    return { layers: Object.fromEntries(layers), obstacles, changes, secrets: [...new Set(secrets)] };
  }
}
