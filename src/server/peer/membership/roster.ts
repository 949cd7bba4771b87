// The roster: the peers that this one connects to, and their addresses.
// Owns: the list of peers for the transport. Does not own: links, the members of the cluster (the log).
//
// R1. Before genesis those are the founders of cluster.toml; from then on the members of the newest configuration.
// R2. Addresses are not identity: those that a member named itself, that the file has and that the log recorded are tried in turn.
// R3. Founders know each other. Any other peer may not know this one yet, or not where it is now, so that both sides dial.
// R4. A peer that is to be added is dialled until the change is settled: its store id must be known first.
// R5. In a recovered cluster this peer also dials all peers of the file: those from before the recovery must learn of it.

import { membersOf } from '../../../../raft/membership.ts';
import type { Configuration, Genesis, Member, PeerId } from '../../../../raft/types.ts';
import type { PeerAddress, Transport } from '../ports.ts';
import type { AddressBook } from './address-book.ts';

interface Listed {
  readonly peerId: PeerId;
  readonly raft: string;
}

export class Roster {
  #self: Member;
  /** From cluster.toml. */
  readonly #listed: readonly Listed[];
  readonly #transport: Pick<Transport, 'setPeers'>;
  readonly #candidates = new Set<PeerAddress>();
  /** The list last passed to the transport; undefined before it has started. */
  #lastPeers: string | undefined;
  readonly #isRecovered: boolean;
  readonly #addresses: AddressBook;
  #members: readonly PeerAddress[];
  #known: { readonly configuration: Configuration; readonly genesis: Genesis } | undefined;

  constructor(options: {
    self: Member;
    listed: readonly Listed[];
    /** Whether the listed peers bootstrap the cluster together; a joining peer waits to be dialled. */
    founds: boolean;
    /** Above 0 in a cluster that was recovered. */
    epoch: number;
    addresses: AddressBook;
    transport: Pick<Transport, 'setPeers'>;
  }) {
    this.#self = options.self;
    this.#listed = options.listed;
    this.#transport = options.transport;
    this.#isRecovered = options.epoch > 0;
    this.#addresses = options.addresses;
    this.#members = options.founds ? options.listed : [];
  }

  get peers(): readonly PeerAddress[] {
    return [...this.#members, ...this.#candidates].filter(({ peerId }) => peerId !== this.#self.peerId);
  }

  /** The transport has started, with `peers`. */
  start(): void {
    this.#lastPeers = '';
    this.#updateTransport();
  }

  onConfiguration(configuration: Configuration, genesis: Genesis): void {
    if (configuration === this.#known?.configuration) return;
    this.#known = { configuration, genesis };
    this.onAddresses();
  }

  onMoved(self: Member): void {
    this.#self = self;
    this.onAddresses();
  }

  /** The address book has changed. */
  onAddresses(): void {
    if (this.#known === undefined) return;
    const { configuration, genesis } = this.#known;
    const founders = new Set(genesis.founders.map(({ storeId }) => storeId));
    const newestFirst = membersOf(configuration).toReversed();
    const own = newestFirst.find(({ storeId }) => storeId === this.#self.storeId);
    const hasMoved = own !== undefined && own.raft !== this.#self.raft;
    const mayNotKnow = hasMoved || !founders.has(this.#self.storeId); // R3
    const members = newestFirst.flatMap((member) =>
      this.#addressesOf(member, mayNotKnow || !founders.has(member.storeId)),
    ); // R1
    const strangers = this.#listed.filter(({ peerId }) =>
      members.every((member) => member.peerId !== peerId),
    );
    this.#members = this.#isRecovered ? [...members, ...strangers] : members; // R5
    this.#updateTransport();
  }

  /** R4. Dials `peer` until the returned function is called. */
  dial(peer: Listed): () => void {
    const candidate = { ...peer, isNew: true };
    this.#candidates.add(candidate);
    this.#updateTransport();
    return () => {
      this.#candidates.delete(candidate);
      this.#updateTransport();
    };
  }

  #addressesOf(member: Member, isNew: boolean): readonly PeerAddress[] {
    const { peerId, raft } = member;
    const heard = this.#addresses.current(member).raft;
    const listed = this.#listed.find((peer) => peer.peerId === peerId)?.raft ?? raft;
    return [...new Set([heard, listed, raft])].map((address) => ({ peerId, raft: address, isNew })); // R2
  }

  #updateTransport(): void {
    const peers = JSON.stringify(this.peers);
    if (this.#lastPeers === undefined || peers === this.#lastPeers) return;
    this.#lastPeers = peers;
    this.#transport.setPeers(this.peers);
  }
}
