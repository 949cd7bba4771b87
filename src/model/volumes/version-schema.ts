// The version of a volume's data: the images, files and plain values of the services and jobs that last ran on it.
//
// The leader describes each member, and the volume's node records it when the member starts (agent/volumes/versions/). The record
// then follows the data into copies, kept data and backups. It names secrets, but has none of their values.
// A record that comes back from a node or a repository is untrusted input (src/features/volumes/versions/restore-plan.ts).

import { z } from 'zod';
import { KiB } from '../../lib/limits.ts';
import { commitSchema } from '../commit.ts';
import { modelLimits } from '../limits.ts';
import { imageIdSchema } from '../services/image-pin.ts';
import { updatedViaMax } from '../services/replaced-images.ts';

export const versionLimits = {
  /** One record, as JSON. The version of data with a larger one is unknown. */
  recordBytesMax: 512 * KiB,
  /** Different versions whose summaries one response has. */
  listedMax: 256,
  /** Those summaries, as JSON. */
  listedBytesMax: 1_024 * KiB,
} as const;

/** The name of a service, or `job/NAME`. */
const memberName = z.string().regex(/^(job\/)?[\w.-]{1,253}$/);

/** The hash of the record's text. */
export const versionIdSchema = z.string().regex(/^[\da-f]{32}$/);

export const recordedMemberSchema = z.object({
  name: memberName,
  /** The fields of its spec that `programOf` selects. */
  program: z.record(z.string(), z.unknown()),
  /** Absent until a replica has reported it, and in a job. */
  image: imageIdSchema.optional(),
  /** The ids of the variants of a pushed image. */
  pushed: z.array(z.string().max(160)).max(16).optional(),
  /** The image that its manifest names, if an update has chosen another. */
  updatedFrom: z.string().max(512).optional(),
  /** The images of the updates in between. */
  updatedVia: z.array(z.string().max(512)).max(updatedViaMax).readonly().optional(),
  commit: commitSchema.optional(),
  /** It was privileged, so only an admin can have chosen this version. */
  wasPrivileged: z.literal(true).optional(),
  /** The texts of the settings that it uses. */
  settings: z.record(z.string(), z.string()).optional(),
  /** The ids of the versions of its secrets. */
  secretVersions: z.record(z.string(), z.string()).optional(),
});

export const versionRecordSchema = z.object({
  format: z.literal(1),
  members: z.array(recordedMemberSchema).max(modelLimits.appMembersMax),
});

const printable = z.string().regex(/^[!-+\--~]{1,512}$/);
const fingerprint = z.string().regex(/^[\da-f]{12}$/);

/** Enough of a recorded member to show it, and to compare it with another. */
export const memberSummarySchema = z.strictObject({
  name: memberName,
  image: printable.optional(),
  digest: printable.optional(),
  files: fingerprint,
  values: fingerprint,
});

/** By the id of their record. */
export const versionSummariesSchema = z.record(
  versionIdSchema,
  z.array(memberSummarySchema).max(modelLimits.appMembersMax),
);

export type RecordedMember = z.infer<typeof recordedMemberSchema>;
export type VersionRecord = z.infer<typeof versionRecordSchema>;
export type MemberSummary = z.infer<typeof memberSummarySchema>;
export type VersionSummaries = z.infer<typeof versionSummariesSchema>;
