// What a container finds the same on every node: the subnets of its app, its addresses there, and its time zone.
// Agents report what they have given it, apply keeps the first result (src/server/state/apply/site.ts), and assignments ask for that.

import { z } from 'zod';
import { networkNameSchema, sharedNetworkLimits, subnetSchema } from '../network/shared-network-schema.ts';
import { isZoneName } from '../schedule-zones.ts';
import { fileOriginSchema, mountedArchiveSchema } from './mounted-files-schema.ts';

/** An assignment has these fields from this level on, and only then does its agent report any. */
export const siteLevel = 6;

/** Begins the labels in which an adoption passes the addresses of the original container. Apply moves them into the status. */
export const formerAddressLabel = 'orion/former-address-';

const zoneNameSchema = z.string().refine(isZoneName);

const subnetShape = {
  network: networkNameSchema.describe('The network that has this subnet.'),
  subnet: subnetSchema.describe('Such as 172.16.128.0/22.'),
  gateway: z.ipv4().describe('The address of the node there, from which the proxy connects.'),
};

const originSchema = z.strictObject({
  ...fileOriginSchema.shape,
  target: z.string().describe('Their path in the container.'),
  digest: z.string().describe('That of the archive which was sent from there.'),
  current: mountedArchiveSchema
    .optional()
    .describe('The files as they are there by now. Absent: as they were sent.'),
});

export const siteSchema = z
  .strictObject({
    subnets: z
      .array(
        z.strictObject({
          ...subnetShape,
          addresses: z.record(z.string(), z.ipv4()).describe('By the index of the replica.'),
        }),
      )
      .optional()
      .describe('Those of its app on which it has run.'),
    formerAddresses: z.array(z.string()).optional().describe('Those of the container that was adopted.'),
    timeZone: z
      .strictObject({
        name: z.string().describe('Such as Europe/Berlin.'),
        node: z.string().describe('The node whose zone it follows.'),
      })
      .optional()
      .describe('What its mounts of /etc/localtime and /etc/timezone show.'),
    origins: z
      .array(originSchema)
      .optional()
      .describe('Of its mounted files. On such a node, it mounts the path in place of the archive.'),
  })
  .optional()
  .describe('What its containers get on every node.');

export const siteReportSchema = z.strictObject({
  subnets: z
    .array(z.strictObject({ ...subnetShape, address: z.ipv4() }))
    .max(sharedNetworkLimits.networksMax + 1),
  /** That of the node. */
  timeZone: zoneNameSchema.optional(),
});

const askedSubnetSchema = z.strictObject({
  ...subnetShape,
  /** Which network of the app gets it (agent/runtimes/containers/app-bridges.ts). */
  part: z.string(),
  /** file: its file names it. kept: the app has had it. new: no other app has it, but the app may have another one already. */
  origin: z.enum(['file', 'kept', 'new']),
  /** Containers that orion does not run may be on the engine's network of that name. */
  isShared: z.literal(true).optional(),
  /** That of the replica. */
  address: z.ipv4().optional(),
  /** Its file names `address`. */
  isFixed: z.literal(true).optional(),
  /** The addresses of all replicas of the app. */
  reserved: z.array(z.string()),
});

export const askedSiteSchema = z.strictObject({
  /** Of all networks of its app. */
  subnets: z.array(askedSubnetSchema),
  /** Of the adopted containers: that of the replica, and all of its app. They count where the app has got their subnet. */
  former: z.strictObject({ own: z.array(z.string()), reserved: z.array(z.string()) }).optional(),
  /** Absent: that of the node. */
  timeZone: zoneNameSchema.optional(),
  /** Of its mounted files (M5 of mounted-files.ts). */
  origins: z.array(originSchema).optional(),
});

export type Site = NonNullable<z.infer<typeof siteSchema>>;
export type Origin = z.infer<typeof originSchema>;
export type SiteReport = z.infer<typeof siteReportSchema>;
export type AskedSubnet = z.infer<typeof askedSubnetSchema>;
export type AskedSite = z.infer<typeof askedSiteSchema>;
