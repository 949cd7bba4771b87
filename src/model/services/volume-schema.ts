// Schemas of the volumes that services, jobs and replicas mount. src/features/volumes has the kind Volume.

import { z } from 'zod';

export const volumeMountSchema = z.strictObject({
  volume: z.string().describe('Name of the volume. Apply creates it if it does not exist.'),
  target: z
    .string()
    .optional()
    .describe(
      'Absolute path at which the program sees it. A process finds it in ORION_VOLUME_<NAME> instead.',
    ),
  readOnly: z.literal(true).optional().describe('Mounts it read-only. Absent: writable.'),
  subPath: z
    .string()
    .optional()
    .describe('Mounts only this directory of the volume, and creates it if needed. Absent: all of it.'),
});

export type VolumeMount = z.infer<typeof volumeMountSchema>;
