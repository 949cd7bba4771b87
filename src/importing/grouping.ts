// Joins the notes of a summary that differ only in their service, or in names and values. The first note of a group stays
// complete, so that its commands work, and the others add what distinguishes them.

import { present } from '../lib/assert.ts';
import { groupBy } from '../lib/group-by.ts';

export interface Note {
  /** Its service or job. */
  readonly subject: string | undefined;
  readonly text: string;
}

/** Names in one list. The rest is counted. */
const listedMax = { usual: 3, urgent: 20 } as const;

/** Urgent notes that differ keep their own lines up to this number, since each may have its own command. */
const separateMax = 3;

/** What varies between similar notes: a YAML value, a word that is not English, or the name after its kind. */
const value = String.raw`\{.{0,200}\}|[\w/~$*@](?:[\w/.:@=~*-]{0,300}[\w/])?`;
const valueList = new RegExp(String.raw`(?:${value})(?:, (?:${value}))*`, 'g');
const english = /^(?:[Aa]|[A-Za-z][a-z]+)$/;
const kind = /\b(?:volume|network|secret|config|setting|router|middleware|name,) $/;

interface Parsed extends Note {
  /** The text without its values. */
  readonly form: string;
  readonly values: readonly string[];
}

function parsed(note: Note): Parsed {
  const values: string[] = [];
  const form = note.text.replaceAll(valueList, (words, at: number, text: string) => {
    const isName = kind.test(text.slice(Math.max(0, at - 12), at));
    if (!isName && words.split(', ').every((word) => english.test(word))) return words;
    values.push(words);
    return '\0';
  });
  return { ...note, form, values };
}

/** In the order of their first notes. */
export function groupedLines(notes: readonly Note[], { isUrgent }: { readonly isUrgent: boolean }): string[] {
  const most = isUrgent ? listedMax.urgent : listedMax.usual;
  return [...groupBy(notes.map(parsed), ({ form }) => form).values()].flatMap((similar) => {
    const equal = [...groupBy(similar, ({ text }) => text).values()];
    const groups = isUrgent && equal.length <= separateMax ? equal : [similar];
    return groups.map((group) => lineOf(group, most));
  });
}

function lineOf(group: readonly Parsed[], most: number): string {
  const first = present(group[0], 'a group has a note');
  const subjects = subjectsOf(group.filter(({ text }) => text === first.text));
  const line = subjects.length === 0 ? first.text : `${listOf(subjects, most)}: ${first.text}`;
  const others = group.filter(({ text }) => text !== first.text);
  if (others.length === 0) return line;
  // List the value that varies most among the notes.
  const [values = []] = first.values
    .map((own, at) => {
      const known = new Set(own.split(', '));
      const all = new Set(others.flatMap((note) => itemsOf(note.values[at] ?? '')));
      return [...all].filter((one) => !known.has(one));
    })
    .toSorted((a, b) => b.length - a.length || String(b).length - String(a).length);
  const places = subjectsOf(others);
  const isElsewhere = places.some((one) => one !== first.subject);
  const what = values.length > 0 ? ` for ${listOf(values, most)}` : '';
  const where = isElsewhere
    ? ` in ${places.length > most ? `${places.length} services` : places.join(', ')}`
    : '';
  return `${line} (Likewise${what}${what && where && ','}${where}.)`;
}

const subjectsOf = (notes: readonly Note[]): readonly string[] => [
  ...new Set(notes.flatMap(({ subject }) => subject ?? [])),
];

const itemsOf = (text: string): readonly string[] => (text.startsWith('{') ? [text] : text.split(', '));

const listOf = (names: readonly string[], most: number): string =>
  names.length > most + 1
    ? `${names.slice(0, most).join(', ')} and ${names.length - most} more`
    : names.join(', ');
