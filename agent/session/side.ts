// The side that this agent follows once its cluster has had a takeover (docs/internals/takeover.md).
//
// T1. The agent gives way to a takeover that a peer has signed, or that its leader presents, unless that names this node as staying.
// T2. Giving way is durable before anything stops. The agent then starts over without the assignments and rows of the old side.
//     With a full disk it stops anyway, and its start fails until it can save.
// T3. The leader of a rival or overruled side is refused. Only a takeover on this very machine replaces the side without a decision.
// T4. The agent never follows the takeover of a peer that its side has removed. It follows that of a peer that it does not know, which may
//     have joined while it was off, only when a leader presents it.
// T5. Its list of signers may be stale, so it asks the other peers once before it follows a takeover.

import { once } from 'node:events';
import { rmSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { unrefClock } from '../../src/lib/clock.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { sleep } from '../../src/lib/until.ts';
import type { TakeoverReply } from '../../src/model/takeover-schema.ts';
import { type Relation, relationOf, type SignedTakeover, type Takeover } from '../../src/model/takeover.ts';
import type { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { compareTakeovers } from '../../src/platform/pki/takeover-call.ts';
import { forgeryOf } from '../../src/platform/pki/takeovers.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { knownRowsFile } from '../network/known-rows.ts';
import type { AgentTiming } from '../timing.ts';
import type { DesiredSet } from './desired.ts';
import { KnownSigners } from './known-signers.ts';
import type { PeerBook } from './peers.ts';
import { readSide, writeSide } from './side-file.ts';
import { signersFile } from './signers-file.ts';

interface SideOptions {
  readonly nodeId: string;
  readonly directory: string;
  readonly desired: DesiredSet;
  readonly credentials: CredentialFile;
  readonly peers: PeerBook;
  readonly lookup: LookupFunction;
  readonly timing: Pick<AgentTiming, 'takeoverWaitMs'>;
  readonly log: Log;
}

const leavingReason = 'this node gives way to a takeover';

/** Of two rivals, one that the other has removed comes last. */
function offersIn(replies: readonly TakeoverReply[]): SignedTakeover[] {
  const removed = new Set(replies.flatMap(({ removedDisks }) => removedDisks));
  const rankOf = ({ takeover }: SignedTakeover): number => Number(removed.has(takeover.storeId));
  return replies.flatMap(({ signed }) => signed ?? []).toSorted((a, b) => rankOf(a) - rankOf(b));
}

export class Side {
  readonly #options: SideOptions;
  readonly #signers: KnownSigners;
  #signed: SignedTakeover | undefined;
  /** Of the last welcome. A new agent saves it only with its first assignments. */
  #leaderCluster: string | undefined;
  #isLeaving: boolean;
  #leaving = new AbortController();
  readonly #closing = new AbortController();
  #asking: Promise<void> | undefined;
  /** The ids of the takeovers about which the peers have been asked (T5). */
  readonly #asked = new Set<string>();

  /** Throws CONFIG_INVALID if its file is damaged. */
  constructor(options: SideOptions) {
    this.#options = options;
    this.#signers = new KnownSigners(options.directory, options.log);
    const saved = readSide(options.directory);
    this.#signed = saved?.signed;
    this.#isLeaving = saved?.isLeaving === true;
  }

  /** Resolves when the agent has to stop everything, and start over (T2). */
  get left(): Promise<unknown> {
    const { signal } = this.#leaving;
    return signal.aborted ? Promise.resolve() : once(signal, 'abort');
  }

  /** The latest takeover of this side. */
  get takeover(): Takeover | undefined {
    const takeover = this.#signed?.takeover;
    return takeover?.clusterId === this.#options.desired.clusterId ? takeover : undefined;
  }

  /**
   * Call it before anything starts. It waits only for a peer whose machine is off, and only briefly: a later reply still counts.
   * Throws on I/O errors.
   */
  async start(): Promise<void> {
    const { directory, desired, peers } = this.#options;
    // With a single peer, none can have taken over.
    if (!this.#isLeaving && peers.urls.length > 1) await this.ask();
    const signed = this.#signed;
    if (!this.#isLeaving || signed === undefined) return;
    desired.startOver(signed.takeover.epoch); // T2
    rmSync(knownRowsFile(directory), { force: true });
    peers.learn([signed.takeover.api, ...peers.urls]);
    writeSide(directory, { signed });
    this.#isLeaving = false;
    this.#leaving = new AbortController();
  }

  /** Compares takeovers with all known peers. Waits `takeoverWaitMs` at most, and never rejects. */
  ask(): Promise<void> {
    const { desired, peers, credentials, lookup, timing } = this.#options;
    const { clusterId, version } = desired;
    if (clusterId === undefined) return Promise.resolve();
    if (this.#asking !== undefined) return this.#asking;
    const call = { security: credentials.current, lookup, signal: this.#closing.signal };
    // T5. An offer waits for the other replies, because its peer may have been removed while this agent was off.
    const held: TakeoverReply[] = [];
    let isHolding = true;
    const replies = Promise.all(
      peers.urls.map(async (url) => {
        const reply = await compareTakeovers(url, call);
        if (reply === undefined || this.#isLeaving) return;
        const isOfThisSide =
          reply.epoch === version?.epoch && reply.signed?.takeover.id === this.takeover?.id;
        if (isOfThisSide) this.#signers.addRemoved(clusterId, reply.removedDisks);
        if (isHolding) held.push(reply);
        else this.#onOffer(reply.signed);
      }),
    );
    void replies.then(() => (this.#asking = undefined));
    this.#asking = Promise.race([replies, sleep(timing.takeoverWaitMs, { clock: unrefClock })]).then(() => {
      isHolding = false;
      for (const signed of offersIn(held)) this.#onOffer(signed);
    });
    return this.#asking;
  }

  /** A takeover from a peer that does not lead. */
  consider(signed: SignedTakeover | undefined): void {
    const { credentials, peers, log } = this.#options;
    if (signed === undefined || this.#isLeaving || this.#relationOf(signed.takeover) !== 'supersedes') return;
    const reason = forgeryOf(signed, credentials.current); // T1
    if (reason !== undefined)
      return log({ reason }, 'a takeover is ignored, because no peer of this cluster has signed it');
    const status = this.#signers.statusOf(signed); // T4
    if (status === 'removed')
      return log({ peer: signed.takeover.peer }, 'a takeover is ignored, because its peer was removed');
    if (this.#maybeAskAbout(signed)) return;
    if (status === 'known') this.#follow(signed, true);
    else peers.learn([...peers.urls, signed.takeover.api]);
  }

  /** Returns the reason to refuse this leader, if any. */
  onWelcome({
    clusterId,
    epoch = 0,
    takeover: signed,
  }: Extract<AgentDown, { type: 'welcome' }>): string | undefined {
    const outdated = 'this leader has yet to give way to a later takeover'; // T3
    if (this.#isLeaving) return leavingReason;
    this.#leaderCluster = clusterId;
    const isOwn = clusterId === this.#options.desired.clusterId;
    if (signed?.takeover.clusterId !== clusterId)
      return isOwn && epoch < (this.takeover?.epoch ?? 0) ? outdated : undefined;
    if (signed.takeover.id === this.#signed?.takeover.id) return undefined;
    const relation = isOwn ? this.#relationOf(signed.takeover) : 'continues';
    if (relation === 'past') return outdated;
    if (isOwn && this.#signers.statusOf(signed) === 'removed') {
      const file = signersFile(this.#options.directory); // T4
      return `${signed.takeover.peer} has taken over, but was removed from the cluster: to follow it anyway, run \`orion cluster join\` on this machine, or delete ${file}`;
    }
    if (relation === 'rival') return 'this leader has a rival takeover: choose with `orion cluster prevail`';
    if (relation === 'supersedes' && this.#maybeAskAbout(signed))
      return 'this leader has taken over, and the other peers are being asked about it';
    return this.#follow(signed, relation === 'supersedes');
  }

  onSigners(message: Extract<AgentDown, { type: 'signers' }>): undefined {
    if (this.#leaderCluster !== undefined) this.#signers.replace(this.#leaderCluster, message);
  }

  /** The agent has stopped, and its directory may belong to the next one. */
  close(): void {
    this.#closing.abort();
    this.#isLeaving = true;
  }

  /** A takeover that needs no further round of questions. */
  #onOffer(signed: SignedTakeover | undefined): void {
    if (signed !== undefined) this.#asked.add(signed.takeover.id);
    this.consider(signed);
  }

  /** T5. Returns true if the takeover has to wait for the replies. It is then considered again. */
  #maybeAskAbout(signed: SignedTakeover): boolean {
    const { nodeId, peers } = this.#options;
    const { id, peer } = signed.takeover;
    if (peer === nodeId || peers.urls.length === 1) this.#asked.add(id);
    if (this.#asked.has(id)) return false;
    void this.ask().then(() => this.#onOffer(signed));
    return true;
  }

  #relationOf(other: Takeover): Relation {
    const { desired, nodeId } = this.#options;
    const standing = { clusterId: desired.clusterId, epoch: desired.version?.epoch ?? 0, own: this.takeover };
    const relation = relationOf(other, standing);
    return relation === 'rival' && other.peer === nodeId ? 'supersedes' : relation; // T3
  }

  /** Returns why no session may open now, if so. */
  #follow(signed: SignedTakeover, supersedes: boolean): string | undefined {
    const { directory, nodeId, log } = this.#options;
    const { peer, time, staying, follows } = signed.takeover;
    const own = this.takeover;
    const isOfOtherSide = own !== undefined && follows.every(({ id }) => id !== own.id);
    const isLeaving = supersedes && (isOfOtherSide || !staying.includes(nodeId));
    try {
      writeSide(directory, { signed, ...(isLeaving && { isLeaving }) }); // T2
    } catch (error) {
      log({ error: messageOf(error) }, 'cannot save the takeover');
      if (!isLeaving) return 'the takeover cannot be saved';
    }
    this.#signed = signed;
    if (!isLeaving) return undefined;
    log({ peer, time }, `${leavingReason}: its apps stop, and their data is set aside`);
    this.#isLeaving = true;
    this.#leaving.abort();
    return leavingReason;
  }
}
