// The commands that record the places of nodes (src/model/volumes/places.ts), and the requests that accept files as they are.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { Phrase } from '../../model/refusals/template.ts';
import {
  type NamedDisk,
  namedDiskSchema,
  type Place,
  placeSchema,
} from '../../model/volumes/place-schema.ts';

const removeDiskBodySchema = z.strictObject({ disk: namedDiskSchema.shape.name });

const addDiskBodySchema = removeDiskBodySchema.extend({ path: namedDiskSchema.shape.path });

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
  | { readonly kind: 'node.addDisk'; readonly name: string; readonly disk: NamedDisk }
  | { readonly kind: 'node.removeDisk'; readonly name: string; readonly disk: string }
  | { readonly kind: 'node.acceptDisk'; readonly name: string; readonly disk: string };

export const placeModel = {
  commands: commandSet<PlaceCommand>({
    'node.places': true,
    'node.addDisk': true,
    'node.removeDisk': true,
    'node.acceptDisk': true,
  }),
  bodies: {
    AddDiskBody: addDiskBodySchema,
    RemoveDiskBody: removeDiskBodySchema,
    AcceptDiskBody: acceptDiskBodySchema,
    AcceptVolumeBody: acceptVolumeBodySchema,
  },
  refusals: {
    'disk-not-added': (cause: Phrase) => `The disk was not added: ${cause}.`,
    'disk-overlaps': (disk: string, path: string) =>
      `the node has the disk ${disk} at ${path}: choose another name and a path outside it, or remove that disk`,
    'too-many-disks': (max: number) => `a node has at most ${max} named disks`,
    'disk-exposed': (service: string, source: string) =>
      `${service} mounts ${source}, and could read all volumes there: choose a path outside it, or mount less`,
    'no-such-disk': (node: string, disk: string) => `The node "${node}" has no disk "${disk}".`,
    'disk-in-use': (node: string, disk: string, volume: string) =>
      `The volume "${volume}" uses the disk ${disk} of ${node}: delete it, or run \`orion node drain ${node}\` first.`,
    'disk-not-accepted': (cause: Phrase) => `Nothing was accepted: ${cause}.`,
    'agent-not-ready': (node: string, state: string) => `${node} is ${state}: start its agent first`,
    'no-disk-missing': (node: string) => `${node} misses no disk`,
    'disk-failing': (node: string) =>
      `the disk of ${node} is failing: repair it and mount it again, or replace it`,
    /** The problem is the agent's report, as the row of the node has it. */
    'disk-not-mounted': (problem: string) => `${problem}: mount its disk`,
  },
} satisfies FeatureModel;
