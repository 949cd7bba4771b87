// Secrets in services: `${secrets.NAME}` in a value of `env`, and files whose content is a secret.
//
// S1. A manifest mixes them with other variables and files. A stored service keeps them separately in `secrets`.
// S2. This code never sees the value of a secret. A helper process substitutes the values
//     (agent/secrets/opener-main.ts).

import { present } from '../../lib/assert.ts';
import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { modelLimits } from '../limits.ts';
import type { Secret, ServiceSpec, Workload } from '../objects.ts';
import { partsOf } from '../services/reference-parts.ts';
import { programUses, type SecretFields } from './secret-uses.ts';

type Stored = Pick<ServiceSpec, 'env' | 'files' | 'secrets'>;
type UsedSecrets = NonNullable<Workload['usedSecrets']>;

/** Looks up a secret's facts by name. Returns undefined for an unknown name. */
export type SecretFacts = (secret: string) => Secret['spec'] | undefined;

/** `env` and `files` of a manifest. */
interface Written {
  readonly env: Readonly<Record<string, string>>;
  readonly files: readonly {
    readonly setting?: string | undefined;
    readonly secret?: string | undefined;
    readonly path: string;
  }[];
}

/** S1: converts to the stored form. */
export function storedFields({ env, files }: Written): Stored {
  const variables = Object.entries(env);
  const secretEnv = variables.filter(([, value]) => namesSecret(value));
  const plainEnv = variables.filter(([, value]) => !namesSecret(value));
  const plainFiles = files.flatMap(({ setting, path }) => (setting === undefined ? [] : [{ setting, path }]));
  const secretFiles = files.flatMap(({ secret, path }) => (secret === undefined ? [] : [{ secret, path }]));
  const secrets = {
    ...(secretEnv.length > 0 && { env: Object.fromEntries(secretEnv) }),
    ...(secretFiles.length > 0 && { files: secretFiles }),
  };
  return {
    env: Object.fromEntries(
      plainEnv.map(([name, value]) => [name, value.replaceAll('$${secrets.', () => '${secrets.')]),
    ),
    ...(plainFiles.length > 0 && { files: plainFiles }),
    ...(Object.keys(secrets).length > 0 && { secrets }),
  };
}

const namesSecret = (value: string): boolean => partsOf(value, true).some(({ kind }) => kind === 'secret');

/** S1: converts to the manifest form. */
export function writtenFields({ env, files = [], secrets }: Stored): Partial<Written> {
  const plainEnv = Object.entries(env).map(([name, value]) => [
    name,
    value.replaceAll('${secrets.', () => '$${secrets.'),
  ]);
  const allFiles = [...files, ...(secrets?.files ?? [])];
  return {
    env: { ...Object.fromEntries(plainEnv), ...secrets?.env },
    ...(allFiles.length > 0 && { files: allFiles }),
  };
}

/** Names of the secrets that a service uses. */
export const secretsOf = (spec: SecretFields): ReadonlySet<string> =>
  new Set(programUses(spec).map(({ secret }) => secret));

/**
 * Why `spec` could not run with the existing secrets. Empty if it could. Paths are relative to the service.
 */
export function secretIssues(spec: ServiceSpec, factsOf: SecretFacts): readonly Issue[] {
  const issues: Issue[] = programUses(spec)
    .filter(({ secret }) => factsOf(secret) === undefined)
    .toSorted((a, b) => (a.path < b.path ? -1 : 1))
    .map(({ secret, path }) => ({
      path,
      message: `there is no secret "${secret}": set it first, with \`orion secret set ${secret} -f FILE\``,
    }));
  const bytes = toldBytesOf(secretsOf(spec), factsOf);
  if (bytes > modelLimits.replicaSecretsBytesMax) {
    const message = `its secrets take ${bytes} bytes, above ${modelLimits.replicaSecretsBytesMax}: use fewer or smaller ones`;
    issues.push({ path: '', message });
  }
  return issues.slice(0, limits.issuesMax);
}

/** The secrets that a replica currently uses. `lineOf`: the value of a setting in a variable. */
export function usedSecrets(
  using: SecretFields,
  lineOf: (setting: string) => string,
  factsOf: SecretFacts,
): UsedSecrets {
  const { env = {}, files = [] } = using.secrets ?? {};
  const names = [...secretsOf(using)].sort();
  const variables = Object.entries(env).map(([name, value]) => [
    name,
    partsOf(value, true).map((part) => {
      if (part.kind === 'secret') return { secret: part.name };
      return part.kind === 'text' ? part.text : lineOf(part.name);
    }),
  ]);
  const versionOf = (name: string): string =>
    present(factsOf(name), 'a secret that is used is not deleted').version;
  return {
    env: Object.fromEntries(variables),
    files: files.map(({ secret, path }) => ({ secret, path })),
    versions: Object.fromEntries(names.map((name) => [name, versionOf(name)])),
    bytes: toldBytesOf(new Set(names), factsOf),
  };
}

/** Size of the secrets as sent to an agent: sealed, in base64url, with keys and names. */
function toldBytesOf(secrets: ReadonlySet<string>, factsOf: SecretFacts): number {
  let sum = 0;
  for (const secret of secrets) sum += Math.ceil((factsOf(secret)?.bytes ?? 0) * 1.34) + 512;
  return sum;
}
