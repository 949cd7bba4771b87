// What an agent and the proxy of its machine tell each other over a local socket: one JSON text on each line.
//
// L1. Agents on one machine share a proxy. Each attaches its node, and all have rows from the same cluster; the newest count.
// L2. The proxy goes on when an agent ends or dies, with what it was told last.
// L3. When an agent of another build attaches, and none of the proxy's own build is connected, the proxy starts the program of that agent
//     and gives it its listening sockets. Then it ends its connections to agents: they connect again, to the same socket.
//
// The proxy is started as `node PROGRAM SOCKET`, where SOCKET is the path of that socket (lib/sole-socket.ts) in a directory that only this user
// may enter. It writes its log to standard output, and ends at once if another proxy answers there.

import { z } from 'zod';
import { deliveredSecretSchema, setVersionSchema } from './agent.ts';
import { networkRowsSchema } from './network.ts';
import { demandSchema, trafficSchema } from './traffic.ts';

export const toProxySchema = z.discriminatedUnion('type', [
  /** The first message. */
  z.strictObject({
    type: z.literal('attach'),
    node: z.string(),
    clusterId: z.string(),
    /** The agent's data directory, with its credentials. The proxy ends when none of these directories exists any more. */
    directory: z.string(),
    /** Whether other machines may connect: the cluster is locked, or the agent was started with --insecure. */
    isExposed: z.boolean(),
    /** Where routes and names are served. */
    ports: z.strictObject({ http: z.int(), https: z.int(), dns: z.int() }),
    /** The agent's build (lib/build.ts), and the path of its proxy program: see L3. */
    version: z.string(),
    program: z.string(),
  }),
  /** Rows of the cluster. `complete`: these are all. */
  z.strictObject({
    type: z.literal('rows'),
    version: setVersionSchema,
    complete: z.boolean(),
    rows: networkRowsSchema,
  }),
  /** All that this node may open: by name. */
  z.strictObject({ type: z.literal('secrets'), secrets: z.record(z.string(), deliveredSecretSchema) }),
  /** What the agent itself knows of the replicas on its node: true also while no peer answers. */
  z.strictObject({
    type: z.literal('replicas'),
    replicas: z.array(
      z.strictObject({
        id: z.string(),
        service: z.string(),
        index: z.int(),
        revision: z.int(),
        isReady: z.boolean(),
        ports: z.record(z.string(), z.int()),
      }),
    ),
  }),
  /** The agent ends together with its services: the proxy ends when no other node is attached. */
  z.strictObject({ type: z.literal('detach') }),
]);

export const fromProxySchema = z.discriminatedUnion('type', [
  /** Where it is reached, after the first `attach` and after each change. */
  z.strictObject({
    type: z.literal('listening'),
    /** For other proxies. Absent: none can connect. */
    port: z.int().optional(),
    /** Address of its name server, with a port unless that is 53. Absent: there is none. */
    dns: z.string().optional(),
    /** What it cannot serve, and why: one sentence for each. */
    problems: z.array(z.string()),
  }),
  /** What went through it since it said so last. */
  z.strictObject({ type: z.literal('traffic'), traffic: trafficSchema }),
  /** The on-demand services that it uses, after `attach` and after each change. */
  z.strictObject({ type: z.literal('demand'), demand: demandSchema }),
]);

/**
 * How Node runs the proxy. Its garbage is young and short-lived: threads that collect it cost more processor time than they save, up to a
 * quarter for large answers.
 */
export const proxyNodeFlags = ['--single-threaded-gc'] as const;

export type ToProxy = z.infer<typeof toProxySchema>;
export type FromProxy = z.infer<typeof fromProxySchema>;
