// Starts the run of a webhook.

import type { ApplyResult } from '../../model/command.ts';
import { findHook } from '../../model/jobs/triggers.ts';
import { createRun } from '../../server/state/apply/job-run.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { WebhookCommand } from './schema.ts';

export const webhookState = {
  appliers: { 'job.hook': runHook },
  roles: { 'job.hook': 'peer' },
} satisfies FeatureState<WebhookCommand>;

function runHook(overlay: Overlay, command: CommandOf<'job.hook'>): ApplyResult {
  const { hook, delivery, event, input } = command;
  const found = findHook(overlay.jobs(), hook);
  if (found?.secret !== command.secret) return refused('CONFLICT', ['hook-changed', hook]);
  return createRun(overlay, found.job, {
    startedBy: { kind: 'hook', name: hook, ...(delivery !== undefined && { id: delivery }) },
    env: { ORION_HOOK: hook, ...(event !== undefined && { ORION_HOOK_EVENT: event }) },
    input,
  });
}
