// The diff and placement in the response to `POST /api/apply?dryRun=true`.

import { z } from 'zod';
import { manifestKinds } from '../../model/manifest/sections.ts';

export const objectDiff = z
  .strictObject({
    kind: z.enum(manifestKinds).describe('Kind of the object.'),
    name: z.string().describe('Name of the object.'),
    path: z
      .string()
      .describe(
        'Dotted path of one value in the object, such as `spec.replicas`; or a value that it uses, such as `secret/key`.',
      ),
    before: z.unknown().exactOptional().describe('The current value; absent if unset.'),
    after: z.unknown().exactOptional().describe('The new value; absent if it would be unset.'),
  })
  .describe('One value that would change. A list counts as one value.');

export type ObjectDiff = z.infer<typeof objectDiff>;

export const plannedReplica = z
  .strictObject({
    service: z.string().describe('Name of the service.'),
    index: z.number().int().describe('Replica index, from 0.'),
    node: z
      .string()
      .nullable()
      .describe('The node that it runs on, or would be placed on; null when none fits.'),
    app: z.string().exactOptional().describe('Its app, whose replicas all go to the same node.'),
    reason: z.string().exactOptional().describe('Why no node fits, counted over all nodes.'),
  })
  .describe('One replica of a service that would change.');

export type PlannedReplica = z.infer<typeof plannedReplica>;

export const plannedVolume = z
  .strictObject({
    name: z.string().describe('Name of the volume.'),
    outcome: z
      .enum(['failsOver', 'waits', 'lost', 'losesCopy'])
      .describe(
        'failsOver: by itself; waits: for a manual failover; lost: it has no whole copy; losesCopy: it keeps running.',
      ),
    losesNothing: z
      .literal(true)
      .exactOptional()
      .describe('With failsOver: its group continues from current mirrors.'),
    isIdle: z
      .literal(true)
      .exactOptional()
      .describe('Its apps are stopped or deleted, so it counts only if it is lost.'),
    text: z.string().describe('What is lost and what waits, as a sentence that follows the name.'),
  })
  .describe('One volume that the loss of a node affects.');

export type PlannedVolume = z.infer<typeof plannedVolume>;

export const crowdedNode = z.strictObject({
  node: z.string().describe('Name of the node.'),
  neededBytes: z.number().describe('The memory that its replicas declare, or else were measured to use.'),
  memoryBytes: z.number().describe('The memory that it has.'),
});

export type CrowdedNode = z.infer<typeof crowdedNode>;

export const plannedQuorum = z.strictObject({
  outcome: z
    .enum(['holds', 'lost', 'unknown'])
    .describe('unknown: it depends on a voter whose machine is not known.'),
  left: z.int().describe('Connected voters on other machines.'),
  need: z.int().describe('Voters that make a quorum.'),
  voters: z.int().describe('All voters.'),
});

export type PlannedQuorum = z.infer<typeof plannedQuorum>;

export const plannedAddress = z.strictObject({
  address: z.string().describe('The shared address.'),
  outcome: z.enum(['stays', 'moves', 'lost']).describe('lost: no other node can hold it.'),
});

/** What the scheduler has to say about a request that was not applied. */
export interface DryRunPlan {
  readonly placement: readonly PlannedReplica[];
  /** Sentences. */
  readonly warnings: readonly string[];
}
