// The variables of an imported program. Files of variables are referred to by name, so that their secrets are not copied.

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ServiceDraft } from '../../importing/draft.ts';
import { literal } from '../../importing/variable-values.ts';
import { isOrionError } from '../../lib/errors.ts';
import { agentVariables } from '../../model/manifest/rules.ts';
import { parseEnvFile } from '../env-file.ts';
import { textOfFile } from '../input-text.ts';
import { isSent } from '../sent-files.ts';
import { type DirectoryProgram, pathFor } from './directory-program.ts';

export type Variables = Readonly<Record<string, string>>;

/** The variables of `file`, if it exists. It becomes `envFile`, unless it reaches the program as a file anyway. */
export function setEnvFile(
  draft: ServiceDraft,
  file: string,
  { isNeeded }: { readonly isNeeded: boolean },
): Variables {
  if (!existsSync(file)) return {};
  try {
    const variables = parseEnvFile(textOfFile(file), pathFor(file));
    if (isNeeded) {
      draft.set('envFile', pathFor(file));
      draft.note(
        `${basename(file)} is not sent; each apply reads it. Its values are visible in the cluster: keep passwords in secrets.`,
        'envFile',
      );
    }
    return variables;
  } catch (error) {
    if (!isOrionError(error)) throw error;
    if (isNeeded) draft.todo(`Left out: ${error.message}. Then write envFile: ${pathFor(file)}`);
    return {};
  }
}

/** Sets `env`, and comments on what the program will lack. `filed`: the variables of its `envFile`. */
export function setVariables(
  draft: ServiceDraft,
  program: DirectoryProgram,
  given: Variables,
  filed: Variables,
): void {
  const env: Record<string, string> = program.isPython ? { PYTHONUNBUFFERED: '1' } : {};
  for (const [name, value] of Object.entries(given)) {
    if (name === 'PORT' && draft.get('ports') !== undefined) continue;
    if (agentVariables.includes(name) || name === 'PORT_HTTP')
      draft.say(`Left out: ${name}, which orion sets.`);
    else if (!/^[A-Za-z_]\w*$/.test(name))
      draft.todo(`Left out: ${name}. A variable's name has only letters, digits and _.`);
    else env[name] = literal(value);
  }
  if (Object.keys(env).length > 0) draft.set('env', env);
  if (env['PATH'] !== undefined) draft.say('PATH replaces that of the node.', 'env', 'PATH');

  const { root, directory, needs } = program;
  const known = { ...filed, ...given };
  for (const [, name = ''] of needs.text
    .replaceAll(/'[^']*'/g, '')
    .matchAll(/\$\{?([A-Z_][A-Z\d_]*)\b(?![:+=?-])/g)) {
    const isSet =
      name in known || /^(?:PORT|PATH|HOME|PWD|USER)$/.test(name) || needs.text.includes(`${name}=`);
    if (!isSet) draft.todo(`The command uses $${name}, which has no value: write it under env.`);
  }
  const isFiled = (file: string): boolean => pathFor(file) === draft.get('envFile');
  for (const [, name = ''] of needs.text.matchAll(/--env-file[= ](\S+)/g)) {
    const file = join(directory, name);
    if (isSent(root, file) && !isFiled(file)) continue;
    draft.todo(`${name} is not sent, so --env-file fails: remove that option, and name the file in envFile.`);
  }
  for (const name of ['.env', '.env.local', '.env.production', '.env.production.local']) {
    const file = join(directory, name);
    if (!existsSync(file) || isSent(root, file) || isFiled(file)) continue;
    draft.say(`${name} is ignored, so it is not sent. If the program reads it, name it in envFile.`);
  }
}
