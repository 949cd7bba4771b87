// Capabilities: how agents and peers of different builds negotiate their messages.
//
// C1. Each side lists its capabilities in the `capabilitiesHeader` of the request and the response that open `/ws`. The first
//     release lists none, and closes the session on an unknown field or message.
// C2. Each release has one capability. A new field or message is sent only to a side that listed it. From `level2` on, a side
//     ignores unknown fields and messages, so a field that may be ignored needs only `level2`.
// C3. The releases of levels 2 and 3 have a name for each feature, and look for these names in the header and in the rows of nodes.
//     So both keep all of them, in their order.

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

const ownCapabilities = ['level2', 'level3', 'level4', 'level5'] as const;

/** What a release has added to the protocol, named after its feature level (level.ts). */
export type Capability = (typeof ownCapabilities)[number];

interface ReleasedNames {
  readonly all: readonly string[];
  /** A build lists all or none, so this one stands for them. It is one that the release's own apply looks for. */
  readonly marker: string;
}

/** These capabilities are announced and stored under other names than their own (C3). */
const releasedNames: Readonly<Partial<Record<Capability, ReleasedNames>>> = {
  level2: {
    marker: 'network',
    all: [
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
    ],
  },
  level3: {
    marker: 'copies',
    all: [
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
    ],
  },
};

export const listNames = (capabilities: Iterable<Capability>): string[] =>
  [...capabilities].flatMap((capability) => releasedNames[capability]?.all ?? capability);

export const announcedCapabilities = listNames(ownCapabilities).join(',');

export const listsCapability = (names: readonly string[] | undefined, capability: Capability): boolean =>
  names?.includes(releasedNames[capability]?.marker ?? capability) === true;

/** Whether the agent of `node` had the capability when it last registered. False for an unknown node. */
export const agentSupports = (
  node: { readonly status: { readonly capabilities?: readonly string[] | undefined } } | undefined,
  capability: Capability,
): boolean => listsCapability(node?.status.capabilities, capability);

/** Parses the value of the header, and ignores the capabilities of later releases. */
export function parseCapabilities(header: string | readonly string[] | undefined): ReadonlySet<Capability> {
  const names = String(header ?? '').split(',');
  return new Set(ownCapabilities.filter((capability) => listsCapability(names, capability)));
}

/** Parses the headers of an agent's request; omits missing and invalid values. */
export function parseBuild(headers: Readonly<Record<string, string | readonly string[] | undefined>>): {
  readonly version?: string;
  readonly level?: number;
} {
  const version = String(headers[buildHeaders.version] ?? '').slice(0, 64);
  const level = Number(headers[buildHeaders.level]);
  return { ...(version !== '' && { version }), ...(Number.isSafeInteger(level) && level > 0 && { level }) };
}

/**
 * Parses `value` with `schema`, a union by `type`, and drops unknown fields. Returns `unknown` for a type that a later release may
 * have, and undefined for an invalid message.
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
