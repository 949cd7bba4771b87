// A manifest under construction by an import, with comments on unsupported options.

import { stringify } from 'yaml';
import { limits } from '../../../lib/limits.ts';
import { manifestServiceSchema } from '../../../model/manifest/schema.ts';
import { nameFrom } from '../project.ts';
import { manifestText, type Remark } from './manifest-text.ts';

export class ServiceDraft {
  readonly name: string;
  readonly #fields = new Map<string, unknown>();
  readonly #remarks: Remark[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** Ignores undefined. */
  set(field: string, value: unknown, remark?: string): void {
    if (value === undefined) return;
    this.#fields.set(field, value);
    if (remark !== undefined) this.say(remark, field);
  }

  get(field: string): unknown {
    return this.#fields.get(field);
  }

  /** A comment above the field at `path`, or above the service. */
  say(text: string, ...path: readonly (string | number)[]): void {
    if (!this.#remarks.some((one) => one.text === text)) this.#remarks.push({ path, text });
  }

  get fields(): Readonly<Record<string, unknown>> {
    const known = Object.keys(manifestServiceSchema.shape).filter((key) => this.#fields.has(key));
    const others = [...this.#fields.keys()].filter((key) => !known.includes(key));
    return {
      name: this.name,
      ...Object.fromEntries([...known, ...others].map((key) => [key, this.#fields.get(key)])),
    };
  }

  remarksAt(index: number): readonly Remark[] {
    const root = ['spec', 'services', index];
    return this.#remarks.map(({ path, text }) => ({
      path: this.#fields.has(String(path[0])) ? [...root, ...path] : root,
      text,
    }));
  }
}

export interface ManifestDraft {
  /** The project's name, which becomes the owner. */
  readonly name: string;
  readonly services: readonly ServiceDraft[];
  /** Notes about the whole file, or about omitted services. */
  readonly notes: readonly string[];
}

/** `from`: the file that it was made of, as the user named it. */
export function textOfDraft({ name, services, notes }: ManifestDraft, from: string): string {
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name },
    spec: { services: services.map(({ fields }) => fields) },
  };
  const head = [
    `Made from ${from} by orion import. Review the comments, then run: orion apply -f FILE`,
    ...notes.flatMap((note) => note.split('\n')),
  ];
  return manifestText(manifest, { head, remarks: services.flatMap((one, index) => one.remarksAt(index)) });
}

/** Maps imported names to unique, valid orion names. */
export function namesFor(given: readonly string[]): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const taken = new Set<string>();
  for (const title of given.slice(0, limits.manifestServicesMax)) {
    const wanted = nameFrom(title);
    let name = wanted;
    for (let next = 2; taken.has(name); next += 1) name = `${wanted.slice(0, 58)}-${next}`;
    taken.add(name);
    names.set(title, name);
  }
  return names;
}

/** A value of the other file in one line, for a comment. */
export const shown = (value: unknown): string => {
  const text =
    typeof value === 'string' ? value : stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trim();
  return text.length > 100 ? `${text.slice(0, 97)}...` : text;
};
