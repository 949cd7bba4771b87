// Checks the other end of a connection between nodes against the cluster's current members. A certificate alone proves nothing, since
// a removed machine keeps it.
//
// M1. A connection lasts only as long as its key is that of a member.
// M2. Dates play no part (T3 of trust.ts).

import type { Socket } from 'node:net';
import { verdictOf } from './tls.ts';

/** The key of each node's agent, by node. */
export type Members = Readonly<Record<string, string>>;

export type IsMember = (node: string, key: string) => boolean;

/** `members` is undefined while the cluster sends no list: until it is locked. */
export const isAmong = (members: Members | undefined, node: string, key: string): boolean =>
  members === undefined || members[node] === key;

export const noMember = 'its key is not that of a current member';

export class MemberConnections {
  readonly #isMember: IsMember;
  readonly #open = new Set<Socket>();

  constructor(isMember: IsMember) {
    this.#isMember = isMember;
  }

  /** Whether the other end has the verified certificate of a member. If so, the connection is tracked until it closes. */
  admit(socket: Socket): boolean {
    if (socket.destroyed || !this.#isOfMember(socket)) return false;
    this.#open.add(socket);
    socket.once('close', () => this.#open.delete(socket));
    return true;
  }

  /** M1. Call it when the members have changed. */
  review(): void {
    for (const socket of this.#open) if (!this.#isOfMember(socket)) socket.destroy();
  }

  #isOfMember(socket: Socket): boolean {
    const verdict = verdictOf(socket);
    return verdict?.kind === 'trusted' && this.#isMember(verdict.identity.name, verdict.key);
  }
}
