// The name that the user gave a volume, such as `photos ./library` for the stored `photos-library-anws4d`.
//
// It is derived from what every release has stored. A generated name ends with a digest of what the user wrote
// (src/importing/compose/translate/names.ts), so a candidate can be verified.

import { fnv1a } from '../../lib/fnv.ts';
import { quote } from '../../lib/shell.ts';
import type { Volume } from '../../model/objects.ts';

export interface GivenName {
  readonly app: string;
  /** A path such as `./library`, `SERVICE:/PATH` for a volume without a name, or the name in a Compose file. */
  readonly title: string;
  /** The stored name ends with a digest, so no other object has it. */
  readonly isGenerated: boolean;
}

/** Undefined if the user has chosen the stored name, as in a manifest. */
export function givenNameOf({ metadata: { name, owner }, status }: Volume): GivenName | undefined {
  const { fromImage, original = status.operation?.conversion } = status;
  const app = owner ?? original?.app;
  if (app === undefined) return undefined;
  const inApp = (text: string): string => (text.startsWith(`${app}-`) ? text.slice(app.length + 1) : text);
  if (fromImage !== undefined)
    return { app, title: `${inApp(fromImage.service)}:${fromImage.path}`, isGenerated: true };
  const source = original?.source;
  const words = inApp(name).split('-').slice(0, -1);
  const titles =
    source?.kind === 'path' ? endsOf(source.path) : spellingsOf(words.length > 0 ? words : [app]);
  const title = titles.find((one) => hasDigestOf(name, one));
  if (title !== undefined) return { app, title: title.replace(/^([\w.-]+) \//, '$1:/'), isGenerated: true };
  if (inApp(name) === name) return undefined;
  const isOfProject = source?.kind === 'docker' && source.volume.startsWith(`${app}_`);
  return { app, title: isOfProject ? source.volume.slice(app.length + 1) : inApp(name), isGenerated: false };
}

/** `path` itself, and relative to each directory that may be that of the project. */
const endsOf = (path: string): readonly string[] => [
  path,
  './',
  ...path.split('/').map((_, at, all) => `./${all.slice(at).join('/')}`),
];

/** What a dash in a stored name may stand for. ` /` separates the service from the path of an anonymous volume. */
const separators = ['/', '-', '_', '.', ' ', ' /'];
/** More words are tried only with equal separators. */
const mixedWordsMax = 4;

function joinsOf(words: readonly string[]): readonly string[] {
  if (words.length < 2) return words;
  if (words.length > mixedWordsMax) return separators.map((separator) => words.join(separator));
  return joinsOf(words.slice(1)).flatMap((rest) =>
    separators.map((separator) => words[0] + separator + rest),
  );
}

/** A volume that began empty has no original. These are the usual paths that become `words`. */
const spellingsOf = (words: readonly string[]): readonly string[] =>
  joinsOf(words).flatMap((path) => {
    const capitalised = path.replaceAll(/(?<![a-z])[a-z]/g, (letter) => letter.toUpperCase());
    return [`./${path}`, `./.${path}`, `./${capitalised}`, `../${path}`, `/${path}`, path];
  });

/** Whether the stored `name` was generated from `title`. */
export const hasDigestOf = (name: string, title: string): boolean =>
  name.endsWith(`-${fnv1a(title).toString(36)}`);

/** Two words that a shell passes on unchanged. */
export const givenText = ({ app, title }: GivenName): string =>
  `${app} ${/^[\p{L}\p{N}_./:@+-]+$/u.test(title) ? title : quote(title)}`;
