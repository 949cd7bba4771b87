// Strict isolation in apply (src/model/scheduling/isolation.ts).
//
// I1. Each node records whether isolation is strict, because the filters of the scheduler read no settings.
// I2. Neither the setting nor a manifest isolates an app that runs on a node that cannot enforce it. The app would look closed, stay
//     open, and not start there again.

import type { ApplyResult, Manifest } from '../../../model/command.ts';
import { asksForIsolation, isolationSetting, isStrictText } from '../../../model/network/segments.ts';
import type { Service } from '../../../model/objects.ts';
import { isolationProblemOf } from '../../../model/scheduling/isolation.ts';
import { isLive } from '../../../model/services/replica.ts';
import { isAsleep } from '../../../model/services/sleep.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { refused } from './validate.ts';

export const isStrictIn = (overlay: Overlay): boolean =>
  isStrictText(overlay.get('setting', isolationSetting)?.spec.data);

/** I1. Call after a write of the setting. */
export function markNodes(overlay: Overlay): void {
  const isStrict = isStrictIn(overlay) || undefined;
  for (const node of overlay.nodes()) {
    if (node.status.isStrict !== isStrict)
      overlay.put('node', { ...node, status: withField(node.status, 'isStrict', isStrict) });
  }
}

/** I2, for the apps of `manifests`, or else for all. Call after the other writes of the request. */
export function refusedIsolation(overlay: Overlay, manifests?: readonly Manifest[]): ApplyResult | undefined {
  if (!isStrictIn(overlay)) return undefined;
  const wasStrict = isStrictText(overlay.before('setting', isolationSetting)?.spec.data);
  const wasIsolated = ({ metadata }: Service): boolean => {
    const before = overlay.before('service', metadata.name);
    return wasStrict && before !== undefined && asksForIsolation(before.spec);
  };
  const services = manifests?.flatMap((one) => one.services) ?? overlay.services();
  const apps = new Set(services.flatMap(({ spec }) => (asksForIsolation(spec) ? (spec.app ?? []) : [])));
  for (const app of apps) {
    const members = overlay.membersOf(app);
    if (members.some(wasIsolated)) continue;
    for (const name of new Set(members.flatMap((one) => nodesOf(overlay, one)))) {
      const node = overlay.get('node', name);
      const problem = node && isolationProblemOf(node);
      if (problem !== undefined)
        return refused('CONFLICT', ['cannot-isolate', app, name, ['detail', problem]]);
    }
  }
  return undefined;
}

/** A sleeping service counts as running, since the next request starts it. */
function nodesOf(overlay: Overlay, { metadata, spec, status }: Service): readonly string[] {
  if (isAsleep(spec) && status.appNode !== undefined) return [status.appNode.name];
  return overlay.assignmentsOfService(metadata.name).flatMap((one) => (isLive(one) ? one.spec.node : []));
}
