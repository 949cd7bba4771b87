// The command of an incoming webhook.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Payload } from '../../model/jobs/job-schema.ts';

/** Starts a run. `secret` names the secret with which the sender authenticated. */
export type WebhookCommand = {
  readonly kind: 'job.hook';
  readonly hook: string;
  readonly secret: string;
  readonly delivery: string | undefined;
  readonly event: string | undefined;
  readonly input: Payload;
};

export const webhookModel = {
  commands: commandSet<WebhookCommand>({ 'job.hook': true }),
  refusals: {
    'hook-changed': (hook: string) => `The hook "${hook}" has just changed: send the request again.`,
  },
} satisfies FeatureModel;
