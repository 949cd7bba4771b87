// What a replica may use at most: `resources.limits` of a service. The reservation (`resources`) is no limit: replicas may use more.

import { z } from 'zod';
import { isRaw, type Raw } from '../documents/raw.ts';
import type { RuleIssue } from '../manifest/service-rules.ts';
import { parseBytes } from '../quantity.ts';

/** The stored form. At least one limit is set. */
export const resourceLimitsSchema = z.strictObject({
  cpu: z.number().min(0.01).optional().describe('Cores that a replica may use; beyond that it is throttled.'),
  memory: z
    .int()
    .min(1024 ** 2)
    .optional()
    .describe('Bytes that a replica may use. One that needs more is killed and restarted.'),
});
export type ResourceLimits = z.infer<typeof resourceLimitsSchema>;

export function limitIssues({ resources }: Raw): readonly RuleIssue[] {
  if (!isRaw(resources)) return [];
  const { cpu, memory, limits } = resources;
  if (!isRaw(limits)) return [];
  const { cpu: cpuLimit, memory: memoryLimit } = limits;
  const issues: RuleIssue[] = [];
  const add = (field: string, message: string): void => {
    issues.push({ path: ['resources', 'limits', field], message });
  };
  if (typeof cpuLimit === 'number') {
    if (cpuLimit < 0.01) add('cpu', 'a limit is at least 0.01 cores');
    else if (typeof cpu === 'number' && cpuLimit < cpu)
      add('cpu', `it is below the ${cpu} that are reserved`);
  }
  const bytes = sizeOf(memoryLimit);
  if (bytes === undefined) return issues;
  if (bytes < 1024 ** 2) {
    add('memory', `no program starts with ${bytes} bytes: write ${bytes === 0 ? 64 : bytes}Mi for mebibytes`);
  } else if (bytes < (sizeOf(memory) ?? 0)) {
    add('memory', `it is below the ${String(memory)} that are reserved`);
  }
  return issues;
}

const sizeOf = (value: unknown): number | undefined =>
  typeof value === 'string' || typeof value === 'number' ? parseBytes(value) : undefined;
