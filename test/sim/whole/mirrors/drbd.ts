// A model of one open DRBD device with protocol C, and of its tunnel. Both work without the agent.
//
// K1. A write succeeds once this disk and a connected peer have it: both are write-through. It waits while the peer is silent or the device is frozen.
// K2. Each side notices the end of a connection by itself. A primary with fencing then freezes; fencing that is set later does nothing.
// K3. A primary and a secondary connect if both wait, and their tunnels admit the same link. That thaws the primary.
// K4. A resync ruins the secondary's image until it ends, and flushes nothing.

import type { KernelState } from '../../../../agent/volumes/devices/link.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import { drawFrom } from '../../faults.ts';
import type { Image } from '../volumes/disk.ts';

const timeoutMs = { from: 2_000, to: 3_000 };
const resyncMs = { from: 50, to: 1_500 };

export class SimDrbd implements KernelState {
  isPrimary = false;
  connection: KernelState['connection'] = 'none';
  isFrozen = false;
  hasFencing = false;
  /** The link that its tunnel admits. */
  passage: string | undefined;
  /** A primary that waits for it has reached its tunnel in the last tick. */
  isCalled = false;
  readonly #image: Image;
  readonly #prng: Prng;
  readonly #writes: (() => void)[] = [];
  #peer: SimDrbd | undefined;
  #givesUpMs = 0;
  #resyncedMs = 0;

  constructor(image: Image, prng: Prng) {
    this.#image = image;
    this.#prng = prng;
  }

  get disk(): KernelState['disk'] {
    return this.#image.isConsistent ? 'good' : 'behind';
  }

  write(row: number, onSynced: () => void): void {
    this.#image.rows = [...this.#image.rows, row];
    this.#writes.push(onSynced);
  }

  /** Ends the connection on this side only, which freezes a primary with fencing (K2). */
  disconnect(next: 'none' | 'waiting' = 'none'): void {
    this.isFrozen ||= this.#peer !== undefined && this.isPrimary && this.hasFencing;
    this.#peer = undefined;
    this.connection = next;
  }

  /** `reached`: the devices of this volume on the nodes that it can reach. */
  tick(nowMs: number, reached: readonly SimDrbd[]): void {
    this.isCalled = reached.some(
      (one) =>
        one.isPrimary &&
        one.connection === 'waiting' &&
        one.passage !== undefined &&
        one.passage === this.passage,
    );
    if (this.isPrimary && this.connection === 'waiting') this.#connect(nowMs, reached);
    const peer = this.#peer;
    if (peer !== undefined) {
      if (!reached.includes(peer) || peer.#peer !== this) {
        const isReset = reached.includes(peer) && this.#prng.chance(0.3);
        if (isReset || nowMs > this.#givesUpMs) this.disconnect('waiting');
        return;
      }
      this.#givesUpMs = nowMs + drawFrom(this.#prng, timeoutMs);
      if (this.isPrimary && nowMs >= this.#resyncedMs) {
        this.connection = peer.connection = 'equal';
        Object.assign(peer.#image, { rows: this.#image.rows, isConsistent: true }); // K4
      }
    }
    if (this.isFrozen || this.#writes.length === 0) return;
    for (const side of [this, peer ?? this]) side.#image.flushed = side.#image.rows; // K1
    for (const onSynced of this.#writes.splice(0)) onSynced();
  }

  /** Connects to a waiting secondary of the same link (K3). */
  #connect(nowMs: number, reached: readonly SimDrbd[]): void {
    const peer = reached.find(
      (one) => one.connection === 'waiting' && !one.isPrimary && one.passage === this.passage,
    );
    if (peer === undefined || this.passage === undefined) return;
    [this.#peer, peer.#peer] = [peer, this];
    this.connection = peer.connection = 'syncing';
    this.isFrozen = false;
    this.#resyncedMs = nowMs + drawFrom(this.#prng, resyncMs);
    peer.#givesUpMs = nowMs + timeoutMs.to;
    Object.assign(peer.#image, { rows: [], flushed: [], isConsistent: false }); // K4
  }
}
