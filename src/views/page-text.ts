// Rewords the cluster's messages, which are written for a terminal, for a page.

import type { Issue } from '../lib/errors.ts';
import { objectKinds } from '../model/kinds.ts';
import { toNoun } from '../model/refusals/template.ts';
import { printable } from './text.ts';
import type { VolumeNames } from './volumes/volume-names.ts';

/** The kinds of several words, by their spelling on the command line. */
const nouns = new Map(
  objectKinds.flatMap((kind) => (toNoun(kind).includes(' ') ? [[kind.toLowerCase(), toNoun(kind)]] : [])),
);
const joinedNouns = new RegExp(String.raw`(?<![\w/-])(${[...nouns.keys()].join('|')})/`, 'g');

/** `backuptarget/nas` becomes `backup target nas`. */
export const withNouns = (text: string): string =>
  text.replaceAll(joinedNouns, (_, kind: string) => `${nouns.get(kind)} `);

/** Prose and code in turns, beginning with prose. Commands keep working. */
export const messageParts = (text: string, names: VolumeNames): readonly string[] =>
  printable(names.inText(text))
    .split(/`([^`]+)`/)
    .map((part, at) => (at % 2 === 0 ? withNouns(part) : part));

/** The object in a manifest, which the user of a form never sees. */
const manifestPrefix = /^(\[\d+\]\.)?(spec\.\w+\[\d+\]|spec|metadata)(\.|$)/;

/** `Image: is required`. A variable keeps its name, and so does a path in the user's own file. */
export function fieldIssueText({ path, message }: Issue): string {
  const inObject = path.replace(manifestPrefix, '');
  const variable = /^env\.(.+)/.exec(inObject)?.[1];
  const key =
    inObject === path
      ? path
      : (inObject
          .replaceAll(/\[\d+\]/g, '')
          .split('.')
          .at(-1) ?? '');
  const field =
    variable ?? (/^[a-z][a-zA-Z]*$/.test(key) ? toNoun(key).replace(/^./, (one) => one.toUpperCase()) : key);
  return field === '' ? message : `${field}: ${message}`;
}
