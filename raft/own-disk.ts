// The condition of this peer's own disk: impaired, full or stalled.
// Owns: the impairment of this run and its repair. Does not own: the contents of the disk (log.ts,
// durability.ts), or when a leader counts an impaired peer again and why that is safe
// (impaired-followers.ts).
// Y1. A peer that lost entries that it may have acknowledged may also have lost a vote. It grants neither
//     votes nor pre-votes, never campaigns, and reports the impairment in every response to a leader.
// Y2. It is repaired once the entry that a leader of its term named for this run is durable. It reports an
//     intact disk only after the repair itself is durable: after a restart in between it is still impaired.
// Y3. Meanwhile it ignores the commit index of heartbeats, which relies on acknowledgements from before the
//     loss.
// Y4. A full disk accepts no entries; term, vote and commit still advance. A leader could not even append its
//     no-op, so a peer with a full disk does not campaign.
// Y5. A peer with a stalled disk could not persist its own vote, so it does not campaign.
// Y6. A peer whose state differs from the others' would decide and serve from that state. It accepts no
//     leadership transfer, campaigns later than all others (E5), transfers leadership if it leads, and
//     accepts no proposals meanwhile (T4). Its log is intact, so it still votes and acknowledges. It may be
//     the only remaining peer with all committed entries, and so the only possible leader. It sends no
//     snapshots: two states with the same error would look correct.
// Y7. A log that lost only its end looks like an older log, until a leader relies on the lost entries. The
//     peer is then impaired for this run; the next run finds out in the same way, as long as that leader
//     leads.

import { assert } from '../src/lib/assert.ts';
import type { Prng } from '../src/lib/prng.ts';
import type { Log } from './log.ts';
import { asImpairment, type Impairment, type Message, unimpaired } from './types.ts';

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
    this.#impairment = impaired ? this.#drawImpairment() : unimpaired;
  }

  /** Sent in every response to a leader. */
  get impairment(): Impairment {
    return this.#impairment;
  }

  get isImpaired(): boolean {
    return this.#impairment !== unimpaired;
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

  /** Whether this peer is fit to take over leadership. */
  get mayTakeOver(): boolean {
    return this.mayCampaign && !this.#isDistrusted; // Y6
  }

  /** Acknowledged entries are missing (Y7). */
  onLoss(): void {
    assert(!this.isImpaired, 'an impaired peer takes no commit index from a heartbeat');
    this.#impairment = this.#drawImpairment();
  }

  /** Handles `mended` from the leader of this peer's term (Y2). */
  onRepaired(
    { impairment, index, term }: Extract<Message, { kind: 'mended' }>,
    log: Pick<Log, 'base' | 'durable' | 'termAt'>,
  ): void {
    if (impairment !== this.#impairment || this.#repair !== 'no') return; // for an earlier run, or a duplicate
    // Entries below the base are committed, and so match the leader's.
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
    this.#impairment = unimpaired;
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
  #drawImpairment(): Impairment {
    return asImpairment(this.#prng.int({ from: 1, to: 2 ** 31 }));
  }
}
