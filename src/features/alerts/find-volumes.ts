// Finds volumes whose copies or backups are too old, that lack a holder or a mirror, or that are nearly full.

import type { Volume } from '../../model/objects.ts';
import { secondsSince, secondsText } from '../../model/volumes/ages.ts';
import { overdueWarning, scheduledKinds } from '../../model/volumes/backups.ts';
import { mirrorLimits } from '../../model/volumes/mirrors.ts';
import { holderDiskHint } from '../../model/volumes/places.ts';
import { policyOf, uncopiedHint } from '../../model/volumes/policy.ts';
import { expectsHolder, isCopied } from '../volumes/control/copies.ts';
import { groupIn } from '../volumes/control/groups.ts';
import { overdueSecondsOf } from '../volumes/control/live-status.ts';
import { fullText, gapText, mirrorGapOf, usedPercentOf } from '../volumes/control/mirror-status.ts';
import { copyIn } from '../volumes/control/states.ts';
import { type Facts, type Finding, isNodeReady, withoutOutput } from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';

export const findVolumes = (facts: Facts): readonly Finding[] =>
  [...facts.view.table('volume').values()]
    .filter(({ status }) => status.phase === 'ready')
    .flatMap((volume) => [
      oldCopy(facts, volume),
      unheldVolume(facts, volume),
      oldBackup(facts, volume),
      unmirroredVolume(facts, volume),
      fillingVolume(facts, volume),
    ])
    .filter((finding) => finding !== undefined);

/** Only connected nodes are judged: the others have `node-down`. */
function oldCopy(facts: Facts, volume: Volume): Finding | undefined {
  const { states, nowMs } = facts;
  const { name } = volume.metadata;
  const { node: owner = '', holders = [] } = volume.status;
  if (!isCopied(volume)) return undefined;
  const about = { alert: 'volume-copy-old', subject: name };
  if (!states.current.has(owner)) return { kind: 'unknown', ...about };
  for (const holder of holders.filter((one) => states.current.has(one))) {
    const time = copyIn(states.current.get(holder), volume.metadata)?.time;
    const age = time === undefined ? undefined : secondsSince(time, nowMs);
    if (age !== undefined && age <= overdueSecondsOf(volume, facts)) continue;
    const state = age === undefined ? 'is still incomplete' : `is ${secondsText(age)} old`;
    const isCatchingUp = [owner, holder].some((node) => hasJustReturned(facts, node));
    return {
      kind: 'problem',
      ...about,
      severity: 'warning',
      summary: `The copy of volume ${name} on ${holder} ${state}.`,
      forMs: age === undefined || isCatchingUp ? builtInDelayMs.catchUp : builtInDelayMs.volume,
    };
  }
  return holders.every((one) => states.current.has(one)) ? undefined : { kind: 'unknown', ...about };
}

function unheldVolume({ view }: Facts, volume: Volume): Finding | undefined {
  const { spec, status } = volume;
  const { name } = volume.metadata;
  const { node = '', holders = [] } = status;
  const { copies } = policyOf(spec);
  const count = holders.filter((holder) => view.nodes.get(holder) !== undefined).length;
  if (!expectsHolder(volume, view) || count >= copies) return undefined;
  const hint = holderDiskHint(groupIn(view, volume).volumes, view.nodes.values());
  const about = { alert: 'volume-no-holder', subject: name };
  if (!isNodeReady(view, node)) return { kind: 'unknown', ...about };
  const state =
    count === 0 ? `no copy: its data is only on ${node}` : `only ${count} of its ${copies} copies`;
  return {
    kind: 'problem',
    ...about,
    severity: 'warning',
    summary:
      hint !== undefined
        ? `Volume ${name} has ${state}, and ${hint}.`
        : `Volume ${name} has ${state}. Add a node, free disk space on one, or ${count === 0 ? uncopiedHint : 'lower `copies`'}.`,
    forMs: builtInDelayMs.volume,
  };
}

function unmirroredVolume(facts: Facts, volume: Volume): Finding | undefined {
  const { name } = volume.metadata;
  const { node = '', device } = volume.status;
  const gap = mirrorGapOf(volume, facts);
  if (gap === undefined) return undefined;
  const about = { alert: 'volume-no-mirror', subject: name };
  if (!facts.states.current.has(node)) return { kind: 'unknown', ...about };
  const isFirstSync = device?.stale === undefined && gap.hint === undefined;
  return {
    kind: 'problem',
    ...about,
    severity: 'warning',
    summary: `Volume ${name} ${gapText(gap)}. Its latest writes are only on ${node}.`,
    forMs: isFirstSync ? builtInDelayMs.catchUp : builtInDelayMs.volume,
  };
}

function fillingVolume(facts: Facts, volume: Volume): Finding | undefined {
  if (volume.status.device === undefined) return undefined;
  const { name } = volume.metadata;
  const about = { alert: 'volume-filling', subject: name };
  const percent = usedPercentOf(volume, facts);
  if (percent === undefined) return { kind: 'unknown', ...about };
  if (percent < mirrorLimits.fullPercent * (1 - alertLimits.hoverShare)) return undefined;
  if (percent < mirrorLimits.fullPercent) return { kind: 'hovering', ...about };
  const summary = `Volume ${name} ${fullText(percent)}.`;
  return { kind: 'problem', ...about, severity: 'warning', summary, forMs: builtInDelayMs.volume };
}

function oldBackup(facts: Facts, { metadata: { name }, spec, status }: Volume): Finding | undefined {
  const kind = scheduledKinds.find((one) => status.schedules?.[one]?.isOverdue);
  if (spec.backup === undefined || kind === undefined) return undefined;
  const { node = '' } = status;
  const about = { alert: 'backup-old', subject: name };
  if (!isNodeReady(facts.view, node)) return { kind: 'unknown', ...about };
  return {
    kind: 'problem',
    ...about,
    severity: 'warning',
    summary: `Volume ${name}: ${withoutOutput(overdueWarning(status, kind).message)}`,
    forMs: hasJustReturned(facts, node) ? builtInDelayMs.catchUp : builtInDelayMs.volume,
  };
}

const hasJustReturned = ({ view, nowMs }: Facts, node: string): boolean =>
  nowMs - Date.parse(view.nodes.get(node)?.status.returnedAt ?? '') < builtInDelayMs.catchUp;
