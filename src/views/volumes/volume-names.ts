// Translates between the stored names of a cluster's volumes and those that users gave them (given-name.ts).
//
// V1. A name that is shown matches exactly one volume. If the given name matches several, the stored one is shown.
// V2. Matching is generous, so that a doubtful spelling finds all candidates, and the caller can refuse it.

import { groupBy } from '../../lib/group-by.ts';
import type { Volume } from '../../model/objects.ts';
import type { World } from '../model/world.ts';
import { printable } from '../text.ts';
import { type GivenName, givenNameOf, givenText, hasDigestOf } from './given-name.ts';

interface Named extends GivenName {
  readonly name: string;
  /** Its owner and stored name stand in for a given name. */
  readonly isStored?: true;
}

/** V2. Compose volumes lose their case and punctuation when they are stored. */
const keyOf = (title: string): string =>
  title
    .replaceAll(/^\.?\/+|\/+$/g, '')
    .replaceAll(/[_.]/g, '-')
    .toLowerCase();

/** A path means only itself. Its digest also finds a volume whose title could not be derived. */
function mayMean(typed: string, { name, title }: Named): boolean {
  const path = typed.replace(/(?<=[^.])\/+$/, '');
  if (/^\.*\//.test(path)) return path === title || hasDigestOf(name, path);
  return typed === name || keyOf(typed) === keyOf(title) || hasDigestOf(name, `./${path}`);
}

/** Text that says that the next word is a volume. */
const volumeNoun = /orion volume \w+ |\b[Vv]olumes? "?|\b[Vv]olume\//;
/** Around a name where only the stored one works: in a path, in a manifest, as the value of an option, or as the subject of a silence. */
const storedAfter = /[\w.=-]|(?<!olume)\/|(?:name|volume): | --?[a-z-]+ (?:volume\/)?|orion silence \S+ /;
const storedBefore = /[\w/-]|\.\w|(?:, [\w-]+)* in spec\.volumes/;
const mentions = new RegExp(
  `(${volumeNoun.source})?(?<!${storedAfter.source})([a-z0-9][a-z0-9-]*)(?!${storedBefore.source})`,
  'g',
);

export class VolumeNames {
  readonly #byApp: ReadonlyMap<string, readonly Named[]>;
  readonly #stored: ReadonlySet<string>;
  readonly #shown = new Map<string, Named>();

  constructor(volumes: Iterable<Volume>) {
    const all = Array.from(volumes, (volume): Named => {
      const { name, owner = '' } = volume.metadata;
      return {
        name,
        ...(givenNameOf(volume) ?? { app: owner, title: name, isGenerated: false, isStored: true }),
      };
    });
    this.#byApp = groupBy(all, ({ app }) => app);
    this.#stored = new Set(all.map(({ name }) => name));
    const renamed = new Set(all.filter(({ isStored }) => !isStored).map(({ name }) => name));
    for (const one of all) {
      // An app with the name of a volume would be renamed, too, and a shell would not get what `printable` replaces.
      const isPlain =
        !renamed.has(one.app) && printable(one.title) === one.title && !one.title.startsWith('-');
      const candidates = [...this.matching(one.app, one.title), ...this.pairOf(one.app, one.title)];
      if (renamed.has(one.name) && isPlain && candidates.length === 1) this.#shown.set(one.name, one); // V1
    }
  }

  /** The name to show for the volume that is stored as `name`. */
  of(name: string): string {
    const given = this.#shown.get(name);
    return given === undefined ? name : givenText(given);
  }

  /** Undefined if the stored name is shown. */
  givenOf(name: string): GivenName | undefined {
    return this.#shown.get(name);
  }

  /** The stored names of the volumes that `title` may mean. Undefined stands for any app or title. */
  matching(app: string | undefined, title: string | undefined): readonly string[] {
    const all = app === undefined ? [...this.#byApp.values()].flat() : (this.#byApp.get(app) ?? []);
    return all.filter((one) => title === undefined || mayMean(title, one)).map(({ name }) => name);
  }

  /** Both words, if they may also be meant as two volumes. */
  pairOf(app: string | undefined, title: string): readonly string[] {
    return app !== undefined && this.#stored.has(app) && this.#stored.has(title) ? [app, title] : [];
  }

  /** Renames the volumes in a message, such as one of the leader. The commands in it keep working. */
  inText(text: string): string {
    let listEnd = -1;
    return text.replaceAll(mentions, (all, before: string | undefined, name: string, at: number) => {
      const isListed = listEnd >= 0 && /^(,|,? and) $/.test(text.slice(listEnd, at));
      const isVolume = before !== undefined || isListed;
      if (isVolume && (isListed || before?.includes('olumes') === true)) listEnd = at + all.length;
      // A service may have the name of a volume that is not generated.
      if (!this.#shown.has(name) || !(isVolume || this.#shown.get(name)?.isGenerated)) return all;
      return (before ?? '').replace('/', ' ') + this.of(name);
    });
  }
}

let last: { readonly volumes: readonly Volume[]; readonly names: VolumeNames } | undefined;

/** For the UIs, which ask in every frame. */
export function volumeNamesIn(world: World): VolumeNames {
  const volumes = [...world.objects.Volume.values()];
  if (last?.volumes.length !== volumes.length || last.volumes.some((one, at) => one !== volumes[at]))
    last = { volumes, names: new VolumeNames(volumes) };
  return last.names;
}
