// The values that a replica gets in plain text, and that it may print.

import { passwordsOf } from '../../src/importing/variable-values.ts';
import { KiB } from '../../src/lib/limits.ts';
import type { Workload } from '../../src/model/objects.ts';
import { hasSecrets } from '../../src/model/security/secret-output.ts';

/** Shorter values, such as `true` and `8080`, are in every log, and their masks would give them away. */
const valueCharsMin = 6;
/** The agent prepares the search for them in its own process. */
const valuesCharsMax = 16 * KiB;

const isLong = (value: string): boolean => value.length >= valueCharsMin;

/** An option, such as `--requirepass VALUE` or `--api-key=VALUE`, counts as a variable of that name. */
function optionsOf({ command = [], args }: Workload): readonly (readonly [string, string])[] {
  const words = [...command, ...args].flatMap((word) => word.split(/[\s;'"]+/)); // It may be a script.
  return words.map((word, at) => {
    const [, name, value] = /^--?([\w.-]+)=(.*)/s.exec(word) ?? [];
    return [name ?? /^--?([\w.-]+)$/.exec(words[at - 1] ?? '')?.[1] ?? '', value ?? word];
  });
}

/** Those that a name or a URL shows to be passwords. They are masked wherever secrets are. */
export const plainPasswordsOf = (workload: Workload): readonly string[] =>
  [...Object.entries(workload.env), ...optionsOf(workload)]
    .flatMap(([name, value]) => passwordsOf(name, value))
    .filter(isLong);

export const needsMasking = ({ workload }: { readonly workload: Workload }): boolean =>
  workload.usedSecrets !== undefined || plainPasswordsOf(workload).length > 0;

/**
 * What is masked in its log for the role `readonly`: every variable, argument, file and input, since any of them can be a password.
 * Undefined if that role gets no log, because the agent cannot mask it.
 */
export function hiddenValuesOf(workload: Workload): readonly string[] | undefined {
  if (hasSecrets(workload)) return undefined;
  const { env, command = [], args, files = [], run } = workload;
  const values = [
    ...Object.values(env),
    // Not a script: most of what a program prints is in it.
    ...[...command.slice(1), ...args].filter((word) => !/[\s(]/.test(word)),
    ...files.map(({ data }) => data),
    run?.input?.data ?? '',
    ...plainPasswordsOf(workload),
  ].filter(isLong);
  return values.join('').length > valuesCharsMax ? undefined : values;
}
