// One service or job as a manifest, for editing.

import type { Raw } from '../documents/raw.ts';
import { fileMatcher } from '../network/route-files.ts';
import type { Job, Route, Service } from '../objects.ts';
import { imageVolumesFor } from '../services/image-volumes.ts';
import { inOrder } from './brief-service.ts';
import { askedIn, askedInJob, documentOf, togetherFor } from './manifest.ts';
import { writtenRoute } from './routes.ts';

/** `edit` gets the fields of the service or job, as a manifest has them. */
export function singleManifest(object: Service | Job, edit = (fields: Raw): Raw => fields): object {
  const { kind, metadata, spec } = object;
  const { name, labels, owner = name } = metadata;
  const fields = edit(inOrder({ name, labels, ...(kind === 'Job' ? askedInJob(spec) : askedIn(spec)) }));
  return {
    ...documentOf({ owner, services: [] }),
    spec: {
      ...togetherFor([object]),
      [kind === 'Job' ? 'jobs' : 'services']: [fields],
      ...imageVolumesFor([object]),
    },
  };
}

/** Adds the routes that applying `manifest`, which has only `object`, would otherwise delete. */
export function withRoutesOfFile(
  manifest: object,
  { metadata }: Service | Job,
  all: Iterable<Route>,
): object {
  const routes = [...all]
    .filter((one) => one.metadata.owner === metadata.owner)
    .filter(fileMatcher([metadata]))
    .map((one) => writtenRoute({ name: one.metadata.name, spec: one.spec }));
  const { spec } = manifest as { readonly spec: object };
  return routes.length === 0 ? manifest : { ...manifest, spec: { ...spec, routes } };
}
