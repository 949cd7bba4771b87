// Reads pasted text with the Compose importer, as the only file on a disk.

import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { resolve } from '../../lib/posix-path.ts';
import { type ComposeDraft, convertCompose } from '../compose/compose.ts';
import { withBudget } from '../compose/load/budget.ts';
import type { Disk } from '../compose/load/disk.ts';
import { readDotenv } from '../compose/load/dotenv.ts';
import type { LoadOptions } from '../compose/load/project.ts';
import type { Cluster } from '../compose/translate/app.ts';
import { secretsNamedIn, withSecretVariables } from '../compose/translate/coolify.ts';
import type { Variable } from './fields.ts';

function diskWith(file: string, text: string): Disk {
  if (text.length > limits.bodyBytesMax)
    throw new OrionError('TOO_LARGE', `${file} has more than ${limits.bodyBytesMax} characters`);
  return {
    kind: 'pasted',
    home: () => '/home',
    absolute: (path) => resolve('/', path),
    isFile: (path) => path === file,
    isOutside: () => false,
    isPrivate: () => false,
    textOf: () => text,
    smallTextAt: () => undefined,
    contentAt: () => 'nothing',
    filesBelow: () => [],
    realPathOf: (path) => path,
    whyNotSent: () => 'a pasted file has no files next to it',
    buildIn: () => 'a pasted file has no sources, unlike a git repository',
  };
}

/** `text` can contain `${secrets.NAME}`. Throws with the line. */
export const pastedCompose = (
  text: string,
  options: Pick<LoadOptions, 'name' | 'variables'>,
  cluster: Cluster,
): ComposeDraft =>
  convertCompose(
    diskWith('compose.yaml', withSecretVariables(text)),
    ['compose.yaml'],
    { ...options, secrets: secretsNamedIn(text), env: {}, profiles: [], isExact: true },
    cluster,
  );

/** The lines of a `.env` file. Throws with the line. */
export function pastedVariables(text: string): readonly Variable[] {
  const variables = new Map<string, string>();
  // A password may contain a dollar sign.
  readDotenv(withBudget(diskWith('.env', text)), '.env', variables, {
    valueOf: () => undefined,
    whenUnset: (name) => `$${name}`,
  });
  return [...variables].map(([name, value]) => ({ name, value }));
}
