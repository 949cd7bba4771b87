// The metrics about the exporters themselves.

import { familiesOver, type MetricFamily } from '../metrics/family.ts';
import type { ExportReport } from './feed.ts';

export function exportMetrics(reports: readonly ExportReport[]): readonly MetricFamily[] {
  const perQueue = familiesOver(reports, ({ exporter, signal }) => ({ exporter, signal }));
  return [
    perQueue('otel_sent_total', 'Log records, data points or spans that were exported.', ({ sent }) => sent),
    perQueue(
      'otel_dropped_total',
      'Log records, data points or spans that were lost.',
      ({ dropped }) => dropped,
    ),
    perQueue('otel_queue_bytes', 'Data that waits for the OTLP receiver.', ({ queuedBytes }) => queuedBytes),
    perQueue('otel_failing', '1 if the last OTLP request failed.', ({ error }) => error !== undefined),
  ];
}
