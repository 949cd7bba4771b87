// One service or job as a manifest, for editing.

import type { Raw } from '../documents/raw.ts';
import type { Job, Service } from '../objects.ts';
import { imageVolumesFor } from '../services/image-volumes.ts';
import { inOrder } from './brief-service.ts';
import { askedIn, askedInJob, documentOf, togetherFor } from './manifest.ts';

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
