// Decides what a peer does about the takeover of another side (docs/internals/takeover.md).
//
// S1. Only a takeover with the signature of a peer counts, however it has arrived.
// S2. The takeover is on the disk before the other side hears that this peer has given way. With a full disk, the peer stops anyway.
// S3. Only a signer of this side (src/model/takeover-signers.ts) supersedes it. The takeover of any other peer is a rival, even if it claims
//     to have prevailed, or any old disk could end a healthy cluster. Without a leader, a peer may not know the keys of the newest members.

import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { TakeoverReply } from '../../model/takeover-schema.ts';
import { type Signers, signersOf, signerStatusOf } from '../../model/takeover-signers.ts';
import {
  awayPeersOf,
  lineageOf,
  type Relation,
  relationOf,
  rivalOf,
  type SignedTakeover,
} from '../../model/takeover.ts';
import type { Credentials } from '../../platform/pki/credentials.ts';
import { forgeryOf, signerOf, signTakeover } from '../../platform/pki/takeovers.ts';
import type { Peer } from '../../server/peer/peer.ts';

/** The least time between two comparisons with the same peer. */
export const compareMs = 3_000;

interface SidesOptions {
  readonly peer: Peer;
  readonly credentials: () => Pick<Credentials, 'certificates' | 'privateKey' | 'authorities'> | undefined;
  /** Durably notes that this peer has given way. */
  readonly save: (signed: SignedTakeover) => void;
  /** Undefined if the peer at `api` does not respond. */
  readonly compare: (api: string, offered: SignedTakeover | undefined) => Promise<TakeoverReply | undefined>;
  readonly clock: Clock;
  readonly log: Log;
}

export class Sides {
  readonly #options: SidesOptions;
  #askedMs = Number.NEGATIVE_INFINITY;
  #unsaved: SignedTakeover | undefined;

  constructor(options: SidesOptions) {
    this.#options = options;
  }

  /** Call it before the peer starts, with what `save` has noted. Returns the function that stops it. */
  start(saved: SignedTakeover | undefined, onError: (error: unknown) => void): () => Promise<void> {
    const { peer, clock } = this.#options;
    if (saved !== undefined) peer.giveWay(saved);
    let cancel: (() => void) | undefined;
    let isStopped = false;
    // The other side offers its takeover only at the addresses that it knows, so a peer that meets a later epoch asks for it.
    const ask = async (api: string): Promise<void> => {
      const reply = await this.compareWith(api).catch(onError);
      if (reply === undefined && !isStopped) cancel = clock.after(compareMs, () => void ask(api));
    };
    peer.onLeft((api) => void ask(api));
    return async () => {
      isStopped = true;
      cancel?.();
    };
  }

  /** Undefined also in a restored cluster, which has no former members. */
  get own(): SignedTakeover | undefined {
    const { view, clusterId } = this.#options.peer;
    const own = view.security.takeover?.own;
    return own?.takeover.clusterId === clusterId ? own : undefined;
  }

  /** When a machine last compared its takeover with this peer's, on the monotonic clock. */
  get askedMs(): number {
    return this.#askedMs;
  }

  /** Throws while the takeover to which this peer has given way cannot be saved (S2). */
  reply(): TakeoverReply {
    const { peer, clock } = this.#options;
    const { gaveWayTo, view, epoch } = peer;
    this.#askedMs = clock.monotonicMs();
    this.#maybeSave();
    if (gaveWayTo !== undefined)
      return { signed: gaveWayTo, hasGivenWay: true, epoch, away: [], removedDisks: [] };
    const away = awayPeersOf(view).map(({ name }) => name);
    return { signed: this.own, hasGivenWay: false, epoch, away, removedDisks: this.#signers.removedDisks };
  }

  /** Offers this side's takeover to the peer at `api`, and considers the one in its reply. */
  async compareWith(api: string): Promise<TakeoverReply | undefined> {
    const reply = await this.#options.compare(api, this.own);
    if (reply?.signed !== undefined) await this.consider(reply.signed);
    return reply;
  }

  /** Throws FORBIDDEN (S1), or what a write throws. */
  async consider(signed: SignedTakeover): Promise<void> {
    const { peer, credentials, log } = this.#options;
    const { takeover } = signed;
    const relation = this.#relationOf(signed);
    // Its CA may have been replaced since, and the caller still needs the reply.
    if (relation === 'past') return;
    const forgery = forgeryOf(signed, credentials());
    if (forgery !== undefined)
      throw new OrionError('FORBIDDEN', `No peer of this cluster has signed this takeover: ${forgery}.`);
    if (peer.gaveWayTo !== undefined) return;
    if (relation === 'supersedes') {
      this.#unsaved = signed;
      peer.giveWay(signed);
      return this.#maybeSave(); // S2
    }
    // One rival at a time, so that several do not keep replacing each other.
    const known = rivalOf(peer.view);
    const isNews = known === undefined || takeover.follows.some(({ id }) => id === known.id);
    if (relation !== 'rival' || !isNews) return;
    await peer.propose({ kind: 'takeover.rival', rival: takeover }, undefined);
    log(
      { peer: takeover.peer, time: takeover.time },
      'another peer has taken over, too: a user has to choose',
    );
  }

  /** Like `overrule`, for a user. Also throws CONFLICT on a peer that has joined since the takeover, whose key the rival does not know. */
  prevail(): SignedTakeover {
    const signed = this.overrule();
    const { peer, credentials } = this.#options;
    const { self, peers } = peer.cluster();
    const signer = peers.find(({ storeId }) => storeId === this.own?.takeover.storeId);
    if (signer === undefined || signer.id === self || credentials() === undefined) return signed;
    throw new OrionError(
      'CONFLICT',
      `The other side may not know the key of ${self}. Ask ${signer.id}, which has taken over: \`orion cluster prevail --peers ${signer.api}\`.`,
    );
  }

  /** Signs the takeover to which the rival gives way. Throws CONFLICT if there is none. */
  overrule(): SignedTakeover {
    const { peer, credentials, clock } = this.#options;
    const own = peer.view.security.takeover?.own;
    const rival = rivalOf(peer.view);
    const { self, peers } = peer.cluster();
    const { storeId, api } = peers.find(({ id }) => id === self) ?? {};
    if (rival === undefined || typeof storeId !== 'string' || api === undefined)
      throw new OrionError(
        'CONFLICT',
        'This cluster knows of no rival takeover, so there is nothing to decide.',
      );
    const shared = new Set(lineageOf(own?.takeover).map(({ id }) => id));
    const nodes = [...peer.view.nodes.values()].filter(({ status }) => status.state !== 'down');
    const facts = {
      clusterId: peer.view.clusterId,
      epoch: peer.epoch,
      peer: self,
      storeId,
      api,
      time: new Date(clock.wallMs()).toISOString(),
      formers: [{ name: rival.peer, api: rival.api }],
      staying: nodes.map(({ metadata }) => metadata.name),
      overrules: lineageOf(rival).flatMap(({ id }) => (shared.has(id) ? [] : id)),
    };
    return signTakeover(facts, own?.takeover, credentials());
  }

  #maybeSave(): void {
    if (this.#unsaved !== undefined) this.#options.save(this.#unsaved);
    this.#unsaved = undefined;
  }

  #relationOf(signed: SignedTakeover): Relation {
    const { peer } = this.#options;
    const other = signed.takeover;
    const own = this.own?.takeover;
    const relation = relationOf(other, { clusterId: peer.clusterId, epoch: peer.epoch, own });
    if (relation === 'past') return relation;
    const status = signerStatusOf(signerOf(signed), this.#signers);
    const claimsToPrevail = own !== undefined && other.overrules.includes(own.id);
    const mayBeNew = status === 'unknown' && peer.cluster().leader === null && !claimsToPrevail;
    // S3. A plain recovery removes the other peers, too, and may reach the same epoch.
    return status === 'known' || mayBeNew ? relation : 'rival';
  }

  get #signers(): Signers {
    const { view, configuration } = this.#options.peer;
    return signersOf(view, configuration?.removed ?? []);
  }
}
