// Finds backup targets that are missing or unusable, and repositories whose check has failed.

import { missingTargetProblem, failedChecks, unreachableTargetProblem } from '../../model/volumes/targets.ts';
import type { Facts, Finding } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

export function* findTargets({ view }: Pick<Facts, 'view'>): Generator<Finding> {
  for (const target of view.table('backupTarget').values()) {
    const subject = target.metadata.name;
    const about = { kind: 'problem', subject, forMs: builtInDelayMs.brief } as const;
    const problems = {
      'backup-target-missing': missingTargetProblem(target),
      'backup-target-unusable': unreachableTargetProblem(target),
    };
    for (const [alert, problem] of Object.entries(problems))
      if (problem !== undefined)
        yield { ...about, alert, severity: 'warning', summary: `T${problem.slice(1)}.` };
    const failed = failedChecks(target).map(({ repository }) => repository);
    if (failed.length === 0) continue;
    const summary = `The check of the backups at ${subject} has failed for ${failed.join(', ')}: see \`orion describe backuptarget ${subject}\`.`;
    yield { ...about, alert: 'backup-check-failed', severity: 'critical', summary };
  }
}
