// Decides whether an ejected app continues with the user's own Compose file, and prepares that.
//
// A developer may have written the kept file, and root runs it. So it may have only keys that give no access to the machine, or that
// compose.override.yaml replaces (project.ts).

import { parse } from 'yaml';
import { z } from 'zod';
import type { ServiceSpec } from '../../model/objects.ts';
import { secretsNamedIn } from '../compose/translate/coolify.ts';
import type { KeptProject } from '../kept-project.ts';
import { fingerprintOf, privilegedKeys } from './service.ts';

const topKeys = new Set(['name', 'version', 'services', 'volumes', 'networks', 'secrets', 'configs']);

const serviceKeys = new Set([
  ...privilegedKeys,
  ...`image build pull_policy environment env_file volumes volumes_from tmpfs secrets configs
  entrypoint command working_dir user restart scale deploy depends_on healthcheck stop_signal stop_grace_period
  ports expose networks links container_name hostname extra_hosts dns dns_search cpus mem_limit mem_reservation
  gpus cap_drop group_add shm_size read_only init labels logging tty stdin_open`.split(/\s+/),
]);

const fileSchema = z.looseObject({
  services: z.record(z.string(), z.looseObject({})),
  networks: z.record(z.string(), z.looseObject({}).nullable()).nullish(),
});

interface Running {
  readonly services: readonly { readonly name: string; readonly spec: ServiceSpec }[];
  /** The values that its containers have, by the names of their secrets. */
  readonly secrets: ReadonlyMap<string, string>;
}

/** compose.yaml and .env, or why the kept project cannot be used. */
export function ownFilesOf(
  kept: KeptProject | undefined,
  { services, secrets }: Running,
): Readonly<Record<string, string>> | string {
  const [file, ...others] = kept?.files ?? [];
  if (kept === undefined || file === undefined) return 'the cluster keeps no Compose file of it';
  if (others.length > 0) return 'it was started from several files';
  if (kept.services.length === 0) return 'its file was pasted';
  const started = new Map(kept.services.map((one) => [one.name, one]));
  const changed = services.find(({ name, spec }) => started.get(name)?.fingerprint !== fingerprintOf(spec));
  if (changed !== undefined) return `${changed.name} differs from its file`;
  const texts = [file.text, ...kept.variables.map(({ value }) => value)];
  const missing = texts.flatMap(secretsNamedIn).find((name) => !secrets.has(name));
  if (missing !== undefined) return `no variable of its containers has the secret ${missing}`;
  const titles = new Set(services.map(({ name }) => started.get(name)?.title));
  return whyNotPortable(file.text, titles) ?? withSecrets(file.text, kept.variables, secrets);
}

function whyNotPortable(text: string, titles: ReadonlySet<string | undefined>): string | undefined {
  let file: z.infer<typeof fileSchema>;
  try {
    file = fileSchema.parse(parse(text, { merge: true, logLevel: 'error' }));
  } catch {
    return 'its file is not a single document with services';
  }
  const written = Object.keys(file.services);
  if (written.length !== titles.size || !written.every((title) => titles.has(title)))
    return 'its file has other services';
  const key = [
    ...Object.keys(file).filter((one) => !topKeys.has(one)),
    ...Object.values(file.services).flatMap((service) =>
      Object.keys(service).filter((one) => !serviceKeys.has(one)),
    ),
    // Such a network may be missing on another machine.
    ...Object.values(file.networks ?? {}).flatMap((network) =>
      Object.keys(network ?? {}).filter((one) => one === 'external' || one === 'driver_opts'),
    ),
  ].find((one) => !one.startsWith('x-'));
  return key === undefined ? undefined : `its file has "${key}"`;
}

const replaced = (text: string, by: (secret: string) => string): string =>
  secretsNamedIn(text).reduce((rest, name) => rest.replaceAll(`\${secrets.${name}}`, () => by(name)), text);

const quoted = (value: string): string => value.replaceAll(/[\\"$]/g, '\\$&').replaceAll('\n', '\\n');

/** The file gets a variable in place of each reference to a secret, and `.env` gets the values. */
function withSecrets(
  file: string,
  variables: KeptProject['variables'],
  secrets: Running['secrets'],
): Readonly<Record<string, string>> {
  const valueOf = (secret: string): string => secrets.get(secret) ?? '';
  // Variables such as COMPOSE_FILE would direct Compose itself.
  const plain = variables.filter(({ name }) => /^(?!COMPOSE_)\w+$/.test(name));
  const env = new Map(plain.map(({ name, value }) => [name, replaced(value, valueOf)]));
  const text = replaced(file, (secret) => {
    const variable = `SECRET_${secret.toUpperCase().replaceAll('-', '_')}`;
    env.set(variable, valueOf(secret));
    return `\${${variable}}`;
  });
  return {
    'compose.yaml': text,
    '.env': [...env].map(([name, value]) => `${name}="${quoted(value)}"\n`).join(''),
  };
}
