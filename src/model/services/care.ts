// The duties that orion has taken over for a Compose service from a tool such as Watchtower or autoheal (src/importing/caretakers/).
// That tool may have been in another project, so labels record them for later starts.

import { z } from 'zod';
import type { Service } from '../objects.ts';
import { updatePolicySchema } from './update-schema.ts';

export const careSchema = z.object({
  update: updatePolicySchema.optional(),
  /** Its container is restarted when it is unhealthy. */
  restarts: z.literal(true).optional(),
});

export type Care = z.infer<typeof careSchema>;

export const careLabels = { update: 'orion/replaces-updater', restarts: 'orion/replaces-healer' } as const;

/** Undefined if it has none. */
export function storedCareOf({ metadata: { labels }, spec }: Service): Care | undefined {
  const care: Care = {
    ...(careLabels.update in labels && spec.update !== undefined && { update: spec.update }),
    ...(careLabels.restarts in labels && { restarts: true }),
  };
  return Object.keys(care).length === 0 ? undefined : care;
}
