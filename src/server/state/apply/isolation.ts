// Strict isolation in apply (src/model/scheduling/isolation.ts).
//
// I1. Each node records whether isolation is strict and its agent is outdated, because the filters of the scheduler read neither
//     the settings nor the level.
// I2. Neither the setting nor a manifest isolates an app that runs on a node that cannot enforce it. The app would look closed, stay
//     open, and not start there again.

import { listsCapability } from '../../../model/capabilities.ts';
import type { ApplyResult, Manifest } from '../../../model/command.ts';
import {
  asksForIsolation,
  isolationSetting,
  isStrictAt,
  isStrictText,
} from '../../../model/network/segments.ts';
import type { Node, Service } from '../../../model/objects.ts';
import { isolationProblemOf, needsFirewall } from '../../../model/scheduling/isolation.ts';
import { isLive } from '../../../model/services/replica.ts';
import { isAsleep } from '../../../model/services/sleep.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { markOneNetwork } from './former-defaults.ts';
import { refused } from './validate.ts';

/** I1. For the status of a node whose agent has `capabilities`. */
export function marksOfNode(
  overlay: Overlay,
  capabilities: readonly string[] | undefined,
): Pick<Node['status'], 'isStrict' | 'isOutdated'> {
  const text = overlay.get('setting', isolationSetting)?.spec.data;
  return {
    ...(isStrictAt(overlay.levelAfter, text) && { isStrict: text === undefined ? 'default' : true }),
    ...(overlay.levelAfter >= 6 && !listsCapability(capabilities, 'level6') && { isOutdated: true }),
  };
}

/** Updates the marks of all nodes (I1). */
export function markNodes(overlay: Overlay): void {
  for (const node of overlay.nodes()) {
    const { isStrict: _isStrict, ...rest } = node.status;
    const status = { ...rest, ...marksOfNode(overlay, rest.capabilities) };
    if (!same(status, node.status)) overlay.put('node', { ...node, status });
  }
}

/** Call it after a write or the deletion of the setting. `strict` also gives each app the networks of its file. */
export function followIsolationSetting(overlay: Overlay): ApplyResult | undefined {
  markNodes(overlay);
  if (isStrictText(overlay.get('setting', isolationSetting)?.spec.data))
    markOneNetwork(overlay, overlay.services(), false);
  return refusedIsolation(overlay);
}

/** I2, for the apps of `manifests`, or else for all. Call after the other writes of the request. */
export function refusedIsolation(overlay: Overlay, manifests?: readonly Manifest[]): ApplyResult | undefined {
  const services = manifests?.flatMap((one) => one.services) ?? overlay.services();
  for (const app of new Set(
    services.flatMap(({ spec }) => (asksForIsolation({ spec }) ? (spec.app ?? []) : [])),
  )) {
    const members = overlay.membersOf(app);
    const before = members.flatMap(({ metadata }) => overlay.before('service', metadata.name) ?? []);
    for (const name of new Set(members.flatMap((one) => nodesOf(overlay, one)))) {
      const node = overlay.get('node', name);
      const problem = node && isolationProblemOf(node);
      if (node === undefined || problem === undefined) continue;
      const neededIt = before.some((one) => needsFirewall(one, overlay.before('node', name) ?? node));
      if (!neededIt && members.some((one) => needsFirewall(one, node)))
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
