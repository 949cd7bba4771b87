// The nodes that have fetched the image of a service in advance. It is in the state, because the leader may be lost with the service.

import { z } from 'zod';
import type { RevisionPin } from './image-pin.ts';

export const prefetchedSchema = z
  .strictObject({
    revision: z.int().describe('The revision that runs the image.'),
    image: z.string().describe('Id of the image.'),
    nodes: z
      .array(
        z.strictObject({
          name: z.string().describe('Name of the node.'),
          error: z.string().optional().describe('Why it lacks the image. Absent: it has it.'),
        }),
      )
      .describe('The nodes that have responded.'),
  })
  .optional()
  .describe('The nodes that were asked to fetch its image for a failover.');

interface Prefetching {
  readonly status: { readonly revision: number; readonly prefetched?: z.infer<typeof prefetchedSchema> };
}

/** The result on `node` for the current revision. Undefined if there is none yet. With `pull: always`, a revision can change its `image`. */
export function prefetchOn(
  { status: { revision, prefetched } }: Prefetching,
  node: string,
  image = prefetched?.image,
): { readonly error?: string | undefined } | undefined {
  const isCurrent = prefetched?.revision === revision && prefetched.image === image;
  return isCurrent ? prefetched.nodes.find(({ name }) => name === node) : undefined;
}

function hasPrefetched(service: Prefetching, node: string): boolean {
  const result = prefetchOn(service, node);
  return result !== undefined && result.error === undefined;
}

/** Whether `node` has fetched `image`, that of the current revision, or has run it and is not known to lack it. */
export function hasImageOn(service: Prefetching, node: string, image: RevisionPin | undefined): boolean {
  if (image === undefined || service.status.prefetched === undefined) return false;
  const result = prefetchOn(service, node, image.id);
  return result === undefined ? image.nodes[node] === image.id : result.error === undefined;
}

/** The number of `services` whose image `node` has fetched. */
export const countPrefetched = (services: readonly Prefetching[], node: string): number =>
  services.filter((service) => hasPrefetched(service, node)).length;
