// The formats of a takeover (takeover.ts), and of the request by which machines compare theirs.

import { z } from 'zod';
import { takeoverListMax } from './takeover.ts';

const id = z.string().regex(/^[\w-]{1,64}$/);
const name = z.string().regex(/^[\w.-]{1,253}$/);
const api = z.string().regex(/^https?:\/\/[!-~]{1,300}$/);
const time = z.iso.datetime();
const listOf = <Item extends z.ZodType>(item: Item, max = takeoverListMax) =>
  z.array(item).max(max).readonly();

const takeoverSchema = z.strictObject({
  id: id.describe('Random. It identifies the side that begins here, since rivals reach the same epoch.'),
  clusterId: id,
  epoch: z.int().min(0),
  peer: name.describe('The peer that has signed it.'),
  storeId: id.describe('The disk of that peer.'),
  api: api.describe('The URL of that peer.'),
  time,
  formers: listOf(z.strictObject({ name, api })).describe('The peers that were left behind.'),
  staying: listOf(name, 10_000).describe('The nodes that keep their apps. All others give way.'),
  follows: listOf(z.strictObject({ id, time })).describe('The earlier takeovers of this side, oldest first.'),
  overrules: listOf(id).describe('The rivals that a user has decided against.'),
});

export const signedTakeoverSchema = z.strictObject({
  takeover: takeoverSchema,
  certificates: listOf(z.string().max(4_096)).describe(
    'The chain of the peer (PEM). Empty in an insecure cluster.',
  ),
  signature: z.string().max(256),
});

/** Of `Signers` (takeover-signers.ts), as the leader sends them. */
export const signersSchema = z.strictObject({
  keys: z.array(z.string()).readonly(),
  removedDisks: z.array(z.string()).readonly(),
});

export const takeoverOfferSchema = z.strictObject({
  offered: signedTakeoverSchema.optional().describe('The takeover that the caller follows.'),
});

export const takeoverReplySchema = z.strictObject({
  signed: signedTakeoverSchema
    .optional()
    .describe('The takeover that this peer follows, or has given way to.'),
  hasGivenWay: z.boolean(),
  epoch: z.int().min(0),
  away: listOf(name).describe('The former peers that have not rejoined.'),
  removedDisks: listOf(id).describe('The disks of the peers whose takeover this side does not follow.'),
});

export type TakeoverReply = z.infer<typeof takeoverReplySchema>;
