// A value of a Compose file. It knows where it was written, also after files were merged, and whether it was read.
//
// F1. Every scalar is a text, because any of them may come from a variable. Readers convert it.
// F2. Each accessor marks its field as read. `unread` lists the rest, so that no key can be dropped unnoticed.
// F3. Each field is paid for when it is created (budget.ts), so no way to copy or merge fields escapes the budget.

import { OrionError } from '../../../lib/errors.ts';
import { join, resolve } from '../../../lib/posix-path.ts';
import { describeIssue } from '../../../views/issue-text.ts';
import type { Cost, ProjectDisk } from './budget.ts';
import type { UnsetVariable, Variables } from './interpolation.ts';

/** What the fields of one file have in common. */
export interface Origin {
  readonly disk: ProjectDisk;
  /** For messages. */
  readonly file: string;
  /** Absolute: where its relative paths begin. */
  readonly directory: string;
  readonly variables: Variables;
}

export interface Place {
  readonly origin: Origin;
  readonly line: number | undefined;
  /** Such as `services.web.ports[0]`. */
  readonly path: string;
  /** The variables in its text that are not set. */
  readonly unset?: readonly UnsetVariable[];
  /** The names of all variables in its text. */
  readonly used?: readonly string[];
}

export type Content = string | null | Field[] | Map<string, Field>;

interface Marks {
  /** How it merges with the value of an earlier file. */
  readonly tag?: '!reset' | '!override' | undefined;
  /** A number or date as it was written, if Compose makes another text of it. */
  readonly written?: string | undefined;
  /** A map that Compose holds as a list of `KEY=value`, in which `!reset` finds no key. */
  readonly isList?: boolean | undefined;
}

export const errorAt = ({ origin, line, path }: Place, message: string): OrionError =>
  new OrionError(
    'INVALID',
    describeIssue({ path, message, ...(line !== undefined && { line }) }, origin.file),
  );

export class Field {
  readonly content: Content;
  readonly place: Place;
  readonly marks: Marks;
  #isRead = false;

  constructor(content: Content, place: Place, marks: Marks = {}) {
    this.content = content;
    this.place = place;
    this.marks = marks;
    this.spend(costOf(content)); // F3
  }

  /** Pays for something that is made of this field. Throws TOO_LARGE. */
  spend(cost: Cost): void {
    const { disk, file } = this.place.origin;
    disk.spend(file, cost);
  }

  /** The value of a variable in the file of this field. */
  variable(name: string): string | undefined {
    const value = this.place.origin.variables.get(name);
    this.spend({ values: 1, chars: value?.length ?? 0 });
    return value;
  }

  get isRead(): boolean {
    return this.#isRead;
  }

  /** Another form of the same value. */
  with(content: Content, isList = this.marks.isList): Field {
    return new Field(content, this.place, { tag: this.marks.tag, isList });
  }

  /** A part of another form of this value. */
  part(content: Content): Field {
    return new Field(content, this.place);
  }

  /** An unread copy without tags, for a service that inherits it. */
  copy(): Field {
    const { content, place, marks } = this;
    if (Array.isArray(content)) return this.part(content.map((item) => item.copy()));
    if (!(content instanceof Map)) return new Field(content, place, { written: marks.written });
    const copies = present(content).map(([key, field]) => [key, field.copy()] as const);
    return new Field(new Map(copies), place, { isList: marks.isList });
  }

  /** Undefined for a key that is absent or has no value. */
  get(key: string): Field | undefined {
    const field = this.#map().get(key);
    return field?.content === null ? undefined : field;
  }

  /** Includes keys without a value. */
  entries(): readonly (readonly [string, Field])[] {
    return present(this.#map());
  }

  items(): readonly Field[] {
    this.#isRead = true;
    if (this.content === null) return [];
    if (!Array.isArray(this.content)) throw this.error('expected a list, with "- " before each item');
    return this.content;
  }

  /** Empty for a key without a value. */
  text(): string {
    this.#isRead = true;
    if (typeof this.content === 'string' || this.content === null) return this.content ?? '';
    throw this.error('expected a text: write it in quotes if it contains ": " or begins with [ or {');
  }

  texts(): readonly string[] {
    return this.items().map((item) => item.text());
  }

  flag(): boolean {
    const text = this.text();
    if (/^(?:true|y|yes|on)$/i.test(text)) return true;
    if (/^(?:false|n|no|off)$/i.test(text)) return false;
    throw this.error(`expected true or false, not "${text}"`);
  }

  number(): number {
    const text = this.text();
    if (/^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i.test(text)) return Number(text);
    throw this.error(`expected a number, not "${text}"`);
  }

  /** Absolute. */
  filePath(): string {
    const { disk, directory, variables } = this.place.origin;
    const text = this.text();
    if (!text.startsWith('~')) return resolve(directory, text);
    return disk.absolute(join(variables.get('HOME') ?? disk.home(), text.slice(1)));
  }

  /** Marks it and all its parts as read. */
  accept(): void {
    this.#isRead = true;
    for (const [, part] of this.#parts()) part.accept();
  }

  /** F2. The outermost parts that have a value and were not read, each with the keys that lead to it. */
  unread(keys: readonly string[] = []): readonly (readonly [keys: readonly string[], field: Field])[] {
    if (!this.#isRead) return this.content === null ? [] : [[keys, this]];
    return this.#parts().flatMap(([key, part]) => part.unread(key === undefined ? keys : [...keys, key]));
  }

  /** As plain data. It does not count as reading. */
  toJSON(): unknown {
    const { content } = this;
    if (Array.isArray(content)) return content.map((item) => item.toJSON());
    if (!(content instanceof Map)) return content;
    return Object.fromEntries(present(content).map(([key, field]) => [key, field.toJSON()]));
  }

  error(message: string): OrionError {
    return errorAt(this.place, message);
  }

  #map(): ReadonlyMap<string, Field> {
    this.#isRead = true;
    if (this.content === null) return new Map();
    if (!(this.content instanceof Map)) throw this.error('expected keys with values, such as "key: value"');
    return this.content;
  }

  #parts(): readonly (readonly [key: string | undefined, part: Field])[] {
    if (Array.isArray(this.content)) return this.content.map((item) => [undefined, item]);
    return this.content instanceof Map ? [...this.content] : [];
  }
}

/** Without its parts, which are fields themselves. */
function costOf(content: Content): Cost {
  if (Array.isArray(content)) return { values: 1 + content.length, chars: 0 };
  if (!(content instanceof Map)) return { values: 1, chars: content?.length ?? 0 };
  let chars = 0;
  for (const key of content.keys()) chars += key.length;
  return { values: 1 + content.size, chars };
}

const present = (map: ReadonlyMap<string, Field>): readonly (readonly [string, Field])[] =>
  [...map].filter(([, field]) => field.marks.tag !== '!reset');

/** Keeps the keys that have `!reset`, which a later merge needs. */
export const withPart = (map: Field, key: string, part: Field): Field =>
  map.with(new Map(map.content instanceof Map ? map.content : []).set(key, part));

/** `root` with new values for some keys of its map `section`. */
export function withParts(root: Field, section: string, parts: readonly (readonly [string, Field])[]): Field {
  const map = root.get(section);
  if (!(map?.content instanceof Map)) return root;
  return withPart(root, section, map.with(new Map([...map.content, ...parts])));
}
