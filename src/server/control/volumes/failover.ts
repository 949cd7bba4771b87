// Decides whether, and to which copy, a group fails over.
// A1. The target has a whole copy of every volume of the group, so nothing starts empty.
// A2. No choice is made while a holder that is not down has yet to report, or has lost contact: it may have the newest copy.
// A3. An automatic failover needs the acknowledged fence, and a silence that this leader has measured itself and that outlasts the
//     owner's lease (agent/replicas/lease.ts).
// A4. Without a user's consent, the copy must show one moment for all volumes, and must not be from before a restore or an import.
// A5. Only a user may choose another copy than the newest, because the new owner overwrites the others. A cordon or a drain is no
//     obstacle: the users start there all the same, and the drain then moves them without loss.

import { limits } from '../../../lib/limits.ts';
import type { Volume } from '../../../model/objects.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import type { Failover, FailoverBody } from '../../../model/volumes/copy-commands.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { automaticFailoverOf } from '../../../model/volumes/policy.ts';
import { canRun, downSinceMs, epochOf, isCopied, isDown, isMissing, type VolumeFacts } from './copies.ts';
import { copyIn } from './states.ts';
import { laterData, survivorsOf, unreportedNodes } from './survivors.ts';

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

function whyNoCopy({ volumes }: VolumeGroup): string {
  const uncopied = volumes.find((volume) => !isCopied(volume))?.metadata.name;
  if (uncopied !== undefined) return `the volume ${uncopied} has \`copies: 0\``;
  const names = volumes.map(({ metadata }) => metadata.name).join(', ');
  return `no node that is up has a whole copy of ${names}`;
}

/** `name`: the volume that `generation` is of. */
export function chooseManually(
  group: VolumeGroup,
  { name, to, generation }: FailoverBody & { readonly name: string },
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
  const candidates = candidatesOf(group, facts);
  if (candidates.length === 0)
    return refusal(`${whyNoCopy(group)}; bring ${group.node} back, or run \`orion volume restore ${name}\``);
  const chosen = candidates.find((one) => one.to === (to ?? one.to));
  if (chosen === undefined)
    return refusal(
      `${to} is not up, or has no whole copy; choose ${candidates.map((one) => one.to).join(' or ')}`,
    );
  const copy = chosen.volumes.find((one) => one.name === name)?.copy;
  if (generation !== undefined && copy !== undefined && compareGenerations(copy, generation) < 0) {
    const age = secondsText(secondsSince(chosen.time, facts.states.wallMs()));
    return refusal(
      `the copy on ${chosen.to} is ${age} old, and older than the one that was confirmed; pass --to ${chosen.to} to use it`,
    );
  }
  return {
    kind: 'chosen',
    failover: { to: chosen.to, volumes: chosen.volumes, isOwnerOutdated: isOutdated },
  };
}

/** The automatic failover of `group` if its owner's last sign of life is at `lastSignMs`. */
export function chooseAutomatically(
  group: VolumeGroup,
  lastSignMs: number,
  facts: VolumeFacts,
): Choice<{ readonly candidate: Candidate; readonly lostSeconds: number }> {
  const obstacle = obstacleToAutomatic(group, facts);
  if (obstacle !== undefined) return refusal(obstacle);
  const waiting = unreported(group, facts);
  if (waiting !== undefined) return waiting;
  const candidate = candidatesOf(group, facts).find((one) => one.to !== group.node); // A5
  if (candidate === undefined) return refusal(whyNoCopy(group));
  if (needsConsent(group, candidate))
    return refusal('its newest copy is from before its data was replaced, or from different times'); // A4
  if (!canRun(group, candidate.to, facts.view))
    return refusal(`${candidate.to}, which has the newest copy, cannot run its services`);
  const lostSeconds = secondsSince(candidate.time, lastSignMs);
  const { maxAgeSeconds = 0 } = automaticFailoverOf(group.volumes) ?? {};
  if (lostSeconds <= maxAgeSeconds) return { kind: 'chosen', candidate, lostSeconds };
  return refusal(
    `it would lose ${secondsText(lostSeconds)} of writes, and maxAgeSeconds is ${maxAgeSeconds}`,
  );
}

function obstacleToAutomatic(
  { node, volumes, users }: VolumeGroup,
  { view }: VolumeFacts,
): string | undefined {
  const manual = volumes.find((volume) => automaticFailoverOf([volume]) === undefined)?.metadata.name;
  if (manual !== undefined) return `the volume ${manual} has \`failover: manual\``;
  const bound = users.find((user) => activeBindings(user).some((binding) => binding.node === node));
  if (bound !== undefined) return `${bound.metadata.name} also has data in a directory of ${node}`;
  if (volumes.some((volume) => isUnconfirmed(volume, view.clusterId)))
    return `${node} has not reported it since the cluster was restored`;
  const isFenced = volumes.every(({ status }) => status.fence?.acknowledged === true); // A3
  return isFenced ? undefined : `${node} has not acknowledged that it stops the services when it is cut off`;
}

/** The latest time at which the node can have sent a message. */
export function lastSignOf(node: string, { view, states }: VolumeFacts): number {
  const measuredMs = states.wallMs() - states.silentMs(node);
  return states.hadContact(node) ? measuredMs : Math.min(measuredMs, downSinceMs(node, view) ?? Infinity);
}

/** A3. */
export function isFailoverDue({ node, volumes }: VolumeGroup, facts: VolumeFacts): boolean {
  const { view, states } = facts;
  const policy = automaticFailoverOf(volumes);
  if (policy === undefined || !isDown(node, view) || states.silentMs(node) < limits.nodeDownMs) return false;
  return states.wallMs() - lastSignOf(node, facts) >= policy.afterSeconds * 1_000;
}
