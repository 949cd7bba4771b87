// Reads the status of backup targets, and words their problems. A target has an *identity*, so that an
// unmounted or replaced one is not mistaken for an empty one. Loads without zod.

import type { BackupTarget, Volume } from '../objects.ts';
import { isOfPreview } from '../preview-mark.ts';
import { hasOwnBackup, isCache } from './policy.ts';

/** The repository whose id is the identity of its target. No volume can have this name. */
export const identityRepository = '_target';

/** The empty repository by which a new target tells whether its password is that of the backups there. */
export const passwordRepository = '_password';

export const defaultTargetOf = (targets: Iterable<BackupTarget>): BackupTarget | undefined =>
  [...targets].find(({ status }) => status.isDefault === true);

export const sheetCommand = 'orion cluster recovery-sheet > sheet.txt';

/** Each target that was read from a peer has it. */
export const sheetProblemAt = (targets: Iterable<BackupTarget>): BackupTarget['status']['sheetProblem'] =>
  [...targets].find(({ status }) => status.sheetProblem !== undefined)?.status.sheetProblem;

/** Whether the default target, if there is one, gets its backups. */
export const followsDefault = (volume: Volume): boolean =>
  !hasOwnBackup(volume) && volume.spec.noBackup !== true && !isCache(volume) && !isOfPreview(volume);

/** The password of `identityRepository`, which has no data. */
export const identityPassword = 'orion';

/** Options for a restic that reads all snapshots. Each is a file, and by default restic requests only a few at once. */
export function parallelReads(location: string): readonly string[] {
  const backend = /^(\w+):/.exec(location)?.[1] ?? 'local';
  return ['--option', `${backend}.connections=32`];
}

export const isPath = (location: string): boolean => location.startsWith('/');

/** Whether the target should have a repository with the last backup of the volume. */
export const hasBackupAt = ({ status: { backup } }: Volume, target: string): boolean =>
  backup?.target === target && backup.isUnconfirmed !== true;

export const replacedHint = (target: string): string =>
  `if the target was replaced or emptied, run \`orion target accept ${target}\``;

/** Why nodes cannot use the target, with a hint. */
export const targetProblem = (target: BackupTarget): string | undefined =>
  missingTargetProblem(target) ?? unreachableTargetProblem(target);

/** Why nodes could not look at the target, which may well be there. */
export function unreachableTargetProblem({ metadata: { name }, status }: BackupTarget): string | undefined {
  const failures = status.missingOn?.filter(({ isFailure }) => isFailure) ?? [];
  const [first] = failures;
  if (first === undefined)
    return status.failure && `the backup target "${name}" cannot be used: ${status.failure}`;
  const nodes = failures.filter(({ reason }) => reason === first.reason).map(({ node }) => node);
  return `the backup target "${name}" cannot be used on ${nodes.join(', ')}: ${first.reason.replaceAll(';', ',')}`;
}

/** Why the target is not where nodes expect it, with a hint. */
export function missingTargetProblem({ metadata: { name }, spec, status }: BackupTarget): string | undefined {
  const { problem, identity } = status;
  const missingOn = status.missingOn?.filter(({ isFailure }) => isFailure !== true) ?? [];
  const [first] = missingOn;
  if (problem !== undefined) return `the backup target "${name}" cannot be used: ${problem}`;
  if (first === undefined) return undefined;
  const nodes = missingOn.map(({ node }) => node);
  const seenOn = identity?.seenBy.find((node) => !nodes.includes(node));
  const hint = !isPath(spec.repository)
    ? replacedHint(name)
    : seenOn === undefined
      ? `mount it, or ${replacedHint(name)}`
      : `mount it there, or if only ${seenOn} can have it, run \`orion target accept ${name} --node ${seenOn}\``;
  return `the backup target "${name}" is missing on ${nodes.join(', ')} (${first.reason.replaceAll(';', ',')}): ${hint}`;
}

export type RepositoryCheck = NonNullable<BackupTarget['status']['checks']>[number];

export const failedChecks = ({ status }: BackupTarget): readonly RepositoryCheck[] =>
  status.checks?.filter(({ error }) => error !== undefined) ?? [];

export const checkProblem = (target: string, { repository, error }: RepositoryCheck): string =>
  `the check of the repository ${repository} at "${target}" has failed: ${error}`;

export const targetProblems = (target: BackupTarget): readonly string[] => [
  ...[targetProblem(target) ?? []].flat(),
  ...failedChecks(target).map((check) => checkProblem(target.metadata.name, check)),
];

/** What is wrong with the target of a volume. */
export function targetWarnings(target: BackupTarget | undefined, volume: string): readonly string[] {
  if (target === undefined) return [];
  const checks = failedChecks(target).filter(({ repository }) => repository === volume);
  return [targetProblem(target) ?? [], checks.map((one) => checkProblem(target.metadata.name, one))].flat();
}
