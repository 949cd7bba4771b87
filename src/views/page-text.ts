// Rewords the cluster's messages, which are written for a terminal, for a page.

import type { Issue } from '../lib/errors.ts';
import { objectKinds } from '../model/kinds.ts';
import { toNoun } from '../model/refusals/template.ts';
import { counterpartOf } from './page-commands.ts';
import { printable } from './text.ts';
import type { VolumeNames } from './volumes/volume-names.ts';

/** The kinds of several words, by their spelling on the command line. */
const nouns = new Map(
  objectKinds.flatMap((kind) => (toNoun(kind).includes(' ') ? [[kind.toLowerCase(), toNoun(kind)]] : [])),
);
const joinedNouns = new RegExp(String.raw`(?<![\w/-])(${[...nouns.keys()].join('|')})/`, 'g');

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** `backuptarget/nas` becomes `backup target nas`. */
export const withNouns = (text: string): string =>
  text.replaceAll(joinedNouns, (_, kind: string) => `${nouns.get(kind)} `);

/** "Run `orion restart web`" becomes "Use “Restart” on the page of web". */
const withCounterparts = (text: string): string =>
  text.replaceAll(
    /(\b[Rr]un )?`orion ([^`]+)`/g,
    (all, verb: string | undefined, command: string, at: number) => {
      const counterpart = counterpartOf(command);
      if (counterpart === undefined) return all;
      const phrase =
        verb === undefined ? counterpart : `${counterpart.startsWith('the') ? 'see' : 'use'} ${counterpart}`;
      const beginsSentence = verb === undefined ? /(^|\. )$/.test(text.slice(0, at)) : verb === 'Run ';
      return beginsSentence ? capitalized(phrase) : phrase;
    },
  );

/** Prose and code in turns, beginning with prose. A command stays only if no page does its work, and then it keeps working. */
export const messageParts = (text: string, names: VolumeNames): readonly string[] =>
  printable(names.inText(withCounterparts(text)))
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
  const field = variable ?? (/^[a-z][a-zA-Z]*$/.test(key) ? capitalized(toNoun(key)) : key);
  return field === '' ? message : `${field}: ${message}`;
}
