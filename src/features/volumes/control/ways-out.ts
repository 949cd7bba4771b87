// Rates the nodes on which an unavailable group could continue, by a failover or a restore, and words the
// hints that lead there. failover-plan.ts uses both. Each hint names one command that would be accepted now.
// Pure.

import type { Volume } from '../../../model/objects.ts';
import type { App } from '../../../model/scheduling/app.ts';
import { backupTargetsOf } from '../../../model/volumes/backups.ts';
import { obstacleToBegin } from '../../../model/volumes/beginning.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import {
  type OperationIntent,
  misfitAfterFailover,
  misfitOfUsers,
  obstacleOnNode,
  stepBeforeFailover,
  usersAsApp,
  volumesLeftBehind,
} from '../../../model/volumes/operations.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { VolumeFacts } from './copies.ts';
import { assignmentsOn } from './loads.ts';

/** How well the users of a group can run on a node after a failover. */
export interface Fitness {
  /** 0: they can. 1: after the step in `obstacle`. 2: they do not fit. */
  readonly rank: number;
  /** They fit now, but no longer next to the arrivals of a forecast. */
  readonly isOvertaken?: boolean;
  /** Their other volumes are there. */
  readonly isHome: boolean;
  readonly obstacle?: string;
}

export const byFitness = (a: Fitness, b: Fitness): number =>
  a.rank - b.rank || Number(a.isOvertaken === true) - Number(b.isOvertaken === true);

const noFitHint =
  'no node can run its services, so add one that can, free capacity, or change their requirements';

/** The connected nodes that can take a volume, by name. */
export const usableNodes = ({ view, states }: VolumeFacts): readonly string[] =>
  [...states.current.keys()].filter((node) => obstacleOnNode(node, rowsOf(view)) === undefined).sort();

/** What the hint for a node that does not fit depends on. */
export interface HintContext {
  /** The failover. */
  readonly command: string;
  /** Otherwise the owner may take the volumes back afterwards. */
  readonly isOwnerGone: boolean;
}

export function fitnessOfNode(
  group: VolumeGroup,
  to: string,
  context: HintContext,
  facts: VolumeFacts,
): Fitness {
  const rows = rowsOf(facts.view);
  const app = usersAsApp(group.volumes, rows);
  const isHome = app.members.some(({ status }) => status.volumes?.some(({ node }) => node === to));
  const misfit = misfitAfterFailover(app, to, rows);
  if (misfit === undefined) {
    const obstacle = stepBeforeFailover(app, to, rows, facts.states.wallMs());
    const later = { ...rows, assignmentsOfNode: (node: string) => assignmentsOn(node, facts) };
    const isOvertaken = facts.arrivals?.has(to) === true && misfitAfterFailover(app, to, later) !== undefined;
    return obstacle === undefined ? { rank: 0, isHome, isOvertaken } : { rank: 1, isHome, obstacle };
  }
  return { rank: 2, isHome, obstacle: `${misfit}: ${misfitHint(app, group, context, facts)}` };
}

function misfitHint(
  app: App,
  { node: owner }: VolumeGroup,
  { command, isOwnerGone }: HintContext,
  facts: VolumeFacts,
): string {
  const other = usableNodes(facts).find(
    (node) => (node !== owner || !isOwnerGone) && misfitOfUsers(app, node, rowsOf(facts.view)) === undefined,
  );
  return other === undefined
    ? `${noFitHint}; --force fails over without them`
    : `\`${command} --force\` fails over without its services, and it can then move to ${other}`;
}

export interface RestoreTarget {
  readonly intent: OperationIntent;
  readonly obstacle: string | undefined;
}

/**
 * Where a backup of `volume` is restored. `preferred`: the nodes to which the rest of its group can fail over. `isOwnerUsable`: its
 * node can store data, although it may have lost this volume. Undefined if no node is up.
 */
export function chooseRestoreTarget(
  volume: Volume,
  {
    group,
    preferred,
    isOwnerUsable,
    isOwnerOutdated,
  }: {
    readonly group: VolumeGroup;
    readonly preferred: readonly string[];
    readonly isOwnerUsable: boolean;
    readonly isOwnerOutdated: boolean;
  },
  facts: VolumeFacts,
): RestoreTarget | undefined {
  const rows = rowsOf(facts.view);
  const intentOn = (to: string): OperationIntent => ({
    kind: 'restore',
    to,
    volumes: [volume],
    ...(isOwnerOutdated && { isOwnerOutdated }),
  });
  const siteOn = (to: string): RestoreTarget => ({
    intent: intentOn(to),
    obstacle: obstacleToBegin(intentOn(to), rows),
  });
  if (isOwnerUsable) return siteOn(group.node);
  const usable = usableNodes(facts).filter((node) => node !== group.node);
  const homes = volumesLeftBehind(intentOn(group.node), rows).flatMap(({ status }) => status.node ?? []);
  const nodes = [...new Set([...homes, ...preferred, ...holdersOf(group), ...usable])].filter((node) =>
    usable.includes(node),
  );
  const app = usersAsApp([volume], rows);
  const fitting = nodes.filter((node) => misfitOfUsers(app, node, rows) === undefined);
  const sites = (fitting.length > 0 ? fitting : nodes).map(siteOn);
  const site = sites.find(({ obstacle }) => obstacle === undefined) ?? sites[0];
  return site?.obstacle !== undefined && fitting.length === 0
    ? { ...site, obstacle: `${site.obstacle}: ${noFitHint}` }
    : site;
}

/** For a volume that has no copy: the next step towards its backup or its kept data, or what is lost. */
export function restoreHint(volume: Volume, site: RestoreTarget | undefined, facts: VolumeFacts): string {
  const { view, states } = facts;
  const { status } = volume;
  const { name, uid } = volume.metadata;
  const keeper = usableNodes(facts).find((node) =>
    states.current.get(node)?.kept.some((one) => one.uid === uid && one.only === undefined),
  );
  if (keeper !== undefined && status.backup === undefined)
    return `${keeper} has kept earlier data of ${name}: \`orion volume history ${name}\` lists what can be restored`;
  if (backupTargetsOf(volume).length === 0)
    return `${name} has no backup either, so its data is lost unless ${status.node} or a copy returns`;
  // A restored cluster does not know the backups that were made after its own.
  if (status.backup === undefined && !isUnconfirmed(volume, view.clusterId))
    return `no backup of ${name} is known, so its data is lost unless ${status.node} returns or \`orion volume history ${name}\` lists one`;
  if (site === undefined) return `no node is up that could restore the backup of ${name}`;
  return site.obstacle === undefined
    ? `\`orion volume restore ${name}\` continues from its backup`
    : `the backup of ${name} cannot be restored yet, because ${site.obstacle}`;
}
