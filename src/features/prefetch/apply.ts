// Records which nodes have the image of a service, for the scheduler and the verdict on survival.

import type { ApplyResult } from '../../model/command.ts';
import { prefetchOn } from '../../model/services/prefetched.ts';
import { currentOf } from '../../server/state/apply/revision.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { prefetchLimits } from './limits.ts';
import type { PrefetchCommand } from './schema.ts';

export const prefetchState = {
  appliers: { 'service.prefetched': recordPrefetch },
} satisfies FeatureState<PrefetchCommand>;

function recordPrefetch(
  overlay: Overlay,
  { name, revision, image, node, error }: CommandOf<'service.prefetched'>,
): ApplyResult {
  const service = overlay.get('service', name);
  if (service?.status.revision !== revision || currentOf(overlay, service)?.image?.id !== image)
    return stale(`service "${name}" no longer runs that image`);
  const others = (service.status.prefetched?.nodes ?? []).filter(
    (one) => one.name !== node && prefetchOn(service, one.name, image) !== undefined,
  );
  const nodes = [...others, { name: node, ...(error !== undefined && { error }) }];
  const prefetched = { revision, image, nodes: nodes.slice(-prefetchLimits.recordedNodesMax) };
  overlay.put('service', { ...service, status: { ...service.status, prefetched } });
  return { kind: 'done' };
}
