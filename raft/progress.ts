// The leader's view of one follower: its position in the log, and the entries in flight to it.
// Owns: match, next and the window. Does not own: entries, messages, time (replication.ts).
// P1. match < next: entries up to match are known to be identical and durable on the follower.
// P2. A probe has at most one append in flight; its response, or the response to a later heartbeat, permits
//     the next.
// P3. Replication is pipelined, within the window's limits on messages and bytes.
// P4. A follower that needs compacted entries gets a snapshot, and no entries until the transfer ends: when
//     the driver reports it, or the follower acknowledges the snapshot's last entry, whichever comes first.

import { assert } from '../src/lib/assert.ts';
import { asIndex, type LogIndex } from './types.ts';

/** The leader is searching for the last index at which the logs match. */
export interface Probe {
  readonly kind: 'probe';
  match: LogIndex;
  next: LogIndex;
  /** The first probe carries entries. A repeated one is bare, because the entries have probably arrived. */
  due: 'entries' | 'bare' | 'nothing';
  /** The heartbeat round of the last probe. */
  sentInRound: number;
}

/** The logs match, and appends are pipelined. */
export interface Replicate {
  readonly kind: 'replicate';
  match: LogIndex;
  next: LogIndex;
  readonly inflight: Inflight;
  /** When the window last opened or was first used (monotonic ms). */
  movedMs: number;
}

/** The follower needs compacted entries, and gets a snapshot instead. */
export interface NeedsSnapshot {
  readonly kind: 'snapshot';
  match: LogIndex;
  /** The first index after a sufficient snapshot. */
  next: LogIndex;
  /** `waiting`: the last transfer failed at `failedMs`; a retry needs a later response from the follower. */
  state: 'due' | 'sending' | 'waiting';
  /** Monotonic ms. */
  failedMs: number;
}

export type Progress = Probe | Replicate | NeedsSnapshot;

export interface InflightOptions {
  readonly messagesMax: number;
  readonly bytesMax: number;
}

/** Appends in flight, oldest first. Limited in messages and bytes; the last message may exceed the bytes. */
class Inflight {
  readonly #options: InflightOptions;
  readonly #sent: { readonly lastIndex: LogIndex; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(options: InflightOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#sent.length === 0;
  }

  get hasCapacity(): boolean {
    return this.#sent.length < this.#options.messagesMax && this.#bytes < this.#options.bytesMax;
  }

  add(message: { readonly lastIndex: LogIndex; readonly bytes: number }): void {
    assert(this.hasCapacity, 'P3: the window has room');
    this.#sent.push(message);
    this.#bytes += message.bytes;
  }

  /** Everything up to `match` has arrived. */
  freeUpTo(match: LogIndex): void {
    let freed = 0;
    for (const message of this.#sent) {
      if (message.lastIndex > match) break;
      this.#bytes -= message.bytes;
      freed += 1;
    }
    this.#sent.splice(0, freed);
  }
}

export function probeFrom(start: { readonly match: LogIndex; readonly next: LogIndex }): Probe {
  assert(start.match < start.next, 'P1: what matches is not sent again');
  return { kind: 'probe', match: start.match, next: start.next, due: 'entries', sentInRound: 0 };
}

/** The follower's next index is at or below `base`, and so compacted. */
export function needsSnapshot(progress: Progress, base: LogIndex): NeedsSnapshot {
  assert(progress.next <= base, 'what it needs was cut off');
  const next = asIndex(base + 1);
  return { kind: 'snapshot', match: progress.match, next, state: 'due', failedMs: Number.NEGATIVE_INFINITY };
}

/**
 * The follower has everything up to `index`, from the snapshot or from before; undefined if the transfer
 * failed.
 */
export function onSnapshotSent(
  progress: Progress,
  sent: { readonly index: LogIndex | undefined; readonly lastIndex: LogIndex; readonly now: number },
): Progress {
  if (progress.kind !== 'snapshot') return progress; // it has acknowledged later entries meanwhile
  if (sent.index === undefined) return { ...progress, state: 'waiting', failedMs: sent.now };
  // The follower may be ahead of a leader that has been deposed without knowing it.
  const next = Math.min(sent.index, sent.lastIndex) + 1;
  return probeFrom({ match: progress.match, next: asIndex(Math.max(next, progress.match + 1)) });
}

/** The follower holds everything up to `match`. */
export function onAccepted(
  progress: Progress,
  response: { readonly match: LogIndex; readonly now: number; readonly window: InflightOptions },
): Progress {
  if (response.match < progress.match) return progress; // superseded by a later response
  if (progress.kind === 'snapshot' && response.match < progress.next - 1) {
    progress.match = response.match; // P4
    return progress;
  }
  if (progress.kind !== 'replicate') {
    const next = asIndex(response.match + 1);
    const inflight = new Inflight(response.window);
    return { kind: 'replicate', match: response.match, next, inflight, movedMs: response.now };
  }
  if (response.match > progress.match) progress.movedMs = response.now;
  progress.match = response.match;
  progress.next = asIndex(Math.max(progress.next, response.match + 1));
  progress.inflight.freeUpTo(response.match);
  return progress;
}

/** The follower has no entry `rejected` with the given term; the logs can match at most up to `agreeMax`. */
export function onRejected(
  progress: Progress,
  response: { readonly rejected: LogIndex; readonly agreeMax: LogIndex },
): Progress {
  if (progress.kind === 'snapshot') return progress; // response to a probe from before the snapshot
  if (response.rejected <= progress.match) return progress; // from before the match was known
  if (progress.kind === 'probe' && response.rejected !== progress.next - 1) return progress; // response to an earlier probe
  const next = Math.max(progress.match + 1, Math.min(response.rejected, response.agreeMax + 1));
  return probeFrom({ match: progress.match, next: asIndex(next) });
}

/** The follower responded to heartbeat `round`: a probe sent before it was lost, or waits for the disk. */
export function onRoundAnswered(progress: Progress, round: number): void {
  if (progress.kind !== 'probe' || progress.due !== 'nothing') return;
  if (round > progress.sentInRound) progress.due = 'bare';
}

/**
 * Falls back to probing when appends in flight make no progress for `patienceMs`. Retries a failed snapshot
 * after the same time, if the follower has responded since.
 */
export function onTime(
  progress: Progress,
  time: { readonly now: number; readonly patienceMs: number; readonly lastHeardMs: number | undefined },
): Progress {
  if (progress.kind === 'snapshot') {
    const isHeard = (time.lastHeardMs ?? Number.NEGATIVE_INFINITY) > progress.failedMs;
    const isDue = progress.state === 'waiting' && isHeard && time.now - progress.failedMs >= time.patienceMs;
    return isDue ? { ...progress, state: 'due' } : progress;
  }
  if (progress.kind === 'probe' || progress.inflight.isEmpty) return progress;
  if (time.now - progress.movedMs < time.patienceMs) return progress;
  return { ...probeFrom({ match: progress.match, next: asIndex(progress.match + 1) }), due: 'bare' };
}
