// The condition of this peer's own disk: sound or impaired, with or without room, responding or not.
// Owns: the impairment of this run and its end. Does not own: the contents of the disk (log.ts, durability.ts), and when a
// leader lets an impaired peer count again, and why that is safe (impaired-followers.ts).
// Y1. A peer that lost entries that it may have acknowledged may also have lost a vote. It grants neither votes nor pre-votes,
//     never campaigns, and reports the impairment in each answer to a leader.
// Y2. It is repaired once it durably holds the entry that a leader of its term named for this run. It reports a sound disk only
//     after the repair itself is durable: a restart in between finds it impaired.
// Y3. Meanwhile it takes no commit index from heartbeats: that index rests on acknowledgements from before the loss.
// Y4. A full disk takes no entries; term, votes and commit go on. A leader could not even append its no-op there, so a peer with
//     a full disk does not campaign.
// Y5. A peer whose disk hangs could not make a vote for itself durable: it does not campaign.
// Y6. A peer whose state differs from the others' would decide and serve by it: it takes over from nobody, campaigns later
//     than all others (E5), hands over what it leads, and takes no proposals meanwhile (T4). Its log is sound, so that it votes
//     and acknowledges as ever, and can be the only one left that holds all that is committed: without it nobody could lead.
//     Its state is sent to nobody: two that are wrong alike would pass for right.
// Y7. A loss at the very end of a log looks like an earlier moment, until a leader counts on what was lost. Then this peer is
//     impaired, for this run: the next one learns it in the same way, as long as that leader leads.

import { assert } from '../src/lib/assert.ts';
import type { Prng } from '../src/lib/prng.ts';
import type { Log } from './log.ts';
import { asImpairment, type Impairment, type Message, sound } from './types.ts';

export class OwnDisk {
  readonly #prng: Prng;
  #impairment: Impairment;
  /** `due`: the next persist operation records the repair. `written`: the one in flight does. */
  #repair: 'no' | 'due' | 'written' = 'no';
  #isFull = false;
  #hangs = false;
  #isDistrusted = false;

  /** `impaired`: as it was restored. */
  constructor({ impaired, prng }: { readonly impaired: boolean; readonly prng: Prng }) {
    this.#prng = prng;
    this.#impairment = impaired ? this.#again() : sound;
  }

  /** Part of every answer to a leader. */
  get impairment(): Impairment {
    return this.#impairment;
  }

  get isImpaired(): boolean {
    return this.#impairment !== sound;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  get isDistrusted(): boolean {
    return this.#isDistrusted;
  }

  get mayCampaign(): boolean {
    return !this.isImpaired && !this.#isFull && !this.#hangs; // Y1, Y4, Y5
  }

  /** Whether it is as good a leader as any. */
  get mayTakeOver(): boolean {
    return this.mayCampaign && !this.#isDistrusted; // Y6
  }

  /** Entries that it acknowledged are not there (Y7). */
  onLoss(): void {
    assert(!this.isImpaired, 'an impaired peer takes no commit index from a heartbeat');
    this.#impairment = this.#again();
  }

  /** The leader of this peer's term says so (Y2). */
  onRepaired(
    { impairment, index, term }: Extract<Message, { kind: 'mended' }>,
    log: Pick<Log, 'base' | 'durable' | 'termAt'>,
  ): void {
    if (impairment !== this.#impairment || this.#repair !== 'no') return; // meant for an earlier run, or known
    // What stands below the base is committed, and so the leader's.
    const isHeld = index < log.base || log.termAt(index) === term;
    if (this.isImpaired && isHeld && index <= log.durable) this.#repair = 'due';
  }

  get isRepairDue(): boolean {
    return this.#repair === 'due';
  }

  /** Whether the persist operation that begins now records the repair. */
  takeRepair(): boolean {
    if (this.#repair !== 'due') return false;
    this.#repair = 'written';
    return true;
  }

  /** The write in flight is durable. */
  onWritten(): void {
    this.#hangs = false;
    if (this.#repair !== 'written') return;
    this.#repair = 'no';
    this.#impairment = sound;
  }

  onStalled(): void {
    this.#hangs = true;
  }

  onTrust(isDistrusted: boolean): void {
    this.#isDistrusted = isDistrusted;
  }

  onSpace(isFull: boolean): void {
    this.#isFull = isFull;
  }

  /** A number that no other run has used. */
  #again(): Impairment {
    return asImpairment(this.#prng.int({ from: 1, to: 2 ** 31 }));
  }
}
