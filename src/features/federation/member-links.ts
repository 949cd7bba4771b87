// On the leader of a hub: holds the links of its members, and records which of them are away.

import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { PeerHost } from '../../server/feature.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { same } from '../../server/state/same.ts';
import { contactFor } from './contact.ts';
import { federationLimits } from './limits.ts';
import { type HubCaller, leftCode, Link } from './link.ts';
import type { Cluster, Contact } from './schema.ts';

type Host = Pick<PeerHost, 'clock' | 'log'> & {
  readonly peer: Pick<ControlPlane, 'view' | 'peerApis' | 'proposeAsLeader'>;
};

interface Member {
  /** Distinguishes it from a later member of the same name. */
  readonly keyHash: string | undefined;
  /** When its link was last open; at first, when this leader began to wait for it. */
  seenMs: number;
  link?: Link;
  announced?: Contact | undefined;
  hasLeft?: boolean;
}

export class MemberLinks extends LeaderLoop {
  readonly #host: Host;
  readonly #members = new Map<string, Member>();
  #isStopped = false;

  constructor(host: Host) {
    super((error) => host.log({ error: messageOf(error) }, 'failed to record the state of a member cluster'));
    this.#host = host;
  }

  /** Replaces an earlier link of the member, whose leader may have died silently. */
  attach(cluster: Cluster, socket: WebSocket): void {
    if (this.#isStopped) return socket.terminate();
    const member = this.#memberOf(cluster);
    member.link?.close();
    member.link = Link.toMember(socket, this.#host.clock);
    member.announced = undefined;
    socket.once('close', (code) => (member.hasLeft ||= code === leftCode));
    this.tick();
  }

  /** Throws NO_LEADER while the member reconnects, CLUSTER_UNREACHABLE once it is away, or BUSY. */
  openStream(cluster: Cluster, caller: HubCaller): Duplex {
    const { link } = this.#memberOf(cluster);
    if (link?.isOpen === true) return link.openStream(caller);
    const { state, since } = cluster.status;
    const subject = `The cluster "${cluster.metadata.name}"`;
    if (state === 'connected') throw new OrionError('NO_LEADER', `${subject} is reconnecting; retry.`);
    const reason =
      state === 'away' ? `has been away since ${since}` : 'is invited, but has not connected yet';
    throw new OrionError('CLUSTER_UNREACHABLE', `${subject} ${reason}.`);
  }

  override stop(): void {
    super.stop();
    this.#isStopped = true;
    for (const { link } of this.#members.values()) link?.close();
  }

  protected override next(term: number): (() => Promise<unknown>) | undefined {
    const { peer } = this.#host;
    const clusters = peer.view.table('cluster');
    for (const [name, { link }] of this.#members) {
      if (clusters.get(name) !== undefined) continue;
      link?.close();
      this.#members.delete(name);
    }
    for (const cluster of clusters.values()) {
      const state = this.#observe(cluster);
      if (state === undefined || state === cluster.status.state) continue;
      const { name, uid } = cluster.metadata;
      return () => peer.proposeAsLeader(term, { kind: 'cluster.report', fence: { term }, name, uid, state });
    }
    return undefined;
  }

  /** Sends the member a changed contact, and returns its state if that is known. */
  #observe(cluster: Cluster): 'connected' | 'away' | 'left' | undefined {
    const member = this.#memberOf(cluster);
    const nowMs = this.#host.clock.monotonicMs();
    if (member.hasLeft === true) return 'left';
    if (member.link?.isOpen !== true) {
      const isAway = cluster.status.state === 'connected' && nowMs - member.seenMs >= federationLimits.awayMs;
      return isAway ? 'away' : undefined;
    }
    const contact = contactFor(this.#host.peer, this.#host.peer.view, cluster.spec);
    if (!same(contact, member.announced)) member.link.announce(contact);
    member.announced = contact;
    member.seenMs = nowMs;
    return 'connected';
  }

  #memberOf({ metadata: { name }, status: { keyHash } }: Cluster): Member {
    const known = this.#members.get(name);
    if (known !== undefined && known.keyHash === keyHash) return known;
    known?.link?.close();
    const member = { keyHash, seenMs: this.#host.clock.monotonicMs() };
    this.#members.set(name, member);
    return member;
  }
}
