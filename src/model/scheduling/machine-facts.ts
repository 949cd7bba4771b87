// What an agent finds out about its machine beside cores and memory: its processors for graphics, its disks, its runtimes.

import { z } from 'zod';

export const gpuSchema = z.strictObject({
  id: z
    .string()
    .max(128)
    .describe(
      'By which replicas get it: the UUID of one from NVIDIA, otherwise its device file, as /dev/dri/renderD128.',
    ),
  vendor: z.enum(['nvidia', 'amd', 'intel', 'other']).describe('Who made it.'),
  model: z.string().max(128).describe('Its name.'),
  memory: z.int().min(0).describe('Bytes; 0 if that is not known.'),
});

/** What changes all the time. */
export const gpuUsageSchema = z.strictObject({
  id: z.string().max(128),
  load: z.number().min(0).max(1).optional().describe('Part of its time in which it works.'),
  memory: z.int().min(0).optional().describe('Bytes in use.'),
  celsius: z.number().optional().describe('Its temperature.'),
});

export const diskFactsSchema = z.strictObject({
  path: z.string().max(1_024).describe('Where it is mounted.'),
  bytes: z.int().min(0).describe('Its size.'),
  kind: z.enum(['ssd', 'hdd', 'other']).describe('Whether it turns.'),
});

export const runtimeVersionSchema = z.strictObject({
  name: z.string().max(64).describe('Of the runtime, as in a manifest.'),
  version: z.string().max(64).describe('As the runtime says it.'),
});

export const engineProblemCharsMax = 1_024;

export const machineFactsSchema = z.strictObject({
  arch: z.string().max(32).describe('Of its processor, as x64 or arm64.'),
  gpus: z.array(gpuSchema).max(64),
  disks: z.array(diskFactsSchema).max(64),
  runtimes: z
    .array(runtimeVersionSchema)
    .max(64)
    .describe('Each version of each runtime; the version that is taken when none is asked for comes first.'),
  engineProblem: z.string().max(engineProblemCharsMax).optional(),
  lacks: z.array(z.string().max(256)).max(16).optional(),
});

export type Gpu = z.infer<typeof gpuSchema>;
export type GpuUsage = z.infer<typeof gpuUsageSchema>;
export type MachineFacts = z.infer<typeof machineFactsSchema>;
export type RuntimeVersion = z.infer<typeof runtimeVersionSchema>;
