// The feature registry, state part: the apply function of each command in src/model/features.ts.

import { certificateAppliers } from '../../../features/certificates/apply.ts';
import { pluginAppliers } from '../../../features/plugins/apply.ts';
import { queueAppliers } from '../../../features/queues/apply.ts';
import { webhookAppliers } from '../../../features/webhooks/apply.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { CommandResult } from '../../../model/command.ts';
import type { FeatureCommand } from '../../../model/features.ts';
import type { Overlay } from '../overlay.ts';
import type { Appliers } from './validate.ts';

const appliers: Appliers<FeatureCommand> = {
  ...certificateAppliers,
  ...pluginAppliers,
  ...queueAppliers,
  ...webhookAppliers,
};

export function applyFeatureCommand(overlay: Overlay, command: FeatureCommand): CommandResult {
  if (!Object.hasOwn(appliers, command.kind)) return unreachable(command as never);
  const apply = appliers[command.kind] as (overlay: Overlay, command: FeatureCommand) => CommandResult;
  return apply(overlay, command);
}
