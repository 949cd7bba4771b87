// What an agent needs to name and keep the containers of a Compose service (agent/runtimes/containers/names.ts).

import { z } from 'zod';

export const composeServiceSchema = z.strictObject({
  app: z.string(),
  /** Of its first container. */
  name: z.string(),
  /** Absent: it has one on every node. */
  replicas: z.int().optional(),
  /** Where it runs, if it does. */
  node: z.string().optional(),
  /** The machine on which its app ran under Compose, or has its converted data from. */
  home: z
    .strictObject({
      node: z.string(),
      /** The paths, and the names of the engine's volumes, that have become volumes of its app. */
      sources: z.array(z.string()),
      /** All services of the app have been ready, so no failure leads back to the original containers. */
      hasWorked: z.boolean(),
      /** The app has got the files that containers from before then had outside their mounts. */
      adoptedAt: z.string().optional(),
    })
    .optional(),
});

export type ComposeService = z.infer<typeof composeServiceSchema>;
