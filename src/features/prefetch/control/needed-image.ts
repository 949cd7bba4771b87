// Describes the image that a node must have before an app is stopped to return to an earlier version there. Pure.

import { mayEntrust } from '../../../model/security/node-trust.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import type { Assigned } from '../../../protocol/agent/agent.ts';
import { exactImageFor } from '../../../server/state/later-images.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { imageReplicaOf, type ImageSource, variantsOf } from './plan.ts';

/**
 * A replica that never starts, and selects its image as one of `source` would. Undefined if there is nothing to fetch: it has no
 * image, or builds that when it starts, or the node cannot be asked.
 */
export function imageNeededOn(
  view: View,
  source: ImageSource & { readonly image?: RevisionPin | undefined },
  node: string,
): Assigned | undefined {
  const { service, spec, image } = source;
  const found = view.nodes.get(node);
  if (spec.runtime !== 'container') return undefined;
  const storedImage = variantsOf(view, source)?.find(({ arch }) => arch === found?.status.arch);
  if ((storedImage ?? spec.container?.credentials) !== undefined && !mayEntrust(view, node)) return undefined;
  const bare = imageReplicaOf(view, source, `needed ${service}`, storedImage === undefined);
  if (storedImage !== undefined) return { ...bare, storedImage };
  if (spec.dockerfile !== undefined) return undefined;
  const { workload } = bare;
  const container = {
    ...workload.container,
    ...(spec.container?.pull === 'never' && { pull: 'never' as const }),
  };
  const owner = view.services.get(service);
  const pin = image && { pin: pinOn(image, node), ...(owner && exactImageFor(owner, rowsOf(view))) };
  return { ...bare, workload: { ...workload, container }, ...pin };
}

const pinOn = ({ id, digests, nodes }: RevisionPin, node: string): NonNullable<Assigned['pin']> =>
  Object.hasOwn(nodes, node) ? { id: nodes[node] ?? id, digests, hasRunHere: true } : { id, digests };
