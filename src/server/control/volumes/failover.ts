// Decides whether, and to which copy, a group fails over.
// A1. The target has a whole copy of every volume of the group that is copied. The others start empty, from level 4 on; one with
//     backups only if a user says so.
// A2. No choice is made while a holder that is not down has yet to report, or has lost contact: it may have the newest copy.
// A3. An automatic failover needs the acknowledged fence, and a silence that this leader has measured itself and that outlasts the
//     owner's lease (agent/replicas/lease.ts). An owner whose disk has failed reports instead that it has stopped the users.
// A4. Without a user's consent, the copy must show one moment for all volumes, and must not be from before a restore or an import.
// A5. No write is given up for a node on which the users cannot run, unless a user forces it. An older copy on a node that can run
//     them comes first. A cordon or a drain is no obstacle: the users start there all the same, and the drain then moves them.

import { present } from '../../../lib/assert.ts';
import { limits } from '../../../lib/limits.ts';
import type { Volume } from '../../../model/objects.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import type { Failover, FailoverBody } from '../../../model/volumes/copy-commands.ts';
import { chooseTarget } from '../../../model/volumes/failover-choice.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import type { Intent } from '../../../model/volumes/operations.ts';
import { placeProblem } from '../../../model/volumes/places.ts';
import { automaticFailoverOf, decidingVolumes, isCache } from '../../../model/volumes/policy.ts';
import type { FailoverPlan, FailoverTarget } from '../../../model/volumes/status-schema.ts';
import { canRun, downSinceMs, epochOf, isCopied, isDown, isMissing, type VolumeFacts } from './copies.ts';
import { diskFailedMs } from './faults.ts';
import { groupIn } from './groups.ts';
import { copyIn } from './states.ts';
import { laterData, survivorsOf, unreportedNodes } from './survivors.ts';
import {
  type Fitness,
  fitnessOf,
  restoreHint,
  type RestoreSite,
  restoreSiteOf,
  usableNodes,
} from './ways-out.ts';

/** A node with a copy of the whole group. */
export interface Candidate extends Pick<Failover, 'to' | 'volumes'> {
  /** The time of its oldest volume. */
  readonly time: string;
}

export type Choice<Chosen> =
  | ({ readonly kind: 'chosen' } & Chosen)
  /** A2. */
  | { readonly kind: 'unreported'; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string };

const refusal = (reason: string): Choice<never> & { kind: 'refused' } => ({ kind: 'refused', reason });

/** A1. The newest first; among equals, those that can run the users, and then those that are not cordoned. */
export function candidatesOf(group: VolumeGroup, facts: VolumeFacts): readonly Candidate[] {
  const { view, states } = facts;
  const uids = group.volumes.map((volume) => survivorsOf(volume, facts)[0]?.uid ?? volume.metadata.uid);
  const candidates = [...states.current].flatMap(([to, state]): Candidate[] => {
    const volumes = group.volumes.flatMap((volume, at) => {
      const uid = uids[at] ?? '';
      const generation = copyIn(state, { uid });
      return generation === undefined ? [] : { ...epochOf(volume), copy: { ...generation, uid } };
    });
    const [time] = volumes.map(({ copy }) => copy.time).toSorted();
    const isWhole = time !== undefined && volumes.length === group.volumes.length;
    return isWhole && view.nodes.get(to)?.status.state === 'ready' ? [{ to, volumes, time }] : [];
  });
  const fitness = ({ to }: Candidate): number =>
    2 * Number(canRun(group, to, view)) + Number(view.nodes.get(to)?.spec.schedulable !== false);
  return candidates.sort(
    (a, b) =>
      newerFirst(a, b) ||
      fitness(b) - fitness(a) ||
      Date.parse(b.time) - Date.parse(a.time) ||
      (a.to < b.to ? -1 : 1),
  );
}

const newerFirst = (a: Candidate, b: Candidate): number =>
  a.volumes.reduce(
    (sum, { copy }, at) => sum + Math.sign(compareGenerations(b.volumes[at]?.copy ?? copy, copy)),
    0,
  );

/** A4. */
export function needsConsent({ volumes }: VolumeGroup, candidate: Candidate): boolean {
  return candidate.volumes.some(({ uid, copy }, at) => {
    const isReplaced = uid === copy.uid && copy.epoch < oldestEpochOf(volumes[at]);
    return isReplaced || copy.time !== candidate.time;
  });
}

/** The earliest epoch that the data of `volume` is known to continue. */
function oldestEpochOf(volume: Volume | undefined): number {
  if (volume?.status.phase !== 'ready') return 0;
  const { origin, epoch } = volume.status;
  if (origin?.kind === 'copy') return origin.generation.epoch;
  return origin?.kind === 'directory' ? origin.epoch : epoch;
}

/** Whether the owner, although it may be up, does not have the latest data. */
export const isOwnerOutdated = ({ volumes }: VolumeGroup, facts: VolumeFacts): boolean =>
  volumes.some((volume) => isMissing(volume, facts.states) || laterData(volume, facts) !== undefined);

/** A2. */
function unreported(group: VolumeGroup, facts: VolumeFacts): Choice<never> | undefined {
  const waiting = unreportedNodes(facts);
  const node = holdersOf(group).find(
    (one) => waiting.includes(one) || facts.view.nodes.get(one)?.status.state === 'unknown',
  );
  return node === undefined
    ? undefined
    : { kind: 'unreported', reason: `${node} has not reported its copy yet` };
}

/** What a failover does to the volumes of a group. Those in neither list stay on the owner. */
interface Scope {
  readonly copied: readonly Volume[];
  readonly emptied: readonly Volume[];
  /** Those that the owner cannot serve. */
  readonly broken: readonly Volume[];
  /** The owner is up, and lacks only volumes that have no copies. It creates them again. */
  readonly isInPlace: boolean;
}

const hasDisk = ({ node }: VolumeGroup, { view }: VolumeFacts): boolean =>
  placeProblem(view.nodes.get(node)) === undefined;

/** The volumes that an owner which is up cannot serve. */
const brokenOf = (group: VolumeGroup, facts: VolumeFacts): readonly Volume[] =>
  group.volumes.filter(
    (one) => !hasDisk(group, facts) || isOwnerOutdated({ ...group, volumes: [one] }, facts),
  );

/** A1. `isOwnerGone`: also if that is only assumed. */
function scopeOf(group: VolumeGroup, isOwnerGone: boolean, facts: VolumeFacts): Scope {
  const { volumes } = group;
  const isUncopied = (one: Volume): boolean =>
    facts.view.level >= 4 &&
    one.status.phase === 'ready' &&
    !isCopied(one) &&
    laterData(one, facts) === undefined;
  const broken = isOwnerGone ? volumes : brokenOf(group, facts);
  if (broken.length > 0 && broken.length < volumes.length && broken.every(isUncopied))
    return { copied: [], emptied: broken, broken, isInPlace: true };
  return {
    copied: volumes.filter((one) => !isUncopied(one)),
    emptied: volumes.filter((one) => isUncopied(one) && (isCache(one) || broken.includes(one))),
    broken,
    isInPlace: false,
  };
}

/** A candidate, or without copied volumes any node. */
interface Option extends Fitness {
  readonly to: string;
  readonly candidate?: Candidate;
  readonly newerOn?: string;
}

/** A5. The best first. */
function optionsOf(
  group: VolumeGroup,
  { copied, isInPlace }: Scope,
  command: string,
  facts: VolumeFacts,
): readonly Option[] {
  if (isInPlace) return [{ to: group.node, rank: 0, isHome: true }];
  const optionOn = (to: string): Option => ({ to, ...fitnessOf(group, to, command, facts) });
  if (copied.length === 0) {
    const isOwner = ({ to }: Option): number => Number(to === group.node);
    return usableNodes(facts)
      .map(optionOn)
      .sort((a, b) => a.rank - b.rank || isOwner(a) - isOwner(b));
  }
  const usable = usableNodes(facts);
  const candidates = candidatesOf({ ...group, volumes: copied }, facts).filter(({ to }) =>
    usable.includes(to),
  );
  const [newest] = candidates;
  const optionWith = (candidate: Candidate): Option & { readonly candidate: Candidate } => ({
    ...optionOn(candidate.to),
    candidate,
    ...(newest !== undefined && newerFirst(newest, candidate) < 0 && { newerOn: newest.to }),
  });
  return candidates
    .map(optionWith)
    .sort(
      (a, b) =>
        a.rank - b.rank || newerFirst(a.candidate, b.candidate) || Number(b.isHome) - Number(a.isHome),
    );
}

export interface Plan extends FailoverPlan {
  readonly scope: Scope;
  readonly options: readonly Option[];
}

/** What `orion volume failover NAME` would do. `isOwnerGone`: by default, whether it is down. */
export function planFailover(
  group: VolumeGroup,
  name: string,
  facts: VolumeFacts,
  isOwnerGone = isDown(group.node, facts.view),
): Plan {
  const scope = scopeOf(group, isOwnerGone, facts);
  const command = `orion volume failover ${name}`;
  const backedUp = scope.emptied.find((one) => !isCache(one));
  const options = optionsOf(
    group,
    scope,
    backedUp === undefined ? command : `${command} --empty`,
    facts,
  ).filter(({ to }) => !isOwnerGone || to !== group.node);
  const targets = options.map(({ to: node, candidate, newerOn, obstacle }): FailoverTarget => {
    const own = candidate?.volumes.find((one) => one.name === name) ?? candidate?.volumes[0];
    const copy = candidate && own && { epoch: own.copy.epoch, number: own.copy.number, time: candidate.time };
    return { node, ...(copy && { copy }), ...(newerOn && { newerOn }), ...(obstacle && { obstacle }) };
  });
  const hintFor = (volume: Volume): string =>
    restoreHint(volume, siteOf(volume, group, { options, isOwnerGone }, facts), facts);
  const plan = { scope, options, targets, emptied: scope.emptied.map(({ metadata }) => metadata.name) };
  if (targets.length === 0) return { ...plan, refusal: whyNoTarget(scope, hintFor, facts) };
  if (backedUp === undefined) return plan;
  const consent = targets[0]?.obstacle === undefined ? `\`${command} --empty\`` : '--empty';
  const refusal = `the volume ${backedUp.metadata.name} has \`copies: 0\`, but is no cache: ${hintFor(backedUp)}; ${consent} starts it without its data`;
  return { ...plan, refusal };
}

function whyNoTarget(
  { copied, emptied, broken }: Scope,
  hintFor: (volume: Volume) => string,
  facts: VolumeFacts,
): string {
  if (copied.length === 0)
    return ['no other node can take it', ...emptied.slice(0, 1).map(hintFor)].join('; ');
  const hasCopy = ({ metadata }: Volume): boolean =>
    usableNodes(facts).some((node) => copyIn(facts.states.current.get(node), metadata) !== undefined);
  const needed = copied.filter((one) => broken.includes(one));
  const lacking = needed.find((one) => !hasCopy(one));
  if (lacking !== undefined)
    return `no working node has a whole copy of ${lacking.metadata.name}; ${hintFor(lacking)}`;
  const names = copied.map(({ metadata }) => metadata.name).join(', ');
  return `no node has copies of all of ${names}; \`orion volume history ${(needed[0] ?? copied[0])?.metadata.name}\` lists what can be restored`;
}

function siteOf(
  volume: Volume,
  group: VolumeGroup,
  { options, isOwnerGone }: { readonly options: readonly Option[]; readonly isOwnerGone: boolean },
  facts: VolumeFacts,
): RestoreSite | undefined {
  const isUp = !isOwnerGone && facts.view.nodes.get(group.node)?.status.state === 'ready';
  return restoreSiteOf(
    volume,
    {
      group,
      preferred: options.flatMap(({ candidate }) => candidate?.to ?? []),
      isOwnerUsable: isUp && hasDisk(group, facts),
      isOwnerOutdated: !isOwnerGone && isOwnerOutdated(group, facts),
    },
    facts,
  );
}

/** The restore of a backup of `volume`, on a node that its group can follow to. Undefined if no node is up. */
export function restoreOf(volume: Volume, facts: VolumeFacts): Intent | undefined {
  const group = groupIn(facts.view, volume);
  const { options } = planFailover(group, volume.metadata.name, facts);
  return siteOf(volume, group, { options, isOwnerGone: isDown(group.node, facts.view) }, facts)?.intent;
}

function commandOf({ scope }: Plan, { to, candidate, newerOn }: Option, isOwnerOutdated: boolean): Failover {
  return {
    to,
    volumes: candidate?.volumes ?? [],
    isOwnerOutdated,
    ...(scope.emptied.length > 0 && { emptied: scope.emptied.map(epochOf) }),
    ...(newerOn !== undefined && { newerOn }),
  };
}

/** `name`: the volume that `generation` is of. */
export function chooseManually(
  group: VolumeGroup,
  { name, generation, ...wishes }: FailoverBody & { readonly name: string },
  facts: VolumeFacts,
): Choice<{ readonly failover: Failover }> {
  const isOutdated = isOwnerOutdated(group, facts);
  const state = facts.view.nodes.get(group.node)?.status.state ?? 'down';
  if (!isOutdated && state === 'unknown')
    return refusal(`its node ${group.node} is not down yet; retry in a few seconds`);
  if (!isOutdated && state === 'ready')
    return refusal(`its node ${group.node} is up; \`orion volume move ${name} NODE\` loses nothing`);
  const waiting = unreported(group, facts);
  if (waiting !== undefined) return waiting;
  const plan = planFailover(group, name, facts);
  const target = chooseTarget(plan, wishes);
  if (typeof target === 'string') return refusal(target);
  const { node, copy } = target;
  if (generation !== undefined && copy !== undefined && compareGenerations(copy, generation) < 0) {
    const age = secondsText(secondsSince(copy.time, facts.states.wallMs()));
    return refusal(
      `the copy on ${node} is ${age} old, and older than the one that was confirmed; pass --to ${node} to use it`,
    );
  }
  const option = present(
    plan.options.find(({ to }) => to === node),
    'each target is an option',
  );
  const isForced = wishes.force === true || plan.scope.isInPlace;
  return {
    kind: 'chosen',
    failover: { ...commandOf(plan, option, isOutdated), ...(isForced && { isForced }) },
  };
}

/** The automatic failover of `group` if its owner's last sign of life is at `lastSignMs`. */
export function chooseAutomatically(
  group: VolumeGroup,
  lastSignMs: number,
  facts: VolumeFacts,
): Choice<{ readonly candidate: Candidate; readonly failover: Failover; readonly lostSeconds: number }> {
  const obstacle = obstacleToAutomatic(group, facts);
  if (obstacle !== undefined) return refusal(obstacle);
  const waiting = unreported(group, facts);
  if (waiting !== undefined) return waiting;
  const plan = planFailover(group, group.volumes[0]?.metadata.name ?? '', facts, true);
  const [best] = plan.options;
  if (best?.candidate === undefined) return refusal('no node that is up has a whole copy');
  const { candidate } = best;
  if (needsConsent({ ...group, volumes: plan.scope.copied }, candidate))
    return refusal('its newest copy is from before its data was replaced, or from different times'); // A4
  // Agents before level 4 would overwrite the newer copy.
  if (best.obstacle !== undefined || (best.newerOn !== undefined && facts.view.level < 4))
    return refusal(`${best.newerOn ?? best.to}, which has the newest copy, cannot run its services`); // A5
  const lostSeconds = secondsSince(candidate.time, lastSignMs);
  const { maxAgeSeconds = 0 } = automaticFailoverOf(group.volumes, facts.view.level) ?? {};
  if (lostSeconds <= maxAgeSeconds)
    return {
      kind: 'chosen',
      candidate,
      failover: commandOf(plan, best, !isDown(group.node, facts.view)),
      lostSeconds,
    };
  return refusal(
    `it would lose ${secondsText(lostSeconds)} of writes, and maxAgeSeconds is ${maxAgeSeconds}`,
  );
}

function obstacleToAutomatic(
  { node, volumes, users }: VolumeGroup,
  { view }: VolumeFacts,
): string | undefined {
  const manual = decidingVolumes(volumes, view.level).find(({ spec }) => typeof spec.failover !== 'object');
  if (manual !== undefined)
    return `the volume ${manual.metadata.name} has \`${isCopied(manual) ? 'failover: manual' : 'copies: 0'}\``;
  const bound = users.find((user) => activeBindings(user).some((binding) => binding.node === node));
  if (bound !== undefined) return `${bound.metadata.name} also has data in a directory of ${node}`;
  if (volumes.some((volume) => isUnconfirmed(volume, view.clusterId)))
    return `${node} has not reported it since the cluster was restored`;
  const isFenced = volumes.every(({ status }) => status.fence?.acknowledged === true); // A3
  return isFenced ? undefined : `${node} has not acknowledged that it stops the services when it is cut off`;
}

/** The latest time at which the node can have sent a message. */
function lastSignOf(node: string, { view, states }: VolumeFacts): number {
  const measuredMs = states.wallMs() - states.silentMs(node);
  return states.hadContact(node) ? measuredMs : Math.min(measuredMs, downSinceMs(node, view) ?? Infinity);
}

/** The latest time at which the users of `group` can have written, if its node is down or its disk has failed. */
export function lastWriteOf(group: VolumeGroup, facts: VolumeFacts): number {
  const failedMs = diskFailedMs(group, facts);
  return failedMs === undefined ? lastSignOf(group.node, facts) : facts.states.wallMs() - failedMs;
}

/** A3. */
export function isFailoverDue(group: VolumeGroup, facts: VolumeFacts): boolean {
  const { node, volumes } = group;
  const { view, states } = facts;
  const policy = automaticFailoverOf(volumes, view.level);
  if (policy === undefined) return false;
  const failedMs = view.level < 4 ? undefined : diskFailedMs(group, facts);
  if (failedMs !== undefined) return failedMs >= policy.afterSeconds * 1_000;
  if (!isDown(node, view) || states.silentMs(node) < limits.nodeDownMs) return false;
  return states.wallMs() - lastSignOf(node, facts) >= policy.afterSeconds * 1_000;
}
