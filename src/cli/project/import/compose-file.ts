// Loads a Compose file: resolves includes and `extends`, interpolates variables, and selects profiles.

import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { OrionError } from '../../../lib/errors.ts';
import { parseDocument } from '../../../model/documents/document.ts';
import { isRaw, type Raw } from '../../../model/documents/raw.ts';
import { textOfFile } from '../input-text.ts';
import { variablesOfFile } from './variables.ts';

/** The maximum depth of includes and `extends`. */
const depthMax = 16;

export interface ComposeProject {
  readonly name: string;
  readonly services: ReadonlyMap<string, ComposeService>;
  /** Top-level `secrets` and `configs`. */
  readonly secrets: Raw;
  readonly configs: Raw;
  readonly notes: readonly string[];
}

export interface ComposeService {
  readonly value: Raw;
  /** The absolute base directory of its paths. */
  readonly directory: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/** Throws `USAGE`, or MALFORMED for invalid YAML. */
export function readCompose(
  file: string,
  { env, profiles }: { readonly env: Variables; readonly profiles: readonly string[] },
): ComposeProject {
  const reader = new Reader(env);
  const root = reader.read(resolve(file), 0);
  const { services, notes } = chosen(root.services, profiles);
  const directory = dirname(resolve(file));
  const name = typeof root.value['name'] === 'string' ? root.value['name'] : basename(directory);
  return {
    name,
    services,
    secrets: mapOf(root.value['secrets']),
    configs: mapOf(root.value['configs']),
    notes: [...reader.notes, ...notes],
  };
}

export const mapOf = (value: unknown): Raw => (isRaw(value) ? value : {});

/** Omits the services of unselected profiles, unless another service depends on them. */
function chosen(
  all: ReadonlyMap<string, ComposeService>,
  profiles: readonly string[],
): { readonly services: ReadonlyMap<string, ComposeService>; readonly notes: readonly string[] } {
  const services = new Map<string, ComposeService>();
  const notes: string[] = [];
  for (const [name, service] of all) {
    const own = service.value['profiles'];
    const listed = Array.isArray(own) ? own.map(String) : [];
    if (listed.length === 0 || profiles.includes('*') || listed.some((one) => profiles.includes(one))) {
      services.set(name, service);
    } else {
      notes.push(`Left out: ${name}, which runs with --profile ${listed.join(' or ')} only.`);
    }
  }
  return { services, notes };
}

class Reader {
  readonly notes: string[] = [];
  readonly #env: Variables;

  constructor(env: Variables) {
    this.#env = env;
  }

  read(file: string, depth: number): { readonly value: Raw; readonly services: Map<string, ComposeService> } {
    if (depth > depthMax) {
      throw new OrionError('USAGE', `${file}: more than ${depthMax} files include or extend each other`);
    }
    const directory = dirname(file);
    const value = this.#valueIn(file, directory);
    const services = new Map<string, ComposeService>();
    for (const included of listOf(value['include'])) {
      const paths = isRaw(included) ? listOf(included['path']) : [included];
      for (const path of paths) {
        const other = this.read(resolve(directory, String(path)), depth + 1);
        for (const [name, service] of other.services) services.set(name, service);
      }
    }
    const own = mapOf(value['services']);
    for (const name of Object.keys(own)) {
      services.set(name, { value: this.#extended(own, name, { file, depth }), directory });
    }
    return { value, services };
  }

  #valueIn(file: string, directory: string): Raw {
    const { value } = parseDocument(textOfFile(file).text, 'yaml');
    const { services, include } = mapOf(value);
    if (!isRaw(services) && !isRaw(include) && !Array.isArray(include)) {
      throw new OrionError('USAGE', `${file} lists no services`);
    }
    const dotEnv = join(directory, '.env');
    const variables = { ...(existsSync(dotEnv) && variablesOfFile(dotEnv)), ...this.#env };
    return this.#filled(value, variables) as Raw;
  }

  /** `extends`: the other service, with the fields of this one over it. */
  #extended(
    services: Raw,
    name: string,
    { file, depth }: { readonly file: string; readonly depth: number },
  ): Raw {
    const { extends: base, ...own } = mapOf(services[name]);
    if (base === undefined) return own;
    const { file: other, service } = isRaw(base) ? base : { file: undefined, service: base };
    const from = typeof other === 'string' ? resolve(dirname(file), other) : file;
    if (depth > depthMax) throw new OrionError('USAGE', `${file}: services extend each other in a cycle`);
    const source = from === file ? services : mapOf(this.#valueIn(from, dirname(from))['services']);
    if (!isRaw(source[String(service)])) {
      throw new OrionError(
        'USAGE',
        `${file}: "${name}" extends "${String(service)}", which is not in ${from}`,
      );
    }
    return merged(this.#extended(source, String(service), { file: from, depth: depth + 1 }), own);
  }

  /** Interpolates variables as Compose does: `${NAME:-default}`, and `$$` for `$`. */
  #filled(value: unknown, variables: Variables): unknown {
    if (typeof value === 'string') return value.includes('$') ? this.#text(value, variables) : value;
    if (Array.isArray(value)) return value.map((one) => this.#filled(one, variables));
    if (!isRaw(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, this.#filled(one, variables)]));
  }

  #text(text: string, variables: Variables): string {
    const pattern =
      /\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?[-+?])((?:[^{}]|\{[^{}]*\}|\$\{[^{}]*\})*))?\})/g;
    return text.replaceAll(pattern, (whole, plain?: string, braced?: string, how = '', other = '') => {
      const name = plain ?? braced;
      if (name === undefined) return '$';
      const value = variables[name];
      const isSet = value !== undefined && (value !== '' || !String(how).startsWith(':'));
      const alternative = (): string => this.#text(String(other), variables);
      if (String(how).endsWith('+')) return isSet ? alternative() : '';
      if (isSet) return value;
      if (String(how).endsWith('-')) return alternative();
      const why = String(other) === '' ? '' : ` (${String(other)})`;
      this.#note(`The variable ${name} is not set${why}: ${whole} became an empty string.`);
      return '';
    });
  }

  #note(text: string): void {
    if (!this.notes.includes(text)) this.notes.push(text);
  }
}

const listOf = (value: unknown): readonly unknown[] =>
  value === undefined || value === null ? [] : Array.isArray(value) ? value : [value];

/** Lists are joined, maps merged, everything else is replaced. */
function merged(base: Raw, own: Raw): Raw {
  const result: Record<string, unknown> = { ...base };
  for (const [key, value] of Object.entries(own)) {
    const before = result[key];
    if (isRaw(before) && isRaw(value)) result[key] = merged(before, value);
    else if (Array.isArray(before) && Array.isArray(value) && !wholeLists.has(key))
      result[key] = [...before, ...value];
    else result[key] = value;
  }
  return result;
}

/** Lists that are replaced as a whole. */
const wholeLists = new Set(['command', 'entrypoint', 'test']);
