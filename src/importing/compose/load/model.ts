// Builds one model from Compose files: resolves `include` and `extends` in each, and merges them in order.

import { dirname, join } from '../../../lib/posix-path.ts';
import { nestingMax } from '../../../model/documents/yaml-value.ts';
import type { ProjectDisk } from './budget.ts';
import { documentsIn, fieldOf } from './document.ts';
import { readDotenv } from './dotenv.ts';
import { Field, type Origin, withPart, withParts } from './field.ts';
import type { Scope, UnsetVariable, Variables } from './interpolation.ts';
import { longFormOf } from './long-forms.ts';
import { merge } from './merge.ts';
import type { Template } from './template.ts';

/** Files that one project reads. Includes can multiply without forming a cycle. */
const filesMax = 1_000;

type Context = Omit<Origin, 'file' | 'disk'>;

export class ModelReader {
  /** The absolute paths of the files that it has read, each with the variables that it was read with. */
  readonly files = new Map<string, Variables>();
  readonly #disk: ProjectDisk;
  readonly #whenUnset: Scope['whenUnset'];
  /** The services of the files that `extends` names, by the variables that they were read with. */
  readonly #bases = new Map<Variables, Map<string, Field | undefined>>();
  readonly #template: Template | undefined;
  readonly #unsetIn: Map<string, readonly UnsetVariable[]>;
  #filesRead = 0;

  /** `unsetIn`: the variables that each value of the project's dotenv files lacks. `withDotenv` adds to them. */
  constructor(
    disk: ProjectDisk,
    whenUnset: Scope['whenUnset'],
    unsetIn: Map<string, readonly UnsetVariable[]>,
    template?: Template,
  ) {
    this.#unsetIn = unsetIn;
    this.#template = template;
    this.#disk = disk;
    this.#whenUnset = whenUnset;
  }

  /** `variables`, and beneath them those of the dotenv `files`. */
  withDotenv(variables: Variables, files: readonly string[]): Variables {
    const own = new Map<string, string>();
    const scope = { valueOf: (name: string) => variables.get(name), whenUnset: this.#whenUnset };
    const unsetIn = new Map<string, readonly UnsetVariable[]>();
    for (const file of files)
      readDotenv(this.#disk, file, own, { ...scope, unsetIn, unsetOf: (name) => this.#unsetIn.get(name) });
    for (const [name, found] of unsetIn)
      if (!variables.has(name) && found.length > 0) this.#unsetIn.set(name, found);
    return new Map([...own, ...variables]);
  }

  /** Relative paths in all `files` begin at the directory of `context`. `parents`: the files that include these. */
  read(files: readonly string[], context: Context, parents: readonly string[] = []): Field {
    let model = new Field(null, {
      origin: { ...context, disk: this.#disk, file: files[0] ?? '' },
      line: undefined,
      path: '',
    });
    for (const file of files) {
      for (const own of this.#documents(file, context)) {
        const whole = this.#withIncludes(own, [...parents, this.#disk.absolute(file)]);
        const services = whole.get('services');
        const extended = services
          ?.entries()
          .map(([name, service]) => [name, this.#extended(service, services)] as const);
        model = merge(model, withParts(whole, 'services', extended ?? []));
      }
    }
    return model;
  }

  #documents(file: string, context: Context): readonly Field[] {
    this.#filesRead += 1;
    this.files.set(this.#disk.absolute(file), context.variables);
    return documentsIn(this.#disk, file).map((document) => {
      const root = fieldOf(this.#template?.document(document) ?? document, {
        origin: { ...context, disk: this.#disk, file },
        whenUnset: this.#whenUnset,
        unsetOf: (name) => this.#unsetIn.get(name),
      });
      const services = root.get('services')?.entries() ?? [];
      return withParts(
        root,
        'services',
        services.map(([name, service]) => [name, longFormOf(service)]),
      );
    });
  }

  #withIncludes(own: Field, chain: readonly string[]): Field {
    let included: Field | undefined;
    for (const item of own.get('include')?.items() ?? []) {
      const options = item.content instanceof Map ? item : item.part(null);
      const files = itemsOf(options.get('path') ?? item).map((path) => this.#fileAt(path));
      const [first] = files;
      if (first === undefined) throw item.error('name a file to include');
      if (files.some((file) => chain.includes(file))) throw item.error('these files include each other');
      const directory = options.get('project_directory')?.filePath() ?? dirname(first);
      const envFiles = options.get('env_file');
      const dotenv =
        envFiles === undefined
          ? [join(directory, '.env')].filter(this.#disk.isFile)
          : itemsOf(envFiles).map((path) => path.filePath());
      const variables = this.withDotenv(own.place.origin.variables, dotenv);
      item.spend({ values: variables.size, chars: 0 });
      const model = this.read(files, { directory, variables }, chain).copy();
      included = included === undefined ? model : merge(model, included);
    }
    return merge(included, own);
  }

  /** `services`: those of its file. `chain`: the services that extend it. */
  #extended(service: Field, services: Field, chain: readonly string[] = []): Field {
    const reference = service.get('extends');
    if (reference === undefined) return service;
    const self = `${this.#disk.absolute(service.place.origin.file)}:${service.place.path}`;
    if (chain.includes(self) || chain.length > nestingMax)
      throw reference.error('these services extend each other');
    const name = reference.get('service')?.text();
    if (name === undefined) throw reference.error('name the service to extend: add "service: NAME"');
    const file = reference.get('file');
    const others = file === undefined ? services : this.#servicesIn(file);
    const base = others?.entries().find(([key]) => key === name)?.[1];
    if (others === undefined || base === undefined) {
      throw reference.error(`${file?.text() ?? 'this file'} has no service "${name}"`);
    }
    const inherited = this.#extended(base, others, [...chain, self]).copy();
    const { content } = merge(inherited, service.part(service.content), 'services/*');
    return withPart(service.with(content), 'extends', reference.part(null));
  }

  #servicesIn(reference: Field): Field | undefined {
    const file = this.#fileAt(reference);
    const { variables } = reference.place.origin;
    const known = this.#bases.get(variables) ?? new Map<string, Field | undefined>();
    this.#bases.set(variables, known);
    if (!known.has(file)) {
      const documents = this.#documents(file, { directory: dirname(file), variables });
      known.set(file, documents.reduce((base, over) => merge(base, over)).get('services'));
    }
    return known.get(file);
  }

  #fileAt(reference: Field): string {
    if (/^(?:\w+:\/\/|git@)/.test(reference.text())) {
      throw reference.error('orion reads only local files: download it, and write its path');
    }
    const file = reference.filePath();
    if (!this.#disk.isFile(file)) throw reference.error(`there is no file ${file}`);
    if (this.#filesRead >= filesMax) throw reference.error(`the project reads more than ${filesMax} files`);
    return file;
  }
}

const itemsOf = (field: Field): readonly Field[] => (Array.isArray(field.content) ? field.items() : [field]);
