// Time in the core: the last tick, and the deadlines that depend on it.
// Owns: the election deadline, leader stickiness, detection of late ticks. Does not own: heartbeats
// (leadership.ts).
// E1. Events since the last tick are dated to the next one, so contact with a leader never looks older than
//     it is, and an election never starts early.
// E2. A late tick starts no election and extends the deadline by a heartbeat, so that queued messages are
//     read first. This happens once per deadline: by then those messages have been read, and a process that
//     stalls repeatedly must not wait forever.
// E3. A start counts as contact with a leader: the previous run may have responded to one a moment ago.
// E4. After the leader dies, deadlines are short, but only for one maximum election timeout: this peer may be
//     too slow for them.
// E5. A peer with low priority or a distrusted state waits one more election range and a heartbeat. By then
//     any other peer that can lead has started its campaign, and its request has arrived here.

import { assert } from '../src/lib/assert.ts';
import type { Prng } from '../src/lib/prng.ts';
import type { RaftConfig } from './config.ts';
import type { OwnDisk } from './own-disk.ts';

export class Timer {
  readonly #config: RaftConfig;
  readonly #prng: Prng;
  readonly #disk: Pick<OwnDisk, 'isDistrusted'>;
  #now: number;
  #deadlineMs: number;
  /** The deadline was drawn since the last tick (E1). */
  #restarted = false;
  /** A leader was heard since the last tick (E1). */
  #heard = false;
  #leaderHeardMs: number | undefined;
  /** Until then deadlines are short (E4). */
  #hasteUntilMs = Number.NEGATIVE_INFINITY;
  /** A late tick has moved the deadline (E2). */
  #isMoved = false;
  /** Votes are withheld for `electionMinMs` from here on (§4.2.3). */
  #stickyFromMs: number;

  constructor(options: {
    readonly config: RaftConfig;
    readonly prng: Prng;
    readonly disk: Pick<OwnDisk, 'isDistrusted'>;
    readonly now: number;
  }) {
    this.#config = options.config;
    this.#prng = options.prng;
    this.#disk = options.disk;
    this.#now = options.now;
    this.#stickyFromMs = options.now;
    this.#deadlineMs = options.now + this.#draw();
  }

  /** The time of the last tick (monotonic ms). */
  get now(): number {
    return this.#now;
  }

  get leaderHeardMs(): number | undefined {
    return this.#heard ? this.#now : this.#leaderHeardMs;
  }

  /** A leader was in contact so recently that vote requests are ignored (§4.2.3). */
  get isSticky(): boolean {
    return this.#heard || this.#now - this.#stickyFromMs < this.#config.electionMinMs;
  }

  /** Advances to `now`. A tick is late if it comes more than two heartbeat intervals after the last. */
  tick(now: number): { readonly late: boolean; readonly electionDue: boolean } {
    assert(now >= this.#now, 'monotonic time never falls');
    const elapsedMs = now - this.#now;
    this.#now = now;
    if (this.#restarted) this.#deadlineMs += elapsedMs;
    if (this.#heard) this.#leaderHeardMs = this.#stickyFromMs = now;
    this.#restarted = this.#heard = false;
    const late = elapsedMs > 2 * this.#config.heartbeatMs;
    if (late && !this.#isMoved) {
      this.#isMoved = true; // E2
      this.#deadlineMs = Math.max(this.#deadlineMs, now) + this.#config.heartbeatMs;
    }
    return { late, electionDue: now >= this.#deadlineMs };
  }

  onLeaderHeard(): void {
    this.#heard = true;
    this.#hasteUntilMs = Number.NEGATIVE_INFINITY;
    this.restart();
  }

  /** The leader's process is dead. Stickiness stays: exceptions are decided per vote request. */
  onLeaderLost(): void {
    const { failoverMinMs, failoverMaxMs, electionMaxMs } = this.#config;
    this.#hasteUntilMs = this.#now + electionMaxMs;
    this.#begin(this.#within({ from: failoverMinMs, to: failoverMaxMs }));
  }

  /**
   * Draws a new deadline, `[electionMinMs, electionMaxMs)` away; one to three heartbeats during a failover
   * (E4).
   */
  restart(): void {
    this.#begin(this.#draw());
  }

  #begin(withinMs: number): void {
    this.#restarted = true;
    this.#isMoved = false;
    this.#deadlineMs = this.#now + withinMs;
  }

  #draw(): number {
    const { heartbeatMs, electionMinMs, electionMaxMs } = this.#config;
    if (this.#now < this.#hasteUntilMs) return this.#within({ from: heartbeatMs, to: 3 * heartbeatMs });
    return this.#within({ from: electionMinMs, to: electionMaxMs });
  }

  #within(range: { readonly from: number; readonly to: number }): number {
    const { priority, heartbeatMs } = this.#config;
    const isLater = priority === 'low' || this.#disk.isDistrusted; // E5
    const laterMs = isLater ? range.to - range.from + heartbeatMs : 0;
    return this.#prng.int(range) + laterMs;
  }
}
