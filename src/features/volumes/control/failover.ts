// Decides whether a group fails over, and to which copy. A *failover* continues a group on another node
// without its owner, and so loses the writes since that copy.
//
// The route calls `chooseManually` with the user's options. The controller calls `chooseAutomatically` once
// `isFailoverDue`, and so do the warnings and forecasts, at any time. Both take their targets from
// failover-plan.ts.
//
// A1. The target has a whole copy of each volume of the group that has copies. The others
//     start empty, which needs the user's consent unless they are caches. If the owner is up and still
//     has such a volume, it stays there, unless it is a cache.
// A2. No choice is made while a holder that is not down has yet to report, or has lost contact: it may have
//     the newest copy.
// A3. An automatic failover needs the acknowledged fence (../apply-fence.ts), and a silence of the owner that
//     this leader has measured itself and that outlasts the owner's lease (agent/replicas/lease.ts). An owner
//     whose disk has failed reports instead that it has stopped the users. A group with current mirrors needs
//     neither.
// A4. Without a user's consent, the copy must show one moment for all volumes, and must not be from before a
//     restore or an import.
// A5. No write is given up for a node on which the users cannot run, unless a user forces it. An older copy
//     on a node that can run them comes first. A cordon or a drain is no obstacle: the users start there all
//     the same, and the drain then moves them.

import { present } from '../../../lib/assert.ts';
import { limits } from '../../../lib/limits.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import type { Failover, FailoverBody } from '../../../model/volumes/copy-commands.ts';
import { chooseTarget } from '../../../model/volumes/failover-choice.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { currentMirrorOf, losslessTargetOf } from '../../../model/volumes/mirrors.ts';
import {
  automaticFailoverOf,
  decidingVolumes,
  failsOverByItself,
  isAnchored,
  isFailoverSuspended,
  reliesOnCopy,
} from '../../../model/volumes/policy.ts';
import { type Candidate, isOwnerOutdated, needsConsent } from './candidates.ts';
import { isCopied, isDown, type VolumeFacts } from './copies.ts';
import { failoverCommand, isLost, planFailover } from './failover-plan.ts';
import { diskFailedMs } from './faults.ts';
import { lagSecondsOf } from './lag.ts';
import { isPromotionDue, mayLackWrites } from './mirror-facts.ts';
import { unreportedNodes } from './survivors.ts';

export type Choice<Chosen> =
  | ({ readonly kind: 'chosen' } & Chosen)
  | { readonly kind: 'unreported'; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string };

const refusal = (reason: string): Choice<never> & { kind: 'refused' } => ({ kind: 'refused', reason });

/** Waits while a holder has not reported: it may have the newest copy (A2). */
export function awaitedHolder(
  group: VolumeGroup,
  facts: VolumeFacts,
): (Choice<never> & { kind: 'unreported' }) | undefined {
  const waiting = unreportedNodes(facts);
  const target = losslessTargetOf(group.volumes);
  const mirrors = group.volumes.flatMap((one) => currentMirrorOf(one) ?? []);
  const sources =
    target === undefined || isDown(target, facts.view) ? [...holdersOf(group), ...mirrors] : mirrors;
  const node = sources.find(
    (one) => waiting.includes(one) || facts.view.nodes.get(one)?.status.state === 'unknown',
  );
  return node === undefined
    ? undefined
    : { kind: 'unreported', reason: `${node} has not reported its copy yet` };
}

/** The failover that a user has asked for. `name` is the volume that `generation` refers to. */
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
  const waiting = awaitedHolder(group, facts);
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
    failover: { ...failoverCommand(plan, option, isOutdated), ...(isForced && { isForced }) },
  };
}

type AutomaticChoice = Choice<{
  readonly candidate: Candidate;
  readonly failover: Failover;
  readonly lostSeconds: number;
}>;

/** The automatic failover of `group` if its owner's last sign of life is at `lastSignMs`. */
export function chooseAutomatically(
  group: VolumeGroup,
  lastSignMs: number,
  facts: VolumeFacts,
): AutomaticChoice {
  const obstacle = obstacleToAutomatic(group, facts) ?? obstacleInFence(group);
  return obstacle === undefined ? chooseCopy(group, lastSignMs, facts) : refusal(obstacle);
}

export const wouldFailOverIfFenced = (group: VolumeGroup, facts: VolumeFacts): boolean =>
  obstacleToAutomatic(group, facts) === undefined &&
  chooseCopy(group, facts.states.wallMs(), facts).kind === 'chosen';

/** The part of {@link chooseAutomatically} that depends on the copies. */
export function chooseCopy(group: VolumeGroup, lastSignMs: number, facts: VolumeFacts): AutomaticChoice {
  const waiting = awaitedHolder(group, facts);
  if (waiting !== undefined) return waiting;
  const plan = planFailover(group, group.volumes[0]?.metadata.name ?? '', facts, true);
  const [best] = plan.options;
  if (best?.candidate === undefined) return refusal('no node that is up has a whole copy');
  const { candidate } = best;
  const unmirrored = plan.scope.copied.find(
    ({ status }, at) => status.device !== undefined && candidate.volumes[at]?.mirror?.isCurrent !== true,
  );
  if (unmirrored !== undefined)
    return refusal(`no node that can take it has a current mirror of ${unmirrored.metadata.name}`);
  if (needsConsent({ ...group, volumes: plan.scope.copied }, candidate))
    return refusal('its newest copy is from before its data was replaced, or from different times'); // A4
  if (best.obstacle !== undefined)
    return refusal(`${best.newerOn ?? best.to}, which has the newest copy, cannot run its services`); // A5
  const lostSeconds = lostSecondsOf(group, candidate, lastSignMs, facts);
  if (lostSeconds === Infinity)
    return refusal(`the copy on ${candidate.to} has a date in the future, so its age is unknown`);
  const { maxAgeSeconds = 0 } = automaticFailoverOf(group.volumes) ?? {};
  if (lostSeconds <= maxAgeSeconds)
    return {
      kind: 'chosen',
      candidate,
      failover: failoverCommand(plan, best, !isDown(group.node, facts.view)),
      lostSeconds,
    };
  return refusal(
    `it would lose ${secondsText(lostSeconds)} of writes, and maxAgeSeconds is ${maxAgeSeconds}`,
  );
}

/** For how long the users can have written since the copy was made. Infinite if that is unknown. */
function lostSecondsOf(
  group: VolumeGroup,
  { to, volumes, time }: Candidate,
  lastSignMs: number,
  facts: VolumeFacts,
): number {
  const { view, states } = facts;
  const { leaseSeconds = 0, formerLeaseSeconds = 0 } = group.volumes[0]?.status.fence ?? {};
  const hasStopped =
    view.nodes.get(group.node)?.status.leaving === true || diskFailedMs(group, facts) !== undefined;
  const unseenSeconds = hasStopped ? 0 : Math.max(leaseSeconds, formerLeaseSeconds);
  const isAgeUnknown = volumes.some(
    ({ copy, mirror }) => mirror === undefined && states.times.isAgeUnknown(to, copy.uid),
  );
  const byAge = isAgeUnknown ? Infinity : secondsSince(time, lastSignMs + unseenSeconds * 1_000);
  // The age of a copy overstates the loss if the lag that the leader has measured is smaller (lag.ts).
  const copied = group.volumes.filter(reliesOnCopy);
  return copied.length === 0 || !isDown(group.node, view)
    ? byAge
    : Math.min(byAge, lagSecondsOf(copied, to) + unseenSeconds);
}

/** Why the settings or the state of the group rule out an automatic failover, whatever its copies are. */
function obstacleToAutomatic(group: VolumeGroup, facts: VolumeFacts): string | undefined {
  const { node, volumes, users } = group;
  const { view } = facts;
  const manual =
    decidingVolumes(volumes).find(({ spec }) => !failsOverByItself(spec)) ??
    volumes.find((one) => isAnchored(one));
  if (manual !== undefined)
    return `the volume ${manual.metadata.name} has \`${isCopied(manual) ? 'failover: manual' : 'copies: 0'}\``;
  // A node that is up has either lost its disk, or is only assumed to be lost, for a forecast.
  const leavesLiveNode =
    view.nodes.get(node)?.status.state === 'ready' &&
    (isOwnerOutdated(group, facts) || isFailoverDue(group, facts));
  const intact = leavesLiveNode ? volumes.find((one) => isAnchored(one) && !isLost(one, facts)) : undefined;
  if (intact !== undefined) return `only ${node} has the volume ${intact.metadata.name}, which is intact`;
  const bound = users.find((user) => activeBindings(user).some((binding) => binding.node === node));
  if (bound !== undefined) return `${bound.metadata.name} also has data in a directory of ${node}`;
  if (volumes.some((volume) => isUnconfirmed(volume, view.clusterId)))
    return `${node} has not reported it since the cluster was restored`;
  const unsure = volumes.find((one) => mayLackWrites(one, facts));
  if (unsure !== undefined)
    return `the mirror of ${unsure.metadata.name} may have lost the last writes in a power cut or a disk error`; // M2, M7 of mirrors.ts
  if (losslessTargetOf(volumes) !== undefined) return undefined;
  const behind = volumes.find((one) => one.status.device !== undefined && currentMirrorOf(one) === undefined);
  if (behind !== undefined) return `the mirror of ${behind.metadata.name} is not current`;
  const unswitched = volumes.find(
    ({ spec, status }) => spec.sync === true && (spec.failover ?? status.device) === undefined,
  );
  return unswitched && `${unswitched.metadata.name} has no mirror yet`;
}

/** Why it is not certain that the owner stops the users when it is cut off (A3). */
function obstacleInFence({ node, volumes }: VolumeGroup): string | undefined {
  if (losslessTargetOf(volumes) !== undefined) return undefined;
  if (isFailoverSuspended(volumes)) return 'it needs three voters, and another node that can take it';
  const isFenced = volumes.every(({ status }) => status.fence?.acknowledged === true);
  return isFenced ? undefined : `${node} has not acknowledged that it stops the services when it is cut off`;
}

/** The latest time at which the node can have sent a message. */
function lastContactMs(node: string, { view, states }: VolumeFacts): number {
  const downMs = !states.hadContact(node) && isDown(node, view) ? states.downMs(node) : 0;
  return states.wallMs() - Math.max(states.silentMs(node), downMs);
}

/** When the disk of `group` failed, or its node was last heard. The users may have written for their lease after that. */
export function failureTimeMs(group: VolumeGroup, facts: VolumeFacts): number {
  const failedMs = diskFailedMs(group, facts);
  return failedMs === undefined ? lastContactMs(group.node, facts) : facts.states.wallMs() - failedMs;
}

/** Whether the owner has certainly stopped the users, so that the group may fail over by itself (A3). */
export function isFailoverDue(group: VolumeGroup, facts: VolumeFacts): boolean {
  const { node, volumes } = group;
  const { view, states } = facts;
  const policy = automaticFailoverOf(volumes);
  if (policy === undefined) return false;
  const target = losslessTargetOf(volumes);
  if (target !== undefined) return isPromotionDue(group, target, facts);
  const failedMs = diskFailedMs(group, facts);
  if (failedMs !== undefined) return failedMs >= policy.afterSeconds * 1_000;
  if (!isDown(node, view) || states.silentMs(node) < limits.nodeDownMs) return false;
  // Successors would wait anyway, and the owner may yet return.
  const leases = view.nodes.get(node)?.status.leases ?? [];
  if (leases.some((lease) => volumes.some(({ metadata }) => lease.volumes.includes(metadata.name))))
    return false;
  return states.wallMs() - lastContactMs(node, facts) >= policy.afterSeconds * 1_000;
}
