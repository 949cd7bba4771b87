// Bounds of the OpenTelemetry export on the leader. Those of the exporter are in src/platform/otlp/limits.ts.

export const otelLimits = {
  metricsEveryMs: 15_000,
  /** Data points in one queued item. Larger metrics are split. */
  itemPointsMax: 200,
  /** Replicas with spans in the trace of one deployment. */
  tracedReplicasMax: 500,
  /** A new leader exports the deployments that ended this recently, unless they have been exported. */
  catchUpMs: 10 * 60_000,
  /** Minimum interval between two warning events about one exporter. */
  warningEveryMs: 60_000,
} as const;
