// `scale` of a service: the autoscaling policy.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import type { RuleIssue } from '../manifest/service-rules.ts';
import { nameSchema } from '../name-schema.ts';
import { parseBytes } from '../quantity.ts';

const replicas = z.int().min(0).max(limits.replicasMax);
const windowSeconds = z.int().min(0).max(3_600);

export const scaleSchema = z.strictObject({
  min: replicas.describe('Minimum number of replicas. With 0, the service sleeps while it is not used.'),
  max: z.int().min(1).max(limits.replicasMax).describe('Maximum number of replicas.'),
  warm: replicas
    .optional()
    .describe('Started replicas in reserve, on top of `min` or of what the load needs.'),
  cpu: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe('Percent of `resources.cpu` that a replica should use on average; of one core if that is 0.'),
  memory: z
    .int()
    .min(1)
    .max(1_000)
    .optional()
    .describe('Percent of `resources.memory` that a replica should use on average.'),
  eventLoopLagMs: z
    .int()
    .min(1)
    .max(60_000)
    .optional()
    .describe('Milliseconds that the event loop of a Node program may lag, on average over the replicas.'),
  requestsPerSecond: z
    .number()
    .positive()
    .max(1_000_000)
    .optional()
    .describe('Requests through the proxies that a replica should serve on average.'),
  queue: nameSchema.optional().describe('The queue whose messages the service processes.'),
  queueLength: z
    .int()
    .min(1)
    .max(1_000_000)
    .optional()
    .describe('Messages of that queue per replica, waiting or being processed; 10 if absent.'),
  upSeconds: windowSeconds
    .optional()
    .describe('How long more replicas must have been needed before they start; 0 if absent.'),
  downSeconds: windowSeconds
    .optional()
    .describe('How long fewer replicas must have been enough before some of them stop; 300 if absent.'),
  wakeSeconds: windowSeconds
    .min(1)
    .optional()
    .describe('How long a request waits for a model to wake; 300 if absent.'),
});

export type Scale = z.infer<typeof scaleSchema>;

export const scaleDefaults = { warm: 0, queueLength: 10, upSeconds: 0, downSeconds: 300 } as const;

const targets = ['cpu', 'memory', 'eventLoopLagMs', 'requestsPerSecond', 'queue'] as const;

/** `replicas` within its bounds. */
export const withinScale = ({ min, max, warm = 0 }: Scale, replicas: number): number =>
  Math.min(max, Math.max(min + warm, replicas));

export function scaleIssues({ scale, everyNode, ports, resources, runtime }: Raw): readonly RuleIssue[] {
  if (!isRaw(scale)) return [];
  const issues: RuleIssue[] = [];
  const add = (path: readonly string[], message: string): void => {
    issues.push({ path: ['scale', ...path], message });
  };
  const { min, max, warm = 0, memory, eventLoopLagMs, requestsPerSecond, queue, queueLength } = scale;
  const hasPorts = Array.isArray(ports) && ports.length > 0;
  if (typeof min === 'number' && typeof max === 'number') {
    if (min > max) add(['max'], 'it is below min');
    else if (typeof warm === 'number' && min + warm > max) {
      add(['warm'], `min and warm are ${min + warm} replicas together: raise max, or lower warm`);
    }
  }
  if (min !== 0 && targets.every((target) => scale[target] === undefined)) {
    add([], `nothing says when to scale: add one of ${targets.join(', ')}`);
  }
  if (min === 0 && warm === 0 && !hasPorts && queue === undefined) {
    add(['min'], 'nothing could wake the service: add a port or scale.queue, or raise min');
  }
  if (memory !== undefined && !reservesMemory(resources)) {
    add(['memory'], 'it is a percentage of resources.memory: set that, too');
  }
  if (eventLoopLagMs !== undefined && typeof runtime === 'string' && runtime !== 'node') {
    add(['eventLoopLagMs'], 'it is measured for the runtime node only: scale by cpu instead');
  }
  if (queueLength !== undefined && queue === undefined)
    add(['queueLength'], 'no queue is named: add scale.queue');
  if (everyNode === true) add([], 'everyNode decides how many replicas there are: remove one of both');
  if (requestsPerSecond !== undefined && !hasPorts) {
    add(['requestsPerSecond'], 'the service has no ports, so no proxy counts its requests: add one');
  }
  return issues;
}

function reservesMemory(resources: unknown): boolean {
  const memory = isRaw(resources) ? resources['memory'] : undefined;
  return (typeof memory === 'string' || typeof memory === 'number') && parseBytes(memory) !== 0;
}
