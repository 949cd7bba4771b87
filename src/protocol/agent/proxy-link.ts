// The JSON lines between an agent and the proxy of its machine, over a local socket.
//
// L1. Agents on one machine share a proxy. Each attaches its node; all have rows from the same cluster, and the newest
//     win.
// L2. The proxy keeps serving its last rows when an agent exits or crashes.
// L3. When an agent of another build attaches and none of the proxy's own build is connected, the proxy starts that
//     agent's program and passes it the listening sockets. It then closes its agent connections, and the agents
//     reconnect to the same socket.
// L4. The proxy also listens on the `socket` of each attached agent, and listens again if that file is deleted.
// L5. A proxy that runs as a different user from its agent never opens the agent's directory. It receives its keys and
//     its relay port with `attach`, and sends its access logs to the agent.
//
// The proxy is started as `node PROGRAM SOCKET`, where SOCKET is the path of that socket
// (src/platform/net/sole-socket.ts) in a directory private to this user. It logs to standard output, and exits at once
// if another proxy is listening there.

import { z } from 'zod';
import { usageReportSchema } from '../../features/llm/schema.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { networkRowsSchema } from '../../model/network/network-rows.ts';
import { heldPortsSchema } from '../../model/network/port-facts-schema.ts';
import { deliveredSecretSchema, setVersionSchema } from './assigned-schema.ts';
import { otelSelectionSchema, requestBatchSchema } from './otel.ts';
import { demandSchema, trafficSchema } from './traffic.ts';

const certificateSchema = z.strictObject({
  certificates: z.array(z.string()).readonly(),
  privateKey: z.string(),
  authorities: z.array(z.string()).readonly(),
});

const credentialsSchema = certificateSchema.extend({
  /** Not the agent's own, which would also open the secrets of replicas. */
  box: z.strictObject({ publicKey: z.string(), privateKey: z.string() }),
});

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
    /** The agent's build, as {@link linkVersionOf} gives it, and the path of its proxy program: see L3. */
    version: z.string(),
    program: z.string(),
    /** A further socket for the proxy to listen on (L4). */
    socket: z.string().optional(),
    /** Present while the agent exports by OTLP. It then accepts `requests`. */
    otel: otelSelectionSchema.optional(),
    /** The proxy's own certificate, if it has one and is not `isolated`. */
    credentials: certificateSchema.optional(),
    /** L5. `credentials` are absent in an insecure cluster. */
    isolated: z
      .strictObject({ credentials: credentialsSchema.optional(), relayPort: z.int().optional() })
      .optional(),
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
  /** The agent's local view of its replicas, which stays correct while no peer is reachable. */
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
        /** The ports that expect the PROXY protocol. */
        proxyProtocol: z.array(z.string()).optional(),
        /** Clients of other machines must not come from 127.0.0.1 (K1 of proxy/loopback.ts). */
        marksOutside: z.literal(true).optional(),
        /** Of its container, for the ports that only its image exposes. */
        address: z.string().optional(),
        /** Of its container, on a network that it shares with a user's proxy (K5 of proxy/loopback.ts). */
        sharedAddress: z.string().optional(),
        /** Since when it runs. Absent: it does not. */
        startedAt: z.string().optional(),
        /** Where it sees a stand-in as the source (K4 of proxy/loopback.ts). Absent: nowhere. `host` is absent until it is known. */
        direct: z
          .strictObject({ host: z.string().optional(), ports: z.record(z.string(), z.int()) })
          .optional(),
      }),
    ),
  }),
  /** Whether the machine has the routed addresses of services. A restarted agent sends it once it knows. */
  z.strictObject({ type: z.literal('names'), isRouted: z.boolean() }),
  /** The health check of a node that may hold the shared address. */
  z.strictObject({ type: z.literal('ping'), hasNewAddress: z.boolean() }),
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
    /** Those of the agent that attached first. */
    routePorts: z.strictObject({ http: z.int(), https: z.int() }).optional(),
    /** What it cannot serve, and why: one sentence for each. */
    problems: z.array(z.string()),
    held: heldPortsSchema.optional(),
    /** Its sockets for other machines, such as `tcp any 80` or `udp 192.168.1.5 53`. The kernel carries only these ports. */
    open: z.array(z.string()).optional(),
    /** The ids of replicas that are not ready, but have open requests. */
    busy: z.array(z.string()).optional(),
    /** Proxies of release 0.2.0 send neither. */
    build: z.string().max(64).optional(),
    pid: z.int().optional(),
  }),
  /** Response to `ping`. `lacksPorts`: it cannot open some port. */
  z.strictObject({ type: z.literal('pong'), lacksPorts: z.boolean() }),
  /** L5. Whole lines for the access log of a service. */
  z.strictObject({ type: z.literal('access'), service: nameSchema, lines: z.string() }),
  requestBatchSchema,
  /** What went through it since it said so last. */
  z.strictObject({ type: z.literal('traffic'), traffic: trafficSchema }),
  /** The on-demand services that it uses, after `attach` and after each change. */
  z.strictObject({ type: z.literal('demand'), demand: demandSchema }),
  /** The model usage of each key (src/proxy/llm/keys/ledger.ts). */
  z.strictObject({ type: z.literal('model.usage'), report: usageReportSchema }),
]);

/**
 * How Node runs the proxy. Its garbage is young and short-lived: threads that collect it cost more processor time than they save, up to a
 * quarter for large responses. Without a limit, the young generation grows to 128 MiB under load. Pretenuring is off, because
 * a burst of requests would make V8 allocate the objects of later ones in the old generation.
 */
export const proxyNodeFlags = [
  '--single-threaded-gc',
  '--max-semi-space-size=8',
  '--no-allocation-site-pretenuring',
] as const;

/**
 * The `version` of an attachment. A proxy of release 0.2.0 compares it with the stamp on disk, which after an upgrade is that of the new
 * build. The suffix makes the two differ, so that this proxy hands over, too.
 */
export const linkVersionOf = (build: string): string => `${build}/2`;

/** The last argument of a proxy that takes over from one of another user (proxy/program.ts). */
export const adopterWord = 'adopter';

/** The courier's first message to that proxy: the names of the sockets that will follow. */
export const offerSchema = z.object({
  relayPort: z.int().min(1).max(65_535).optional(),
  tcp: z.array(z.string()),
  udp: z.array(z.string()),
});

/** Where the courier of the proxy at `path` waits for the agent (proxy/courier-main.ts). */
export const courierSocketOf = (path: string): string => `${path}-courier`;

export type ToProxy = z.infer<typeof toProxySchema>;
export type FromProxy = z.infer<typeof fromProxySchema>;
