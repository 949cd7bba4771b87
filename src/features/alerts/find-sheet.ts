// Finds a recovery sheet that is outdated, or was never printed.

import { sheetProblem } from '../../model/volumes/recovery-sheet.ts';
import { sheetCommand } from '../../model/volumes/targets.ts';
import type { Facts, Finding } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

export function findSheet({ view }: Pick<Facts, 'view'>): readonly Finding[] {
  const { clusterId } = view;
  const targets = [...view.table('backupTarget').values()];
  if (targets.length === 0) return [];
  const problem = sheetProblem({ clusterId, targets, secrets: view.table('secret').values() });
  if (problem === undefined) return [];
  const about = { kind: 'problem', alert: 'recovery-sheet-outdated', subject: '', severity: 'info' } as const;
  const summary = `${problem.message.replace(/^./, (first) => first.toUpperCase())}: run \`${sheetCommand}\`.`;
  if (problem.kind === 'outdated') return [{ ...about, summary, forMs: builtInDelayMs.brief }];
  // A user who has just set up backups gets time to print it.
  const sinceMs = Math.min(...targets.map(({ metadata }) => Date.parse(metadata.createdAt)));
  return [{ ...about, summary, sinceMs, forMs: builtInDelayMs.catchUp }];
}
