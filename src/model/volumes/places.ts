// A *place* is a directory in which a node stores volumes and copies: that of the agent, or a named disk. It
// gets a random identity when it is first used, and the node's row records that. So an unmounted or replaced
// disk is noticed, and not mistaken for an empty one. This file reads those records, and updates them from
// the node's reports. Loads without zod.
//
// P1. A recorded identity changes only after a user has given it up, or has reinstalled its machine. So a
//     node whose whole directory is missing cannot forget it.
// P2. A restored cluster may have outdated identities, and adopts those that the nodes report.
// P3. A problem of the default place concerns all volumes, and one of a named disk only the groups that use
//     it.

import { agentSupports } from '../capabilities.ts';
import type { Node, Volume } from '../objects.ts';
import { workersOf } from '../scheduling/witness.ts';
import type { Place, RecordedPlace } from './place-schema.ts';

export const defaultPlace = 'default';

export const placeOf = (node: Node | undefined, name = defaultPlace): RecordedPlace | undefined =>
  node?.status.places?.find((place) => place.name === name);

/** The subdirectory of a named disk that has its volumes and copies. */
export const diskDirectory = 'orion-volumes';

export const hasNamedDisk = (node: Node | undefined, disk: string): boolean =>
  node?.spec.disks?.some(({ name }) => name === disk) === true;

export const placeNamesOf = ({ spec: { disks = [] } }: Node): readonly string[] => [
  defaultPlace,
  ...disks.map(({ name }) => name),
];

export const placeText = (name: string): string =>
  name === defaultPlace ? 'disk for volumes' : `disk ${name}`;

/** Why the node takes no volumes and no copies there, such as "its disk for volumes is missing: ...". */
export function placeProblem(node: Node | undefined, name = defaultPlace): string | undefined {
  const problem = placeOf(node, name)?.problem;
  return problem && `its ${placeText(name)} is ${problem.kind}: ${problem.message}`;
}

/** The named disks in their specs, each once. */
export const disksOf = (volumes: readonly Volume[]): readonly string[] => [
  ...new Set(volumes.flatMap(({ spec }) => spec.disk ?? [])),
];

/** Whether a place that `volumes` need is missing or failing (P3). */
export const hasFailedPlace = (node: Node | undefined, volumes: readonly Volume[]): boolean =>
  [defaultPlace, ...disksOf(volumes)].some((name) => placeProblem(node, name) !== undefined);

/** Why `node` cannot take data for all of these named disks, with a hint. */
export function obstacleInDisks(node: Node | undefined, disks: readonly string[]): string | undefined {
  if (node === undefined || disks.length === 0) return undefined;
  const { name } = node.metadata;
  if (!agentSupports(node, 'level4')) return `the agent of ${name} is too old for named disks: upgrade it`;
  for (const disk of disks) {
    if (!hasNamedDisk(node, disk))
      return `${name} has no disk ${disk}: run \`orion node disk add ${name} ${disk} PATH\``;
    const problem = placeOf(node, disk)?.problem;
    if (problem !== undefined)
      return `the disk ${disk} of ${name} is ${problem.kind}: ${placeHint(name, problem, disk)}`;
  }
  return undefined;
}

/** For volumes that lack a holder: what another node lacks in named disks. */
export const holderDiskHint = (volumes: readonly Volume[], nodes: Iterable<Node>): string | undefined =>
  workersOf(nodes)
    .filter(({ metadata, status }) => status.state === 'ready' && metadata.name !== volumes[0]?.status.node)
    .map((node) => obstacleInDisks(node, disksOf(volumes)))
    .find((obstacle) => obstacle !== undefined);

/** How the node gets a working place again. */
export const placeHint = (
  node: string,
  { kind }: NonNullable<Place['problem']>,
  name = defaultPlace,
): string =>
  kind === 'missing'
    ? `mount it, or run \`orion node disk accept ${node}${name === defaultPlace ? '' : ` ${name}`}\` if it was replaced`
    : 'repair it and mount it again, or replace it';

/** An identity that was recorded before a restore of the cluster may be outdated, and does not bind (P2). */
export const isBinding = (place: RecordedPlace, clusterId: string): place is RecordedPlace & { id: string } =>
  place.id !== undefined && place.recordedIn === clusterId;

/** The node after its machine has joined with new keys. A named disk outlives an installation, and may only be unmounted. */
export function asReinstalled(node: Node): Node {
  const places = node.status.places?.map((one) =>
    one.name === defaultPlace ? { ...one, isReinstalled: true as const } : one,
  );
  return places === undefined ? node : { ...node, status: { ...node.status, places } };
}

/** The records of a node's places after its report (P1). */
export const placesAfterReport = (node: Node, places: readonly Place[], clusterId: string): RecordedPlace[] =>
  placeNamesOf(node).flatMap((name) => {
    const record = placeOf(node, name);
    const report = places.find((place) => place.name === name);
    return (report === undefined ? record : placeAfterReport(record, report, clusterId)) ?? [];
  });

/** The record of one place after the node has reported it. Undefined if none is needed. */
function placeAfterReport(
  record: RecordedPlace | undefined,
  report: Place,
  clusterId: string,
): RecordedPlace | undefined {
  if (record !== undefined && isBinding(record, clusterId)) {
    const isSame = report.id === record.id;
    const isTakenOver = report.id !== undefined && !(isSame && report.problem?.kind === 'missing');
    // The agent has yet to follow its orders.
    if (record.isGivenUp === true ? !isTakenOver : !isSame) return record;
    if (record.isReinstalled === true && isSame && report.problem !== undefined)
      return { ...record, problem: report.problem };
  }
  return (report.id ?? report.problem) === undefined ? undefined : { ...report, recordedIn: clusterId };
}
