// The OpenTelemetry export on a node: its configuration and statistics, and the requests that the proxy reports to the agent.

import { z } from 'zod';
import { deliveredSecretSchema } from './assigned-schema.ts';
import { agentMessage } from './declare.ts';

const signals = ['logs', 'metrics', 'traces'] as const;

/** Selects the data that a node exports. */
export const otelSelectionSchema = z.strictObject({
  logs: z.boolean(),
  tracePercent: z.number(),
  /** Names of services and jobs. */
  exclude: z.array(z.string()),
});

export const otelConfigSchema = z.strictObject({
  endpoint: z.string(),
  ca: z.string().optional(),
  /** `sealed` is absent if the secret does not exist. */
  secret: z.strictObject({ name: z.string(), sealed: deliveredSecretSchema.optional() }).optional(),
  selection: otelSelectionSchema,
  /** The time of the setting's last change. */
  sinceMs: z.number(),
});

export const exportErrorChars = 300;

/** The counts are log records, data points or spans, since the exporter started. */
const exportStatsSchema = z.strictObject({
  signal: z.enum(signals),
  sent: z.int().min(0),
  dropped: z.int().min(0),
  queuedBytes: z.int().min(0),
  /** Of the last request. Absent if it succeeded. */
  error: z.string().max(exportErrorChars).optional(),
});

/** It is sent regularly while the agent exports. */
export const otelReport = agentMessage({
  type: 'otel.stats',
  body: { stats: z.array(exportStatsSchema).max(signals.length) },
});

/** Without `config`, the export ends. */
export const otelOrder = agentMessage({
  type: 'otel.config',
  body: { config: otelConfigSchema.optional() },
});

const requestTraceSchema = z.strictObject({
  traceId: z.string(),
  spanId: z.string(),
  parentSpanId: z.string().optional(),
  traceState: z.string().optional(),
  /** Whether the proxy records a span. */
  isSampled: z.boolean(),
});

/** The fields are those of `Answered` in src/proxy/observer.ts. */
const requestRecordSchema = z.strictObject({
  service: z.string().optional(),
  route: z.string().optional(),
  replica: z.string().optional(),
  method: z.string(),
  host: z.string(),
  /** Without the query, which often holds credentials. */
  path: z.string(),
  protocol: z.string(),
  isSecure: z.boolean().optional(),
  client: z.string(),
  status: z.int(),
  atMs: z.int().min(0),
  durationMs: z.number().min(0).max(Number.MAX_SAFE_INTEGER),
  bytesIn: z.int(),
  bytesOut: z.int(),
  problem: z.string().optional(),
  trace: requestTraceSchema.optional(),
});

export const requestBatchSchema = z.strictObject({
  type: z.literal('requests'),
  requests: z.array(requestRecordSchema),
  /** Since the previous batch. */
  dropped: z.strictObject({ logs: z.int().min(0), traces: z.int().min(0) }),
});

export type Signal = (typeof signals)[number];
export type OtelSelection = z.infer<typeof otelSelectionSchema>;
export type OtelConfig = z.infer<typeof otelConfigSchema>;
export type ExportStats = z.infer<typeof exportStatsSchema>;
export type RequestTrace = z.infer<typeof requestTraceSchema>;
export type RequestRecord = z.infer<typeof requestRecordSchema>;
export type RequestBatch = z.infer<typeof requestBatchSchema>;
