// Coolify's templates are not valid Compose files: Coolify rewrites each before Compose reads it. So does this file, in three steps:
// the text, the document before its variables are filled in, and the merged model. translate/coolify.ts generates their values.

import { OrionError } from '../../../lib/errors.ts';
import type { SourceDocument } from '../../../model/documents/document.ts';
import { isRaw } from '../../../model/documents/raw.ts';
import { holdsPassword } from '../../variable-values.ts';
import { type Field, withPart, withParts } from './field.ts';
import { interpolate, type Scope, type Variables } from './interpolation.ts';

/** The key of a service to which its mounts with `content` are moved. */
export const contentKey = 'x-content';

const magicName = String.raw`SERVICE_(?:URL|FQDN|PASSWORD(?:WITHSYMBOLS)?|(?:LOWERCASE)?USER|(?:REAL)?BASE64|HEX|NAME|SUPABASE[A-Z]+)_\w+`;

/** `$NAME` and `${NAME}` of the variables that Coolify supplies. */
export const magicReference = new RegExp(String.raw`\$(?:\{(${magicName})\}|(${magicName}))`, 'g');

/** The header of the published templates. */
const header = /^(?:#.*\r?\n){0,9}# (?:slogan|category): /;
/** A key that only Coolify has, or an item of `environment` that asks for an address. */
const ownKey =
  /^[ -]+(?:(?:exclude_from_hc|is_directory|isDirectory):|["']?SERVICE_(?:URL|FQDN)_\w+(?:=\/\S*)?["']? *\r?$)/m;

const namePrefix = 'SERVICE_NAME_';

/** The services of `document`, by the variables that have their names. */
function serviceNamesIn({ value }: SourceDocument): readonly (readonly [variable: string, title: string])[] {
  const { services } = isRaw(value) ? value : {};
  return Object.keys(isRaw(services) ? services : {}).map((title) => [
    namePrefix + title.replaceAll(/[-.]/g, '_').toUpperCase(),
    title,
  ]);
}

export interface Dialect {
  /** Undefined unless the file is a Coolify template. */
  readonly template: Template | undefined;
  /** Release 0.4.0 took the file for a template, as it did with any unset `SERVICE_NAME_X`. */
  readonly wasTemplate: boolean;
}

/** `SERVICE_NAME_X` is a common name, so it is a sign of Coolify only if X is a service of the project's `documents`. */
export function dialectOf(
  text: string,
  variables: Variables,
  documents: () => readonly SourceDocument[],
): Dialect {
  const body = text.replaceAll(/^ *#.*/gm, '').replaceAll('$$', '');
  const used = new Set([...body.matchAll(magicReference)].map(([, braced, bare = '']) => braced ?? bare));
  const unset = [...used].filter((name) => !variables.has(name));
  const isMarked =
    header.test(text) || ownKey.test(body) || unset.some((name) => !name.startsWith(namePrefix));
  const wasTemplate = isMarked || unset.length > 0;
  const namesService = (): boolean =>
    documents()
      .flatMap(serviceNamesIn)
      .some(([name]) => used.has(name) && !variables.has(name));
  return {
    template: isMarked || (wasTemplate && namesService()) ? new Template(text, used) : undefined,
    wasTemplate,
  };
}

/** Coolify's parser also merges lists with `<<`. Quotes make that an ordinary key, which `Template.document` resolves. */
export function withListMergesQuoted(text: string): string {
  const lists = new Set([...text.matchAll(/&([\w-]+) *\r?\n *- /g)].map(([, anchor]) => anchor));
  return text.replaceAll(/^( *)<<(: *\*([\w-]+))/gm, (whole, indent: string, rest: string, anchor: string) =>
    lists.has(anchor) ? `${indent}"<<"${rest}` : whole,
  );
}

export class Template {
  /** The main port, from the header. */
  readonly port: number | undefined;
  /** Variables without which Coolify does not deploy. */
  readonly required = new Set<string>();
  /** By variable. A default in `environment` applies wherever the variable is used. */
  readonly #defaults = new Map<string, string>();
  /** Magic variables that are used without a default. */
  readonly #generated: ReadonlySet<string>;

  constructor(text: string, generated: ReadonlySet<string>) {
    const port = Number(/^# port: *(\d+)/m.exec(text)?.[1]);
    this.port = port >= 1 && port <= 65_535 ? port : undefined;
    this.#generated = generated;
  }

  document(document: SourceDocument): SourceDocument {
    const writtenAt: SourceDocument['writtenAt'] = (path) => {
      const written = document.writtenAt(path);
      return written?.includes('$') === true ? undefined : written;
    };
    for (const [name, title] of serviceNamesIn(document)) this.#defaults.set(name, title);
    return { ...document, value: this.#rewritten(document.value, []), writtenAt };
  }

  /** `keys`: those that lead to `value`, without the positions in lists. */
  #rewritten(value: unknown, keys: readonly string[]): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#rewritten(item, keys));
    if (isRaw(value)) {
      const { '<<': merged, ...own } = value;
      if (Array.isArray(merged)) {
        const pairs = Object.entries(own).map(([key, one]) =>
          one === null ? key : `${key}=${one as string}`,
        );
        return this.#rewritten([...merged, ...pairs], keys);
      }
      const entries = Object.entries(value).map(([key, one]) => [key, this.#rewritten(one, [...keys, key])]);
      return Object.fromEntries(entries);
    }
    if (typeof value !== 'string' || keys[0] !== 'services') return value;
    // Coolify writes `content` to a file before Compose sees it.
    if (keys[2] === 'volumes' && keys[3] === 'content') return value.replaceAll('$', () => '$$');
    const text = this.#withoutMessages(value);
    const [, name, word] = /^(?:[^=$]*=)?\$\{(\w+):?-(.{1,1000})\}$/s.exec(text) ?? [];
    const isSingle = word !== undefined && !/^[^{]*\}/.test(word);
    if (keys[2] === 'environment' && name !== undefined && isSingle && !this.#defaults.has(name))
      this.#defaults.set(name, word);
    return text;
  }

  /** Coolify takes the message of `${NAME:?message}` as a default. A password must not get one that way. */
  #withoutMessages(text: string): string {
    return text.replaceAll(
      /\$\$|\$\{(\w+)(:?)([-?])(?:([^{}$]*)\})?/g,
      (whole, name: string | undefined, colon: string, operator: string, word: string | undefined) => {
        if (name === undefined) return whole;
        if (word !== undefined && this.#generated.has(name)) return `\${${name}}`;
        if (operator === '-') return whole;
        if (word === undefined) return `\${${name}${colon}-`;
        if (word !== '' && !holdsPassword(name, word)) return `\${${name}${colon}-${word}}`;
        this.required.add(name);
        return `\${${name}}`;
      },
    );
  }

  /** `whenUnset`, after the defaults of the template. Those do not apply to each other, so they cannot multiply. */
  withDefaults(whenUnset: Scope['whenUnset']): Scope['whenUnset'] {
    return (name, valueOf) => {
      if (name.startsWith('COOLIFY_VOLUME_')) return name.slice('COOLIFY_VOLUME_'.length).toLowerCase();
      const text = this.#defaults.get(name);
      if (text === undefined) return whenUnset(name, valueOf);
      const errorOf = (message: string): Error =>
        new OrionError('INVALID', `the default of ${name}: ${message}`);
      return interpolate(text, { valueOf, whenUnset, errorOf });
    };
  }

  /** Declares the volumes, and moves the mounts with `content` to `contentKey`. */
  model(model: Field): Field {
    const services = model.get('services')?.entries() ?? [];
    const volumes = new Map(model.get('volumes')?.entries());
    const contents = new Map<string, Field>();
    for (const mount of services.flatMap(([, service]) => mountsOf(service))) {
      const [source, content] = [mount.get('source'), mount.get('content')];
      if (source === undefined) continue;
      if (content !== undefined) contents.set(source.filePath(), content);
      else if (isVolume(mount) && !volumes.has(source.text())) volumes.set(source.text(), source.part(null));
    }
    const changed = services.map(([title, service]) => [title, withContents(service, contents)] as const);
    return withPart(withParts(model, 'services', changed), 'volumes', model.part(volumes));
  }
}

const mountsOf = (service: Field): readonly Field[] => service.get('volumes')?.items() ?? [];

const isVolume = (mount: Field): boolean => (mount.get('type')?.text() ?? 'volume') === 'volume';

/** `contents`: by source. Other services may mount such a file, too. */
function withContents(service: Field, contents: ReadonlyMap<string, Field>): Field {
  const [mounts, files]: [Field[], Field[]] = [[], []];
  for (const mount of mountsOf(service)) {
    const source = isVolume(mount) ? undefined : mount.get('source')?.filePath();
    const content = mount.get('content') ?? contents.get(source ?? '');
    if (content !== undefined) files.push(withPart(mount, 'content', content));
    else mounts.push(mount.with(new Map(mount.entries().filter(([key]) => !/^is_?directory$/i.test(key)))));
  }
  return withPart(withPart(service, 'volumes', service.part(mounts)), contentKey, service.part(files));
}
