// The work to which a rehearsal gives way (R2 of ../schema.ts). Pure.

import type { AppMembers } from '../../../model/apps.ts';
import { blockingHold } from '../../../model/holds/admission.ts';
import { scopeOfApp } from '../../../model/holds/hold.ts';
import { upgradeName } from '../../../model/level.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { isRunning } from '../../upgrades/schema.ts';

/** These read the same copy. */
const readers = { backup: 'the backup', test: 'the restore test', verify: 'the verification' } as const;

/** Such as `the move of the volume data`. */
export function otherWorkOn(view: View, app: AppMembers): string | undefined {
  const scope = scopeOfApp(app, rowsOf(view).all('volume'));
  const hold = blockingHold('rehearsal', scope);
  if (hold !== undefined) return hold.title;
  for (const { metadata, status } of scope.volumes)
    for (const { kind } of status.tasks ?? [])
      if (kind !== 'copy') return `${readers[kind]} of the volume ${metadata.name}`;
  const rolling = app.services.find(
    ({ metadata, spec }) =>
      spec.stopped !== true && view.revisionsOf(metadata.name).at(-1)?.result === 'progressing',
  );
  if (rolling !== undefined) return `the rollout of ${rolling.metadata.name}`;
  return isRunning(view.table('upgrade').get(upgradeName)) ? 'the upgrade of the cluster' : undefined;
}
