// What the cluster records about the places of a node (place-schema.ts), and how that follows the node's reports. Loads without zod.
//
// P1. A recorded identity changes only after a user has given it up. So a node whose whole directory is missing cannot forget it.
// P2. A restored cluster may have outdated identities, and adopts those that the nodes report.

import type { Node } from '../objects.ts';
import type { Place, RecordedPlace } from './place-schema.ts';

export const defaultPlace = 'default';

export const placeOf = (node: Node | undefined, name = defaultPlace): RecordedPlace | undefined =>
  node?.status.places?.find((place) => place.name === name);

/** Why the node takes no volumes and no copies, such as "its disk for volumes is missing: ...". */
export function placeProblem(node: Node | undefined): string | undefined {
  const problem = placeOf(node)?.problem;
  return problem && `its disk for volumes is ${problem.kind}: ${problem.message}`;
}

/** How the node gets a working place again. */
export const placeHint = (node: string, { kind }: NonNullable<Place['problem']>): string =>
  kind === 'missing'
    ? `mount it, or run \`orion node disk accept ${node}\` if it was replaced`
    : 'repair it and mount it again, or replace it';

/** An identity that was recorded before a restore of the cluster may be outdated, and does not bind (P2). */
export const isBinding = (place: RecordedPlace, clusterId: string): place is RecordedPlace & { id: string } =>
  place.id !== undefined && place.recordedIn === clusterId;

/** P1. The records of a node after its report. */
export const recordsAfter = (node: Node, places: readonly Place[], clusterId: string): RecordedPlace[] =>
  places.flatMap((place) => recordAfter(placeOf(node, place.name), place, clusterId) ?? []);

/** Undefined: none is needed. */
function recordAfter(
  record: RecordedPlace | undefined,
  report: Place,
  clusterId: string,
): RecordedPlace | undefined {
  if (record !== undefined && isBinding(record, clusterId)) {
    const isSame = report.id === record.id;
    const isTakenOver = report.id !== undefined && !(isSame && report.problem?.kind === 'missing');
    // The agent has yet to follow its orders.
    if (record.isGivenUp === true ? !isTakenOver : !isSame) return record;
  }
  return (report.id ?? report.problem) === undefined ? undefined : { ...report, recordedIn: clusterId };
}
