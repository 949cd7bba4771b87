// The parts that objects of all kinds share: metadata, labels and conditions.

import { z } from 'zod';
import { labelKeyPattern } from './scheduling/label-selector.ts';

/** Decimal log index of an object's last change; opaque to clients. */
const resourceVersionSchema = z.string().regex(/^[0-9]{1,16}$/, 'a resourceVersion is a decimal number');

/** RFC 3339 in UTC with milliseconds, stamped by the leader. */
export const timestampSchema = z.iso.datetime();

/** Label keys and values: 1 to 63 (values: 0 to 63) characters of a-z, A-Z, 0-9, `-`, `_`, `.` and, in keys, `/`. */
export const labelsSchema = z.record(
  z.string().regex(labelKeyPattern, 'not a label key'),
  z.string().regex(/^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$/, 'not a label value'),
);

const metadataSchema = z.strictObject({
  name: z.string().describe('Unique among objects of its kind.'),
  uid: z.string().describe('Never reused: an object that is recreated under the same name gets a new one.'),
  labels: z.record(z.string(), z.string()).describe('For selectors.'),
  annotations: z.record(z.string(), z.string()).describe('Free-form data for programs; selectors ignore it.'),
  resourceVersion: resourceVersionSchema.describe(
    'Log index of the last change, for resuming watches and for If-Match. Opaque.',
  ),
  generation: z.int().min(1).describe('Starts at 1, and increases with every change of the spec.'),
  createdAt: timestampSchema.describe('Creation time, by the clock of the leader.'),
  updatedAt: timestampSchema.describe('Time of the last change.'),
  owner: z.string().optional().describe('`metadata.name` of the manifest that applied it.'),
});

/** The fields with which the schema of each kind begins. */
export const objectHead = <Kind extends string>(
  kind: Kind,
  aboutMetadata = 'Name, labels, versions and timestamps.',
): { kind: z.ZodLiteral<Kind>; metadata: typeof metadataSchema } => ({
  kind: z.literal(kind).describe('The kind of the object.'),
  metadata: metadataSchema.describe(aboutMetadata),
});

/** What a message about a failure quotes, for views that lead with it. */
export const causeSchema = z.strictObject({
  reason: z.string().optional().describe('The reason of the replica, such as CRASHED.'),
  message: z.string().describe('The message of the replica, or why no node fits.'),
});

export const conditionSchema = z.strictObject({
  type: z.string().describe('The type of the condition, such as Available, Placed or Progressing.'),
  status: z.enum(['True', 'False', 'Unknown']).describe('Whether it holds.'),
  reason: z.string().describe('One word in CamelCase, for programs.'),
  message: z.string().describe('One sentence, for people.'),
  cause: causeSchema.optional().describe('The failure that the message quotes.'),
  lastTransitionTime: timestampSchema.describe('When the status last changed.'),
});

export type Metadata = z.infer<typeof metadataSchema>;
export type Condition = z.infer<typeof conditionSchema>;
export type Cause = z.infer<typeof causeSchema>;
/** Why a rollout fails or is late. */
export type Setback = Pick<Condition, 'message' | 'cause'>;

export const timeZonesSchema = z
  .record(z.string(), z.string())
  .optional()
  .describe(
    'For its schedules that name no time zone: that of the machine on which they were first written. Absent: UTC.',
  );
