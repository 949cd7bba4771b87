// Adds to a volume what only the leader's memory has, from the agents' reports: its copies, size, progress,
// outage and warnings. The API calls `withLiveStatus` for each volume that it returns. None of this is
// stored.

import type { Volume } from '../../../model/objects.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { backupWarnings } from '../../../model/volumes/backups.ts';
import {
  automaticFailoverText,
  awaitedReportText,
  chooseTarget,
} from '../../../model/volumes/failover-choice.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { lossWarning } from '../../../model/volumes/losses.ts';
import { crashedMirrorText } from '../../../model/volumes/mirrors.ts';
import { disksOf, holderDiskHint, obstacleInDisks, placeProblem } from '../../../model/volumes/places.ts';
import {
  failsOverByItself,
  isFailoverSuspended,
  policyOf,
  uncopiedHint,
} from '../../../model/volumes/policy.ts';
import type { FailoverPlan, FailoverTarget } from '../../../model/volumes/status-schema.ts';
import { targetWarnings } from '../../../model/volumes/targets.ts';
import { writersWarningsOf } from '../../../model/volumes/writers.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { copyLimits } from '../limits.ts';
import { type Candidate, isOwnerOutdated, mirrorStateOf } from './candidates.ts';
import { expectsHolder, isCopied, isDown, isServed, type VolumeFacts } from './copies.ts';
import { type DetailedPlan, planFailover } from './failover-plan.ts';
import { chooseAutomatically, failureTimeMs } from './failover.ts';
import { diskFailedMs, faultHint, faultText, isHeldBack } from './faults.ts';
import { groupIn } from './groups.ts';
import { mirrorAsSource } from './mirror-facts.ts';
import {
  losesNothing,
  mirrorGapOf,
  mirrorWarnings,
  usedPercentOf,
  type VolumeWarning,
} from './mirror-status.ts';
import { copyIn, directoryIn } from './states.ts';
import { awaitedNode, unknownLaterData, survivorsOf, unreportedNodes } from './survivors.ts';

type Copies = NonNullable<Volume['status']['copies']>;

const holderHint = 'add a node, free disk space, or lower `copies`';
export const noHolderWarning = `no other node can keep a copy: add a node, free disk space, or ${uncopiedHint}`;

/** `volume` itself if there is nothing to add. It must be a current row. */
export function withLiveStatus(volume: Volume, facts: VolumeFacts): Volume {
  const { metadata, status } = volume;
  const { states } = facts;
  const reports = [...states.current.values()];
  const running = reports.flatMap((state) => state.progress.filter(({ uid }) => uid === metadata.uid));
  const { uid: _uid, ...progress } = running.find(({ id }) => id !== undefined) ??
    running[0] ?? { uid: '', activity: '' };
  const copies = copiesOf(volume, facts);
  const group = groupIn(facts.view, volume);
  const outage = outageOf(volume, group, facts);
  const groupedWith = group.volumes.map((one) => one.metadata.name).filter((name) => name !== metadata.name);
  const { sizeBytes, bytesPerDay, pause, disk } =
    directoryIn(states.last.get(status.node ?? ''), metadata) ?? {};
  const usedPercent = usedPercentOf(volume, facts);
  const warnings = [
    ...warningsOf(volume, copies, facts),
    ...writersWarningsOf(volume, rowsOf(facts.view)),
    ...(volume.spec.backup === undefined ? [] : backupWarnings(status).map(({ message }) => message)),
    ...(volume.spec.backup === undefined ? [] : [lossWarning(volume) ?? []].flat()),
    ...targetWarnings(facts.view.table('backupTarget').get(volume.spec.backup?.to ?? ''), metadata.name),
    ...reports.flatMap((state) =>
      state.warnings.filter(({ uid }) => uid === metadata.uid).map(({ message }) => message),
    ),
  ];
  if (status.phase !== 'ready' && running.length + copies.length + warnings.length === 0) return volume;
  return {
    ...volume,
    status: {
      ...status,
      copies,
      ...((copies[0] ?? status.backup) !== undefined && { asOf: new Date(states.wallMs()).toISOString() }),
      ...(sizeBytes !== undefined && { sizeBytes }),
      ...(usedPercent !== undefined && { usedPercent }),
      ...(status.mirror !== undefined && losesNothing(group, facts) && { losesNothing: true }),
      ...(bytesPerDay !== undefined && { bytesPerDay }),
      ...(disk !== undefined && { disk }),
      ...(pause !== undefined && { pause }),
      ...(running.length > 0 && { progress }),
      ...(groupedWith.length > 0 && { groupedWith }),
      ...(outage !== undefined && { outage, failover: shownPlan(volume, group, facts) }),
      ...(isHeldBack(volume, facts) && { heldBack: true }),
      ...(outage !== undefined && hasNoDataLeft(volume, facts) && { lost: true }),
      ...(warnings.length > 0 && {
        warnings: warnings.map((one) => (typeof one === 'string' ? one : one.passing)),
      }),
      ...(warnings.length > 0 && warnings.every((one) => typeof one !== 'string') && { isCatchingUp: true }),
    },
  };
}

/** The newest first. Those of nodes that have disconnected are listed as they were last reported. */
export function copiesOf(volume: Volume, facts: VolumeFacts): Copies {
  const uid = survivorsOf(volume, facts)[0]?.uid ?? volume.metadata.uid;
  const isOwnersData = (node: string): boolean =>
    node === volume.status.node && !isOwnerOutdated(groupIn(facts.view, volume), facts);
  const copies: Copies = [];
  for (const [node, state] of facts.states.last) {
    const generation = copyIn(state, { uid });
    if (generation !== undefined && !isOwnersData(node)) copies.push({ node, ...generation });
  }
  return copies.sort(
    (a, b) =>
      compareGenerations(b, a) || Date.parse(b.time) - Date.parse(a.time) || (a.node < b.node ? -1 : 1),
  );
}

function warningsOf(volume: Volume, copies: Copies, facts: VolumeFacts): readonly VolumeWarning[] {
  const group = groupIn(facts.view, volume);
  const outage = outageOf(volume, group, facts);
  if (outage !== undefined)
    return [
      `${outage}: ${[outageHint(volume, group, facts), faultHint(group, facts)].filter(Boolean).join('; ')}`,
    ];
  const awaited = volume.status.phase === 'creating' ? awaitedNode(volume, facts) : undefined;
  if (awaited !== undefined)
    return [
      `it is not created empty, because ${awaited} may have its data from before the cluster was restored: connect that node, or delete it`,
    ];
  // A new leader knows too little to warn.
  if (volume.status.phase !== 'ready' || unreportedNodes(facts).includes(group.node)) return [];
  const others = facts.states
    .named(volume.metadata.name)
    .filter(({ uid, isNew }) => uid !== volume.metadata.uid && !isNew && !facts.states.isDeleted(uid));
  return [
    ...mirrorWarnings(volume, facts),
    ...(isCopied(volume) ? copyWarnings(volume, group, copies, facts) : []),
    ...diskWarnings(volume, facts),
    ...failoverWarnings(volume, group, copies, facts),
    ...others.map(
      ({ node, kind }) =>
        `${node} has a ${kind} of an earlier volume of this name, which is neither used nor removed`,
    ),
  ];
}

const diskText = (disk: string | undefined): string =>
  disk === undefined ? "in the agent's directory" : `on the disk ${disk}`;

/** A change of `disk` moves no data. */
function diskWarnings({ metadata, spec, status }: Volume, { states }: VolumeFacts): readonly string[] {
  const { name, uid } = metadata;
  const { node: owner = '', holders = [] } = status;
  return [owner, ...holders].flatMap((node) => {
    const state = states.current.get(node);
    const found =
      node === owner ? directoryIn(state, metadata) : state?.copies.find((one) => one.uid === uid);
    if (found === undefined || found.disk === spec.disk) return [];
    const where = `on ${node} is ${diskText(found.disk)}, not ${diskText(spec.disk)}`;
    return node === owner
      ? `its data ${where}: move it to a node without a copy, or stop its services, run \`orion volume copy ${name}\` or a backup, and restore that`
      : `its copy ${where}: only a new copy goes there, such as after a drain of ${node}`;
  });
}

function outageOf(volume: Volume, group: VolumeGroup, facts: VolumeFacts): string | undefined {
  const later = unknownLaterData(volume, facts);
  if (later !== undefined) return `${later.node} has later data than the restored state of the cluster knows`;
  if (volume.status.phase !== 'ready') return undefined;
  if (isDown(group.node, facts.view)) return `its node ${group.node} is down`;
  if (!isOwnerOutdated(group, facts)) return undefined;
  return faultText(volume, group, facts) ?? `its data is missing on ${group.node}`;
}

const hasNoDataLeft = (volume: Volume, facts: VolumeFacts): boolean =>
  unreportedNodes(facts).length === 0 &&
  survivorsOf(volume, facts).length === 0 &&
  [...facts.states.current.keys()].every((node) => mirrorAsSource(volume, node, facts) === undefined);

/** How the users of an unavailable volume can run again. */
function outageHint(volume: Volume, group: VolumeGroup, facts: VolumeFacts): string {
  const { name } = volume.metadata;
  const waiting = unreportedNodes(facts)[0];
  if (waiting !== undefined) return `${awaitedReportText} ${waiting}`;
  if (unknownLaterData(volume, facts)?.kind === 'directory') return 'it continues from that directory';
  const manual = manualFailoverHint(planFailover(group, name, facts), facts);
  const isFailed = isDown(group.node, facts.view) || diskFailedMs(group, facts) !== undefined;
  if (!isAutomatic(group) || !isFailed) return manual;
  const choice = chooseAutomatically(group, failureTimeMs(group, facts), facts);
  return choice.kind === 'chosen'
    ? `${automaticFailoverText} ${candidateText(choice.candidate, facts)}${emptiedText(choice.failover.emptied?.map((one) => one.name))}`
    : `it does not fail over by itself, because ${choice.reason}; ${manual}`;
}

const isAutomatic = ({ volumes }: VolumeGroup): boolean =>
  volumes.some(({ spec }) => failsOverByItself(spec));

function shownPlan({ metadata }: Volume, group: VolumeGroup, facts: VolumeFacts): FailoverPlan {
  const { targets, emptied, refusal } = planFailover(group, metadata.name, facts);
  return { targets, emptied, ...(refusal !== undefined && { refusal }) };
}

/** The next command that a user must run, with what it gives up. */
export function manualFailoverHint(plan: DetailedPlan, facts: VolumeFacts): string {
  const target = chooseTarget(plan);
  if (typeof target === 'string') return target;
  const { node, copy, mirror, newerOn } = target;
  const command = `\`orion volume failover ${plan.subject}\``;
  if (copy === undefined)
    return `${command} gives up the data of ${plan.emptied.join(', ')}, and starts empty`;
  const older = newerOn === undefined ? '' : `, since ${newerOn} with its newer copy cannot run its services`;
  return `${command} continues from ${sourceText({ node, mirror }, copy.time, facts)}${older}${emptiedText(plan.emptied)}`;
}

const emptiedText = (names: readonly string[] = []): string =>
  names.length === 0 ? '' : `; ${names.join(', ')} ${names.length === 1 ? 'starts' : 'start'} empty`;

function sourceText({ node, mirror }: FailoverTarget, time: string, { states }: VolumeFacts): string {
  if (mirror === 'current') return `the mirror on ${node}, which loses nothing`;
  if (mirror === 'crashed') return `the mirror on ${node}, ${crashedMirrorText}`;
  const age = secondsText(secondsSince(time, states.wallMs()));
  return `the ${mirror === undefined ? 'copy' : 'stale mirror'} on ${node}, which is ${age} old`;
}

export const candidateText = (candidate: Candidate, facts: VolumeFacts): string =>
  sourceText({ node: candidate.to, mirror: mirrorStateOf(candidate) }, candidate.time, facts);

function copyWarnings(
  volume: Volume,
  group: VolumeGroup,
  copies: Copies,
  facts: VolumeFacts,
): readonly VolumeWarning[] {
  const { view, states } = facts;
  const { copies: wanted } = policyOf(volume.spec);
  const holders = holdersOf(group);
  const shortage =
    holders.length === 0
      ? noHolderWarning
      : `only ${holders.length} of its ${wanted} copies have a node: ${holderHint}`;
  const overdueSeconds = overdueSecondsOf(volume, facts);
  const late = holders.flatMap((node): VolumeWarning | [] => {
    if (isDown(node, view)) return `its holder ${node} is down`;
    if (placeProblem(view.nodes.get(node)) !== undefined)
      return `its holder ${node} has no working disk: see \`orion describe node ${node}\``;
    const obstacle = obstacleInDisks(view.nodes.get(node), disksOf(group.volumes));
    if (obstacle !== undefined) return obstacle;
    const time = copies.find((one) => one.node === node)?.time;
    if (time === undefined)
      return states.current.has(node) && copies.length === 0
        ? { passing: `${node} has no whole copy yet` }
        : [];
    const age = secondsSince(time, states.wallMs());
    return age > overdueSeconds ? `the copy on ${node} is ${secondsText(age)} old` : [];
  });
  if (holders.length >= wanted || !expectsHolder(volume, view)) return late;
  const hint = holderDiskHint(group.volumes, view.nodes.values());
  return [...new Set([shortage, ...(hint === undefined ? [] : [hint]), ...late])];
}

/** The age from which a copy is late. */
export function overdueSecondsOf({ metadata, spec, status }: Volume, { states }: VolumeFacts): number {
  // Pauses take at most 2 % of the time.
  const pauseMs = directoryIn(states.current.get(status.node ?? ''), metadata)?.pause?.milliseconds ?? 0;
  return Math.max(
    copyLimits.overdueSecondsMin,
    copyLimits.overdueIntervals * Math.max(policyOf(spec).everySeconds, pauseMs / 20),
  );
}

function failoverWarnings(
  volume: Volume,
  group: VolumeGroup,
  copies: Copies,
  facts: VolumeFacts,
): readonly string[] {
  if (mirrorGapOf(volume, facts) !== undefined) return []; // It has its own warning.
  if (isFailoverSuspended(group.volumes)) return [];
  if (!failsOverByItself(volume.spec) || copies.length === 0 || !isServed(group, facts.states)) return [];
  const choice = chooseAutomatically(group, facts.states.wallMs(), facts);
  return choice.kind === 'refused' ? [`it would not fail over by itself now, because ${choice.reason}`] : [];
}
