// Computes what a failover of a group would do: its possible targets in order, the volumes that would start
// empty, or why it is impossible. The route, the automatic failover, the status and all hints call
// `planFailover`, so they never disagree. `failoverCommand` turns a target of the plan into the command. See
// A1 and A5 of failover.ts. Pure.

import type { Volume } from '../../../model/objects.ts';
import { countForgone } from '../../../model/scheduling/devices.ts';
import { countPrefetched } from '../../../model/services/prefetched.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { groupNameOf } from '../../../model/volumes/app-volumes.ts';
import type { Failover } from '../../../model/volumes/copy-commands.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { mayWriteUnseen } from '../../../model/volumes/mirrors.ts';
import { obstacleInCordon, type OperationIntent } from '../../../model/volumes/operations.ts';
import { hasFailedPlace, placeProblem } from '../../../model/volumes/places.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import type { FailoverPlan, FailoverTarget } from '../../../model/volumes/status-schema.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import {
  type Candidate,
  failoverCandidates,
  isOwnerOutdated,
  mirrorStateOf,
  newerFirst,
} from './candidates.ts';
import { volumeEpoch, isCopied, isDown, type VolumeFacts } from './copies.ts';
import { hasUndoneWrites } from './faults.ts';
import { groupIn } from './groups.ts';
import { copyIn } from './states.ts';
import { unknownLaterData } from './survivors.ts';
import {
  byFitness,
  type Fitness,
  fitnessOfNode,
  type HintContext,
  restoreHint,
  type RestoreTarget,
  chooseRestoreTarget,
  usableNodes,
} from './ways-out.ts';

/** What a failover does to the volumes of a group. Those in neither list stay on the owner. */
interface FailoverScope {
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
const unservedVolumes = (group: VolumeGroup, facts: VolumeFacts): readonly Volume[] =>
  group.volumes.filter(
    (one) => !hasDisk(group, facts) || isOwnerOutdated({ ...group, volumes: [one] }, facts),
  );

/** Whether the node of `volume` is down, or cannot serve it. */
export const isLost = (volume: Volume, facts: VolumeFacts): boolean =>
  isDown(volume.status.node ?? '', facts.view) ||
  unservedVolumes(groupIn(facts.view, volume), facts).includes(volume);

/**
 * Sorts the volumes of a group by what a failover does to them (A1). `isOwnerGone` is also true if a forecast
 * only assumes that.
 */
function failoverScope(group: VolumeGroup, isOwnerGone: boolean, facts: VolumeFacts): FailoverScope {
  const { volumes } = group;
  const isUncopied = (one: Volume): boolean =>
    one.status.phase === 'ready' && !isCopied(one) && unknownLaterData(one, facts) === undefined;
  const broken = isOwnerGone ? volumes : unservedVolumes(group, facts);
  const hasDisks = !hasFailedPlace(facts.view.nodes.get(group.node), broken);
  if (hasDisks && broken.length > 0 && broken.length < volumes.length && broken.every(isUncopied))
    return { copied: [], emptied: broken, broken, isInPlace: true };
  return {
    copied: volumes.filter((one) => !isUncopied(one)),
    emptied: volumes.filter((one) => isUncopied(one) && (isCache(one) || broken.includes(one))),
    broken,
    isInPlace: false,
  };
}

/** A possible target: a candidate, or any node if no volume of the group has copies. */
interface TargetOption extends Fitness {
  readonly to: string;
  readonly candidate?: Candidate;
  readonly newerOn?: string;
}

/** The possible targets, the best first (A5). */
function rankedOptions(
  group: VolumeGroup,
  { copied, isInPlace }: FailoverScope,
  context: HintContext,
  facts: VolumeFacts,
): readonly TargetOption[] {
  if (isInPlace) return [{ to: group.node, rank: 0, isHome: true }];
  const forgone = ({ to }: TargetOption): number => countForgone(group.users, facts.view.nodes.get(to));
  const optionOn = (to: string): TargetOption => ({ to, ...fitnessOfNode(group, to, context, facts) });
  const images = ({ to }: TargetOption): number => countPrefetched(group.users, to);
  if (copied.length === 0) {
    const isOwner = ({ to }: TargetOption): number => Number(to === group.node);
    // No data takes the services to the target, so the scheduler must be free to choose it.
    const unlessCordoned = (option: TargetOption): TargetOption => {
      const obstacle = option.rank === 0 ? obstacleInCordon(option.to, rowsOf(facts.view)) : undefined;
      return obstacle === undefined ? option : { ...option, rank: 1, obstacle };
    };
    return usableNodes(facts)
      .map((node) => unlessCordoned(optionOn(node)))
      .sort(
        (a, b) =>
          byFitness(a, b) || isOwner(a) - isOwner(b) || forgone(a) - forgone(b) || images(b) - images(a),
      );
  }
  const usable = usableNodes(facts);
  const candidates = failoverCandidates({ ...group, volumes: copied }, facts).filter(({ to }) =>
    usable.includes(to),
  );
  const [newest] = candidates;
  const optionWith = (candidate: Candidate): TargetOption & { readonly candidate: Candidate } => ({
    ...optionOn(candidate.to),
    candidate,
    ...(newest !== undefined && newerFirst(newest, candidate) < 0 && { newerOn: newest.to }),
  });
  const isAhead = ({ to }: TargetOption): number => Number(hasUndoneWrites(group, to, facts));
  return candidates
    .map(optionWith)
    .sort(
      (a, b) =>
        byFitness(a, b) ||
        isAhead(b) - isAhead(a) ||
        newerFirst(a.candidate, b.candidate) ||
        Number(b.isHome) - Number(a.isHome) ||
        forgone(a) - forgone(b) ||
        images(b) - images(a),
    );
}

/** The plan that users see, with what the leader needs to carry it out. */
export interface DetailedPlan extends FailoverPlan {
  /** The argument of `orion volume failover` in hints: a volume, or `app/NAME`. */
  readonly subject: string;
  readonly scope: FailoverScope;
  readonly options: readonly TargetOption[];
}

/** What `orion volume failover NAME` would do. `isOwnerGone`: by default, whether it is down. */
export function planFailover(
  group: VolumeGroup,
  name: string,
  facts: VolumeFacts,
  isOwnerGone = isDown(group.node, facts.view),
): DetailedPlan {
  const scope = failoverScope(group, isOwnerGone, facts);
  const subject = groupNameOf(group, name);
  const command = `orion volume failover ${subject}`;
  const valuable = scope.emptied.find((one) => !isCache(one));
  const context = { command: valuable === undefined ? command : `${command} --empty`, isOwnerGone };
  const options = rankedOptions(group, scope, context, facts).filter(
    ({ to }) => !isOwnerGone || to !== group.node,
  );
  const targets = options.map(({ to: node, candidate, newerOn, obstacle }): FailoverTarget => {
    const own = candidate?.volumes.find((one) => one.name === name) ?? candidate?.volumes[0];
    const copy = candidate && own && { epoch: own.copy.epoch, number: own.copy.number, time: candidate.time };
    const mirror = candidate && mirrorStateOf(candidate);
    const unfenced = candidate && unfencedText(group, candidate, context, facts);
    return {
      node,
      ...(copy && { copy }),
      ...(mirror && { mirror }),
      ...(newerOn && { newerOn }),
      ...(obstacle && { obstacle }),
      ...(unfenced && { unfenced }),
    };
  });
  const hintFor = (volume: Volume): string =>
    restoreHint(volume, restoreTargetFor(volume, group, { options, isOwnerGone }, facts), facts);
  const plan = {
    subject,
    scope,
    options,
    targets,
    emptied: scope.emptied.map(({ metadata }) => metadata.name),
  };
  if (targets.length === 0) return { ...plan, refusal: whyNoTarget(scope, hintFor, facts) };
  if (valuable === undefined) return plan;
  const consent = targets[0]?.obstacle === undefined ? `\`${command} --empty\`` : '--empty';
  const refusal = `the volume ${valuable.metadata.name} has \`copies: 0\`, but is no cache: ${hintFor(valuable)}; ${consent} starts it without its data`;
  return { ...plan, refusal };
}

/**
 * Why the failover needs `--force`: the owner of a synchronous volume may still write (M5 of mirrors.ts). The
 * promotion of a current mirror is itself a fence.
 */
function unfencedText(
  { node, volumes }: VolumeGroup,
  candidate: Candidate,
  { command }: HintContext,
  { view, states }: VolumeFacts,
): string | undefined {
  const isPromoted = ({ metadata }: Volume): boolean =>
    candidate.volumes.some(({ name, mirror }) => name === metadata.name && mirror?.isCurrent === true);
  const isUnseen = view.nodes.get(node)?.status.state === 'down';
  if (!isUnseen || volumes.every((one) => !mayWriteUnseen(one) || isPromoted(one))) return undefined;
  const age = secondsText(secondsSince(candidate.time, states.wallMs()));
  const source = mirrorStateOf(candidate) === undefined ? 'copy' : 'stale mirror';
  return `${node} may only be cut off, and still write: once it is turned off, \`${command} --force\` continues from the ${source} on ${candidate.to}, which is ${age} old`;
}

function whyNoTarget(
  { copied, emptied, broken }: FailoverScope,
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

function restoreTargetFor(
  volume: Volume,
  group: VolumeGroup,
  { options, isOwnerGone }: { readonly options: readonly TargetOption[]; readonly isOwnerGone: boolean },
  facts: VolumeFacts,
): RestoreTarget | undefined {
  const isUp = !isOwnerGone && facts.view.nodes.get(group.node)?.status.state === 'ready';
  return chooseRestoreTarget(
    volume,
    {
      group,
      preferred: options.flatMap(({ candidate }) => candidate?.to ?? []),
      isOwnerUsable: isUp && !hasFailedPlace(facts.view.nodes.get(group.node), group.volumes),
      // An owner that is only assumed to be gone would hand no volume over either.
      isOwnerOutdated: isOwnerGone ? !isDown(group.node, facts.view) : isOwnerOutdated(group, facts),
    },
    facts,
  );
}

/** The restore of a backup of `volume`, on a node that its group can follow to. Undefined if no node is up. */
export function restoreIntentFor(volume: Volume, facts: VolumeFacts): OperationIntent | undefined {
  const group = groupIn(facts.view, volume);
  const { options } = planFailover(group, volume.metadata.name, facts);
  return restoreTargetFor(volume, group, { options, isOwnerGone: isDown(group.node, facts.view) }, facts)
    ?.intent;
}

export function failoverCommand(
  { scope }: DetailedPlan,
  { to, candidate, newerOn }: TargetOption,
  isOwnerOutdated: boolean,
): Failover {
  return {
    to,
    volumes: candidate?.volumes ?? [],
    isOwnerOutdated,
    ...(scope.emptied.length > 0 && { emptied: scope.emptied.map(volumeEpoch) }),
    ...(newerOn !== undefined && { newerOn }),
  };
}
