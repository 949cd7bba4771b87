// Checks whether a service was started from the same directory or image as a program. Equal names are not
// enough: many directories are called `app`.

import { existsSync, realpathSync } from 'node:fs';
import { type ManifestDraft, programsOf } from '../../importing/draft.ts';
import { hash128 } from '../../lib/hash.ts';
import { importLabel } from '../../model/import-label.ts';
import type { Job, Service } from '../../model/objects.ts';
import { checkoutRoot } from '../checkout.ts';
import type { Program } from './program.ts';

/** Its value is a digest of the directory's path, because a path is not a valid label value. */
const originLabel = 'started-from';

/** Each commit has another temporary directory, so commits share one value. The plan of an adoption has yet to create its directory. */
function digestOf(directory: string): string {
  if (checkoutRoot() !== undefined) return 'git';
  return hash128(existsSync(directory) ? realpathSync(directory) : directory).slice(0, 12);
}

function originOf({ fields: { source } }: Program): string | undefined {
  return typeof source === 'string' ? digestOf(source) : undefined;
}

/** Records the directory of the imported file. Unlike a single program, its services keep no changes when it is started again. */
export function labelAsImported(draft: ManifestDraft): void {
  const digest = digestOf(draft.directory);
  for (const program of programsOf(draft)) program.label(importLabel, digest);
}

export const isImportedFrom = ({ metadata }: Service | Job, directory: string): boolean =>
  metadata.labels[importLabel] === digestOf(directory);

export const isStartedFrom = ({ metadata }: Service | Job, directory: string): boolean =>
  metadata.labels[originLabel] === digestOf(directory);

/** The labels of a service that runs `program` from now on. */
export function withOrigin(
  labels: Service['metadata']['labels'],
  program: Program,
): Service['metadata']['labels'] {
  const { [originLabel]: _earlier, ...others } = labels;
  const origin = originOf(program);
  return origin === undefined ? others : { ...others, [originLabel]: origin };
}

/** Whether `orion start` made it from a directory, so that no manifest lists it. */
export const isStarted = ({ metadata }: Service): boolean => originLabel in metadata.labels;

export function hasSameOrigin({ metadata, spec }: Service | Job, program: Program): boolean {
  const { image } = program.fields;
  if (typeof image === 'string') return repositoryOf(image) === repositoryOf(spec.image ?? '');
  const origin = originOf(program);
  return origin !== undefined && metadata.labels[originLabel] === origin;
}

/** Without tag and digest. */
const repositoryOf = (image: string): string => image.replace(/(:[\w.-]+)?(@.*)?$/, '');
