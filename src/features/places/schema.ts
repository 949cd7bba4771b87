// The commands that record the places of nodes (src/model/volumes/places.ts), and the requests that accept files as they are.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { Phrase } from '../../model/refusals/template.ts';
import { type Place, placeSchema } from '../../model/volumes/place-schema.ts';

const acceptDiskBodySchema = z.strictObject({
  disk: placeSchema.shape.name.optional().describe('The name of the disk. Absent: `default`.'),
});

const acceptVolumeBodySchema = z.strictObject({
  epoch: z
    .int()
    .min(1)
    .optional()
    .describe('The epoch of the volume that the user has seen. Another one is refused. Absent: any.'),
});

export type PlaceCommand =
  | (Fenced & { readonly kind: 'node.places'; readonly node: string; readonly places: readonly Place[] })
  | { readonly kind: 'node.acceptDisk'; readonly name: string; readonly disk: string };

export const placeModel = {
  commands: commandSet<PlaceCommand>({ 'node.places': 4, 'node.acceptDisk': 4 }),
  bodies: { AcceptDiskBody: acceptDiskBodySchema, AcceptVolumeBody: acceptVolumeBodySchema },
  refusals: {
    'disk-not-accepted': (cause: Phrase) => `Nothing was accepted: ${cause}.`,
    'agent-not-ready': (node: string, state: string) => `${node} is ${state}: start its agent first`,
    'no-disk-missing': (node: string) => `${node} misses no disk`,
    'disk-failing': (node: string) =>
      `the disk of ${node} is failing: repair it and mount it again, or replace it`,
    /** The problem is the agent's report, as the row of the node has it. */
    'disk-not-mounted': (problem: string) => `${problem}: mount its disk`,
  },
} satisfies FeatureModel;
