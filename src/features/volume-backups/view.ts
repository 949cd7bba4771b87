// The view of backup targets.

import type { BackupTarget } from '../../model/objects.ts';
import {
  missingTargetProblem,
  failedChecks,
  targetProblem,
  targetProblems,
} from '../../model/volumes/targets.ts';
import { ageColumn, nameColumn } from '../../views/kinds/columns.ts';
import type { KindView } from '../../views/kinds/kind-view.ts';
import { span } from '../../views/model/cells.ts';
import { timeText } from '../../views/time.ts';

const tones = {
  ready: 'good',
  unknown: undefined,
  missing: 'warn',
  unusable: 'warn',
  damaged: 'bad',
} as const;

function stateOf(target: BackupTarget): keyof typeof tones {
  if (failedChecks(target).length > 0) return 'damaged';
  if (targetProblem(target) !== undefined)
    return missingTargetProblem(target) === undefined ? 'unusable' : 'missing';
  return target.status.identity === undefined ? 'unknown' : 'ready';
}

function checksOf({ status: { checks = [] } }: BackupTarget): string {
  return checks
    .map(
      ({ repository, time, error }) =>
        `${repository}: ${error === undefined ? 'passed' : 'failed'} at ${timeText(time)}`,
    )
    .join('\n');
}

export const backupTargetView: KindView<BackupTarget> = {
  page: {
    id: 'backuptargets',
    title: 'Backup targets',
    aliases: ['backuptarget', 'targets'],
    description: 'where the backups of volumes are kept',
  },
  area: 'Data',
  empty: 'no backup targets',
  columns: [
    nameColumn,
    { title: 'STATE', cell: stateOf, tone: (target) => tones[stateOf(target)] },
    { title: 'DEFAULT', cell: ({ status }) => (status.isDefault === true ? 'yes' : '') },
    { title: 'PASSWORD', cell: ({ spec }) => spec.password, leaves: 2 },
    { title: 'CREDENTIALS', cell: ({ spec }) => spec.credentials ?? '', leaves: 3 },
    { title: 'OWNER', cell: ({ metadata }) => metadata.owner ?? '', isWide: true, ui: { from: 100 } },
    { ...ageColumn(), leaves: 1 },
    { title: 'REPOSITORY', cell: ({ spec }) => spec.repository, isCut: true },
  ],
  state: (target) => span(stateOf(target), tones[stateOf(target)]),
  facts: (target) => [
    { title: 'Repository', value: target.spec.repository },
    { title: 'Default', value: target.status.isDefault === true ? 'yes' : '' },
    { title: 'Password', value: `the secret ${target.spec.password}` },
    {
      title: 'Credentials',
      value: target.spec.credentials === undefined ? '' : `the secret ${target.spec.credentials}`,
    },
    { title: 'Identity', value: target.status.identity?.id.slice(0, 8) ?? '' },
    { title: 'Only on', value: target.status.identity?.node ?? '' },
    { title: 'Checks', value: checksOf(target) },
    { title: 'Problems', value: targetProblems(target).join('\n'), tone: 'warn' },
  ],
  problem: (target) => {
    const state = stateOf(target);
    if (state === 'ready' || state === 'unknown') return undefined;
    return { tone: tones[state], state: [span(state, tones[state])], why: targetProblems(target).join('; ') };
  },
};
