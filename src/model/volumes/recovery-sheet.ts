// Whether the last recovery sheet still opens the backups. Each target records a fingerprint of what that sheet had.
//
// The fingerprint covers the versions of secrets, which are random, and never their values. So it does not help to guess them.

import { hash128 } from '../../lib/hash.ts';
import type { BackupTarget, Secret } from '../objects.ts';

export interface SheetSources {
  readonly clusterId: string;
  readonly targets: readonly BackupTarget[];
  readonly secrets: Iterable<Secret>;
}

export function sheetFingerprint({ clusterId, targets, secrets }: SheetSources): string {
  const versions = new Map(Array.from(secrets, ({ metadata, spec }) => [metadata.name, spec.version]));
  const lines = targets.map(({ metadata, spec: { repository, password, credentials = '' } }) =>
    JSON.stringify([metadata.name, repository, versions.get(password), versions.get(credentials)]),
  );
  return hash128([clusterId, ...lines.toSorted()].join('\n'));
}

export type SheetProblem = NonNullable<BackupTarget['status']['sheetProblem']>;

/** Undefined if the last sheet is current, or if there is neither a sheet nor a backup at a target. */
export function sheetProblem(sources: SheetSources): SheetProblem | undefined {
  const { targets } = sources;
  const sheet = targets.find(({ status }) => status.sheet !== undefined)?.status.sheet;
  if (sheet === undefined) {
    if (targets.every(({ status }) => status.stateRepository === undefined)) return undefined;
    return {
      kind: 'missing',
      message: 'no recovery sheet has been printed since the cluster was created or restored',
    };
  }
  if (sheet.fingerprint === sheetFingerprint(sources)) return undefined;
  const message = `the recovery sheet of ${sheet.time.slice(0, 10)} is outdated, since a target or its secrets have changed, or the cluster was restored`;
  return { kind: 'outdated', message };
}
