// This peer's addresses: those in cluster.toml, or the machine's new one after a DHCP change.
//
// P1. Only a cluster member moves. A new peer must have the configured address, because it may have been started on the wrong
//     machine.
// P2. A configured host name is still advertised; only the listening address changes.
// P3. If the machine has no address, such as after a power cut that also hit the router, the peer waits.

import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress, isLoopback, parseAddress, type Address } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { discoveryLimits } from './limits.ts';
import { isHere, machineAddresses, successorOf } from './machine-addresses.ts';

export interface OwnPlace {
  /** The advertised addresses. */
  readonly api: string;
  readonly raft: string;
  /** Where this peer listens. */
  readonly apiAt: Address;
  readonly raftAt: Address;
}

export interface OwnPlaceOptions {
  /** From cluster.toml, with the IP addresses of its host names. */
  readonly configured: OwnPlace;
  /** Whether this disk belongs to a cluster (P1). */
  readonly mayMove: () => boolean;
  readonly signal: AbortSignal;
  readonly report: Log;
}

const hasMoved = 'this machine has another address now';

/** Throws `CONFIG_INVALID` for a new peer whose address is not here, `UNREACHABLE` once `signal` aborts. */
export async function findOwnPlace(options: OwnPlaceOptions): Promise<OwnPlace> {
  const { configured, mayMove, signal, report } = options;
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const place = await placeNow(configured);
    if (place === configured) return configured;
    if (!mayMove()) throw await notHere(configured);
    const { api, raft } = configured;
    if (place !== undefined) {
      report({ configured: { api, raft }, api: place.api, raft: place.raft }, hasMoved);
      return place;
    }
    if (isFirst) report({ api, raft }, 'this machine has no address yet: waiting'); // P3
    await sleep(discoveryLimits.ownAddressLookMs, undefined, { signal }).catch(() => undefined);
  }
  throw new OrionError('UNREACHABLE', 'stopped before this machine had an address');
}

/**
 * Calls `onMoved` whenever the machine has lost an address of `place` and has another. Returns a function that stops watching,
 * and resolves once a call in flight has finished.
 */
export function followOwnPlace(
  place: OwnPlace,
  { mayMove, report }: Pick<OwnPlaceOptions, 'mayMove' | 'report'>,
  onMoved: (place: OwnPlace) => Promise<void>,
): () => Promise<void> {
  let current = place;
  let isStopped = false;
  let looking: Promise<void> | undefined;
  const look = async (): Promise<void> => {
    const now = await placeNow(current);
    if (isStopped || now === undefined || now === current) return;
    current = now;
    report({ api: now.api, raft: now.raft }, hasMoved);
    await onMoved(now);
  };
  const timer = setInterval(() => {
    if (looking === undefined && mayMove()) looking = look().finally(() => (looking = undefined));
  }, discoveryLimits.ownAddressLookMs);
  return async () => {
    isStopped = true;
    clearInterval(timer);
    await looking;
  };
}

/** `place` itself if all of its addresses are here; undefined while this machine has none to take their place. */
async function placeNow(place: OwnPlace): Promise<OwnPlace | undefined> {
  const { api, raft, apiAt, raftAt } = place;
  const [apiHost, raftHost] = await Promise.all([hostNow(apiAt.host), hostNow(raftAt.host)]);
  if (apiHost === undefined || raftHost === undefined) return undefined;
  if (apiHost === apiAt.host && raftHost === raftAt.host) return place;
  const url = new URL(api);
  const [newApiAt, newRaftAt] = [
    { host: apiHost, port: apiAt.port },
    { host: raftHost, port: raftAt.port },
  ];
  return {
    api: isNumeric(url.hostname) ? `${url.protocol}//${formatAddress(newApiAt)}` : api, // P2
    raft: isNumeric(parseAddress(raft)?.host) ? formatAddress(newRaftAt) : raft,
    apiAt: newApiAt,
    raftAt: newRaftAt,
  };
}

async function hostNow(host: string): Promise<string | undefined> {
  return isLoopback(host) || (await isHere(host)) ? host : successorOf(host);
}

const isNumeric = (host = ''): boolean => isIP(host.replace(/^\[|\]$/g, '')) !== 0;

async function notHere({ apiAt, raftAt }: OwnPlace): Promise<OrionError> {
  const missing = (await hostNow(apiAt.host)) === apiAt.host ? raftAt.host : apiAt.host;
  const own = machineAddresses().join(', ');
  return new OrionError(
    'CONFIG_INVALID',
    `this machine does not have the address ${missing}, which cluster.toml gives to this peer` +
      `${own === '' ? '' : ` (it has ${own})`}: correct it there, or start the peer that belongs to this machine`,
  );
}
