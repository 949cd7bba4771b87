// Finds the apps whose rehearsal has failed.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { causeOf, failedRehearsalOf } from '../rehearsals/state/records.ts';
import type { Facts, Finding } from './finding.ts';

export function* findRehearsals({ view }: Facts): Generator<Finding> {
  for (const [subject, services] of groupBy([...view.services.values()], appNameOf)) {
    const failure = failedRehearsalOf({ services });
    if (failure === undefined) continue;
    const summary = `App ${subject} may not survive its machine. Its rehearsal on ${failure.node} has failed: ${causeOf(failure)}. Repeat it with \`orion rehearse app/${subject}\`.`;
    yield { kind: 'problem', alert: 'rehearsal-failed', subject, severity: 'warning', summary, forMs: 0 };
  }
}
