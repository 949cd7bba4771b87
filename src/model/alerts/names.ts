// The names of built-in alerts and of the metrics for rules. This file does not load zod.

/** The problems in `alarms` of `GET /api/cluster` that peers raise, by their kinds. */
export const peerAlertNames = {
  corruption: 'peer-corruption',
  'disk-full': 'peer-disk-full',
  'disk-stalled': 'peer-disk-stalled',
  'state-differs': 'peer-state-differs',
  outdated: 'peer-outdated',
  archives: 'peer-files-missing',
} as const;

/** No rule may have one of these names. Apply depends on this list, so it never grows. */
const reservedNames = [
  'node-down',
  'peer-down',
  'quorum-at-risk',
  'no-quorum',
  'service-unavailable',
  'crash-loop',
  'rollout-failed',
  'run-failed',
  'job-blocked',
  'disk-filling',
  'gpu-hot',
  'gpu-full',
  'certificate-expiring',
  'volume-copy-old',
  'backup-old',
  'repository-failing',
  'cluster-away',
  'channel-failing',
  'evaluation-failing',
  ...Object.values(peerAlertNames),
] as const;

/** Users may have rules with the later names. Such a rule replaces the built-in alert. */
export const builtInNames = [
  ...reservedNames,
  'disk-unavailable',
  'volume-held-back',
  'clock-skew',
  'node-isolated',
  'volume-no-holder',
  'volume-no-mirror',
  'volume-filling',
  'volume-damaged',
  'backup-target-missing',
  'backup-target-unusable',
  'backup-check-failed',
  'backup-retention-failed',
  'recovery-sheet-outdated',
  'service-degraded',
  'service-not-spread',
  'job-stuck',
  'queue-dead-messages',
  'deployment-failed',
  'commit-status-failing',
  'disk-full',
  'proxy-failing',
  'port-blocked',
  'engine-failing',
  'path-unresponsive',
  'drain-blocked',
  'volume-unavailable',
  'volume-at-risk',
  'route-broken',
  'certificate-failing',
  'dns-records-failing',
  'address-unavailable',
  'address-no-standby',
  'address-conflict',
  'plugin-failing',
  'hub-disconnected',
  'upgrade-failed',
  'update-check-failing',
  'update-available',
  'update-done',
  'update-failed',
  'rehearsal-failed',
  'original-running',
  'takeover-rival',
  'peer-gave-way',
] as const;

export type BuiltInName = (typeof builtInNames)[number];

export const isReserved = (name: string): boolean => reservedNames.some((one) => one === name);

export const isBuiltIn = (name: string): name is BuiltInName => builtInNames.some((one) => one === name);

/** Each metric, and the field of a rule that selects its subject. */
export const metricSubjects = {
  'node.cpuPercent': 'node',
  'node.memoryPercent': 'node',
  'node.diskPercent': 'node',
  'gpu.celsius': 'node',
  'gpu.loadPercent': 'node',
  'gpu.memoryPercent': 'node',
  'service.readyReplicas': 'service',
  'service.cpuCores': 'service',
  'service.memoryBytes': 'service',
  'service.eventLoopLagMs': 'service',
  'requests.perSecond': 'service',
  'requests.failedPercent': 'service',
  'requests.p95Ms': 'service',
  'volume.sizeBytes': 'volume',
  'volume.copyAgeSeconds': 'volume',
  'volume.backupAgeSeconds': 'volume',
  'queue.ready': 'queue',
  'queue.dead': 'queue',
} as const;

export type MetricName = keyof typeof metricSubjects;
