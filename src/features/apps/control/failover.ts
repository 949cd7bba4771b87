// Forecasts whether the volumes of a unit fail over, and to which node. For existing copies, it calls the same functions as the
// controller and `orion volume failover`. For copies that are still to come, it uses the controller's choice of holders.

import { present } from '../../../lib/assert.ts';
import type { Volume } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { mountsVolume } from '../../../model/services/volumes.ts';
import { chooseTarget } from '../../../model/volumes/failover-choice.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { currentMirrorOf } from '../../../model/volumes/mirrors.ts';
import { obstacleOnNode } from '../../../model/volumes/operations.ts';
import { holderDiskHint } from '../../../model/volumes/places.ts';
import {
  automaticFailoverOf,
  decidingVolumes,
  failsOverByItself,
  isAnchored,
  isCache,
  lacksFailoverSetting,
} from '../../../model/volumes/policy.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { protectHint } from '../../../views/apps/survival.ts';
import { namesText } from '../../../views/explain/loss.ts';
import { isCopied, isDown } from '../../volumes/control/copies.ts';
import { planFailover } from '../../volumes/control/failover-plan.ts';
import {
  chooseAutomatically,
  chooseCopy,
  failureTimeMs,
  awaitedHolder,
} from '../../volumes/control/failover.ts';
import { groupIn } from '../../volumes/control/groups.ts';
import type { HolderPlanner } from '../../volumes/control/holders.ts';
import { mirrorGapOf } from '../../volumes/control/mirror-status.ts';
import { lacksVoters } from '../../volumes/control/suspension.ts';
import type { SurvivalFacts } from './facts.ts';
import { addMachineHint, isProtectable, isProtected, pending } from './hints.ts';
import { awaitedPath, fitsOn, misfitsOn, openNodes } from './misfits.ts';
import { suspendedFailover } from './quorum.ts';
import { appOfMember, isWanted, type Unit } from './units.ts';

export interface Forecast {
  /** The node to which the volumes fail over, now or once the temporary obstacles are gone. */
  readonly to: string | undefined;
  readonly obstacles: readonly Obstacle[];
  /** Why `orion volume failover` would be refused now. */
  readonly refusal?: string | undefined;
}

const isReady = ({ status }: Volume): boolean => status.phase === 'ready';

const volumesText = (volumes: readonly Volume[]): string =>
  `the ${volumes.length === 1 ? 'volume' : 'volumes'} ${namesText(volumes.map(({ metadata }) => metadata.name))}`;

const volumesHave = (volumes: readonly Volume[]): string =>
  `${volumesText(volumes)} ${volumes.length === 1 ? 'has' : 'have'}`;

/** Undefined if the unit has no volume on `node`, and will get none there. */
export function forecastFailover(
  unit: Unit,
  node: string,
  holders: HolderPlanner,
  facts: SurvivalFacts,
): Forecast | undefined {
  const own = unit.volumes.filter(({ status }) => (status.node ?? node) === node);
  const ready = own.find(isReady);
  // A volume without data counts only if a service is about to create it, or if the unit has no other.
  const isDue = ({ metadata }: Volume): boolean =>
    ready === undefined || unit.members.some((one) => isWanted(one) && mountsVolume(one.spec, metadata.name));
  const due = own.filter((one) => !isReady(one) && isDue(one));
  const current = ready && groupIn(facts.view, ready);
  const group = { node, volumes: [...(current?.volumes ?? []), ...due], users: unit.members };
  if (group.volumes.length === 0) return undefined;
  const now = current && forecastNow(current, facts);
  const { to, obstacles } =
    now?.to === undefined
      ? forecastLater(unit, group, holders, facts)
      : forecastStart(unit, group, now.to, facts);
  const waiting = due.length > 0 ? [pending(`${volumesHave(due)} not been created yet`)] : [];
  const settings = settingObstacles(group, now?.refusal, facts);
  const mirrors = isDown(node, facts.view) ? [] : mirrorObstacles(group, facts);
  const stopped = current === undefined ? [] : stoppedCopies(current, facts);
  const all = [...stopped, ...settings, ...waiting, ...mirrors, ...(now?.obstacles ?? []), ...obstacles];
  const isCatchingUp = mirrors.length > 0 && all.every(({ isPassing }) => isPassing);
  const mirror = group.volumes.map(({ status }) => status.mirror?.node).find(Boolean);
  return { to: isCatchingUp ? mirror : to, obstacles: all, refusal: now?.refusal };
}

/** A failover does not check images, nor the requirements of a stopped unit. Without copies, the services choose the node. */
function forecastStart(unit: Unit, group: VolumeGroup, target: string, facts: SurvivalFacts): Forecast {
  const others = group.volumes.some(isCopied) ? [] : openNodes(facts).filter((one) => one !== group.node);
  const to = [target, ...others].find((one) => fitsOn(unit, one, facts)) ?? target;
  return { to, obstacles: misfitsOn(unit, [to], facts) };
}

/** The owner, or each holder, reports that no copy can be made. The last one may still be young, but all later writes would be lost. */
function stoppedCopies(group: VolumeGroup, { states }: SurvivalFacts): readonly Obstacle[] {
  const copied = group.volumes.filter((one) => isCopied(one) && currentMirrorOf(one) === undefined);
  const causeOn = (node: string): string | undefined =>
    states.current
      .get(node)
      ?.warnings.find(({ uid, stopsCopies }) => stopsCopies && copied.some((one) => one.metadata.uid === uid))
      ?.message;
  const ofHolders = holdersOf(group).map(causeOn);
  const cause = causeOn(group.node) ?? (ofHolders.includes(undefined) ? undefined : ofHolders[0]);
  if (cause === undefined) return [];
  const message = `the copies of ${volumesText(copied)} have stopped: ${cause}`;
  return [{ kind: 'no-copy', message, hint: 'remove that cause, and they continue by themselves' }];
}

/** Until its switch to `sync`, a volume fails over like any other. */
const mirrorObstacles = ({ volumes }: VolumeGroup, facts: SurvivalFacts): readonly Obstacle[] =>
  volumes.flatMap((volume): Obstacle[] => {
    const gap = volume.status.device && mirrorGapOf(volume, facts);
    if (gap === undefined) return [];
    const message = `${volumesText([volume])} ${gap.text}`;
    return [
      { kind: 'stale-copy', message, ...(gap.hint === undefined ? { isPassing: true } : { hint: gap.hint }) },
    ];
  });

/** `to` is undefined if no failover would be accepted now. */
function forecastNow(group: VolumeGroup, facts: SurvivalFacts): Forecast {
  const waiting = awaitedHolder(group, facts);
  if (waiting !== undefined) return { to: undefined, obstacles: [pending(waiting.reason)] };
  const lastWriteMs = failureTimeMs(group, facts);
  const choice = chooseAutomatically(group, lastWriteMs, facts);
  if (choice.kind === 'chosen') return { to: choice.candidate.to, obstacles: [] };
  const target = chooseTarget(planFailover(group, nameOf(group), facts, true));
  if (typeof target === 'string') return { to: undefined, obstacles: [], refusal: target };
  const to = target.node;
  if (automaticFailoverOf(group.volumes) === undefined) return { to, obstacles: [] };
  if (isDown(group.node, facts.view)) return { to, obstacles: [nodeDown(group, choice.reason)] };
  if (mirrorObstacles(group, facts).length > 0) return { to, obstacles: [] };
  const copy = chooseCopy(group, lastWriteMs, facts);
  if (copy.kind === 'chosen' && lacksVoters(group, facts.cluster.peers, facts.view))
    return { to, obstacles: [suspendedFailover] };
  if (copy.kind === 'chosen')
    return { to, obstacles: [{ kind: 'manual-failover', message: choice.reason, isPassing: true }] };
  const message = `the volume ${nameOf(group)} does not fail over by itself, because ${copy.reason}`;
  const isMirrored = group.volumes.some(({ status }) => status.device !== undefined);
  const step = isMirrored ? 'see `orion describe volume' : 'run `orion volume copy';
  return {
    to,
    obstacles: [{ kind: 'stale-copy', message, hint: `${step} ${nameOf(group)}\`` }],
  };
}

const nameOf = ({ volumes }: VolumeGroup): string =>
  present(volumes[0], 'a group has a volume').metadata.name;

function nodeDown(group: VolumeGroup, reason: string, refusal?: string): Obstacle {
  const { node, users } = group;
  const app = appOfMember(present(users[0], 'a unit has a member'));
  const step =
    refusal === undefined
      ? `run \`orion volume failover app/${app}\``
      : `see \`orion describe volume ${nameOf(group)}\``;
  return {
    kind: 'node-down',
    message: `${node} is down, and ${reason}`,
    hint: `bring ${node} back, or ${step}`,
  };
}

/** The obstacles that follow from `copies` and `failover` of the volumes. */
function settingObstacles(
  group: VolumeGroup,
  refusal: string | undefined,
  { view }: SurvivalFacts,
): readonly Obstacle[] {
  const { node, volumes, users } = group;
  const hint = `${volumes.some(isCache) ? 'remove `cache: true`, and ' : ''}set \`copies: 1\` and \`failover: auto\``;
  if (volumes.every(isCache))
    return [{ kind: 'cache', message: `${volumesHave(volumes)} \`copies: 0\`, and would start empty`, hint }];
  const uncopied = volumes.filter(isAnchored);
  const manual = decidingVolumes(volumes).filter((one) => isCopied(one) && !failsOverByItself(one.spec));
  const obstacles: Obstacle[] = [];
  if (uncopied.length > 0)
    obstacles.push({ kind: 'no-copy', message: `${volumesHave(uncopied)} \`copies: 0\``, hint });
  if (manual.length === 0) return obstacles;
  const message = `${volumesHave(manual)} \`failover: manual\``;
  if (isDown(node, view)) return [...obstacles, nodeDown(group, message, refusal)];
  // Release 0.4.0 stored no wish in a small cluster.
  const lacksWish = users.some(isProtected) && manual.every(({ spec }) => lacksFailoverSetting(spec));
  const setting =
    lacksWish || users.some(isProtectable)
      ? protectHint
      : 'set `failover: auto`, in the manifest or in `x-orion`';
  return [...obstacles, { kind: 'manual-failover', message, hint: setting }];
}

/** For a group that cannot fail over now: the reasons, and whether future copies will remove them. */
function forecastLater(
  unit: Unit,
  group: VolumeGroup,
  holders: HolderPlanner,
  facts: SurvivalFacts,
): Forecast {
  const { node, volumes } = group;
  const isUsable = (name: string): boolean =>
    name !== node && obstacleOnNode(name, rowsOf(facts.view)) === undefined;
  const others = openNodes(facts).filter(isUsable);
  const copied = volumes.filter(isCopied);
  if (copied.length === 0) return { to: undefined, obstacles: misfitsOn(unit, others, facts) };
  const withCopy = copied.every(isReady)
    ? planFailover({ ...group, volumes: copied }, nameOf(group), facts, true).targets.map((one) => one.node)
    : [];
  const coming = holders.eventualHolders(group).filter((one) => isUsable(one) && !withCopy.includes(one));
  const sites = [...withCopy, ...coming];
  if (sites.length === 0)
    return { to: undefined, obstacles: [noCopy(group, copied, facts), ...misfitsOn(unit, others, facts)] };
  const to = sites.find((one) => fitsOn(unit, one, facts));
  const lacksCopy = to === undefined ? withCopy.length === 0 : !withCopy.includes(to);
  const first = lacksCopy && copied.every(isReady) ? [firstCopy(group, to ?? sites[0], facts)] : [];
  if (to !== undefined) return { to, obstacles: [...first, ...misfitsOn(unit, [to], facts)] };
  const spare = others.find((one) => !sites.includes(one) && fitsOn(unit, one, facts));
  // The holders are chosen again once that node has reported.
  const awaited = spare === undefined ? undefined : awaitedPath(unit, spare, facts);
  if (awaited !== undefined) return { to, obstacles: [...first, awaited] };
  const misfits = misfitsOn(unit, sites, facts);
  if (spare === undefined) return { to, obstacles: [...first, ...misfits] };
  const hint = `raise \`copies\` of the volume ${nameOf(group)}, so that ${spare} has a copy, too`;
  return { to, obstacles: [...first, ...misfits.map((one) => Object.assign({}, one, { hint }))] };
}

function noCopy(
  { node, volumes }: VolumeGroup,
  copied: readonly Volume[],
  { view }: SurvivalFacts,
): Obstacle {
  const kind = 'no-copy';
  if (isDown(node, view)) {
    const hint = `bring ${node} back, or see \`orion describe volume ${copied[0]?.metadata.name}\` for a restore`;
    return {
      kind,
      message: `${node} is down, and ${volumesHave(copied)} no copy on a node that is up`,
      hint,
    };
  }
  const hint =
    holderDiskHint(volumes, view.nodes.values()) ??
    (workersOf(view.nodes.values()).length > 1
      ? 'bring another node back, or free space on its disk'
      : addMachineHint);
  return { kind, message: `no other node can keep a copy of ${volumesText(copied)}`, hint };
}

/** A temporary obstacle, unless the owner reports that it cannot copy. */
function firstCopy(group: VolumeGroup, to: string | undefined, { states }: SurvivalFacts): Obstacle {
  const copied = group.volumes.filter(isCopied);
  const message = `${volumesHave(copied)} no copy on ${to} yet`;
  const warnings = states.current.get(group.node)?.warnings ?? [];
  const failing = copied.find(({ metadata }) => warnings.some(({ uid }) => uid === metadata.uid));
  if (failing === undefined) return { kind: 'no-copy', message, isPassing: true };
  return {
    kind: 'no-copy',
    message,
    hint: `fix the warning in \`orion describe volume ${failing.metadata.name}\``,
  };
}
