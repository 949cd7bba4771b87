// Describes the work on a volume and the effect of a failover, for the CLI and both UIs.

import type { Node, Volume } from '../../model/objects.ts';
import { nowForAgesMs, secondsSince, secondsText } from '../../model/volumes/ages.ts';
import type { FailoverBody } from '../../model/volumes/copy-commands.ts';
import { chooseTarget } from '../../model/volumes/failover-choice.ts';
import { crashedMirrorText } from '../../model/volumes/mirrors.ts';
import type {
  FailoverTarget,
  Progress,
  VolumeOperation,
  VolumeTask,
} from '../../model/volumes/status-schema.ts';
import type { PlannedVolume } from '../../protocol/api/dry-run.ts';
import { formatBytes } from '../text.ts';
import { timeText } from '../time.ts';

const operationVerbs: Readonly<Record<VolumeOperation['kind'], string>> = {
  move: 'moving to',
  restore: 'restoring on',
  import: 'importing on',
};

const stepTexts: Readonly<Record<VolumeOperation['step'], string>> = {
  preparing: 'preparing',
  stopping: 'stopping its services',
  finishing: 'copying the last changes',
};

const taskVerbs: Readonly<Record<VolumeTask['kind'], string>> = {
  copy: 'copying',
  verify: 'verifying',
  backup: 'backing up',
  test: 'testing its backup',
};

/** `sending to pi-2, 12Mi of 48Mi (25 %)`. The amount is rounded down to `steps` equal parts, so that a log gets few lines. */
export function progressText({ activity, doneBytes, totalBytes = 0 }: Progress, steps?: number): string {
  if (doneBytes === undefined) return activity;
  if (totalBytes === 0) return steps === undefined ? `${activity}, ${formatBytes(doneBytes)}` : activity;
  const exact = Math.min(1, doneBytes / totalBytes);
  const share = steps === undefined ? exact : Math.floor(exact * steps) / steps;
  if (share === 0 && steps !== undefined) return activity;
  return `${activity}, ${formatBytes(Math.round(share * totalBytes))} of ${formatBytes(totalBytes)} (${Math.floor(share * 100)} %)`;
}

/** The operation, task or regular copy in progress. Empty for an idle volume. `steps`: as for `progressText`. */
export function activityText({ status }: Volume, steps?: number): string {
  const { operation, tasks = [], progress } = status;
  const detail = progress && progressText(progress, steps);
  if (operation === undefined) return detail ?? tasks.map(({ kind }) => taskVerbs[kind]).join(', ');
  const { id, kind, to, step } = operation;
  // A regular copy may have to end first.
  const own =
    step === 'preparing' && progress?.id === id ? detail?.replace(`sending to ${to}`, 'sending') : undefined;
  return `${operationVerbs[kind]} ${to}: ${own ?? stepTexts[step]}`;
}

/** Whether its services would wait for a user after the loss, or its data would be gone. */
export const isUnavailable = ({ outcome, isIdle }: PlannedVolume): boolean =>
  (outcome === 'waits' && isIdle !== true) || outcome === 'lost';

/** Where a failover would continue. A string says why there is none. `nodeOf` returns undefined for a deleted node. `subject`: for hints. */
export function failoverTarget(
  { metadata, status }: Volume,
  nodeOf: (name: string) => Node | undefined,
  wishes: Omit<FailoverBody, 'generation'> = {},
  subject = metadata.name,
): FailoverTarget | string {
  const volume = `volume/${metadata.name}`;
  const { node, outage, copies = [] } = status;
  const isUp = (name: string): boolean => nodeOf(name)?.status.state === 'ready';
  if (outage === undefined) {
    if (node === undefined || status.phase !== 'ready') return `${volume} has no data yet`;
    return isUp(node)
      ? `${node} is up: \`orion volume move ${subject} NODE\` loses nothing`
      : `${node} is not known to be down yet: try again in a few seconds`;
  }
  // Leaders of 0.3.0 report only the copies.
  const targets = copies.filter((one) => isUp(one.node)).map(({ node, ...copy }) => ({ node, copy }));
  const refusal = 'it has no copy on a node that is up: bring a node with its data back, or restore a backup';
  const plan = status.failover ?? { targets, emptied: [], ...(targets.length === 0 && { refusal }) };
  const target = chooseTarget(plan, wishes);
  return typeof target === 'string' ? `${volume} cannot fail over: ${target}` : target;
}

/** The request for exactly the failover that a user has confirmed. */
export const confirmedFailover = ({ node, copy }: FailoverTarget): FailoverBody =>
  copy === undefined ? {} : { to: node, generation: copy };

/** The sentences that a user confirms. */
export function failoverWarning(
  { metadata: { name }, status: { node, groupedWith = [], failover, asOf } }: Volume,
  { node: to, copy, mirror, newerOn, obstacle }: FailoverTarget,
  { nodeOf, nowMs }: { readonly nodeOf: (name: string) => Node | undefined; readonly nowMs: number },
): readonly string[] {
  const isAway = node !== undefined && nodeOf(node)?.status.state !== 'ready';
  const { emptied = [] } = failover ?? {};
  const [first, ...others] = [name, ...groupedWith].filter((one) => !emptied.includes(one));
  const isCurrent = mirror === 'current' || mirror === 'crashed';
  const source = mirror === undefined ? 'copy' : 'stale mirror';
  const leases = nodeOf(node ?? '')?.status.leases ?? [];
  const lease = leases.find(({ volumes }) => volumes.includes(name));
  const writer = leases.find((one) => one.seconds === undefined)?.service;
  const lines = [
    isCurrent &&
      `volume/${first} continues on ${to}, from its mirror, ${mirror === 'crashed' ? crashedMirrorText : 'and loses nothing'}.`,
    !isCurrent &&
      copy &&
      `volume/${first} continues on ${to}, from a ${source} that is ${secondsText(secondsSince(copy.time, nowForAgesMs(asOf, nowMs)))} old.`,
    !isCurrent && copy && `Writes after ${timeText(copy.time)} are lost.`,
    newerOn &&
      `The copy on ${newerOn} is newer, and is given up. To use it instead, pass --to ${newerOn}, and --force if its services cannot run there.`,
    copy && others.length > 0 && `These volumes fail over with it: ${others.join(', ')}.`,
    ...emptied.map((one) => `volume/${one} has no copy, and starts empty.`),
    obstacle && `Its services cannot run on ${to}, and stay down.`,
    lease?.seconds !== undefined &&
      `Its services wait for the lease of ${node}, which ends ${lease.seconds} s after that node lost contact.`,
    writer && `Turn ${node} off first: if it is only cut off, ${writer} still writes to its share there.`,
    isAway &&
      !isCurrent &&
      `If ${node} is only cut off, or boots without a leader, it may still write to its own directory, which it sets aside when it is connected again.`,
  ];
  return lines.filter((line) => typeof line === 'string');
}

/** The result of a failover to `target`. */
export function failedOverText({ node, mirror }: FailoverTarget): string {
  if (mirror === 'current') return `failed over to its mirror on ${node}, which loses nothing`;
  if (mirror === 'crashed') return `failed over to its mirror on ${node}, ${crashedMirrorText}`;
  return `failed over to ${mirror === undefined ? '' : 'its stale mirror on '}${node}`;
}
