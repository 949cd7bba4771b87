// Facts about the identity and the checks of backup targets. Loads without zod.

import type { BackupTarget, Volume } from '../objects.ts';

/** The feature level from which targets have an identity and checks. */
export const targetLevel = 4;

/** The repository whose id is the identity of its target. No volume can have this name. */
export const identityRepository = '_target';

export const isPath = (location: string): boolean => location.startsWith('/');

/** Whether the target should have a repository with the last backup of the volume. */
export const hasBackupAt = ({ status: { backup } }: Volume, target: string): boolean =>
  backup?.target === target && backup.isUnconfirmed !== true;

export const replacedHint = (target: string): string =>
  `if the target was replaced or emptied, run \`orion target accept ${target}\``;

/** Why nodes cannot use the target, with a hint. */
export function targetProblem({ metadata: { name }, spec, status }: BackupTarget): string | undefined {
  const { problem, identity, missingOn = [] } = status;
  const [first] = missingOn;
  if (problem !== undefined) return `the backup target "${name}" cannot be used: ${problem}`;
  if (first === undefined) return undefined;
  const nodes = missingOn.map(({ node }) => node);
  const seer = identity?.seenBy.find((node) => !nodes.includes(node));
  const hint = !isPath(spec.repository)
    ? replacedHint(name)
    : seer === undefined
      ? `mount it, or ${replacedHint(name)}`
      : `mount it there, or if only ${seer} can have it, run \`orion target accept ${name} --node ${seer}\``;
  return `the backup target "${name}" is missing on ${nodes.join(', ')} (${first.reason.replaceAll(';', ',')}): ${hint}`;
}

export type RepositoryCheck = NonNullable<BackupTarget['status']['checks']>[number];

export const failedChecks = ({ status }: BackupTarget): readonly RepositoryCheck[] =>
  status.checks?.filter(({ error }) => error !== undefined) ?? [];

export const checkProblem = (target: string, { repository, error }: RepositoryCheck): string =>
  `the check of the repository ${repository} at "${target}" has failed: ${error}`;

/** What is wrong with the target of a volume. */
export function targetWarnings(target: BackupTarget | undefined, volume: string): readonly string[] {
  if (target === undefined) return [];
  const checks = failedChecks(target).filter(({ repository }) => repository === volume);
  return [targetProblem(target) ?? [], checks.map((one) => checkProblem(target.metadata.name, one))].flat();
}
