// Where the backups of a volume are, and the warnings about them. The leader, the CLI and the agent share
// these functions. Loads without zod.

import type { BackupTarget, Volume } from '../objects.ts';
import type { VolumeTask } from './status-schema.ts';

export const scheduledKinds = ['backup', 'test'] as const;
export type ScheduledKind = (typeof scheduledKinds)[number];

/** One repository for each volume name. */
export const repositoryOf = (
  { spec: { repository } }: { readonly spec: Pick<BackupTarget['spec'], 'repository'> },
  volume: string,
): string => (/[/:]$/.test(repository) ? `${repository}${volume}` : `${repository}/${volume}`);

/** The targets that may have backups of the volume, the current one first. Former ones may have been deleted. */
export const backupTargetsOf = ({ spec, status }: Volume): readonly string[] => [
  ...new Set([spec.backup?.to ?? [], status.formerTargets ?? []].flat()),
];

/** Why a restore must not take the newest of `backups` unasked, with a hint. `backups`: newest first. */
export function doubtAboutNewest(
  backups: readonly { time: string; uid: string; isSuccessor: boolean }[],
): string | undefined {
  const [newest] = backups;
  const earlier = backups.find(({ uid }) => uid !== newest?.uid);
  if (newest?.isSuccessor !== true || earlier === undefined) return undefined;
  return `The newest backup is of a volume that was created empty, and there are backups of an earlier volume of this name. Choose one: --at ${earlier.time} for the earlier volume, or --at ${newest.time} for the new one.`;
}

/** The id of the copy that precedes a backup. */
export const copyTaskIdOf = ({ id }: VolumeTask): string => `${id}.copy`;

type Status = Pick<Volume['status'], 'backup' | 'losses' | 'test' | 'schedules' | 'results'>;

/** Whether a restore or an import has given the volume its data. */
export const wasFilled = ({ results = [] }: Status): boolean =>
  results.some(({ kind, error }) => (kind === 'restore' || kind === 'import') && error === undefined);

/** A problem with the backups of a volume. `reason` is that of the event that reports it. */
export interface BackupWarning {
  readonly reason: string;
  readonly message: string;
}

export function overdueWarning(status: Status, kind: ScheduledKind): BackupWarning {
  const [reason, noun] =
    kind === 'backup' ? ['BackupOverdue', 'backup'] : ['RestoreTestOverdue', 'restore test'];
  const last = status[kind]?.time;
  const error = status.results?.find((one) => one.kind === kind)?.error;
  const age = last === undefined ? `no ${noun} has succeeded yet` : `its last ${noun} is from ${last}`;
  return { reason, message: `${age}, and one is overdue${error === undefined ? '' : `: ${error}`}` };
}

/** What is wrong with the backups of a volume. A loss has its own warning (losses.ts). */
export function backupWarnings(status: Status): readonly BackupWarning[] {
  const { collapse, sizeBytes = 0, isSuccessor, retentionError } = status.backup ?? {};
  const warnings = scheduledKinds
    .filter((kind) => status.schedules?.[kind]?.isOverdue === true)
    .map((kind) => overdueWarning(status, kind));
  if (collapse !== undefined && status.losses === undefined) {
    const message = `its backup shrank from ${collapse.fromBytes} to ${sizeBytes} bytes: check its data; no backup is removed for 7 days`;
    warnings.push({ reason: 'BackupCollapsed', message });
  }
  if (isSuccessor === true && !wasFilled(status)) {
    const message =
      'it was created empty, but its repository has backups of an earlier volume of its name: see `orion volume history`';
    warnings.push({ reason: 'EarlierBackups', message });
  }
  if (retentionError !== undefined)
    warnings.push({ reason: 'RetentionFailed', message: `old backups were not removed: ${retentionError}` });
  return warnings;
}

/** Restore tests and trials leave out a service with this label. */
export const skipTestLabel = 'orion/skip-restore-test';

/** The port on which an isolated service listens. Its network namespace is its own, so any port is free. */
export const trialPortOf = (
  { port, target }: { readonly port?: number | undefined; readonly target?: number | undefined },
  position: number,
): number => target ?? port ?? 20_000 + position;
