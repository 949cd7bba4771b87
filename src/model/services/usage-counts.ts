// Arithmetic on the usage of models, shared by the proxy, apply and the views.

import type { ModelUsage, UsageCounts } from '../../features/llm/schema.ts';

export const noUsage: UsageCounts = { requests: 0, limited: 0, inputTokens: 0, outputTokens: 0 };

export const addUsage = (a: UsageCounts, b: UsageCounts): UsageCounts => ({
  requests: a.requests + b.requests,
  limited: a.limited + b.limited,
  inputTokens: a.inputTokens + b.inputTokens,
  outputTokens: a.outputTokens + b.outputTokens,
});

export const tokensIn = (counts: UsageCounts): number => counts.inputTokens + counts.outputTokens;

/** The UTC date, such as `2026-01-31`. */
export const dayOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);

export const usageOn = (day: string, usage: ModelUsage | undefined): UsageCounts =>
  usage?.status.day === day ? usage.status.daily : noUsage;
