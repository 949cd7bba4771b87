// The messages about Dockerfile builds. The leader polls the builder, and relays its output.

import { z } from 'zod';
import { storedImageSchema } from '../../model/services/stored-image.ts';
import { assignedSchema } from './assigned-schema.ts';
import { agentCall, agentMessage, type ResultOf } from './declare.ts';

export const buildFailureCharsMax = 4_000;

/** Only previews need the image. Such builds run next to the others, and so never delay them. */
const isPreview = z.literal(true).optional();

const orderSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('start'),
    /** A replica that needs the image, with only the secrets of its build. */
    assigned: assignedSchema,
    /** The pushed images that it may build on. */
    pushed: z.array(z.strictObject({ reference: z.string(), image: storedImageSchema })),
    /** A privileged service or job needs the image, so the build uses no cached layers. */
    isPrivileged: z.literal(true).optional(),
    isPreview,
  }),
  /** Keeps the build alive. `service`: the one whose layer cache would help. */
  z.strictObject({ kind: z.literal('poll'), service: z.string(), isPreview }),
  /** Cancels the build, or discards its result. */
  z.strictObject({ kind: z.literal('drop') }),
]);

const stateSchema = z.discriminatedUnion('kind', [
  /** `cachedAtMs`: when it last built the service, or 0. `queued`: the number of builds that this one would wait for. */
  z.strictObject({ kind: z.literal('absent'), cachedAtMs: z.number(), queued: z.int() }),
  z.strictObject({ kind: z.literal('running') }),
  z.strictObject({ kind: z.literal('built'), image: storedImageSchema }),
  z.strictObject({
    kind: z.literal('failed'),
    message: z.string().max(buildFailureCharsMax),
    /** Another node may succeed. */
    isFaultOfNode: z.boolean(),
  }),
]);

/** Starts, polls or drops the build of an image. `output` has the whole lines since the last response. */
export const orderBuild = agentCall({
  request: 'build.order',
  response: 'build.report',
  body: { image: z.string(), order: orderSchema },
  result: { state: stateSchema, output: z.string() },
  timeoutMs: 3_000,
});

/** To the agent of a waiting replica: the build is alive. `output` goes to the replica's log. */
export const buildProgress = agentMessage({
  type: 'build.progress',
  body: {
    assignmentId: z.string(),
    output: z.string(),
    /** Instead: why no build can start, for the replica's status. */
    obstacle: z.string().optional(),
  },
});

export type BuildOrder = z.infer<typeof orderSchema>;
export type BuildStart = Omit<Extract<BuildOrder, { kind: 'start' }>, 'kind'>;
export type BuildState = z.infer<typeof stateSchema>;
export type BuildReport = ResultOf<typeof orderBuild>;
export type BuildProgress = z.infer<typeof buildProgress.schema>;
