// Facts that an agent detects about its machine besides cores and memory: GPUs, disks, devices and runtimes.

import { z } from 'zod';
import { modelLimits } from '../limits.ts';
import { nodeLansSchema } from '../network/lan-schema.ts';

export const gpuSchema = z.strictObject({
  id: z
    .string()
    .max(128)
    .describe(
      'How replicas address it: the UUID for NVIDIA, jetson, or the device file, such as /dev/dri/renderD128.',
    ),
  vendor: z.enum(['nvidia', 'amd', 'intel', 'other']).describe('Its vendor.'),
  model: z.string().max(128).describe('Its name.'),
  memory: z.int().min(0).describe('Bytes; 0 if that is not known.'),
});

/** The GPU values that change constantly. */
export const gpuUsageSchema = z.strictObject({
  id: z.string().max(128),
  load: z.number().min(0).max(1).optional().describe('Share of the time that it is busy.'),
  memory: z.int().min(0).optional().describe('Bytes in use.'),
  celsius: z.number().optional().describe('Its temperature.'),
});

export const diskFactsSchema = z.strictObject({
  path: z.string().max(1_024).describe('Where it is mounted.'),
  bytes: z.int().min(0).describe('Its size.'),
  kind: z.enum(['ssd', 'hdd', 'other']).describe('Whether it is a spinning disk.'),
});

export const runtimeVersionSchema = z.strictObject({
  name: z.string().max(64).describe('Name of the runtime, as in a manifest.'),
  version: z.string().max(64).describe('The version that the runtime reports.'),
});

export const engineProblemCharsMax = 1_024;

export const syncSupportSchema = z.strictObject({
  problem: z.string().max(1_024).optional().describe('What it lacks for them. Absent: nothing.'),
  weakness: z
    .string()
    .max(1_024)
    .optional()
    .describe("Why those in its agent's directory would have the weaker promise."),
  weakDisks: z
    .array(
      z.strictObject({
        name: z.string().max(63).describe('Name of the disk.'),
        weakness: z.string().max(1_024).describe('Why those on it would have the weaker promise.'),
      }),
    )
    .max(64)
    .optional()
    .describe('The same for its named disks.'),
});

export const machineFactsSchema = z.strictObject({
  arch: z.string().max(32).describe('CPU architecture, such as x64 or arm64.'),
  gpus: z.array(gpuSchema).max(64),
  disks: z.array(diskFactsSchema).max(64),
  runtimes: z
    .array(runtimeVersionSchema)
    .max(64)
    .describe('Each version of each runtime; the default version comes first.'),
  devices: z.array(z.string().max(256)).max(modelLimits.devicesMax).optional(),
  lans: nodeLansSchema,
  engineProblem: z.string().max(engineProblemCharsMax).optional(),
  sync: syncSupportSchema.optional(),
  isolationProblem: z.string().max(256).optional(),
  git: z.boolean().optional(),
  lacks: z.array(z.string().max(256)).max(16).optional(),
});

export type Gpu = z.infer<typeof gpuSchema>;
export type GpuUsage = z.infer<typeof gpuUsageSchema>;
export type MachineFacts = z.infer<typeof machineFactsSchema>;
export type RuntimeVersion = z.infer<typeof runtimeVersionSchema>;
