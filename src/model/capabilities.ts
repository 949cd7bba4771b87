// Capabilities: how agents and peers of different builds negotiate their messages.
//
// C1. Each side lists its capabilities in the `capabilitiesHeader` of the request and the response that open `/ws`. The first
//     release lists none, and closes the session on an unknown field or message.
// C2. A new field or message is sent only to a side that listed its capability. A field that may be ignored needs only
//     `tolerant`.

import type { z } from 'zod';

export const capabilitiesHeader = 'orion-capabilities';
/** Sent by an agent that cannot reach the leader, to request a relay (src/server/dispatcher/relay.ts). The first release ignores it. */
export const relayHeader = 'orion-relay';
/** Sent by a relaying peer: the address of the agent. */
export const relayedForHeader = 'orion-relayed-for';
/** Sent by a relaying peer in a secure cluster: the node that the agent authenticated as. */
export const relayedNodeHeader = 'orion-relayed-node';
/** Sent by an agent that opens a tunnel: the one that the leader requested (tunnel.ts). */
export const tunnelHeader = 'orion-tunnel';
/** Sent by an agent, for display: its build, and the highest feature level that it supports (level.ts). */
export const buildHeaders = { version: 'orion-version', level: 'orion-level' } as const;

/**
 * Of this build, agents and peers alike. `tolerant`: ignores unknown fields and messages. `previousLogs`: the agent keeps logs of
 * replicas that were replaced, and takes `logs.previous`. `health`: the agent checks replicas, and peers take `ready` in its reports.
 * `shutdown`: the agent tells that its machine shuts down, and the leader answers it. `isolation`: the agent stops replicas with
 * `onIsolation: stop` when it is cut off, and sets ORION_FENCE. `usage`: the agent tells what replicas use, takes `usage.read`,
 * and keeps replicas within `resources.limits`. `hooks`: the agent runs hooks, and peers take their ends.
 * `credentials`: the agent takes credentials over its session, while an open cluster is being locked.
 * `secrets`: the agent opens secrets for replicas; others are not told of services that use them. `network`: the agent runs a proxy for its
 * machine, and takes what that needs to know. `sources`: the agent fetches, unpacks and builds files of services. `runtimes`: it knows
 * containers, static sites, WebAssembly and versions of runtimes. `hardware`: it tells of its machine, and assigns graphics processors.
 * `tunnels`: it opens connections to its replicas. `logQueries`: it selects lines of logs by time and text.
 * `jobs`: it runs attempts of jobs, and keeps their logs.
 * `data`: it reports the data that replicas keep on its node, and takes `workload.level`, `mounts[].shared` and `knownData`.
 * `images`: it reports the images of replicas, runs pinned ones, and uses their stop signals and health checks.
 * `storedImages`: it fetches images from the peers.
 * `holding`: it prepares a `held` replica without starting it, and reports `preparation`.
 * `finalFailures`: it never starts an attempt that it has reported as failed.
 * `mountRules`: it verifies where the mounts of containers resolve.
 * `apps`: it gives the containers of an app a private network, takes `devices` and the container options of level 3, and asks which
 * images are unused.
 * `volumes`: it creates, mounts and deletes volumes. `copies`: it copies, moves and backs them up.
 * `builds`: it builds images from Dockerfiles, and its replicas wait for them.
 * `trends`: it keeps 24 hours of usage, and totals of services.
 * `address`: it probes and holds the shared address.
 * `components`: it serves `wasi:http` components, and takes `wasm`.
 * `outsideChecks`: it checks HTTP and TCP targets for alert rules.
 * `git`: it polls and fetches followed repositories.
 * `assistant`: it masks secrets in logs on request, and opens tunnels to the model gateway.
 * `otel`: it exports logs and requests by OTLP.
 * `files`: it fetches, serves and reports named files.
 * `upgrades`: it switches its machine to another release.
 * `flows`: its proxy sends the PROXY protocol, and gives clients of other machines their own source address.
 * `outputs`: it gives attempts $ORION_OUTPUT, and reports what they wrote to it.
 * `models`: it runs services with `model` or `resources.gpuMemory`.
 * `probes`: it probes the machines of other nodes.
 * `level4`: all that 0.4.0 has added. From that release on, each release has one capability.
 */
const capabilities = [
  'tolerant',
  'previousLogs',
  'health',
  'shutdown',
  'isolation',
  'usage',
  'hooks',
  'credentials',
  'secrets',
  'network',
  'sources',
  'runtimes',
  'hardware',
  'tunnels',
  'logQueries',
  'jobs',
  'data',
  'images',
  'storedImages',
  'holding',
  'finalFailures',
  'mountRules',
  'apps',
  'volumes',
  'copies',
  'builds',
  'trends',
  'flows',
  'git',
  'outsideChecks',
  'assistant',
  'otel',
  'upgrades',
  'address',
  'components',
  'files',
  'outputs',
  'models',
  'probes',
  'level4',
] as const;

export type Capability = (typeof capabilities)[number];

export const announcedCapabilities = capabilities.join(',');

/** Parses the headers of an agent's request; omits missing and invalid values. */
export function parseBuild(headers: Readonly<Record<string, string | readonly string[] | undefined>>): {
  readonly version?: string;
  readonly level?: number;
} {
  const version = String(headers[buildHeaders.version] ?? '').slice(0, 64);
  const level = Number(headers[buildHeaders.level]);
  return { ...(version !== '' && { version }), ...(Number.isSafeInteger(level) && level > 0 && { level }) };
}

/** From the value of the header; those that this build does not know are left out. */
export function parseCapabilities(header: string | readonly string[] | undefined): ReadonlySet<Capability> {
  const named = String(header ?? '').split(',');
  return new Set(capabilities.filter((one) => named.includes(one)));
}

/**
 * `value` by `schema`, a union by `type`, without the fields that the schema does not know; `unknown` for a message of a type that a
 * later version may have; undefined when it is not of that shape.
 */
export function parseTolerant<T extends z.ZodType>(
  schema: T,
  value: unknown,
): z.infer<T> | 'unknown' | undefined {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const { issues } = parsed.error;
  if (issues.some(({ code, path }) => code === 'invalid_union' && path.join('.') === 'type')) {
    return typeof (value as { readonly type?: unknown }).type === 'string' ? 'unknown' : undefined;
  }
  if (!issues.every(({ code }) => code === 'unrecognized_keys')) return undefined;
  const known = structuredClone(value);
  for (const issue of issues) {
    if (issue.code !== 'unrecognized_keys') continue;
    const owner = issue.path.reduce<unknown>((at, key) => (at as Record<PropertyKey, unknown>)[key], known);
    for (const key of issue.keys) delete (owner as Record<string, unknown>)[key];
  }
  return schema.safeParse(known).data;
}
