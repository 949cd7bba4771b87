// Cookies by which a client stays with a replica, and on its side of a canary.

import { randomInt } from 'node:crypto';
import type { Exchange } from './exchange.ts';
import type { Route } from './route.ts';

const replicaCookie = 'orion-replica';
const shareCookie = 'orion-canary';

interface Choice {
  readonly service: string;
  /** The replica that the client had before. */
  readonly preferred: string | undefined;
  /** Set-Cookie headers: name, value. */
  readonly cookies: readonly string[];
}

/** For a route with `sticky` or `canary`. */
export function chooseByCookies(exchange: Exchange, route: Route, service: string): Choice {
  const { canary, sticky } = route.spec;
  const sent = exchange.header('cookie') ?? '';
  const cookies: string[] = [];
  let chosen = service;
  if (canary !== undefined) {
    // A number from 0 to 99 for each client: those below `percent` get the other service, also when it rises later.
    let share = Number(/^\d\d?$/.exec(valueOf(sent, shareCookie) ?? '')?.[0] ?? NaN);
    if (Number.isNaN(share)) {
      share = randomInt(100);
      cookies.push(...cookie(exchange, route, shareCookie, String(share)));
    }
    if (share < canary.percent) chosen = canary.service;
  }
  return {
    service: chosen,
    preferred: sticky === true ? valueOf(sent, replicaCookie) : undefined,
    cookies,
  };
}

/** None if the client has it already. */
export function stickyCookie(exchange: Exchange, route: Route, replica: string): readonly string[] {
  if (valueOf(exchange.header('cookie') ?? '', replicaCookie) === replica) return [];
  return cookie(exchange, route, replicaCookie, replica);
}

function valueOf(cookies: string, name: string): string | undefined {
  const found = cookies.split(/; */).find((one) => one.startsWith(`${name}=`));
  return found?.slice(name.length + 1);
}

const cookie = ({ client }: Exchange, { path }: Route, name: string, value: string): readonly string[] => [
  'Set-Cookie',
  `${name}=${value}; Path=${path}; HttpOnly; SameSite=Lax${client.isSecure ? '; Secure' : ''}`,
];
