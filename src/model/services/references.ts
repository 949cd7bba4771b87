// References to settings in services: `${settings.NAME}` anywhere in a value of `env`, and files whose
// content is a setting. `${secrets.NAME}` is also parsed here, and handled in secret-references.ts.
// The manifest parser checks their syntax. Apply checks that they resolve, and fills the values into the
// workload when it creates an assignment.
//
// F1. reference-parts.ts defines the syntax.
// F2. A one-line setting used in a variable loses the trailing newline that editors and
//     `echo` add. Files get it as stored.
// F3. Sizes are checked without expanding the references, so a small manifest that names a large setting ten
//     thousand times is refused cheaply.

import { present } from '../../lib/assert.ts';
import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { utf8Bytes } from '../../lib/utf8.ts';
import { modelLimits } from '../limits.ts';
import type { ServiceSpec, Workload } from '../objects.ts';
import { type SecretFacts, secretsOf, usedSecrets } from '../security/secret-references.ts';
import { opening, partsOf } from './reference-parts.ts';
import { workloadOf } from './replica.ts';

type Using = Pick<ServiceSpec, 'env' | 'files' | 'secrets'>;

/** Names of the settings that a service uses. */
export function settingsOf({ env, files, secrets }: Using): ReadonlySet<string> {
  const names = new Set(files?.map(({ setting }) => setting));
  for (const value of Object.values(env)) {
    for (const part of partsOf(value)) if (part.kind === 'setting') names.add(part.name);
  }
  for (const value of Object.values(secrets?.env ?? {})) {
    for (const part of partsOf(value, true)) if (part.kind === 'setting') names.add(part.name);
  }
  return names;
}

/** The properties of a setting that are needed to validate its users. */
export interface SettingFacts {
  readonly bytes: number;
  readonly jsonBytes: number;
  readonly hasNul: boolean;
}

export function factsOf(data: string): SettingFacts {
  return { bytes: utf8Bytes(data), jsonBytes: jsonBytesOf(data), hasNul: data.includes('\0') };
}

/**
 * Why `spec` could not run with the existing settings. Empty if it could. Paths are relative to the service.
 * `facts` looks up a setting by name, and returns undefined for an unknown one.
 */
export function settingIssues(
  spec: ServiceSpec,
  facts: (setting: string) => SettingFacts | undefined,
): readonly Issue[] {
  const issues: Issue[] = [];
  let total = specBytesOf(spec);
  const use = (path: string, setting: string): SettingFacts | undefined => {
    const known = facts(setting);
    if (known === undefined) issues.push({ path, message: `there is no setting "${setting}": put it first` });
    total += known?.jsonBytes ?? 0;
    return known;
  };
  const secretEnv = spec.secrets?.env ?? {};
  for (const [name, value] of [...Object.entries(spec.env), ...Object.entries(secretEnv)]) {
    if (!value.includes(opening)) continue;
    const path = `env.${name}`;
    let bytes = utf8Bytes(name) + 1;
    for (const part of partsOf(value, Object.hasOwn(secretEnv, name))) {
      if (part.kind === 'secret') continue;
      if (part.kind === 'text') {
        bytes += utf8Bytes(part.text);
        continue;
      }
      const known = use(path, part.name);
      bytes += known?.bytes ?? 0;
      if (known?.hasNul === true) {
        issues.push({ path, message: `the setting "${part.name}" holds NUL, which no variable can` });
      }
    }
    if (bytes > limits.environmentBytesMax) {
      const message = `NAME=value is ${bytes} bytes with its settings, above ${limits.environmentBytesMax}`;
      issues.push({ path, message });
    }
    if (issues.length >= limits.issuesMax) return issues;
  }
  for (const [at, { setting }] of (spec.files ?? []).entries()) use(`files[${at}].setting`, setting);
  if (total > modelLimits.workloadBytesMax) {
    const message = `a replica takes ${total} bytes with its settings, above ${modelLimits.workloadBytesMax}`;
    issues.push({ path: '', message });
  }
  return issues.slice(0, limits.issuesMax);
}

/** Removes the trailing newline of a one-line setting (F2). */
export function lineOf(data: string): string {
  return data.indexOf('\n') === data.length - 1 ? data.replace(/\r?\n$/, '') : data;
}

/**
 * Caches one workload per revision for specs without settings, files or secrets. Tens of thousands of equal
 * copies would waste memory, and block the event loop for 10 to 20 ms whenever the table of their sizes
 * grows.
 */
const fixed = new WeakMap<ServiceSpec, Workload>();

/**
 * The current workload of `spec`. `dataOf` and `secretOf` must resolve every setting
 * and secret that it uses, and the settings must fit ({@link settingIssues}).
 */
export function workloadWith(
  spec: ServiceSpec,
  dataOf: (setting: string) => string | undefined,
  secretOf: SecretFacts = () => undefined,
): Workload {
  const known = fixed.get(spec);
  if (known !== undefined) return known;
  const data = (setting: string): string => present(dataOf(setting), 'a setting that is used is not deleted');
  const { files, secrets: _secrets, ...workload } = workloadOf(spec);
  const usesSecrets = secretsOf(spec).size > 0;
  const filled = (value: string): string =>
    partsOf(value)
      .map((part) => (part.kind === 'text' ? part.text : lineOf(data(part.name))))
      .join('');
  const filledIn: Workload = {
    ...workload,
    env: Object.fromEntries(Object.entries(spec.env).map(([name, value]) => [name, filled(value)])),
    ...(files !== undefined && {
      files: files.map(({ setting, path }) => ({ setting, path, data: data(setting) })),
    }),
    ...(usesSecrets && {
      usedSecrets: usedSecrets(spec, (setting) => lineOf(data(setting)), secretOf),
    }),
  };
  if (files === undefined && !usesSecrets && settingsOf(spec).size === 0) fixed.set(spec, filledIn);
  return filledIn;
}

/** Values are immutable, so each is measured once. */
const measured = new WeakMap<object, number>();

/** Bytes of `spec` or a workload as JSON. */
export function specBytesOf(spec: ServiceSpec | Workload): number {
  const known = measured.get(spec);
  if (known !== undefined) return known;
  const bytes = jsonBytesOf(spec);
  measured.set(spec, bytes);
  return bytes;
}

function jsonBytesOf(value: unknown): number {
  return utf8Bytes(JSON.stringify(value));
}
