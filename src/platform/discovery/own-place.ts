// This peer's addresses: those in cluster.toml, or the machine's new one after a DHCP change (own-host.ts).
//
// P1. Only a cluster member moves. A new peer must have the configured address, because it may have been started on the wrong
//     machine.
// P2. A configured host name is still advertised; only the listening address changes.
// P3. If the machine has no address, such as after a power cut that also hit the router, the peer waits.

import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { formatAddress, parseAddress, type Address } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import { discoveryLimits } from './limits.ts';
import { isHere, machineAddresses } from './machine-addresses.ts';
import { OwnHost } from './own-host.ts';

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

interface FollowOptions extends Omit<OwnPlaceOptions, 'signal'> {
  /** The hosts of the other peers. */
  readonly peerHosts: () => readonly string[];
}

const hasMoved = 'this machine has another address now';

/** Throws `CONFIG_INVALID` for a new peer whose address is not here, `UNREACHABLE` once `signal` aborts. */
export async function findOwnPlace(options: OwnPlaceOptions): Promise<OwnPlace> {
  const { configured, mayMove, signal, report } = options;
  const placeNow = createChooser(configured);
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const place = await placeNow([]);
    if (place === configured) return configured;
    if (!mayMove()) throw await notHere(configured);
    const { api, raft } = configured;
    if (place !== undefined) {
      report({ configured: { api, raft }, api: place.api, raft: place.raft }, hasMoved);
      return place;
    }
    if (isFirst) report({ api, raft }, 'this machine has no address yet: waiting'); // P3
    await sleep(discoveryLimits.ownAddressLookMs, { signal }).catch(() => undefined);
  }
  throw new OrionError('UNREACHABLE', 'stopped before this machine had an address');
}

/**
 * Calls `onMoved` whenever the peer has to leave `place`, or can return to its configured addresses.
 * Returns a function that stops watching, and resolves once a call in flight has finished.
 */
export function followOwnPlace(
  place: OwnPlace,
  { configured, peerHosts, mayMove, report }: FollowOptions,
  onMoved: (place: OwnPlace) => Promise<void>,
): () => Promise<void> {
  const placeNow = createChooser(configured);
  void placeNow([]); // It learns the device before the link can drop.
  let current = place;
  let isStopped = false;
  let looking: Promise<void> | undefined;
  const look = async (): Promise<void> => {
    const now = await placeNow(peerHosts());
    if (isStopped || now === undefined || isDeepStrictEqual(now, current)) return;
    current = now;
    report(
      { api: now.api, raft: now.raft },
      now === configured ? 'this machine has its configured address again' : hasMoved,
    );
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

/** The chooser returns `configured` itself if its addresses are here, and undefined while none can take their place. */
function createChooser(configured: OwnPlace): (peers: readonly string[]) => Promise<OwnPlace | undefined> {
  // Usually they are the same, and each choice lists all interfaces, of which every container has one.
  const hosts = [...new Set([configured.apiAt.host, configured.raftAt.host])].map(
    (host) => new OwnHost(host),
  );
  return async (peers) => {
    const chosen = await Promise.all(hosts.map((host) => host.choose(peers)));
    const [apiHost, raftHost] = [chosen[0], chosen.at(-1)];
    return apiHost === undefined || raftHost === undefined
      ? undefined
      : withHosts(configured, apiHost, raftHost);
  };
}

function withHosts(place: OwnPlace, apiHost: string, raftHost: string): OwnPlace {
  const { api, raft, apiAt, raftAt } = place;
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

const isNumeric = (host = ''): boolean => isIP(host.replace(/^\[|\]$/g, '')) !== 0;

async function notHere({ apiAt, raftAt }: OwnPlace): Promise<OrionError> {
  const missing = (await isHere(apiAt.host)) ? raftAt.host : apiAt.host;
  const own = machineAddresses().join(', ');
  return new OrionError(
    'CONFIG_INVALID',
    `this machine does not have the address ${missing}, which cluster.toml gives to this peer` +
      `${own === '' ? '' : ` (it has ${own})`}: correct it there, or start the peer that belongs to this machine`,
  );
}
