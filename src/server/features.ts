// The feature registry: the routes, controllers and metrics of each feature (feature.ts).

export { addressFeature } from '../features/address/feature.ts';
export { alertFeature } from '../features/alerts/feature.ts';
export { appFeature } from '../features/apps/feature.ts';
export { archiveFeature } from '../features/archives/feature.ts';
export { assistantFeature } from '../features/assistant/feature.ts';
export { autoscalingFeature } from '../features/autoscaling/feature.ts';
export { backupFeature } from '../features/volume-backups/feature.ts';
export { buildFeature } from '../features/builds/feature.ts';
export { certificateFeature } from '../features/certificates/feature.ts';
export { channelFeature } from '../features/channels/feature.ts';
export { diskSpaceFeature } from '../features/disk-space/feature.ts';
export { dnsRecordFeature } from '../features/dns-records/feature.ts';
export { federationFeature } from '../features/federation/feature.ts';
export { gitFeature } from '../features/git/feature.ts';
export { imageFeature } from '../features/images/feature.ts';
export { llmFeature } from '../features/llm/feature.ts';
export { metricsFeature } from '../features/metrics/feature.ts';
export { otelFeature } from '../features/otel/feature.ts';
export { placeFeature } from '../features/places/feature.ts';
export { pluginFeature } from '../features/plugins/feature.ts';
export { queueFeature } from '../features/queues/feature.ts';
export { releaseFeature } from '../features/releases/feature.ts';
export { stateBackupFeature } from '../features/state-backups/feature.ts';
export { upgradeFeature } from '../features/upgrades/feature.ts';
export { volumeFeature } from '../features/volumes/feature.ts';
export { webhookFeature } from '../features/webhooks/feature.ts';
