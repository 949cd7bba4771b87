// The routing data of the proxies: keyed rows that the leader derives from the state (src/server/dispatcher/network.ts)
// and sends to all agents. An agent stores them on disk and passes them to the proxy of its machine (proxy-link.ts).
//
// N1. All nodes get the same rows, so a change is serialised once. Restricted data is in secrets, sealed for each
//     agent.
// N2. A replica is in the `replicas` of its row while it is ready. It is removed before it gets its stop signal.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { keyLimitsSchema } from '../security/key-limits.ts';
import { composeServiceSchema } from '../services/compose-row-schema.ts';
import { modelSchema } from '../services/model-schema.ts';
import { addressSpecSchema, addressStatusSchema, keptRowSchema } from './address-schema.ts';
import { ambassadorsRowSchema } from './ambassador-schema.ts';
import { portFactsSchema } from './port-facts-schema.ts';
import { portSchema } from './published-port-schema.ts';
import { routeSpecSchema } from './route-schema.ts';
import { segmentsRowSchema } from './segment-schema.ts';
import { engineSubnetsSchema, sharedNetworksRowSchema } from './shared-network-schema.ts';

/** UDP only for ports that specify it in `publish`. */
const protocolSchema = z.enum(['tcp', 'udp']);

const replicaSchema = z.strictObject({
  /** Name of its assignment. */
  id: z.string(),
  index: z.int(),
  revision: z.int(),
  node: z.string(),
  /** Ports on its node, by name. They may be bound to loopback only. */
  ports: z.record(z.string(), z.int()),
  /** Those that expect the PROXY protocol. */
  proxyProtocol: z.array(z.string()).optional(),
});

export const networkRowSchemas = {
  /** A service with ports, or one that another app sees on a shared network. */
  service: z.strictObject({
    ports: z.array(
      z.strictObject({
        name: z.string(),
        protocol: protocolSchema,
        /** On the address of the service (service-address.ts). */
        port: z.int(),
        /** On every node. */
        publish: z.int().optional(),
        /** Published at one address. It replaces `publish`. */
        only: z.strictObject({ address: z.string(), port: z.int() }).optional(),
        /** Of a published port: its number in the container, and the length of its range. */
        target: z.int().optional(),
        count: z.int().optional(),
        /** Its other numbers (`target` and the fixed `port`), which lead to `port` on machines that have names. */
        aliases: z.array(z.int()).optional(),
      }),
    ),
    /**
     * The service scales to zero, so proxies report its use, and hold requests until a replica is ready. `waking`: they wait for a replica
     * of a revision that has served before. Absent while the service fails: its clients get their errors soon.
     */
    onDemand: z.enum(['asleep', 'waking', 'awake']).optional(),
    /** No replica is ready, and one of the current revision was lost with its node. */
    recovering: z.literal(true).optional(),
    /** Of an on-demand model: the generation of its service. */
    modelGeneration: z.int().optional(),
    /** `rollout.drainSeconds`, unless it is the default. */
    drainSeconds: z.int().optional(),
    /** Those that are ready, by index. */
    replicas: z.array(replicaSchema),
    /** It has one container on a bridge, so the kernel carries its published ports (agent/network/published/plan.ts). */
    isSingle: z.literal(true).optional(),
    /** That container, if it runs and no replica is ready. A failing check closes no published port. */
    unready: replicaSchema.extend({ startedAt: z.string() }).optional(),
    /** Only a container among `replicas` gets clients, because an update or an adoption can be reverted until then. */
    waitsForReady: z.literal(true).optional(),
    /** The node on which its app was adopted (W2 of restrictions.ts). */
    home: z.string().optional(),
  }),
  /** {@link networksKey}: the networks that apps share (shared-networks.ts). */
  networks: sharedNetworksRowSchema,
  /** {@link ambassadorsKey}: what nodes show of the containers of other nodes. */
  ambassadors: ambassadorsRowSchema,
  /** {@link keptPortsKey}: the ports that nodes keep for one app each (hosts.ts). */
  kept: z.strictObject({
    ports: z.array(
      z.strictObject({
        node: z.string(),
        protocol: protocolSchema,
        port: z.int(),
        count: z.int().optional(),
        address: z.string().optional(),
        /** A service, and the name of its port. Absent: orion does not run the app. */
        target: z.strictObject({ service: z.string(), port: z.string() }).optional(),
      }),
    ),
  }),
  /** {@link portsKey}. The kernel carries ports while this row exists. */
  ports: z.strictObject({
    /** Of the nodes that are up and no witnesses, also while their proxies restart. */
    addresses: z.record(z.string(), z.string()),
    /** What each has reported, also one that is down. */
    nodes: z.record(z.string(), portFactsSchema),
  }),
  /** {@link segmentsKey}: who may reach whom, while isolation is strict (segments.ts). */
  segments: segmentsRowSchema,
  /** {@link composeKey}: the services of Compose apps, by name. */
  compose: z.strictObject({ services: z.record(z.string(), composeServiceSchema) }),
  /** The `model` of a service. `created` is in seconds since 1970. */
  model: modelSchema.extend({ wakeSeconds: z.number(), created: z.int() }),
  /** Leaders up to 0.5.0 send some routes in `level3`, which replaces the other fields. Agents have saved such rows. */
  route: routeSpecSchema.extend({ level3: routeSpecSchema.optional() }),
  /** `trust/proxies`: the `trustedProxies` of the setting `orion-proxy`. */
  trust: z.strictObject({ ranges: z.array(z.string()) }),
  /** `api/peers`: the APIs of the peers, while there is a shared address or a route with `dashboard: true`. */
  api: z.strictObject({ urls: z.array(z.string()) }),
  /** `keys/all`: the access tokens by uid, and the PEM keys that verify them, while a route has `models`. */
  keys: z.strictObject({
    publicKeys: z.array(z.string()),
    tokens: z.record(
      z.string(),
      keyLimitsSchema.extend({ name: z.string(), expiresAt: z.string().optional() }),
    ),
  }),
  /** `usage/today`: the model tokens that each key has used on `day`, and the last report of each proxy that they include. */
  usage: z.strictObject({
    day: z.string(),
    tokens: z.array(z.tuple([z.string(), z.int()])),
    reports: z.record(z.string(), z.int()),
  }),
  /** The shared address (shared-address.ts). */
  address: addressStatusSchema
    .pick({ state: true, holder: true, previous: true, standby: true })
    .extend({ ...addressSpecSchema.shape, specId: z.string() }),
  /** {@link keptAddressesKey}: the addresses of nodes at which another node answers while they are down (kept-address.ts). */
  addresses: z.strictObject({ kept: z.array(keptRowSchema) }),
  /** A feature that agents turn on only while its row exists, such as {@link namesKey}. */
  feature: z.strictObject({}),
  /** The SHA-256 of the key of a node's agent, while the row {@link membersKey} exists. */
  member: z.strictObject({ key: z.string() }),
  /** See {@link membersKey}. */
  members: z.strictObject({}),
  /** A node that is a witness, and so serves no port and no route. */
  witness: z.strictObject({}),
  /** A node whose proxy takes connections from other proxies. */
  node: z.strictObject({ address: z.string(), port: z.int() }),
  /**
   * A domain for whose route hosts the nodes' DNS servers are authoritative (provider `local`, src/model/network/dns-zones.ts).
   */
  zone: z.strictObject({ ttl: z.int() }),
  /** Its private key is in the secret `certificateSecret` of own-secrets.ts. */
  certificate: z.strictObject({
    /** The names that it is served for, possibly with a `*.` prefix. */
    hosts: z.array(z.string()),
    /** PEM, its own certificate first. Absent: there is none yet. */
    chain: z.string().optional(),
    /** The ACME challenges with which a CA verifies that the cluster controls a host. */
    challenges: z
      .array(
        z.discriminatedUnion('type', [
          /** The response to `/.well-known/acme-challenge/TOKEN`. */
          z.strictObject({
            type: z.literal('http-01'),
            host: z.string(),
            token: z.string(),
            answer: z.string(),
          }),
          /** Certificate for connections with the protocol `acme-tls/1`, signed by its own key, which has no other use: both PEM. */
          z.strictObject({
            type: z.literal('tls-alpn-01'),
            host: z.string(),
            certificate: z.string(),
            privateKey: z.string(),
          }),
        ]),
      )
      .optional(),
  }),
} as const;

export type NetworkKind = keyof typeof networkRowSchemas;
export type NetworkRowOf = { readonly [Kind in NetworkKind]: z.infer<(typeof networkRowSchemas)[Kind]> };

/** Validated by the leader, and not again by each receiver: there may be thousands of rows. */
export const networkRowsSchema = z.custom<NetworkRows>(
  (value) => typeof value === 'object' && value !== null,
);

/** The address and problems of a node's proxy. */
export const nodeProxySchema = z.strictObject({
  port: portSchema
    .optional()
    .describe('Address at which it accepts connections from other proxies. Absent: none.'),
  dns: z
    .string()
    .max(64)
    .optional()
    .describe('Address of its DNS server, with a port unless that is 53. Absent: there is none.'),
  routePorts: z
    .strictObject({
      http: z.int().min(0).max(65_535).describe('Port for HTTP.'),
      https: z.int().min(0).max(65_535).describe('Port for HTTPS.'),
    })
    .optional()
    .describe('Ports on which it serves routes.'),
  problems: z
    .array(z.string().max(limits.proxyProblemChars))
    .max(limits.proxyProblemsMax)
    .optional()
    .describe('What it cannot serve, and how to fix that. Absent: nothing.'),
  subnets: engineSubnetsSchema,
  ...portFactsSchema.shape,
});

/** Absent fields: there is no proxy. */
export type NodeProxy = z.infer<typeof nodeProxySchema>;

/** Such as `service/web`. */
export type NetworkKey = `${NetworkKind}/${string}`;

/** The cluster uses `NAME.orion` (service-address.ts). */
export const namesKey = 'feature/names' satisfies NetworkKey;

export const networksKey = 'networks/all' satisfies NetworkKey;

export const ambassadorsKey = 'ambassadors/all' satisfies NetworkKey;

export const keptPortsKey = 'kept/ports' satisfies NetworkKey;

export const keptAddressesKey = 'addresses/kept' satisfies NetworkKey;

export const composeKey = 'compose/all' satisfies NetworkKey;

export const portsKey = 'ports/all' satisfies NetworkKey;

export const segmentsKey = 'segments/all' satisfies NetworkKey;

/** The `member` rows are complete, and nodes refuse every other key. */
export const membersKey = 'members/all' satisfies NetworkKey;

/** By key; null: the row is gone. */
export type NetworkRows = Readonly<Record<string, NetworkRowOf[NetworkKind] | null>>;

/** Both parts of a key. Undefined for a kind from a later version. */
export function parseNetworkKey(
  key: string,
): { readonly kind: NetworkKind; readonly name: string } | undefined {
  const at = key.indexOf('/');
  const kind = key.slice(0, at);
  return Object.hasOwn(networkRowSchemas, kind)
    ? { kind: kind as NetworkKind, name: key.slice(at + 1) }
    : undefined;
}
