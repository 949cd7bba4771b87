// `scale` of a service: how many replicas there are follows its load.

import { z } from 'zod';
import { limits } from '../lib/limits.ts';
import { isRaw, type Raw } from './raw.ts';
import type { RuleIssue } from './service-rules.ts';

const replicas = z.int().min(1).max(limits.replicasMax);

export const scaleSchema = z.strictObject({
  min: replicas.describe('Replicas at least.'),
  max: replicas.describe('Replicas at most.'),
  cpu: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe('Percent of `resources.cpu` that a replica should use on average; of one core if that is 0.'),
  requestsPerSecond: z
    .number()
    .positive()
    .max(1_000_000)
    .optional()
    .describe('Requests through the proxies that a replica should answer on average.'),
  downSeconds: z
    .int()
    .min(0)
    .max(3_600)
    .optional()
    .describe('How long fewer replicas must have been enough before some of them stop; 300 if absent.'),
});

export type Scale = z.infer<typeof scaleSchema>;

export const downSecondsDefault = 300;

/** `replicas` within its bounds. */
export const withinScale = ({ min, max }: Scale, replicas: number): number =>
  Math.min(max, Math.max(min, replicas));

export function scaleIssues({ scale, everyNode, ports }: Raw): readonly RuleIssue[] {
  if (!isRaw(scale)) return [];
  const issues: RuleIssue[] = [];
  const add = (path: readonly string[], message: string): void => {
    issues.push({ path: ['scale', ...path], message });
  };
  const { min, max, cpu, requestsPerSecond } = scale;
  if (typeof min === 'number' && typeof max === 'number' && min > max) add(['max'], 'it is below min');
  if (cpu === undefined && requestsPerSecond === undefined) {
    add([], 'nothing says when to scale: add cpu or requestsPerSecond');
  }
  if (everyNode === true) add([], 'everyNode decides how many replicas there are: remove one of both');
  if (requestsPerSecond !== undefined && !(Array.isArray(ports) && ports.length > 0)) {
    add(['requestsPerSecond'], 'the service has no ports, so no proxy counts its requests: add one');
  }
  return issues;
}
