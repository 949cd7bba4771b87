// The row from which agents make ambassadors (agent/network/names/ambassadors.ts). The ambassador of a service is an idle container with
// its names and labels, on a node that does not run it. So the engine's DNS server and its socket show the services of all nodes.

import { z } from 'zod';

export const ambassadorLevel = 6;

const ambassadorSchema = z.strictObject({
  app: z.string(),
  /** That of its first container under Compose. */
  name: z.string(),
  /** The service that has its ports: itself, or the one whose network it shares. Absent: it is on its node's network. */
  target: z.string().optional(),
  /** Those of the engine. */
  networks: z.array(
    z.strictObject({
      name: z.string(),
      aliases: z.array(z.string()),
      address: z.string().optional(),
      /** Its container does not join that network, so its own node needs the ambassador, too. */
      isAbsent: z.literal(true).optional(),
    }),
  ),
  /** Absent: no proxy may serve it by its labels. */
  listing: z
    .strictObject({ labels: z.record(z.string(), z.string()), variables: z.record(z.string(), z.string()) })
    .optional(),
  /** The ids of the proxies that served it on its own host. Absent: any. */
  servedBy: z.array(z.string()).optional(),
});

const proxySchema = z.strictObject({
  /** Its app, or `NODE/PROJECT` if it runs under Compose. */
  id: z.string(),
  /** One of the two is present. */
  service: z.string().optional(),
  node: z.string().optional(),
  networks: z.array(z.string()),
  readsLabels: z.literal(true).optional(),
  /** The services of other apps through which it may ask the engine. They must show it the containers of its own node. */
  sockets: z.array(z.string()).optional(),
});

export const ambassadorsRowSchema = z.strictObject({
  services: z.record(z.string(), ambassadorSchema),
  proxies: z.array(proxySchema),
});

export type Ambassador = z.infer<typeof ambassadorSchema>;
export type AmbassadorsRow = z.infer<typeof ambassadorsRowSchema>;
