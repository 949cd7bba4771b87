// Decides whether an ejected app continues with the user's own Compose file, and prepares that.
//
// A developer may have written the kept file, and root runs it. So it may have only keys that give no access to the machine, or that
// compose.override.yaml replaces (project.ts).

import { parseAllDocuments } from 'yaml';
import { z } from 'zod';
import { hasLan } from '../../model/network/lan.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import { secretsNamedIn } from '../compose/translate/coolify.ts';
import { variablesText } from '../compose/write.ts';
import type { KeptProject } from '../kept-project.ts';
import { flatFilesOf } from './parts.ts';
import { fingerprintOf, privilegedKeys, scaleOf } from './service.ts';

const topKeys = new Set('name version include services volumes networks secrets configs'.split(' '));

const serviceKeys = new Set([
  ...privilegedKeys,
  ...`image build pull_policy platform extends profiles environment env_file volumes volumes_from tmpfs secrets configs
  entrypoint command working_dir user restart scale deploy depends_on healthcheck stop_signal stop_grace_period
  ports expose networks links external_links container_name hostname domainname extra_hosts dns dns_search dns_opt
  cpus cpu_shares cpuset mem_limit mem_reservation mem_swappiness memswap_limit pids_limit mac_address
  gpus cap_drop group_add shm_size read_only init labels logging tty stdin_open attach develop`.split(/\s+/),
]);

/** An entry with the tag `!reset` is a string. */
const entriesOf = <Entry extends z.ZodType>(entry: Entry) =>
  z
    .record(
      z.string(),
      z.preprocess((value) => (typeof value === 'string' ? {} : (value ?? {})), entry),
    )
    .nullish();

const pathsSchema = z.union([z.string(), z.array(z.string())]);

/** As parts.ts leaves it. */
const includedSchema = z.strictObject({
  path: pathsSchema,
  env_file: z.union([z.literal('.env'), z.array(z.literal('.env'))]).optional(),
  project_directory: z.literal('.').optional(),
});

const documentSchema = z.looseObject({
  include: z.array(z.union([z.string(), includedSchema])).nullish(),
  services: entriesOf(
    z.looseObject({
      extends: z.union([z.string(), z.looseObject({ file: z.string().optional() })]).optional(),
    }),
  ),
  networks: entriesOf(z.looseObject({})),
});

type ParsedDocument = z.infer<typeof documentSchema>;

interface Running {
  readonly services: readonly { readonly name: string; readonly spec: ServiceSpec }[];
  /** The values that its containers have, by the names of their secrets. */
  readonly secrets: ReadonlyMap<string, string>;
}

export interface OwnFiles {
  /** compose.yaml, the files that it refers to, and .env. */
  readonly files: Readonly<Record<string, string>>;
  /** The services in these files that the app does not have, such as those of other profiles. */
  readonly unused: readonly string[];
  /** By the title of a service. */
  readonly containerNames: ReadonlyMap<string, string>;
}

/** Returns why the kept project cannot be used, if so. */
export function ownFilesOf(kept: KeptProject | undefined, { services, secrets }: Running): OwnFiles | string {
  if (kept === undefined || kept.files.length === 0) return 'the cluster keeps no Compose file of it';
  if (kept.whyUnusable !== undefined) return kept.whyUnusable;
  const started = new Map(kept.services.map((one) => [one.name, one]));
  const changed = services.find(({ name, spec }) => started.get(name)?.fingerprint !== fingerprintOf(spec));
  if (changed !== undefined) return `${changed.name} differs from its file`;
  const scaled = services.find(({ spec }) => scaleOf(spec) !== spec.replicas && spec.everyNode !== true);
  if (scaled !== undefined) return `only one container of ${scaled.name} can have its ports`;
  let files: Readonly<Record<string, string>>;
  let documents: readonly ParsedDocument[];
  try {
    files = flatFilesOf(kept);
    documents = Object.values(files)
      .flatMap((text) => parseAllDocuments(text, { merge: true, logLevel: 'error' }))
      .map((document) => documentSchema.parse(document.toJS() ?? {}));
  } catch {
    return 'its file has an unusual form';
  }
  const texts = [...Object.values(files), ...kept.variables.map(({ value }) => value)];
  const missing = texts.flatMap(secretsNamedIn).find((name) => !secrets.has(name));
  if (missing !== undefined) return `no variable of its containers has the secret ${missing}`;
  const foreign = documents.flatMap(referencesOf).find((path) => !Object.hasOwn(files, path));
  if (foreign !== undefined) return `its file refers to ${foreign}`;
  // Only an admin can have written the file of an app in a LAN, whose network the override replaces.
  const isInLan = services.some(({ spec }) => hasLan(spec));
  const key = documents
    .flatMap(unknownKeysOf)
    .find((one) => !one.startsWith('x-') && !(isInLan && one === 'driver_opts'));
  if (key !== undefined) return `its file has "${key}"`;
  const written = documents.flatMap((document) => Object.entries(document.services ?? {}));
  const titles = new Set(services.map(({ name }) => started.get(name)?.title));
  return {
    files: withSecrets(files, kept.variables, secrets),
    unused: [...new Set(written.map(([title]) => title))].filter((title) => !titles.has(title)),
    containerNames: new Map(
      written.flatMap(([title, { container_name: name }]) =>
        typeof name === 'string' ? [[title, name]] : [],
      ),
    ),
  };
}

const referencesOf = ({ include, services }: ParsedDocument): readonly string[] => [
  ...(include ?? []).flatMap((item) => (typeof item === 'string' ? item : item.path)),
  ...Object.values(services ?? {}).flatMap(({ extends: base }) =>
    typeof base === 'object' ? (base.file ?? []) : [],
  ),
];

const unknownKeysOf = (document: ParsedDocument): readonly string[] => [
  ...Object.keys(document).filter((key) => !topKeys.has(key)),
  ...Object.values(document.services ?? {}).flatMap((service) =>
    Object.keys(service).filter((key) => !serviceKeys.has(key)),
  ),
  // It names an interface of one machine.
  ...Object.values(document.networks ?? {}).flatMap((network) =>
    Object.keys(network).filter((key) => key === 'driver_opts'),
  ),
];

const replaced = (text: string, by: (secret: string) => string): string =>
  secretsNamedIn(text).reduce((rest, name) => rest.replaceAll(`\${secrets.${name}}`, () => by(name)), text);

/** The files get a variable in place of each reference to a secret, and `.env` gets the values. */
function withSecrets(
  files: OwnFiles['files'],
  variables: KeptProject['variables'],
  secrets: Running['secrets'],
): Readonly<Record<string, string>> {
  const valueOf = (secret: string): string => secrets.get(secret) ?? '';
  // Variables such as COMPOSE_FILE and DOCKER_HOST would direct Compose itself.
  const plain = variables.filter(({ name }) =>
    /^(?!COMPOSE_|DOCKER_(?:HOST|CONFIG|CONTEXT)$)\w+$/.test(name),
  );
  const env = new Map(plain.map(({ name, value }) => [name, replaced(value, valueOf)]));
  const variableFor = (secret: string): string => {
    const variable = `SECRET_${secret.toUpperCase().replaceAll('-', '_')}`;
    env.set(variable, valueOf(secret));
    return `\${${variable}}`;
  };
  return {
    ...Object.fromEntries(Object.entries(files).map(([name, text]) => [name, replaced(text, variableFor)])),
    '.env': variablesText(env),
  };
}
