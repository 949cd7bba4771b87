// A route as requests need it: all that can be prepared is, once for each change of its row.

import { BlockList, isIP } from 'node:net';
import { type RouteSpec, routeTimeoutSeconds } from '../../model/network/route-schema.ts';
import { parsePath } from './paths.ts';
import type { HeadChanges } from './request-head.ts';

export interface Route {
  /** Absent for a published port. */
  readonly name: string | undefined;
  readonly spec: Partial<RouteSpec>;
  readonly path: string;
  readonly service: string | undefined;
  readonly port: string | undefined;
  readonly requestChanges: HeadChanges | undefined;
  readonly responseChanges: ResponseChanges | undefined;
  readonly allowed: BlockList | undefined;
  readonly timeoutMs: number;
}

export interface ResponseChanges {
  /** Name, value, name, value. */
  readonly added: readonly string[];
  /** Names in lower case; those that are added, too. */
  readonly replaced: ReadonlySet<string>;
}

export function compileRoute(name: string, spec: RouteSpec): Route {
  return {
    name,
    spec,
    path: parsePath(spec.path)?.compared ?? spec.path,
    service: spec.service,
    port: spec.port,
    requestChanges: spec.requestHeaders && {
      added: pairsOf(spec.requestHeaders)
        .map(([name, value]) => `${name}: ${value}\r\n`)
        .join(''),
      removed: namesOf(spec.requestHeaders),
    },
    responseChanges: spec.headers && {
      added: pairsOf(spec.headers).flat(),
      replaced: namesOf(spec.headers),
    },
    allowed: spec.allow && listOf(spec.allow),
    timeoutMs: (spec.timeoutSeconds ?? routeTimeoutSeconds) * 1_000,
  };
}

/** All requests of a published port go to its service, as they are. */
export const publishedRoute = (service: string, port: string): Route => ({
  name: undefined,
  spec: {},
  path: '/',
  service,
  port,
  requestChanges: undefined,
  responseChanges: undefined,
  allowed: undefined,
  timeoutMs: routeTimeoutSeconds * 1_000,
});

/** Characters beyond one byte as UTF-8, and no line ends: rows may come from a later version that checks less. */
const pairsOf = (headers: Readonly<Record<string, string>>): [name: string, value: string][] =>
  Object.entries(headers)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => [name, Buffer.from(value.replaceAll(/[\r\n\0]/g, ' ')).toString('latin1')]);

const namesOf = (headers: Readonly<Record<string, string>>): ReadonlySet<string> =>
  new Set(Object.keys(headers).map((name) => name.toLowerCase()));

function listOf(ranges: readonly string[]): BlockList {
  const list = new BlockList();
  for (const range of ranges) {
    const [address = '', bits] = range.split('/');
    const version = isIP(address);
    if (version === 0) continue; // nobody is allowed by what is not an address
    const family = version === 4 ? 'ipv4' : 'ipv6';
    try {
      if (bits === undefined) list.addAddress(address, family);
      else list.addSubnet(address, Number.parseInt(bits, 10), family);
    } catch {} // a range that a later version may understand allows nobody here
  }
  return list;
}

export function isAllowed(list: BlockList, written: string): boolean {
  const address = written.replace(/%.*$/, '');
  const version = isIP(address);
  return version !== 0 && list.check(address, version === 4 ? 'ipv4' : 'ipv6'); // a client that is gone has none
}
