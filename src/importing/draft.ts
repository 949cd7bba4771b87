// A manifest under construction by an import, with comments on unsupported options.

import { stringify } from 'yaml';
import { limits } from '../lib/limits.ts';
import { manifestServiceSchema } from '../model/manifest/schema.ts';
import { nameFrom } from '../model/names.ts';
import { groupedLines } from './grouping.ts';
import { manifestText, type Remark } from './manifest-text.ts';

/**
 * `todo`: the result lacks something important until the user acts. `check`: it runs, but the user should know.
 * `info`: a difference that needs no decision. `note`: a comment that the summary omits.
 */
export type Urgency = 'todo' | 'check' | 'info' | 'note';

export interface Finding extends Remark {
  readonly urgency: Urgency;
}

/** The comments on a part of a manifest. Each stands above the field at `path`, or above the part. */
export class Findings {
  /** By text. */
  readonly #all = new Map<string, Finding>();
  readonly #pay: ((text: string) => void) | undefined;

  /** `pay` gets the text of each comment, and throws if the import cannot afford it. */
  constructor(pay?: (text: string) => void) {
    this.#pay = pay;
  }

  add(urgency: Urgency, text: string, ...path: Remark['path']): void {
    this.#pay?.(text);
    if (!this.#all.has(text)) this.#all.set(text, { urgency, text, path });
  }

  todo(text: string, ...path: Remark['path']): void {
    this.add('todo', text, ...path);
  }

  say(text: string, ...path: Remark['path']): void {
    this.add('check', text, ...path);
  }

  info(text: string, ...path: Remark['path']): void {
    this.add('info', text, ...path);
  }

  note(text: string, ...path: Remark['path']): void {
    this.add('note', text, ...path);
  }

  get all(): readonly Finding[] {
    return [...this.#all.values()];
  }
}

/** A service or a job. */
export class ServiceDraft extends Findings {
  readonly name: string;
  readonly #fields = new Map<string, unknown>();

  constructor(name: string, pay?: (text: string) => void) {
    super(pay);
    this.name = name;
  }

  /** Ignores undefined. */
  set(field: string, value: unknown, remark?: string): void {
    if (value === undefined) return;
    this.#fields.set(field, value);
    if (remark !== undefined) this.say(remark, field);
  }

  label(key: string, value: string): void {
    this.set('labels', { ...(this.get('labels') as object | undefined), [key]: value });
  }

  get(field: string): unknown {
    return this.#fields.get(field);
  }

  get fields(): Readonly<Record<string, unknown>> {
    const known = Object.keys(manifestServiceSchema.shape).filter((key) => this.#fields.has(key));
    const others = [...this.#fields.keys()].filter((key) => !known.includes(key));
    return {
      name: this.name,
      ...Object.fromEntries([...known, ...others].map((key) => [key, this.#fields.get(key)])),
    };
  }
}

export interface ManifestDraft {
  /** The project's name, which becomes the owner. */
  readonly name: string;
  /** The project's directory. Absolute. */
  readonly directory: string;
  readonly together?: true;
  readonly services: readonly ServiceDraft[];
  readonly jobs?: readonly ServiceDraft[];
  readonly imageVolumes?: object;
  /** The services that the file has, and that this import leaves as they are. */
  readonly inactive?: readonly string[];
  /** Further lists of `spec`, such as `routes`. */
  readonly lists?: Readonly<Record<string, readonly object[]>>;
  /** Comments on the whole file, or on omitted services. A string has the urgency `check`. */
  readonly notes: readonly (string | Finding)[];
}

export const programsOf = ({ services, jobs = [] }: ManifestDraft): readonly ServiceDraft[] => [
  ...services,
  ...jobs,
];

export const hasBuild = (draft: ManifestDraft): boolean =>
  programsOf(draft).some((one) => one.get('dockerfile') !== undefined);

/** The manifest without its comments. */
export function documentOfDraft(draft: ManifestDraft): object {
  const { name, together, services, jobs = [], lists, imageVolumes } = draft;
  const others = Object.entries({ jobs: jobs.map(({ fields }) => fields), ...lists });
  return {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name },
    spec: {
      ...(together && { together }),
      services: services.map(({ fields }) => fields),
      ...Object.fromEntries(others.filter(([, list]) => list.length > 0)),
      ...(imageVolumes && { imageVolumes }),
    },
  };
}

/** Every comment, with its path from the root of the manifest, and the service or job that it is about. */
export function findingsOf(draft: ManifestDraft): readonly (Finding & { readonly subject?: string })[] {
  const general = draft.notes.map((note): Finding =>
    typeof note === 'string' ? { urgency: 'check', text: note, path: [] } : note,
  );
  const ofPrograms = (['services', 'jobs'] as const).flatMap((list) =>
    (draft[list] ?? []).flatMap(({ name, all }, index) =>
      all.map(({ urgency, text, path }) => ({
        urgency,
        text,
        subject: name,
        path: ['spec', list, index, ...path],
      })),
    ),
  );
  return [...general, ...ofPrograms];
}

/** `from`: the file that it was made of, as the user named it. */
export function textOfDraft(draft: ManifestDraft, from: string): string {
  const remarks = findingsOf(draft).map(({ urgency, text, path }) => ({ path, text: marked(urgency, text) }));
  const head = [
    `Made from ${from} by orion import. Review the comments, then run: orion apply -f FILE`,
    ...remarks.filter(({ path }) => path.length === 0).map(({ text }) => text),
  ];
  return manifestText(documentOfDraft(draft), {
    head,
    remarks: remarks.filter(({ path }) => path.length > 0),
  });
}

/** The first line of each comment but the notes. Similar ones share a line, and the urgent ones come last. */
export const summaryOf = (draft: ManifestDraft): readonly string[] => [
  ...linesOf(draft, 'info'),
  ...attentionOf(draft),
];

/** The lines of the summary on which the user may have to act. */
export const attentionOf = (draft: ManifestDraft): readonly string[] => [
  ...linesOf(draft, 'check'),
  ...editsOf(draft),
];

/** The urgent lines of the summary. */
export const editsOf = (draft: ManifestDraft): readonly string[] => linesOf(draft, 'todo');

function linesOf(draft: ManifestDraft, wanted: Urgency): readonly string[] {
  const notes = findingsOf(draft)
    .filter(({ urgency }) => urgency === wanted)
    .map(({ subject, text }) => ({ subject, text: text.split('\n')[0] ?? '' }));
  return groupedLines(notes, { isUrgent: wanted === 'todo' }).map((line) => marked(wanted, line));
}

/** The path of an issue, with the name of its service or job instead of its position. */
export const namedPath = (draft: ManifestDraft, path: string): string =>
  path.replace(
    /^spec\.(services|jobs)\[(\d+)\]/,
    (whole, list: 'services' | 'jobs', at: string) => draft[list]?.[Number(at)]?.name ?? whole,
  );

const marked = (urgency: Urgency, text: string): string => (urgency === 'todo' ? `EDIT: ${text}` : text);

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
