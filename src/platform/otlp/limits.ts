// Bounds of the OTLP exporter. Each applies per signal and process.

export const otlpLimits = {
  /** Includes the batch in flight. Further items are dropped. */
  queueBytesMax: 4 * 1024 * 1024,
  /** Below the 1 MiB that nginx accepts by default. */
  batchBytesMax: 512 * 1024,
  /** How long a batch waits for more items. */
  batchMs: 1_000,
  /** For a whole request, including its response. */
  timeoutMs: 10_000,
  backoff: { baseMs: 1_000, maxMs: 30_000 },
  /** A batch that has failed for this long is dropped. Also the longest Retry-After that is honoured. */
  retryMsMax: 5 * 60_000,
  responseBytesMax: 64 * 1024,
} as const;
