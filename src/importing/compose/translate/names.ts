// Names in the cluster for the parts of a project: `PROJECT-NAME`, or `NAME` if both are equal.
//
// A name that is too long, or that two parts would share, ends with a digest instead of a counter. So reordering the
// file never gives one volume the data of another.

import { fnv1a } from '../../../lib/fnv.ts';
import { basename } from '../../../lib/posix-path.ts';

const charsMax = 63;

const slugOf = (title: string): string =>
  title
    .toLowerCase()
    .replaceAll(/[^a-z0-9-]+/g, '-')
    .replaceAll(/^-+|-+$/g, '');

function withDigest(name: string, title: string): string {
  const digest = fnv1a(title).toString(36);
  return slugOf(`${name.slice(0, charsMax - digest.length - 1).replace(/-+$/, '')}-${digest}`);
}

export function validName(title: string): string {
  const name = slugOf(title);
  return name === '' || name.length > charsMax ? withDigest(name, title) : name;
}

export class Names {
  readonly #project: string;
  readonly #byTitle = new Map<string, string>();
  readonly #taken = new Set<string>();

  /** Of the `known` titles, those that need no change have the first choice. */
  constructor(project: string, known: readonly string[] = []) {
    this.#project = slugOf(project);
    const sorted = known.toSorted();
    for (const title of [...sorted.filter((one) => one === slugOf(one)), ...sorted]) this.of(title);
  }

  /** For an absolute path: its last segment, and a digest of the whole. */
  ofPath(path: string): string {
    return withDigest(`${this.#project}-${slugOf(basename(path))}`, path);
  }

  /** `hasDigest`: for a part without a name of its own, so that a part that is added later cannot take its name. */
  of(title: string, { hasDigest = false } = {}): string {
    const known = this.#byTitle.get(title);
    if (known !== undefined) return known;
    const own = slugOf(title);
    let name = validName(own === this.#project ? own : `${this.#project}-${own}`);
    if (hasDigest) name = withDigest(name, title);
    while (this.#taken.has(name)) name = withDigest(name, `${name} ${title}`);
    this.#taken.add(name);
    this.#byTitle.set(title, name);
    return name;
  }
}

/** The volume that a path of the project `app` becomes. `title`: such as `./data`. */
export const volumeOfTitle = (app: string, title: string): string =>
  new Names(app).of(title, { hasDigest: true });
