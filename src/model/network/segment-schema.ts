// The schemas of strict isolation (segments.ts).

import { z } from 'zod';

export const reachableSchema = z
  .enum(['networks', 'cluster'])
  .optional()
  .describe(
    'networks: only containers that share a network with it connect directly; cluster: all do, as when it is absent. An import of a Compose file sets it. A change creates no revision.',
  );

/** How a container is connected on its node. */
export const attachmentSchema = z.strictObject({
  /** The id of its segment. Empty: the app has only one, which is on the app's usual network. */
  segment: z.string(),
  /** All its networks are internal. */
  isInternal: z.literal(true).optional(),
  /** The ids of the links that it joins. */
  links: z.array(z.string()),
});

export const segmentsRowSchema = z.strictObject({
  /** The services that only some containers may reach. */
  closed: z.array(z.string()),
  /** Of every app. */
  segments: z.array(
    attachmentSchema.extend({
      app: z.string(),
      /** The closed services that it may reach, and the open ones, too, if it is internal. */
      reaches: z.array(z.string()),
    }),
  ),
  /** A proxy shows it to reach a closed service through another node. No container has it. */
  relayKey: z.string(),
  /** The setting is absent, so an agent that may not change the firewall relies on its engine (../scheduling/isolation.ts). */
  isDefault: z.literal(true).optional(),
});

export type Attachment = z.infer<typeof attachmentSchema>;
export type SegmentsRow = z.infer<typeof segmentsRowSchema>;
