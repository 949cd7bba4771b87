// How agents and peers of different builds recognise each other.
//
// C1. Each side lists its capabilities in the `capabilitiesHeader` of the request and the response that open `/ws`. Each release
//     adds one, named after its feature level. A side that lacks the one of `oldestLevel` is refused.
// C2. Each side ignores unknown fields and messages, so a new one that may be ignored needs no check.
// C3. Release 0.5.0 looks for the capabilities of all earlier releases, in the header and in the rows of nodes. It also accepts older
//     agents. So apply still checks these rows with `agentSupports`, and nothing else does.

import type { z } from 'zod';
import { oldestLevel } from './level.ts';

export const capabilitiesHeader = 'orion-capabilities';
/** Sent by an agent that cannot reach the leader, to request a relay (src/server/dispatcher/relay.ts). */
export const relayHeader = 'orion-relay';
/** Sent by a relaying peer: the address of the agent. */
export const relayedForHeader = 'orion-relayed-for';
/** Sent by a relaying peer in a secure cluster: the node that the agent authenticated as. */
export const relayedNodeHeader = 'orion-relayed-node';
/** Sent by an agent that opens a tunnel: the one that the leader requested (tunnel.ts). */
export const tunnelHeader = 'orion-tunnel';
/** Sent by an agent, for display: its build, and the highest feature level that it supports (level.ts). */
export const buildHeaders = { version: 'orion-version', level: 'orion-level' } as const;

/** The names under which they are announced and stored. */
const capabilityNames = {
  level2: 'network',
  level3: 'copies',
  level4: 'level4',
  level5: 'level5',
  level6: 'level6',
} as const;

export type Capability = keyof typeof capabilityNames;

export const announcedCapabilities = Object.values(capabilityNames).join(',');

export const listsCapability = (names: readonly string[] | undefined, capability: Capability): boolean =>
  names?.includes(capabilityNames[capability]) === true;

/** Whether the agent of `node` had the capability when it last registered. False for an unknown node. */
export const agentSupports = (
  node: { readonly status: { readonly capabilities?: readonly string[] | undefined } } | undefined,
  capability: Capability,
): boolean => listsCapability(node?.status.capabilities, capability);

/** The names in the value of the header that this build knows. */
export function parseCapabilities(header: string | readonly string[] | undefined): readonly string[] {
  const names = String(header ?? '').split(',');
  return Object.values(capabilityNames).filter((name) => names.includes(name));
}

/** Whether a side with these capabilities is refused (C1). */
export const isTooOld = (names: readonly string[]): boolean => !listsCapability(names, `level${oldestLevel}`);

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
