// Splits the variables of a form into `env` and the secrets that it refers to.

import type { StoredValue } from '../../model/commit-plan.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import { writtenFields } from '../../model/security/secret-references.ts';
import { validName } from '../compose/translate/names.ts';
import { holdsPassword } from '../variable-values.ts';
import { fieldError, type Variable } from './fields.ts';

/** A value that refers to a secret or setting is not one itself. */
export const isSecret = ({ name, value, isSecret: chosen }: Variable): boolean =>
  !/(?<!\$)\$\{(?:secrets|settings)\./.test(value) && (chosen ?? holdsPassword(name.trim(), value));

/** Those of a service or job. A plain variable stays plain, and a value that replaces a secret becomes one. */
export const variablesOf = (spec: Pick<ServiceSpec, 'env' | 'files' | 'secrets'>): readonly Variable[] =>
  Object.entries(writtenFields(spec).env ?? {}).map(([name, value]) => ({
    name,
    value,
    isSecret: spec.secrets?.env?.[name] !== undefined,
  }));

interface Options {
  /** Secrets are named OWNER-env-VARIABLE, which keeps them apart from those of a template or Compose file. */
  readonly owner: string;
  /** Only a secure cluster has secrets. */
  readonly isSecure: boolean;
  /** Names of secrets that must keep their values. */
  readonly taken?: Iterable<string>;
}

/** A name for `title` that is not in `taken`. It is added there. */
export function takeName(title: string, taken: Set<string>): string {
  let name = validName(title);
  for (let count = 2; taken.has(name); count += 1) name = validName(`${title}-${count}`);
  taken.add(name);
  return name;
}

/** Skips empty rows. Throws INVALID. */
export function splitVariables(
  variables: readonly Variable[],
  { owner, isSecure, taken = [] }: Options,
): { readonly env: Readonly<Record<string, string>>; readonly values: readonly StoredValue[] } {
  const env = new Map<string, string>();
  const values: StoredValue[] = [];
  const secrets = new Set(taken);
  for (const [at, variable] of variables.entries()) {
    const [name, { value }, label] = [variable.name.trim(), variable, `Variable ${at + 1}`];
    if (name === '' && value === '') continue;
    if (!/^[^\s=]+$/.test(name)) throw fieldError(label, 'it needs a name without spaces and "="');
    if (env.has(name)) throw fieldError(label, `${name} is listed twice`);
    env.set(name, value);
    if (!isSecure || !isSecret(variable)) continue;
    if (value === '') throw fieldError(label, `type the value of the secret ${name}`);
    const secret = takeName(`${owner}-env-${name}`, secrets);
    values.push({ kind: 'secret', name: secret, data: value });
    env.set(name, `\${secrets.${secret}}`);
  }
  return { env: Object.fromEntries(env), values };
}
