// The name and addresses of a new machine, from options or detected.

import { lookup } from 'node:dns/promises';
import { isIP, isIPv4 } from 'node:net';
import { hostname } from 'node:os';
import { formatAddress, isWildcard, parseAddress, type Address } from '../../lib/address.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { defaultPorts } from '../../model/network/default-ports.ts';
import { isHere, machineAddresses } from '../../platform/discovery/machine-addresses.ts';
import { tryListening } from '../../platform/net/sockets.ts';
import type { Place } from './machine.ts';

const apiPort = defaultPorts.api;
/** The Raft port is the API port plus this offset. */
const raftOffset = defaultPorts.raft - apiPort;

const triesMax = 20;

/** `given`, or the host name converted to a valid node name. Throws USAGE. */
export function ownName(given: string | undefined, host: string = hostname()): string {
  if (given !== undefined) {
    if (namePattern.test(given)) return given;
    throw new OrionError('USAGE', `"${given}" cannot be the name of a machine: ${nameRule}`);
  }
  const [label = ''] = host.toLowerCase().split('.');
  const name = label
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replaceAll(/^-|-$/g, '');
  if (namePattern.test(name) && name !== 'localhost') return name;
  throw new OrionError('USAGE', `this machine is called "${host}": choose a name with --id`);
}

/**
 * The addresses of this machine's peer. `given`: HOST, or HOST:PORT for its API. Without a port, it takes the first free one from
 * `usual` on, so that an app keeps its own. Throws USAGE for an address of another machine, and CONFLICT for a port in use.
 */
export async function ownPlace(given: string | undefined, usual: number = apiPort): Promise<Place> {
  const api = given === undefined ? ownAddress() : parsed(given);
  if (!(await resolvesHere(api.host))) {
    const own = machineAddresses().join(', ') || 'none';
    throw new OrionError(
      'USAGE',
      `${api.host} is the address of another machine. Addresses of this one: ${own}`,
    );
  }
  const hasPort = given !== undefined && isIP(given) !== 6 && parseAddress(given) !== undefined;
  const place = placeAt(api.host, hasPort ? api.port : await freePortFrom(usual, api.host));
  for (const address of [place.api, place.raft]) await assertFree(address);
  return place;
}

const placeAt = (host: string, port: number): Place => ({
  api: { host, port },
  raft: { host, port: port + raftOffset },
});

/** `first` if there is none. */
async function freePortFrom(first: number, host: string): Promise<number> {
  for (let port = first; port < first + triesMax; port += 1) {
    const { api, raft } = placeAt(host, port);
    if (![await tryListening(api), await tryListening(raft)].includes('EADDRINUSE')) return port;
  }
  return first;
}

function ownAddress(): Address {
  const addresses = machineAddresses();
  const host = addresses.find((address) => isIPv4(address)) ?? addresses[0];
  if (host !== undefined) return { host, port: apiPort };
  const message =
    'this machine has no address that others reach: connect it to a network, or name one with --address';
  throw new OrionError('USAGE', message);
}

function parsed(given: string): Address {
  const address =
    parseAddress(isIP(given) === 6 ? `[${given}]:${apiPort}` : given) ?? parseAddress(`${given}:${apiPort}`);
  const isGood = address !== undefined && address.port > 0 && address.port + raftOffset <= 65_535;
  if (isGood && !isWildcard(address.host)) return address;
  throw new OrionError('USAGE', `--address is the IP address or the name of this machine, not "${given}"`);
}

/** Other machines may resolve the name differently; `orion doctor` reports that there. */
async function resolvesHere(host: string): Promise<boolean> {
  if (isIP(host) !== 0) return isHere(host);
  try {
    const found = await lookup(host, { all: true });
    const here = await Promise.all(found.map(({ address }) => isHere(address)));
    return here.includes(true);
  } catch (error) {
    throw new OrionError('USAGE', `--address ${host}: ${messageOf(error)}`, { cause: error });
  }
}

/** Throws CONFLICT, or USAGE for a port that this user may not bind. */
async function assertFree(address: Address): Promise<void> {
  const code = await tryListening(address);
  if (code === undefined) return;
  const { port } = address;
  const taken = `port ${port} is taken: \`ss -ltnp "sport = :${port}"\` shows which program uses it. Stop it, or give orion another port with --address HOST:PORT`;
  const text = code === 'EADDRINUSE' ? taken : `cannot listen at ${formatAddress(address)}: ${code}`;
  throw new OrionError(code === 'EADDRINUSE' ? 'CONFLICT' : 'USAGE', text);
}
