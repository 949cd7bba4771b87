// Checks whether a service was started from the same directory or image as a program. Equal names are not
// enough: many directories are called `app`.

import { realpathSync } from 'node:fs';
import { hash128 } from '../../../lib/hash.ts';
import type { Job, Service } from '../../../model/objects.ts';
import type { Program } from './program.ts';

/** Its value is a digest of the directory's path, because a path is not a valid label value. */
const originLabel = 'started-from';

function originOf({ fields: { source } }: Program): string | undefined {
  return typeof source === 'string' ? hash128(realpathSync(source)).slice(0, 12) : undefined;
}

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
