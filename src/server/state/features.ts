// The feature registry: how each feature changes the state (apply/registry.ts).

export { addressState } from '../../features/address/apply.ts';
export { alertState } from '../../features/alerts/apply.ts';
export { appActionState } from '../../features/app-actions/apply.ts';
export { backupState } from '../../features/volume-backups/apply.ts';
export { buildState } from '../../features/builds/apply.ts';
export { certificateState } from '../../features/certificates/apply.ts';
export { channelState } from '../../features/channels/apply.ts';
export { diskSpaceState } from '../../features/disk-space/apply.ts';
export { federationState } from '../../features/federation/apply.ts';
export { generatedSecretState } from '../../features/generated-secrets/apply.ts';
export { gitState } from '../../features/git/apply.ts';
export { imageState } from '../../features/images/apply.ts';
export { isolationStopState } from '../../features/isolation-stops/apply.ts';
export { llmState } from '../../features/llm/apply.ts';
export { pathState } from '../../features/paths/apply.ts';
export { placeState } from '../../features/places/apply.ts';
export { portProbeState } from '../../features/port-probes/apply.ts';
export { pluginState } from '../../features/plugins/apply.ts';
export { prefetchState } from '../../features/prefetch/apply.ts';
export { queueState } from '../../features/queues/apply.ts';
export { releaseState } from '../../features/releases/apply.ts';
export { stateBackupState } from '../../features/state-backups/apply.ts';
export { updateState } from '../../features/updates/apply.ts';
export { upgradeState } from '../../features/upgrades/apply.ts';
export { volumeState } from '../../features/volumes/apply.ts';
export { webhookState } from '../../features/webhooks/apply.ts';
