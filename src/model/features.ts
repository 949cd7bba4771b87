// The feature registry: the commands, kinds and schemas of each feature (feature.ts).

export { addressModel } from '../features/address/schema.ts';
export { alertModel } from '../features/alerts/schema.ts';
export { appActionModel } from '../features/app-actions/schema.ts';
export { assistantModel } from '../features/assistant/schema.ts';
export { backupModel } from '../features/volume-backups/schema.ts';
export { buildModel } from '../features/builds/schema.ts';
export { certificateModel } from '../features/certificates/schema.ts';
export { channelModel } from '../features/channels/schema.ts';
export { diskSpaceModel } from '../features/disk-space/schema.ts';
export { federationModel } from '../features/federation/schema.ts';
export { generatedSecretModel } from '../features/generated-secrets/schema.ts';
export { gitModel } from '../features/git/schema.ts';
export { imageModel } from '../features/images/schema.ts';
export { isolationStopModel } from '../features/isolation-stops/schema.ts';
export { llmModel } from '../features/llm/schema.ts';
export { pathModel } from '../features/paths/schema.ts';
export { placeModel } from '../features/places/schema.ts';
export { portProbeModel } from '../features/port-probes/schema.ts';
export { pluginModel } from '../features/plugins/schema.ts';
export { queueModel } from '../features/queues/schema.ts';
export { releaseModel } from '../features/releases/schema.ts';
export { stateBackupModel } from '../features/state-backups/schema.ts';
export { updateModel } from '../features/updates/schema.ts';
export { upgradeModel } from '../features/upgrades/schema.ts';
export { volumeModel } from '../features/volumes/schema.ts';
export { webhookModel } from '../features/webhooks/schema.ts';
