// A range of published ports is one entry with `count`, and is never expanded. Only the kernel serves it, which needs a single
// container to forward to.
//
// This file does not load zod, because the CLI uses it at startup.

import { isLoopback } from '../../lib/address.ts';
import { addressesOverlap } from './listening-address.ts';

/** The feature level that a range needs. */
export const rangeLevel = 6;

const portMax = 65_535;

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

/** Whether a range can be published at `address`. Undefined stands for all addresses. */
export const takesRange = (address: string | undefined): boolean =>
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
