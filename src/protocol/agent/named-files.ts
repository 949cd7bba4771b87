// The messages about named files. The leader responds to each report with a plan.

import { z } from 'zod';
import { nameSchema } from '../../model/name-schema.ts';
import { digestsSchema, sha256Schema } from '../../model/services/named-file-schema.ts';
import { namedFileLimits } from '../../model/services/named-files.ts';
import { agentMessage } from './declare.ts';

const portSchema = z.int().min(1).max(65_535);

const wantedFileSchema = z.strictObject({
  sha256: sha256Schema,
  /** `none`: it has no URL. `active`: a leader has told this node to download it. */
  origin: z.enum(['none', 'known', 'active']),
  /** Nodes from which the copy has failed. */
  skipped: z.array(nameSchema),
});

/** Sent on each connection, after a change, and when the agent needs a plan. */
export const fileReport = agentMessage({
  type: 'files',
  body: {
    requestId: z.int(),
    /** Where it serves files to other nodes. */
    port: portSchema.optional(),
    held: digestsSchema,
    partial: digestsSchema,
    wanted: z.array(wantedFileSchema).max(namedFileLimits.perNodeMax),
  },
});

const fileSourceSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('node'), node: z.string(), address: z.string(), port: portSchema }),
  z.strictObject({ kind: z.literal('origin') }),
  /** A node that may have the file is about to report. */
  z.strictObject({ kind: z.literal('wait') }),
  /** `offline`: the nodes that had it when they were last connected. */
  z.strictObject({ kind: z.literal('missing'), offline: z.array(z.string()) }),
]);

const filePlan = agentMessage({
  type: 'files.plan',
  body: {
    requestId: z.int(),
    /** By the digests of `wanted`. */
    sources: z.record(sha256Schema, fileSourceSchema),
    /** Of `held`: no service names them. */
    unused: digestsSchema,
    /** Of `held`: the node can fetch them again, or only a rollback needs them. */
    spare: digestsSchema,
    /** By the digests of the report: the nodes that may copy it. Absent: every node. */
    readers: z.record(sha256Schema, z.array(z.string())).optional(),
  },
});

const uploadShape = { sha256: sha256Schema, bytes: z.int().min(0) };

export const fileOrders = [
  filePlan,
  /** Like `tunnel`, for an upload (T6 of tunnel.ts). */
  agentMessage({
    type: 'files.upload',
    body: { id: z.string().max(64), ...uploadShape },
  }),
  /** Asks for a copy of a file that was just uploaded to another node. */
  agentMessage({ type: 'files.copy', body: { sha256: sha256Schema } }),
] as const;

export type FileReport = z.infer<typeof fileReport.schema>;
export type FilePlan = z.infer<typeof filePlan.schema>;
export type FileSource = z.infer<typeof fileSourceSchema>;
export type WantedFile = z.infer<typeof wantedFileSchema>;
export type FileUpload = z.infer<z.ZodObject<typeof uploadShape>>;
