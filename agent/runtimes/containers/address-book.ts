// Records which address each container has on the engine's networks, and which addresses each replica has had.
//
// A1. An address stays with its replica, that is, with a service and an index. No other container gets it while a free one is left.
// A2. A replica gets its most recent address that no other container holds. So it has a second one only after two of its containers
//     have run at the same time.
// A3. New addresses are taken from the end of the subnet, because engines allocate from its beginning.
// A4. An address keeps its MAC address. Podman does not announce a new one, and clients would use the old one for up to a minute.
// A5. The address that a replica has on every node comes first, if no container holds it. No other replica gets it.

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { parseJson } from '../../../src/lib/json.ts';
import { isHostIn } from '../../../src/model/network/app-ranges.ts';
import { macOf } from '../../../src/model/network/lan.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { agentLimits } from '../../limits.ts';
import { addressesFromEnd, type Subnet } from './subnets.ts';

export interface Claimant {
  /** The name of the container. */
  readonly container: string;
  /** Undefined for a hook. */
  readonly assignmentId: string | undefined;
  /** Undefined for a hook or a job, whose address is free again afterwards. */
  readonly replica: { readonly service: string; readonly index: number } | undefined;
  /** Its addresses on every node, and those of the others in its app (A5). */
  readonly asked?: { readonly own: readonly string[]; readonly reserved: readonly string[] };
}

const leaseSchema = z.object({
  address: z.ipv4(),
  mac: z.string(),
  container: z.string().optional(),
  assignmentId: z.string().optional(),
  replica: z.object({ service: z.string(), index: z.number() }).optional(),
});

const fileSchema = z.array(
  z.object({
    name: z.string(),
    subnet: z.cidrv4(),
    gateway: z.ipv4(),
    isOwn: z.boolean(),
    leases: z.array(leaseSchema),
  }),
);

/** An address and its last claimant, whose container may no longer exist. */
export type Lease = Readonly<z.infer<typeof leaseSchema>>;

export interface NetworkRecord extends Subnet {
  readonly name: string;
  /** This agent has created the network. */
  readonly isOwn: boolean;
  /** The most recent one is last. */
  readonly leases: readonly Lease[];
}

export interface Occupied {
  /** The names of the containers that exist, or are being created. */
  readonly containers: ReadonlySet<string>;
  readonly addresses: ReadonlySet<string>;
}

export class AddressBook {
  readonly #path: string;
  #networks: readonly NetworkRecord[] | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * The most recently changed one is last. A damaged file counts as empty. A power cut may lose it, but that also ends every client that
   * knew an address.
   */
  get networks(): readonly NetworkRecord[] {
    this.#networks ??= fileSchema.safeParse(parseJson(readOr(this.#path))).data ?? [];
    return this.#networks;
  }

  find(network: string): NetworkRecord | undefined {
    return this.networks.find(({ name }) => name === network);
  }

  /** A network that has another subnet than before starts without leases. */
  open(network: Omit<NetworkRecord, 'leases'>): void {
    const known = this.find(network.name);
    this.#save({ ...network, leases: known?.subnet === network.subnet ? known.leases : [] });
  }

  /** Undefined if the subnet is full. */
  claim(network: string, { asked, ...claimant }: Claimant, occupied: Occupied): Lease | undefined {
    const isHeld = ({ container = '' }: Lease): boolean => occupied.containers.has(container);
    const record = this.find(network);
    if (record === undefined) return undefined;
    const leases = record.leases.filter((lease) => lease.replica !== undefined || isHeld(lease));
    const isFree = (lease: Lease): boolean =>
      (lease.container === claimant.container || !isHeld(lease)) && !occupied.addresses.has(lease.address);
    const { own = [], reserved = [] } = asked ?? {};
    const free = leases.filter((lease) => isFree(lease) && !reserved.includes(lease.address));
    const chosen =
      own
        .filter((address) => isHostIn(record.subnet, address) && address !== record.gateway)
        .map((address) => leases.find((one) => one.address === address) ?? { address, mac: macOf(address) })
        .find(isFree) ?? // A5
      free.find(({ container }) => container === claimant.container) ??
      free.findLast(({ replica }) => isDeepStrictEqual(replica, claimant.replica)) ?? // A2
      newLease({ ...record, leases }, [...occupied.addresses, ...reserved]) ??
      free[0]; // A1
    if (chosen === undefined) return undefined;
    const lease = { address: chosen.address, mac: chosen.mac, ...claimant };
    this.#save({ ...record, leases: withLease(leases, lease) });
    return lease;
  }

  /** Records an address that the engine has chosen. */
  adopt(network: string, lease: Lease): void {
    const record = this.find(network);
    const isKnown = ({ address, container }: Lease): boolean =>
      address === lease.address && container === lease.container;
    if (record === undefined || record.leases.some(isKnown)) return;
    this.#save({ ...record, leases: withLease(record.leases, lease) });
  }

  /** A kept container starts for another assignment. */
  handOver(container: string, assignmentId: string): void {
    const handed = (lease: Lease): Lease =>
      lease.container === container ? { ...lease, assignmentId } : lease;
    for (const record of this.networks) this.#save({ ...record, leases: record.leases.map(handed) });
  }

  /** The container is not on the network. The address stays with its replica. */
  release(network: string, container: string): void {
    const record = this.find(network);
    if (record !== undefined) this.#save({ ...record, leases: released(record.leases, container) });
  }

  /** The container cannot have its address, so its replica loses it. */
  revoke(network: string, container: string): void {
    const record = this.find(network);
    if (record === undefined) return;
    this.#save({ ...record, leases: record.leases.filter((lease) => lease.container !== container) });
  }

  #save(record: NetworkRecord): void {
    if (JSON.stringify(record) === JSON.stringify(this.find(record.name))) return;
    const others = this.networks.filter(({ name }) => name !== record.name);
    this.#networks = [...others, record].slice(-agentLimits.addressNetworksMax);
    try {
      replaceFile(this.#path, `${JSON.stringify(this.#networks)}\n`);
    } catch {
      // The disk is full. The next agent adopts the addresses of the containers that run.
    }
  }
}

function newLease(record: NetworkRecord, taken: readonly string[]): Lease | undefined {
  if (record.leases.length >= agentLimits.addressLeasesMax) return undefined;
  const used = new Set([record.gateway, ...taken, ...record.leases.map(({ address }) => address)]);
  for (const address of addressesFromEnd(record.subnet)) {
    if (!used.has(address)) return { address, mac: macOf(address) }; // A3
  }
  return undefined;
}

const withLease = (leases: readonly Lease[], lease: Lease): readonly Lease[] => [
  ...released(leases, lease.container).filter(({ address }) => address !== lease.address),
  lease,
];

const released = (leases: readonly Lease[], container: string | undefined): readonly Lease[] =>
  leases.map((lease) =>
    lease.container === container
      ? { address: lease.address, mac: lease.mac, replica: lease.replica }
      : lease,
  );
