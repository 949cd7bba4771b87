// A range of published ports is one entry with `count`, and is never expanded. Only the kernel serves it, which needs a single
// container to forward to.
//
// This file does not load zod, because the CLI uses it at startup.

import { isLoopback } from '../../lib/address.ts';
import { groupBy } from '../../lib/group-by.ts';
import { addressesOverlap } from './listening-address.ts';

/** The feature level that a range needs. */
export const rangeLevel = 6;

/** An import lists a range of up to this many ports as single ones, which every kind of service can have. */
export const singlePortsMax = 16;

const portMax = 65_535;
/** Agents give the ports from here on to replicas. */
const firstOfReplicas = 20_000;
/** Where a search for a free port continues once it has reached those. */
const firstUnusual = 8_000;

/** The ports `[port, port + count)`. */
export interface Span {
  readonly port: number;
  /** Absent: 1. */
  readonly count?: number | undefined;
}

/** Ports that a node listens on. */
export interface Listening extends Span {
  /** Absent: TCP. */
  readonly protocol?: 'tcp' | 'udp' | undefined;
  /** Absent: all. */
  readonly address?: string | undefined;
}

export const lastOf = ({ port, count = 1 }: Span): number => port + count - 1;

export const includesPort = (span: Span, number: number): boolean =>
  span.port <= number && number <= lastOf(span);

/** Such as `80` or `10000-20000`. */
export const spanText = (span: Span): string =>
  lastOf(span) === span.port ? String(span.port) : `${span.port}-${lastOf(span)}`;

/** The lowest port that both want. Undefined if a node can listen on both. */
export function sharedPort(a: Listening, b: Listening): number | undefined {
  const first = Math.max(a.port, b.port);
  const isShared =
    first <= Math.min(lastOf(a), lastOf(b)) &&
    (a.protocol ?? 'tcp') === (b.protocol ?? 'tcp') &&
    addressesOverlap(a.address, b.address);
  return isShared ? first : undefined;
}

export const portsCollide = (a: Listening, b: Listening): boolean => sharedPort(a, b) !== undefined;

/** The first `count` free ports from `port` on. It prefers lower ones to those of replicas. Undefined if there are none. */
export function firstFree({ port, count }: Span, taken: readonly Span[]): number | undefined {
  const sorted = taken.toSorted((a, b) => a.port - b.port);
  const from = (start: number): number =>
    sorted.reduce(
      (next, one) => (one.port <= lastOf({ port: next, count }) ? Math.max(next, lastOf(one) + 1) : next),
      start,
    );
  const found = [from(port), from(firstUnusual)];
  const endsBelow = (limit: number) => (first: number) => lastOf({ port: first, count }) < limit;
  return found.find(endsBelow(firstOfReplicas)) ?? found.find(endsBelow(portMax + 1));
}

/**
 * Replaces each run of more than {@link singlePortsMax} consecutive ports by its first one with a `count`. Only ports with the same
 * `kindOf` form a run. The order stays.
 */
export function folded<Port extends Span>(
  ports: readonly Port[],
  kindOf: (port: Port) => string,
): readonly (Port & Span)[] {
  const replaced = new Map<Port, readonly Port[]>();
  const singles = ports.filter(({ count }) => count === undefined);
  for (const group of groupBy(singles, kindOf).values()) {
    const runs: Port[][] = [];
    for (const one of group.toSorted((a, b) => a.port - b.port)) {
      const run = runs.at(-1);
      if (run?.at(-1)?.port === one.port - 1) run.push(one);
      else runs.push([one]);
    }
    for (const run of runs.filter(({ length }) => length > singlePortsMax))
      for (const [at, one] of run.entries())
        replaced.set(one, at === 0 ? [{ ...one, count: run.length }] : []);
  }
  return ports.flatMap((one) => replaced.get(one) ?? [one]);
}

/** Whether a range can be published at `address`. Undefined stands for all addresses. */
const takesRange = (address: string | undefined): boolean =>
  address === undefined || !(address.includes(':') || isLoopback(address));

/** The fields of a service that decide. They are unknown because a manifest is checked before its types are. */
interface RangeService {
  readonly runtime?: unknown;
  readonly container?: unknown;
  readonly replicas?: unknown;
  readonly scale?: unknown;
  readonly everyNode?: unknown;
}

type RangePort = {
  readonly [Key in 'count' | 'publish' | 'target' | 'port' | 'address' | 'proxyProtocol']?: unknown;
};

/** Why `service` cannot publish `port` as a range, with a hint. Undefined if it can, or if `port` is no range. */
export function rangeObstacle(service: RangeService, port: RangePort): string | undefined {
  const { runtime, container, replicas, scale, everyNode } = service;
  const { count, publish, target, address } = port;
  if (typeof count !== 'number') return undefined;
  const network = (container as { readonly network?: unknown } | null | undefined)?.network;
  if (runtime !== 'container' || network !== undefined)
    return 'only a container with its own network can publish a range: list single ports';
  if (publish === undefined || target === undefined)
    return 'a range begins at publish on the nodes, and at target in the container: set both';
  if (scale !== undefined || everyNode === true || (typeof replicas === 'number' && replicas > 1))
    return 'a range leads to one container: run one replica, without scale and everyNode, or list single ports';
  if (port.port !== undefined) return 'a range has no fixed port: remove port';
  if (port.proxyProtocol === true) return 'a range does not pass through the proxy: remove proxyProtocol';
  if (typeof address === 'string' && !takesRange(address))
    return 'a range cannot have a loopback or IPv6 address: remove address, or list single ports';
  const countMax = portMax + 1 - Math.max(Number(publish), Number(target));
  return count > countMax
    ? `the range must end at or below ${portMax}: write at most ${countMax}`
    : undefined;
}
