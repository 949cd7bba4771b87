// The feature registry, model part: the commands of each feature, and their levels.

import { type CertificateCommand, certificateLevels } from '../features/certificates/schema.ts';
import { type PluginCommand, pluginLevels } from '../features/plugins/schema.ts';
import { type QueueCommand, queueLevels } from '../features/queues/schema.ts';
import { type WebhookCommand, webhookLevels } from '../features/webhooks/schema.ts';

export type FeatureCommand = CertificateCommand | PluginCommand | QueueCommand | WebhookCommand;

export const featureCommandLevels = {
  ...certificateLevels,
  ...pluginLevels,
  ...queueLevels,
  ...webhookLevels,
};
