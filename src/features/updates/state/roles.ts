// The roles that a caller needs to begin an update or an undo. The leader takes the later steps without a
// role, so everything that they do is authorized here.

import { membersOf } from '../../../model/apps.ts';
import { planUndo } from '../../../model/services/undo-plan.ts';
import { reasonForChange } from '../../../server/state/change-roles.ts';
import type { Rule } from '../../../server/state/command-roles.ts';
import { firstOf } from '../../../server/state/privileged.ts';
import { appIn, readyVolumes } from './facts.ts';

/** Covers jobs, too: an update stops them, and they get the new images. */
const allMembers: Rule<{ readonly name: string }> = ({ name }, privileges) => {
  const app = appIn(privileges.rows, name);
  return app && firstOf(membersOf(app), (one) => privileges.protectionOf(one));
};

const allVolumes: Rule<{ readonly name: string }> = ({ name }, privileges) => {
  const app = appIn(privileges.rows, name);
  return (
    app && privileges.protectionOfVolumes(readyVolumes(privileges.rows, app).map((one) => one.metadata.name))
  );
};

const earlierRevisions: Rule<{ readonly name: string; readonly revision: number }> = (
  command,
  privileges,
) => {
  const { rows } = privileges;
  const app = appIn(rows, command.name);
  const plan = app && planUndo(app, rows, command.revision);
  return firstOf(plan !== undefined && 'targets' in plan ? plan.targets : [], ({ service, spec }) => {
    const before = rows.get('service', service);
    return before && reasonForChange({ before, after: { ...before, spec } }, privileges);
  });
};

export const updateRoles = {
  'update.start': { name: allMembers, id: 'developer', targets: 'developer', skipsTrial: 'developer' },
  'update.undo': { name: allMembers, revision: earlierRevisions, id: allVolumes, dataSince: 'developer' },
} as const;
