// Whether a unit could start on its next node without a registry, which may be unreachable just because the unit is down.
// The images that the cluster stores need none.

import type { Service } from '../../../model/objects.ts';
import { trustHint } from '../../../model/security/node-trust.ts';
import { hasImageOn, prefetchOn } from '../../../model/services/prefetched.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import { isFromRegistry, lacksTrust, prefetchesOf } from '../../prefetch/control/plan.ts';
import { isCopied } from '../../volumes/control/copies.ts';
import { pending } from './hints.ts';
import { openNodes } from './misfits.ts';
import { asStarted, currentRevisionOf, isRunning, replicasOf, type Unit } from './units.ts';

/** `to`: the nodes on which the unit continues. One of them must have each image. */
export function unfetchedImages(unit: Unit, to: readonly string[], view: View): readonly Obstacle[] {
  return asStarted(unit).members.flatMap((member) => {
    const runsThere = replicasOf(member, unit).some((one) => isRunning(one) && to.includes(one.spec.node));
    if (runsThere || member.spec.stopped === true) return [];
    const obstacles = to.map((node) => obstacleOn(node, member, unit, view));
    return obstacles.includes(undefined) ? [] : (obstacles[0] ?? []);
  });
}

function obstacleOn(node: string, member: Service, unit: Unit, view: View): Obstacle | undefined {
  const row = currentRevisionOf(member, view);
  if (row === undefined || !isFromRegistry(view, row)) return undefined;
  if (hasImageOn(member, node, row.image)) return undefined;
  const result = prefetchOn(member, node, row.image?.id);
  const image = `the image ${row.spec.image}`;
  const awaiting = (name: string): Obstacle => pending(`${name} has not fetched ${image} yet`);
  const lacking = (reason: string, hint: string): Obstacle => ({
    kind: 'no-image',
    message: `${node} would need the registry for ${image}, ${reason}`,
    hint,
  });
  // Without copies, the unit goes to any standby that gets the image.
  const followsData = unit.volumes.some(isCopied);
  const awaited = (followsData ? [] : prefetchesOf(view, unit, openNodes({ view }))).find(
    (one) => one.replica.service === row.service && prefetchOn(member, one.node, row.image?.id) === undefined,
  );
  if (awaited !== undefined) return awaiting(awaited.node);
  if (lacksTrust(view, row, node))
    return lacking('which only trusted nodes fetch in advance', trustHint([node]));
  if (result !== undefined)
    return lacking(
      `which it could not fetch (${result.error})`,
      'remove the cause, and orion retries by itself',
    );
  if (followsData) return awaiting(node);
  return lacking('because no node that has it can take the app', 'free capacity on the other nodes');
}
