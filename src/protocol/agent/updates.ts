// The calls with which the leader finds, tries and prepares updates (src/features/updates/).

import { z } from 'zod';
import { releaseNotesSchema } from '../../model/services/update-schema.ts';
import { volumeIdSchema } from '../../model/services/volume-schema.ts';
import { rolloutKeepSchema } from '../../model/volumes/keep-schema.ts';
import { assignedSchema } from './assigned-schema.ts';
import { trialServiceSchema } from './backup-orders.ts';
import { agentCall } from './declare.ts';

export const updateMessageCharsMax = 2_000;

/** The problem of a check whose tag does not exist. */
export const noSuchTag = 'the registry has no such image or tag';

const messageSchema = z.string().max(updateMessageCharsMax).optional();

/** How many of the highest tags a check considers. */
export const releaseCandidatesMax = 32;

const tagSchema = z.string().regex(/^\w[\w.-]{0,127}$/);
const digestSchema = z.string().regex(/^sha(256|512):[\da-f]{64,128}$/);

/** When images were built, by their digest, in milliseconds since 1970. It is 0 for one without a real date. */
const datesSchema = z
  .record(digestSchema, z.number())
  .refine((dates) => Object.keys(dates).length <= releaseCandidatesMax + 1);

const questionSchema = z.strictObject({
  /** Takes the place of the image's own tag. */
  tag: z.string().optional(),
  /** Selects the highest tag in this range. */
  range: z.string().optional(),
  /** The digests of the image that runs. */
  current: z.array(z.string()),
  /** A digest that the leader has already compared with these. */
  seen: z.string().optional(),
  /** As nodes report them. The image must have all. */
  architectures: z.array(z.string()),
  /** Those of the last response. */
  dates: datesSchema.optional(),
  /** Asks for `releaseNotes` if there is a newer image. That counts as a pull. */
  wantsNotes: z.literal(true).optional(),
});

const foundSchema = z.strictObject({
  tag: tagSchema,
  digest: digestSchema,
  /** It has the same image for these architectures as the current one. Absent if it was seen. */
  isCurrent: z.boolean().optional(),
  /** The tag of the latest release, if the question has neither a tag nor a range. */
  higher: tagSchema.optional(),
  /** Why the search for `higher` has failed. */
  unsearched: messageSchema,
  /** A higher tag that was passed over, because its image is too old. */
  stray: tagSchema.optional(),
  /** Null if the labels of the newer image name none. Absent if they were not read. */
  releaseNotes: releaseNotesSchema.nullable().optional(),
  dates: datesSchema.optional(),
});

/**
 * Asks the registry of `replica`, which has only what selects its image. Nothing is pulled. The agent gives up when the registry is
 * silent, so the timeout only ends a check that creeps.
 */
export const checkRegistry = agentCall({
  request: 'updates.check',
  response: 'updates.checked',
  body: { replica: assignedSchema, question: questionSchema },
  result: { found: foundSchema.optional(), error: messageSchema },
  timeoutMs: 3_600_000,
});

const trialBody = { services: z.array(trialServiceSchema), groups: z.array(z.array(volumeIdSchema)) };
/** `failure`: a service did not work. `obstacle`: the trial could not run. Without either, the services have passed. */
const trialResult = { failure: messageSchema, obstacle: messageSchema };
const trialMs = 4 * 3_600_000;

/** Starts `services` in isolation, on the data that the node has of each group of volumes. */
export const tryUpdate = agentCall({
  request: 'updates.try',
  response: 'updates.tried',
  body: trialBody,
  result: trialResult,
  timeoutMs: trialMs,
  isCancellable: true,
});

/** As {@link tryUpdate}, for the images that run now. It asks no registry, and gives way to any other trial. */
export const tryRunning = agentCall({
  request: 'updates.tryRunning',
  response: 'updates.triedRunning',
  body: trialBody,
  /** `leftOut`: the sidecars that seem to need the internet. */
  result: { ...trialResult, leftOut: z.array(z.string()).optional() },
  timeoutMs: trialMs,
  isCancellable: true,
});

/** The agent reads a copy for at most so long. */
export const verifyCopyMs = 5 * 60_000;

/** Compares the node's copy of a volume with its checksums. The next copy repairs a damaged one. */
export const verifyCopy = agentCall({
  request: 'updates.verifyCopy',
  response: 'updates.verifiedCopy',
  body: { volume: volumeIdSchema },
  /** `isPartial`: the time was over before it had read everything. */
  result: { damage: messageSchema, isPartial: z.literal(true).optional(), error: messageSchema },
  timeoutMs: 2 * verifyCopyMs,
  isCancellable: true,
});

/** Does the slow part of {@link keepForUpdate} while the services run. `error`: that call would fail. */
export const draftForUpdate = agentCall({
  request: 'updates.draft',
  response: 'updates.drafted',
  body: { volumes: z.array(volumeIdSchema) },
  result: { error: messageSchema },
  timeoutMs: 24 * 3_600_000,
});

/** Keeps the data of a group whose services have stopped, as before a rollout. Doing it twice is harmless. */
export const keepForUpdate = agentCall({
  request: 'updates.keep',
  response: 'updates.kept',
  body: { keep: rolloutKeepSchema },
  result: { error: messageSchema },
  timeoutMs: 3_600_000,
});

export type RegistryQuestion = z.infer<typeof questionSchema>;
export type ImageDates = z.infer<typeof datesSchema>;
export type FoundImage = z.infer<typeof foundSchema>;
