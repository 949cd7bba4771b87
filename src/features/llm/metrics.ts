// The usage of models as cluster metrics. They come from the state, so a new leader does not reset them.

import type { View } from '../../server/state/view.ts';
import { familiesOver, type MetricFamily } from '../metrics/family.ts';
import type { UsageCounts } from './schema.ts';

export function modelMetrics(view: View): readonly MetricFamily[] {
  const perUsage = familiesOver(view.table('modelUsage').values(), ({ spec }) => spec);
  const counter = (name: string, field: keyof UsageCounts, help: string): MetricFamily =>
    perUsage(name, help, ({ status }) => status.total[field]);
  return [
    counter('model_requests_total', 'requests', 'Admitted requests to a model.'),
    counter('model_limited_requests_total', 'limited', 'Requests that a limit of their key refused.'),
    counter('model_input_tokens_total', 'inputTokens', 'Tokens in prompts.'),
    counter('model_output_tokens_total', 'outputTokens', 'Generated tokens.'),
  ];
}
