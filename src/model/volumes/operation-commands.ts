// The commands of a move, a restore and an import (operations.ts).

import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';
import type { Fenced } from '../preconditions.ts';
import type { Converted, ShowPathsBody } from './conversion-schema.ts';
import type { DataSource, Generation, OriginalMarks } from './status-schema.ts';
import type { VersionChange } from './version-changes.ts';

export const moveBodySchema = z.strictObject({
  to: nameSchema.describe('The node that gets the volume.'),
  copyFrom: nameSchema
    .optional()
    .describe(
      'Moves only the copy of this holder, which keeps it until the new one is complete. No service stops.',
    ),
});

/** The services that keep their version although the restored data is of another, and the id that restores it again. */
export interface OtherVersionRequest {
  readonly services: readonly string[];
  readonly entry?: string;
}

export type OperationRequest = {
  readonly name: string;
  readonly to: string;
} & (
  | { readonly operation: 'move' }
  /** `sources`: by name, for the volume and any others that change with it. One that does not exist is created. */
  | {
      readonly operation: 'restore' | 'import';
      readonly sources: Readonly<Record<string, DataSource>>;
      readonly isOwnerOutdated?: true;
      readonly emptied?: readonly string[];
      /** The data is of an earlier volume of the same name. */
      readonly isOfEarlier?: true;
      /** The services and jobs that get the version of the data. */
      readonly version?: readonly VersionChange[];
      /** Instead of `version`. */
      readonly otherVersion?: OtherVersionRequest;
    }
);

/** Refused unless the volume `name` has the operation `id`, in the step that the command ends. */
export type OperationStep = { readonly name: string; readonly id: string } & (
  | { readonly kind: 'volume.stop' }
  | { readonly kind: 'volume.finish' }
  /** By the name of each volume: the final data of a move, and when a conversion has last read the original. */
  | {
      readonly kind: 'volume.commit';
      readonly generations: Readonly<Record<string, Pick<Generation, 'epoch' | 'number'>>>;
      readonly readAt?: Readonly<Record<string, string>>;
      readonly marks?: Readonly<Record<string, OriginalMarks>>;
    }
  | { readonly kind: 'volume.abort'; readonly error: string }
);

/** Begins a move for the drain of the volume's node, or below level 6 back to its `displacedFrom`. */
export interface Evacuation {
  readonly kind: 'volume.evacuate';
  readonly name: string;
  readonly to: string;
}

export type OperationCommand =
  | ({ readonly kind: 'volume.begin'; readonly id: string } & OperationRequest)
  /** Begins a conversion (conversion.ts). */
  | {
      readonly kind: 'volume.convert';
      readonly id: string;
      readonly app: string;
      readonly to: string;
      readonly volumes: readonly Converted[];
      /** The apps that its commit protects. */
      readonly protects?: readonly string[];
    }
  /** Sets what the converted paths of an app show. */
  | ({ readonly kind: 'volume.showPaths'; readonly app: string } & ShowPathsBody)
  | (Fenced & (OperationStep | Evacuation));

export const operationCommandKinds = {
  'volume.begin': true,
  'volume.convert': true,
  'volume.showPaths': true,
  'volume.evacuate': true,
  'volume.stop': true,
  'volume.finish': true,
  'volume.commit': true,
  'volume.abort': true,
} as const;
