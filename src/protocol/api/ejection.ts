// What `orion eject` reads of an app: everything that its containers get from the cluster, except for their volumes.

import { z } from 'zod';
import { imageIdSchema } from '../../model/services/image-pin.ts';
import { mountedArchiveSchema } from '../../model/services/mounted-files-schema.ts';

const contentsSchema = z.strictObject({
  name: z.string().describe('Name of the service.'),
  image: z
    .strictObject({
      name: z.string().optional().describe('Its name in the manifest. Absent: the cluster has built it.'),
      pin: imageIdSchema.optional().describe('The exact image. Absent: no replica has started yet.'),
      isStored: z.boolean().describe('It was built by the cluster, or pushed to it.'),
    })
    .describe('The image that has run last.'),
  env: z.record(z.string(), z.string()).describe('Its variables, with their settings and secrets.'),
  secrets: z.record(z.string(), z.string()).describe('The secrets of its variables and shares, by name.'),
  files: z
    .array(
      z.strictObject({
        target: z.string().describe('Its path in the container.'),
        base64: z.string().describe('Its content.'),
        mode: z.int().describe('Its permissions.'),
        isSecret: z.boolean().describe('It is a secret, and not a setting.'),
      }),
    )
    .describe('Its settings and secrets that are files.'),
  mountedFiles: z
    .array(
      z.strictObject({
        target: z.string().describe('Its path in the container.'),
        files: mountedArchiveSchema.pick({ digest: true, bytes: true }).describe('The archive.'),
        secret: z.string().optional().describe('Decrypts the archive. Absent: it is a plain tar file.'),
      }),
    )
    .describe('Its mounted files.'),
});

export const ejectionSchema = z.strictObject({
  services: z.array(contentsSchema).describe('One for each service of the app.'),
});

export type ContainerContents = z.infer<typeof contentsSchema>;
export type Ejection = z.infer<typeof ejectionSchema>;
