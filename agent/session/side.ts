// The side that this agent follows once its cluster has had a takeover (docs/internals/takeover.md).
//
// T1. The agent gives way to a takeover that a peer has signed, or that its leader presents, unless that names this node as staying.
// T2. Giving way is durable before anything stops. The agent then starts over without the assignments and rows of the old side.
// T3. The leader of a rival or overruled side is refused. Only a takeover on this very machine replaces the side without a decision.

import { once } from 'node:events';
import { rmSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { type Relation, relationOf, type SignedTakeover, type Takeover } from '../../src/model/takeover.ts';
import type { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { compareTakeovers } from '../../src/platform/pki/takeover-call.ts';
import { forgeryOf } from '../../src/platform/pki/takeovers.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { knownRowsFile } from '../network/known-rows.ts';
import type { AgentTiming } from '../timing.ts';
import type { DesiredSet } from './desired.ts';
import type { PeerBook } from './peers.ts';
import { readSide, writeSide } from './side-file.ts';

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

export class Side {
  readonly #options: SideOptions;
  #signed: SignedTakeover | undefined;
  #isLeaving: boolean;
  #leaving = new AbortController();
  readonly #closing = new AbortController();
  #asking: Promise<unknown> | undefined;

  /** Throws CONFIG_INVALID if its file is damaged. */
  constructor(options: SideOptions) {
    this.#options = options;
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
    const { directory, desired, peers, timing } = this.#options;
    // With a single peer, none can have taken over.
    if (!this.#isLeaving && peers.urls.length > 1)
      await Promise.race([this.ask(), this.left, sleep(timing.takeoverWaitMs, undefined, { ref: false })]);
    const signed = this.#signed;
    if (!this.#isLeaving || signed === undefined) return;
    desired.startOver(signed.takeover.epoch); // T2
    rmSync(knownRowsFile(directory), { force: true });
    peers.learn([signed.takeover.api, ...peers.urls]);
    writeSide(directory, { signed });
    this.#isLeaving = false;
    this.#leaving = new AbortController();
  }

  /** Compares takeovers with all known peers. Never rejects. */
  async ask(): Promise<void> {
    const { desired, peers, credentials, lookup } = this.#options;
    if (desired.clusterId === undefined) return;
    const call = { security: credentials.current, lookup, signal: this.#closing.signal };
    this.#asking ??= Promise.all(
      peers.urls.map(async (url) => this.consider((await compareTakeovers(url, call))?.signed)),
    );
    await this.#asking;
    this.#asking = undefined;
  }

  /** A takeover from a peer that does not lead. */
  consider(signed: SignedTakeover | undefined): void {
    const { credentials, log } = this.#options;
    if (signed === undefined || this.#isLeaving || this.#relationOf(signed.takeover) !== 'supersedes') return;
    const reason = forgeryOf(signed, credentials.current); // T1
    if (reason === undefined) this.#follow(signed, true);
    else log({ reason }, 'a takeover is ignored, because no peer of this cluster has signed it');
  }

  /** Returns the reason to refuse this leader, if any. */
  onWelcome({
    clusterId,
    epoch = 0,
    takeover: signed,
  }: Extract<AgentDown, { type: 'welcome' }>): string | undefined {
    const outdated = 'this leader has yet to give way to a later takeover'; // T3
    if (this.#isLeaving) return leavingReason;
    const isOwn = clusterId === this.#options.desired.clusterId;
    if (signed?.takeover.clusterId !== clusterId)
      return isOwn && epoch < (this.takeover?.epoch ?? 0) ? outdated : undefined;
    if (signed.takeover.id === this.#signed?.takeover.id) return undefined;
    const relation = isOwn ? this.#relationOf(signed.takeover) : 'continues';
    if (relation === 'past') return outdated;
    if (relation === 'rival') return 'this leader has a rival takeover: choose with `orion cluster prevail`';
    return this.#follow(signed, relation === 'supersedes');
  }

  /** The agent has stopped, and its directory may belong to the next one. */
  close(): void {
    this.#closing.abort();
    this.#isLeaving = true;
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
      return 'the takeover cannot be saved';
    }
    this.#signed = signed;
    if (!isLeaving) return undefined;
    log({ peer, time }, `${leavingReason}: its apps stop, and their data is set aside`);
    this.#isLeaving = true;
    this.#leaving.abort();
    return leavingReason;
  }
}
