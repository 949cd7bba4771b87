// Loads a Compose project as `docker compose` does: chooses its files, variables, name and profiles.

import { OrionError } from '../../../lib/errors.ts';
import { basename, dirname, join } from '../../../lib/posix-path.ts';
import { modelLimits } from '../../../model/limits.ts';
import type { UsedSubnet } from '../../../model/network/lan-schema.ts';
import type { Care } from '../../../model/services/care.ts';
import { type ProjectDisk, withBudget } from './budget.ts';
import type { Disk } from './disk.ts';
import { documentsIn, fieldOf } from './document.ts';
import type { Field } from './field.ts';
import { isComposeName, mainFileIn, overrideFileIn } from './file-names.ts';
import type { Scope, UnsetVariable, Variables } from './interpolation.ts';
import { withUniqueItems } from './merge.ts';
import { ModelReader } from './model.ts';
import { type Dialect, dialectOf, withListMergesQuoted } from './template.ts';

export interface LoadOptions {
  /** The environment of the shell. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Stand in for a `.env` that is not there. A value can contain `${secrets.NAME}`. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  /** The values of the variables that neither the environment nor `.env` sets. */
  readonly defaults?: Variables | undefined;
  /** The secrets that the file itself refers to, through the variables of `withSecretVariables`. */
  readonly secrets?: readonly string[];
  readonly profiles: readonly string[];
  /** Instead of `.env`. */
  readonly envFiles?: readonly string[] | undefined;
  readonly name?: string | undefined;
  /** Read only the given files, as with `docker compose -f`. */
  readonly isExact?: boolean | undefined;
  /** The files of the given directory, instead of those that Compose would choose. */
  readonly files?: readonly string[] | undefined;
  /** New services get the settings of `x-orion` that suit a cluster, unless the file has them. Later starts keep these. */
  readonly adapts?: boolean | undefined;
  /** The result is not started. A service may then join a container that no app has yet, and gets no network in its place. */
  readonly isPlan?: boolean | undefined;
  /** The names of the networks that the engine of an adopted project has as internal. Later starts keep this. */
  readonly engineInternals?: readonly string[] | undefined;
  /** By service: the address to which that engine binds its ports that name none, unless that is all. Later starts keep this. */
  readonly defaultAddresses?: Readonly<Record<string, string>> | undefined;
  /** By service: the IPv4 addresses of the container that is adopted. */
  readonly formerAddresses?: Readonly<Record<string, readonly string[]>> | undefined;
  /** The networks of this machine's engine. Later starts keep what the app has of them. */
  readonly engineSubnets?: readonly UsedSubnet[] | undefined;
  /** By service: what Watchtower and its like have done for the container that is adopted. Later starts keep this. */
  readonly care?: Readonly<Record<string, Care>> | undefined;
  /** By service: the layer of its container (src/model/services/layer.ts). Later starts keep this. */
  readonly layers?: Readonly<Record<string, string>> | undefined;
}

export interface Project extends Dialect {
  readonly name: string;
  readonly disk: ProjectDisk;
  /** Those that were merged, in their order. */
  readonly files: readonly string[];
  /** Those of `include` and `extends` by their absolute paths, each with its variables. */
  readonly parts: ReadonlyMap<string, Variables>;
  /** Absolute. */
  readonly directory: string;
  readonly variables: Variables;
  /** By the name of one of `variables`: the variables that its value lacks. */
  readonly unsetIn: ReadonlyMap<string, readonly UnsetVariable[]>;
  /** The merged files. */
  readonly model: Field;
  /** Those of the chosen profiles. */
  readonly services: ReadonlyMap<string, Field>;
  /** The others, with their profiles. */
  readonly inactive: ReadonlyMap<string, readonly string[]>;
}

/** As for the name of a directory. It is part of the name of each service and volume. */
const nameCharsMax = 255;

/** `paths`: files, or one directory. Throws `USAGE`, TOO_LARGE, MALFORMED or INVALID, with file and line. */
export function loadProject(
  source: Disk,
  paths: readonly string[],
  options: LoadOptions,
  whenUnset: Scope['whenUnset'],
): Project {
  const disk = withBudget(source);
  const unsetIn = new Map<string, readonly UnsetVariable[]>();
  const envReader = new ModelReader(disk, whenUnset, unsetIn);
  const [first = '.'] = paths;
  const shell = new Map(
    Object.entries(options.env).filter((pair): pair is [string, string] => pair[1] !== undefined),
  );
  const dotenvIn = (directory: string): readonly string[] =>
    options.envFiles ??
    listIn(shell.get('COMPOSE_ENV_FILES'), ',') ??
    [join(directory, '.env')].filter(disk.isFile);
  const start = disk.isFile(first) ? dirname(first) : first;
  const early = envReader.withDotenv(shell, dotenvIn(start));
  const files = options.files ?? (options.isExact === true ? paths : filesFor(disk, first, start, early));
  const directory = disk.absolute(dirname(files[0] ?? first));
  const own = directory === disk.absolute(start) ? early : envReader.withDotenv(early, dotenvIn(directory));
  const known = new Map([...(options.defaults ?? []), ...own]);
  const quoted = { ...disk, textOf: (file: string) => withListMergesQuoted(disk.textOf(file)) };
  const { template, wasTemplate } = dialectOf(source.textOf(files[0] ?? first), known, () =>
    files.flatMap((file) => documentsIn(quoted, file)),
  );
  const texts = template === undefined ? disk : quoted;
  const name = nameOf(files, options.name, { disk: texts, directory, variables: known, whenUnset });
  const variables = new Map(known).set('COMPOSE_PROJECT_NAME', name);
  const reader = new ModelReader(texts, template?.withDefaults(whenUnset) ?? whenUnset, unsetIn, template);
  const merged = reader.read(files, { directory, variables });
  const model = template?.model(merged) ?? merged;
  const chosen =
    options.profiles.length > 0 ? options.profiles : (listIn(known.get('COMPOSE_PROFILES'), ',') ?? []);
  const services = new Map<string, Field>();
  const inactive = new Map<string, readonly string[]>();
  for (const [title, written] of model.get('services')?.entries() ?? []) {
    const service = withUniqueItems(written).copy();
    const own = service.get('profiles')?.texts() ?? [];
    const isActive = own.length === 0 || chosen.some((profile) => profile === '*' || own.includes(profile));
    if (isActive) services.set(title, service);
    else inactive.set(title, own);
  }
  if (services.size + inactive.size === 0)
    throw new OrionError('USAGE', `${files.join(', ')} lists no services`);
  if (services.size > modelLimits.appMembersMax)
    throw new OrionError(
      'TOO_LARGE',
      `${files.join(', ')} lists more than ${modelLimits.appMembersMax} services: split it`,
    );
  return {
    name,
    disk,
    files,
    parts: new Map([...reader.files].filter(([path]) => files.every((file) => disk.absolute(file) !== path))),
    directory,
    variables,
    unsetIn,
    model,
    services,
    inactive,
    template,
    wasTemplate,
  };
}

const listIn = (text: string | undefined, separator: string): readonly string[] | undefined =>
  text === undefined || text === '' ? undefined : text.split(separator).map((item) => item.trim());

/** The files that `docker compose up` reads in `directory`, if `given` is that directory or one of those files. */
function filesFor(disk: Disk, given: string, directory: string, variables: Variables): readonly string[] {
  const listed = listIn(variables.get('COMPOSE_FILE'), variables.get('COMPOSE_PATH_SEPARATOR') || ':')?.map(
    (file) => (file.startsWith('/') ? file : join(directory, file)),
  );
  const isDirectory = given === directory;
  if (listed !== undefined) {
    return isDirectory || listed.some((file) => disk.absolute(file) === disk.absolute(given))
      ? listed
      : [given];
  }
  const main = isDirectory ? mainFileIn(disk, directory) : given;
  if (main === undefined) throw new OrionError('USAGE', `there is no Compose file at ${given}`);
  const override = isComposeName(main) ? overrideFileIn(disk, directory) : undefined;
  return override === undefined ? [main] : [main, override];
}

function nameOf(
  files: readonly string[],
  given: string | undefined,
  {
    disk,
    directory,
    variables,
    whenUnset,
  }: Pick<Project, 'disk' | 'directory' | 'variables'> & Pick<Scope, 'whenUnset'>,
): string {
  const written = (): readonly string[] =>
    files.flatMap((file) =>
      documentsIn(disk, file).map((document) =>
        fieldOf(document, { origin: { disk, file, directory, variables }, whenUnset }, 'name').text(),
      ),
    );
  const title =
    given || variables.get('COMPOSE_PROJECT_NAME') || written().findLast(Boolean) || basename(directory);
  const name = title
    .toLowerCase()
    .replaceAll(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
  if (name.length > nameCharsMax)
    throw new OrionError(
      'TOO_LARGE',
      `${files[0] ?? ''}: the name of the project has more than ${nameCharsMax} characters: shorten it`,
    );
  if (name !== '') return name;
  throw new OrionError('USAGE', `"${title}" cannot name a project: add "name: my-app" to ${files[0] ?? ''}`);
}
