// Schedules all watchers of this peer.
// Owns: the watchers, their feeds and timers. Does not own: what each one is sent (Watcher), connections.
//
// H1. Watchers of one selection share its serialised events. Without watchers, the hub does no work and keeps nothing.
// H2. Watchers with pending events are served in turn. After `watchTurnMs`, the hub yields to the event loop.
// H3. While this peer's state is not readable, all watches are closed.
// H4. The leader's statistics are requested once a second, one request at a time, and sent at once. While the leader
//     does not respond, the last statistics are repeated every second with their age.
// H5. While more than `watchWaitingBytesMax` are queued in total, only watchers with an empty queue get events. Clients
//     that read make progress; the others stall and are disconnected.

import type { Clock } from '../../../lib/clock.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { Log } from '../../../lib/log.ts';
import type { ControlPlane, LeaderStats } from '../../peer/control-plane.ts';
import type { ServingLimits } from '../limits.ts';
import { WatchFeed } from './feed.ts';
import type { WatchRequest } from './request.ts';
import { WatchText, WatchTexts } from './texts.ts';
import { Watcher, type WatchSink } from './watcher.ts';

export class WatchHub {
  readonly #controlPlane: ControlPlane;
  readonly #clock: Clock;
  readonly #bounds: ServingLimits;
  readonly #log: Log;
  readonly #watchers = new Set<Watcher>();
  readonly #feeds = new Map<string, WatchFeed>();
  readonly #texts: WatchTexts;
  /** Watchers that may have pending events. */
  readonly #due = new Set<Watcher>();
  /** All watchers become due at the next turn: a write sets only this, however many there are. */
  #areAllDue = false;
  #isDue = false;
  #stop: (() => void) | undefined;
  #stats: { readonly value: LeaderStats; readonly heardMs: number } | undefined;
  #isAsking = false;
  #cancelTick: () => void = () => {};
  #ticks = 0;
  /** H5. Of one watcher, just now. */
  #queueMax: number;
  #countedMs = 0;

  constructor(options: {
    readonly controlPlane: ControlPlane;
    readonly clock: Clock;
    readonly bounds: ServingLimits;
    readonly log: Log;
  }) {
    this.#controlPlane = options.controlPlane;
    this.#clock = options.clock;
    this.#bounds = options.bounds;
    this.#texts = new WatchTexts(options.bounds);
    this.#queueMax = options.bounds.watchQueueBytesMax;
    this.#log = options.log;
  }

  /** The watcher gets a bookmark and then changes, never synchronously. */
  open(request: WatchRequest, sink: WatchSink): Watcher {
    const { selection, from, wantsStats } = request;
    const feed = this.#feeds.get(selection.key) ?? new WatchFeed(selection, this.#texts);
    this.#feeds.set(feed.key, feed);
    feed.readers += 1;
    const { view } = this.#controlPlane;
    const watcher = new Watcher({
      view,
      feed,
      sink,
      from,
      wantsStats,
      bounds: this.#bounds,
      log: this.#log,
      queueMax: () => this.#queueMax,
    });
    this.#watchers.add(watcher);
    this.#stop ??= this.#start();
    this.wake(watcher);
    return watcher;
  }

  /** Its connection is gone. */
  close(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher)) return;
    watcher.gone();
    this.#due.delete(watcher);
    watcher.feed.readers -= 1;
    if (watcher.feed.readers === 0) this.#feeds.delete(watcher.feed.key); // H1
    if (this.#watchers.size > 0) return;
    this.#stop?.();
    this.#stop = undefined;
  }

  /** Its reader has taken what waited, or it is new. */
  wake(watcher: Watcher): void {
    this.#due.add(watcher);
    this.#soon();
  }

  #wakeAll(): void {
    this.#areAllDue = true;
    this.#soon();
  }

  #start(): () => void {
    const ends = [
      this.#controlPlane.onChanges((_index, changes) => {
        if (changes.length > 0) this.#wakeAll();
      }),
      this.#controlPlane.onReset(() => this.#wakeAll()),
    ];
    this.#tickLater();
    this.#askForStats();
    return () => {
      this.#cancelTick();
      for (const end of ends) end();
      this.#texts.clear();
      this.#stats = undefined;
      this.#ticks = 0;
    };
  }

  #tickLater(): void {
    this.#cancelTick = this.#clock.after(this.#bounds.watchStatsMs, () => {
      this.#tick();
      this.#tickLater();
    });
  }

  #soon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#clock.soon(() => {
      this.#isDue = false;
      this.#serve();
    });
  }

  /** Serves the watchers that have pending events, for one turn (H2). */
  #serve(): void {
    if (!this.#isReadable()) return;
    const nowMs = this.#clock.monotonicMs();
    const untilMs = nowMs + this.#bounds.watchTurnMs;
    if (nowMs - this.#countedMs >= this.#bounds.watchCountMs) this.#count(nowMs);
    if (this.#areAllDue) for (const watcher of this.#watchers) this.#due.add(watcher);
    this.#areAllDue = false;
    for (const watcher of this.#due) {
      this.#due.delete(watcher);
      const turnMs = this.#clock.monotonicMs();
      if (watcher.turn(turnMs)) this.#due.add(watcher); // behind the others
      if (turnMs > untilMs) break;
    }
    if (this.#due.size > 0) this.#soon();
    else this.#texts.clear();
  }

  /** Counts the bytes that are queued for all watchers (H5). */
  #count(nowMs: number): void {
    this.#countedMs = nowMs;
    let waiting = 0;
    for (const watcher of this.#watchers) waiting += watcher.waiting;
    const { watchQueueBytesMax, watchWaitingBytesMax } = this.#bounds;
    this.#queueMax = waiting > watchWaitingBytesMax ? 0 : watchQueueBytesMax;
  }

  /** Closes all watches if the state is not readable (H3). */
  #isReadable(): boolean {
    try {
      this.#controlPlane.assertReadable();
      return true;
    } catch (error) {
      if (!isOrionError(error)) throw error;
      for (const watcher of this.#watchers) watcher.end(error);
      return false;
    }
  }

  #tick(): void {
    this.#ticks += 1;
    const { watchBookmarkMs, watchStatsMs } = this.#bounds;
    const isBookmark = this.#ticks % Math.ceil(watchBookmarkMs / watchStatsMs) === 0;
    if (isBookmark) for (const watcher of this.#watchers) watcher.bookmark();
    if (this.#isAsking) this.#sendStats();
    else this.#askForStats();
    this.#wakeAll(); // also checks stalled watchers
  }

  // ── H4 ─────────────────────────────────────────────────────────────────────────────────────────────────

  #askForStats(): void {
    if (![...this.#watchers].some(({ wantsStats }) => wantsStats)) return;
    this.#isAsking = true;
    const onStats = (value: LeaderStats | undefined): void => {
      this.#isAsking = false;
      if (value !== undefined) this.#stats = { value, heardMs: this.#clock.monotonicMs() };
      this.#sendStats();
    };
    this.#controlPlane.stats().then(onStats, () => onStats(undefined)); // no leader at the moment
  }

  #sendStats(): void {
    if (this.#stats === undefined) return;
    const { value, heardMs } = this.#stats;
    const ageMs = Math.round(this.#clock.monotonicMs() - heardMs);
    const text = new WatchText({ event: 'stats', data: { ...value, ageMs } });
    for (const watcher of this.#watchers) if (watcher.wantsStats) watcher.send(text);
  }
}
