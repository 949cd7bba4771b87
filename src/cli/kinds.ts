// The names and aliases of kinds on the command line, for all commands and for shell completion.

import { OrionError } from '../lib/errors.ts';
import { kinds as objectFacts, objectKinds } from '../model/kinds.ts';
import { namePattern } from '../model/names.ts';
import type { KindName } from '../views/model/refs.ts';
import { didYouMean } from '../views/nearest.ts';

export interface Kind {
  readonly name: KindName;
  readonly singular: string;
  readonly plural: string;
  readonly short: readonly string[];
}

export const kinds: readonly Kind[] = [
  ...objectKinds.map((name) => {
    const { plural, short } = objectFacts[name];
    return { name, singular: name.toLowerCase(), plural, short };
  }),
  { name: 'Peer', singular: 'peer', plural: 'peers', short: [] },
];

/** Every word that names a kind. */
const kindWords: readonly string[] = kinds.flatMap(wordsOf);

export const isKindWord = (text: string): boolean => kindWords.includes(text.toLowerCase());

function wordsOf({ singular, plural, short }: Kind): readonly string[] {
  return [plural, singular, ...short];
}

/** `services (svc)` */
export const kindNames: readonly string[] = kinds.map(({ plural, short }) =>
  short.length === 0 ? plural : `${plural} (${short.join(', ')})`,
);

/** Singular, plural or short, in any case. Throws `USAGE` for anything else. */
export function parseKind(text: string): Kind {
  const wanted = text.toLowerCase();
  const kind = kinds.find((one) => wordsOf(one).includes(wanted));
  if (kind !== undefined) return kind;
  if (/^queues?$/.test(wanted))
    throw new OrionError('USAGE', 'queues have their own commands: orion queue ls');
  if (/^apps?$/.test(wanted))
    throw new OrionError('USAGE', 'an app is a group of services: orion get apps lists them');
  if (/^models?$/.test(wanted))
    throw new OrionError('USAGE', 'a model belongs to a service: orion get models lists both');
  const meant = didYouMean(text, kindWords) || '.';
  throw new OrionError('USAGE', `unknown kind "${text}"${meant} Kinds: ${kindNames.join(', ')}`);
}

export interface Target {
  readonly kind: Kind;
  readonly name: string | undefined;
}

/** `KIND NAME`, or both as `KIND/NAME`, as `-o name` prints them. Throws `USAGE`. */
export function parseTarget(kind: string, name: string | undefined): Target {
  const slash = kind.indexOf('/');
  if (slash < 0) {
    if (name === '') throw new OrionError('USAGE', 'the name must not be empty');
    return { kind: parseKind(kind), name };
  }
  if (name !== undefined)
    throw new OrionError('USAGE', `"${kind}" already includes a name: remove "${name}"`);
  const target = { kind: parseKind(kind.slice(0, slash)), name: kind.slice(slash + 1) };
  if (target.name !== '') return target;
  throw new OrionError('USAGE', `"${kind}" has no name after the slash: ${target.kind.singular}/NAME`);
}

/** The name in `KIND/NAME` if that is of `kind`, in any spelling; otherwise undefined. */
export function nameOfKind(kind: KindName, text: string): string | undefined {
  const [, word = '', name] = /^([^/]+)\/(.+)$/.exec(text) ?? [];
  return wordsOf(parseKind(kind)).includes(word.toLowerCase()) ? name : undefined;
}

/** `NAME` or `KIND/NAME`. Throws `USAGE` for anything else. */
export function parseName(kind: KindName, text: string): string {
  const name = nameOfKind(kind, text) ?? text;
  if (namePattern.test(name)) return name;
  const { singular, plural } = parseKind(kind);
  throw new OrionError('USAGE', `"${text}" is not a valid ${singular} name: see orion get ${plural}`);
}

/** `service/hello` */
export function objectName(kind: string, name: string): string {
  return `${kind.toLowerCase().replace(/(?<!s)s$/, '')}/${name}`;
}
