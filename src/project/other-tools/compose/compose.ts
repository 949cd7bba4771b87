// Imports a Compose project from the files of this machine.

import { type ComposeDraft, convertCompose } from '../../../importing/compose/compose.ts';
import type { LoadOptions } from '../../../importing/compose/load/project.ts';
import type { Cluster } from '../../../importing/compose/translate/app.ts';
import { localDisk } from './local-disk.ts';

/** `paths`: files, or one directory. Throws `USAGE`, MALFORMED or INVALID, with file and line. */
export const importCompose = (
  paths: readonly string[],
  options: LoadOptions,
  cluster?: Cluster,
): ComposeDraft => convertCompose(localDisk(), paths, options, cluster);
