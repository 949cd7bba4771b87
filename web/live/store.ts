// The cluster as the page knows it: the terminal UI's model, kept current by one watch.
//
// S1. Changes enter the model at once, but renders are paced: the busier the cluster, the longer the pause between two.
// S2. A hidden tab has no watch and no timer. It lists the objects again when it is shown.

import { type ObjectKind, objectKinds } from '../../src/model/kinds.ts';
import { federatedName } from '../../src/views/federation/name.ts';
import { kindView } from '../../src/views/kinds/list.ts';
import { Feed } from '../../src/views/live/feed.ts';
import { Freshness } from '../../src/views/model/freshness.ts';
import { glyphsFor } from '../../src/views/model/glyphs.ts';
import { newListState } from '../../src/views/model/list-state.ts';
import type { Outcome } from '../../src/views/model/outcome.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { takeInput } from '../../src/views/model/take-input.ts';
import type { ViewContext } from '../../src/views/model/view.ts';
import { World } from '../../src/views/model/world.ts';
import { member } from '../federation/member.ts';
import { clientOf, hub, may } from '../session/session.ts';
import { Signal } from '../signal.ts';

const pauseMs = { min: 100, perChange: 20, max: 1_000 };

/** The page draws its own bars. */
const glyphs = { ...glyphsFor(false), full: '', empty: '' };

const mayRead = (kind: ObjectKind): boolean => may(kindView(kind).role ?? 'readonly');

class Store {
  world = new World();
  freshness = new Freshness(performance.now());
  /** Rises whenever views should render. */
  readonly frame = new Signal(0);
  /** Results of writes, and the end of a rebalance. */
  readonly outcome = new Signal<Outcome | undefined>(undefined);
  /** Undefined while the tab is idle (S2). */
  feed: Feed | undefined;
  #clock: number | undefined;
  #render: number | undefined;
  #nextRenderMs = 0;
  /** Since the last render. */
  #changes = 0;
  #skewMs = 0;

  /** The time by the leader's clock, which stamps all objects. */
  get wallMs(): number {
    return Date.now() + this.#skewMs;
  }

  /** Undefined outside a federation. */
  get clusterName(): string | undefined {
    return federatedName(this.world, member);
  }

  /** Returns the function that stops the watch and forgets the cluster. */
  start(): () => void {
    this.freshness = new Freshness(performance.now());
    document.addEventListener('visibilitychange', this.#tick);
    this.#tick();
    return () => {
      document.removeEventListener('visibilitychange', this.#tick);
      this.#pause();
      this.world = new World();
    };
  }

  /** The context of the views in `src/views`. */
  context(subject?: Ref): ViewContext {
    const { world, freshness, wallMs } = this;
    const now = { wallMs, monotonicMs: performance.now() };
    return {
      world,
      freshness,
      now,
      glyphs,
      subject,
      width: 100,
      height: 0,
      list: newListState(),
      revisions: new Map(),
      logs: undefined,
    };
  }

  readonly #tick = (): void => {
    if (document.hidden) this.#pause();
    else if (this.feed === undefined) this.#resume();
    else this.#invalidate(); // ages grow without any input
  };

  #resume(): void {
    this.feed = new Feed({
      peers: hub.peers,
      // Starting with the page's own client saves a probe.
      openClient: (peers) => (member === undefined && peers === hub.peers ? hub : clientOf(member, peers)),
      kinds: objectKinds.filter(mayRead),
      screen: 'page',
      onInput: (input) => {
        if (input.kind === 'changes') this.#changes += input.changes.length;
        if (input.kind === 'stats') this.#skewMs = input.stats.at + input.stats.ageMs - Date.now();
        this.outcome.set(takeInput(input, this.context()));
        if (input.kind === 'changes' || input.kind === 'stats') this.#invalidate();
        else this.#renderNow();
      },
    });
    void this.feed.run();
    this.#clock = window.setInterval(this.#tick, 1_000);
  }

  #pause(): void {
    this.feed?.stop();
    this.feed = undefined;
    clearInterval(this.#clock);
  }

  /** Schedules a render. The busier the cluster, the longer the pause between two (S1). */
  #invalidate(): void {
    this.#render ??= window.setTimeout(() => this.#renderNow(), this.#nextRenderMs - performance.now());
  }

  #renderNow(): void {
    clearTimeout(this.#render);
    this.#render = undefined;
    this.#nextRenderMs =
      performance.now() + Math.min(pauseMs.max, pauseMs.min + this.#changes * pauseMs.perChange);
    this.#changes = 0;
    this.frame.set(this.frame.value + 1);
  }
}

export const store = new Store();
