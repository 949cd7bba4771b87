// Describes the work on a volume and the effect of a failover, for the CLI and both UIs.

import type { Volume } from '../../model/objects.ts';
import type { Progress, VolumeOperation, VolumeTask } from '../../model/volumes/status-schema.ts';
import { ageOf, bytesOf } from '../text.ts';

type Copy = NonNullable<Volume['status']['copies']>[number];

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
  backup: 'backing up',
  test: 'testing its backup',
};

/** `sending to pi-2, 12Mi of 48Mi (25 %)`. The amount is rounded down to `steps` equal parts, so that a log gets few lines. */
export function progressText({ activity, doneBytes, totalBytes = 0 }: Progress, steps?: number): string {
  if (doneBytes === undefined) return activity;
  if (totalBytes === 0) return steps === undefined ? `${activity}, ${bytesOf(doneBytes)}` : activity;
  const exact = Math.min(1, doneBytes / totalBytes);
  const share = steps === undefined ? exact : Math.floor(exact * steps) / steps;
  return `${activity}, ${bytesOf(share * totalBytes)} of ${bytesOf(totalBytes)} (${Math.floor(share * 100)} %)`;
}

/** The operation or tasks in progress, or else a regular copy. Empty for an idle volume. `steps`: as for `progressText`. */
export function activityText({ status }: Volume, steps?: number): string {
  const { operation, tasks = [], progress } = status;
  const detail = progress && progressText(progress, steps);
  if (operation !== undefined) {
    const step = operation.step === 'preparing' ? detail : undefined;
    return `${operationVerbs[operation.kind]} ${operation.to}: ${step ?? stepTexts[operation.step]}`;
  }
  return [tasks.map(({ kind }) => taskVerbs[kind]).join(', '), detail].filter(Boolean).join(': ');
}

/** The copy that a failover to `to` would use; by default the newest. A string says why there is no failover. */
export function failoverCopy({ metadata, status }: Volume, isUp: boolean, to?: string): Copy | string {
  const { name } = metadata;
  const { node, copies } = status;
  if (node === undefined) return `volume/${name} has no data yet`;
  if (isUp) return `${node} is not down: move volume/${name} instead, which loses nothing`;
  if (copies === undefined) return `the copies of volume/${name} are not known yet: try again`;
  if (copies.length === 0) return `volume/${name} has no copy: wait for ${node}, or restore a backup`;
  return (
    copies.find((copy) => copy.node === (to ?? copy.node)) ??
    `${to} has no copy of volume/${name}: choose ${copies.map((copy) => copy.node).join(' or ')}`
  );
}

/** The sentences that a user confirms. */
export function failoverWarning({ metadata, status }: Volume, copy: Copy, nowMs: number): readonly string[] {
  const { node, usedBy } = status;
  return [
    `volume/${metadata.name} continues on ${copy.node}, from a copy that is ${ageOf(copy.time, nowMs)} old (${copy.time}).`,
    ...(usedBy.length === 0 ? [] : [`The same applies to all other volumes of ${usedBy.join(', ')}.`]),
    `Later writes are lost. If ${node} returns, it sets its data aside.`,
    `If ${node} is only cut off, or boots without a leader, it may still write to its own directory.`,
  ];
}
