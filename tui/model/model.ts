// The terminal UI as a pure state machine: keys, data and time in, effects and cells out.
//
// M1. It has no promise, timer, socket or clock: the same inputs give the same screens.
// M2. An input is handled in one step that returns effects. Nothing is painted until `screen` is called.
// M3. A key acts on the result of the keys before it, even if no paint happened between them.
// M4. Late data, such as lines of a closed log, changes nothing.

import { federatedName } from '../../src/views/federation/name.ts';
import { closest } from '../../src/views/kinds/owners.ts';
import { keyText, offersFor } from '../../src/views/model/actions.ts';
import { Canvas } from '../../src/views/model/canvas.ts';
import { paintQuestion } from '../../src/views/model/dialog.ts';
import type { PeerEvent } from '../../src/views/model/freshness.ts';
import { addLines } from '../../src/views/model/log-session.ts';
import type { Input, Now } from '../../src/views/model/messages.ts';
import { rebalanceNote } from '../../src/views/model/rebalance-progress.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { takeInput } from '../../src/views/model/take-input.ts';
import { isSameQuery, type UsageQuery } from '../../src/views/model/usage.ts';
import type { Body, ViewContext } from '../../src/views/model/view.ts';
import type { World } from '../../src/views/model/world.ts';
import { appHints } from './apps/keys.ts';
import { pastQueryOf } from './apps/past.ts';
import { appIn } from './apps/subjects.ts';
import { hasPane, paintBody, tableWidth } from './body.ts';
import { browseKey, browseMouse, targetsOf } from './browsing.ts';
import { type FrameFacts, paintFrame, rowsAbove, rowsBelow } from './frame.ts';
import { browse } from './mode.ts';
import type { Place } from './places.ts';
import type { TuiEffect, TuiInput } from './reads.ts';
import { type ModelOptions, State } from './state.ts';
import { suggestionOf, typeKey } from './typing.ts';
import { viewOf } from './views.ts';

/** Smaller terminals get only a notice. */
const smallest = { width: 40, height: 8 };
/** The pause between a response about the apps and the next request: while they are shown, and for the header alone. */
const appsPollMs = { shown: 3_000, other: 30_000 };

export class Model {
  readonly #state: State;
  /** The URL of the last connected peer. */
  #lastPeer: string | undefined;
  #query: UsageQuery = { now: false, history: undefined };
  /** The layout predates the last key. */
  #isOld = false;
  #showsClusters = false;
  /** When the last response about the apps arrived. Infinite while a request is in flight. */
  #appsAtMs = -Infinity;
  /** Until the first key or click, the model chooses the view and the row. */
  #isUntouched = true;

  constructor(options: ModelOptions, now: Now) {
    this.#state = new State(options, now);
  }

  /** Handles one input and returns the effects to perform. */
  step(input: TuiInput, now: Now): readonly TuiEffect[] {
    this.#state.now = now;
    const isUserInput = input.kind === 'key' || input.kind === 'mouse';
    if (isUserInput && this.#isOld) this.screen(now); // M3
    this.#isOld ||= isUserInput;
    this.#isUntouched &&= !isUserInput;
    this.#take(input);
    this.#updateUsageQuery();
    this.#updateSummaries();
    this.#updateApps();
    this.#updatePast();
    return this.#state.takeEffects();
  }

  /** Polls only the usage that is on the screen. */
  #updateUsageQuery(): void {
    const { place, world, width } = this.#state;
    const isTop = place.view === 'top';
    const isAboutOne = place.view === 'describe' || (isTop && place.subject?.kind === 'Service');
    const [selected] = hasPane(width) ? targetsOf(this.#state) : [];
    const history = historyOf(world, isAboutOne ? place.subject : selected);
    const node = place.view === 'describe' && place.subject?.kind === 'Node' ? place.subject.name : '';
    const hasGpus = world.nodes.get(node)?.status.capacity.gpus !== undefined;
    const query: UsageQuery = { now: isTop || hasGpus || showsApps(place), history };
    if (isSameQuery(query, this.#query)) return;
    this.#query = query;
    this.#state.effect({ kind: 'usage', query });
  }

  /** Polls the apps. It needs no timer, because stats arrive every second. */
  #updateApps(): void {
    const { place, world, now } = this.#state;
    const pauseMs = showsApps(place) ? appsPollMs.shown : appsPollMs.other;
    if (!world.listed || now.monotonicMs < this.#appsAtMs + pauseMs) return;
    this.#appsAtMs = Infinity;
    this.#state.effect({ kind: 'read', read: { what: 'apps' } });
  }

  /** Keeps the history or the timeline of an app current, with one request at a time. */
  #updatePast(): void {
    const { view, subject, past } = this.#state.place;
    if (subject?.kind !== 'App' || past.isInFlight) return;
    const app = appIn(this.#state, subject.name);
    const query = app && pastQueryOf(view, app);
    if (app === undefined || query === undefined || query.version === past.version) return;
    [past.version, past.isInFlight] = [query.version, true];
    this.#state.effect({ kind: 'read', read: { what: query.what, app, into: past } });
  }

  #updateSummaries(): void {
    const isShown = this.#state.place.view === 'clusters';
    if (isShown === this.#showsClusters) return;
    this.#showsClusters = isShown;
    this.#state.world.summaries = undefined;
    this.#state.effect({ kind: 'summaries', isShown });
  }

  #take(input: TuiInput): void {
    const state = this.#state;
    switch (input.kind) {
      case 'role':
        state.role = input.role;
        return;
      case 'apps':
        state.world.plans.apps = input.response;
        this.#appsAtMs = state.now.monotonicMs;
        return;
      case 'past':
        [input.into.response, input.into.isInFlight] = [input.response, false];
        return;
      case 'prepared':
        if (state.mode.kind !== 'ask' || state.mode.question !== input.question) return; // M4
        state.mode = browse;
        return state.settle(input.outcome);
      default:
        return this.#takeShared(input);
    }
  }

  /** The first list decides the first view, unless the user has left another one. */
  #takeList(): void {
    const state = this.#state;
    if (this.#isUntouched && state.place.view === 'pulse') state.places.jump(state.home);
    this.#loadRevisions(() => true);
    state.effect({ kind: 'read', read: { what: 'role' } });
  }

  #takeShared(input: Input): void {
    const state = this.#state;
    const { mode } = state;
    const outcome = takeInput(input, state);
    if (outcome !== undefined) state.settle(outcome);
    switch (input.kind) {
      case 'key':
        state.clearFlash();
        if (mode.kind === 'browse') return browseKey(state, input.key);
        return typeKey(state, mode, input.key);
      case 'mouse':
        return mode.kind === 'browse' ? browseMouse(state, input.mouse) : undefined;
      case 'resize':
        [state.width, state.height] = [input.width, input.height];
        state.place.list.widths.clear();
        return undefined;
      case 'peer':
        return this.#takePeer(input.event);
      case 'reset':
        return this.#takeList();
      case 'changes':
        return this.#loadRevisions((service) =>
          input.changes.some(({ object }) => object.kind === 'Service' && object.metadata.name === service),
        );
      case 'log.lines':
      case 'log.end':
        return this.#takeLog(input);
      case 'revisions':
        return void state.revisions.set(input.service, input.items);
      default:
        return undefined;
    }
  }

  /** Reports every switch to another peer, however brief. */
  #takePeer(event: PeerEvent): void {
    const state = this.#state;
    if (event.kind === 'open') {
      const before = this.#lastPeer;
      this.#lastPeer = event.peer;
      if (before !== undefined && before !== event.peer) {
        state.say(
          `switched to ${this.#peerName(event.peer)}; ${this.#peerName(before)} is unreachable`,
          'warn',
        );
      }
    }
  }

  #takeLog(input: Extract<Input, { kind: 'log.lines' | 'log.end' }>): void {
    const { logs } = this.#state.place;
    if (logs?.stream !== input.stream) return; // M4
    if (input.kind === 'log.lines') addLines(logs, input.lines);
    else logs.ended = { error: input.error };
  }

  /** While revisions are on the screen, they follow their service. */
  #loadRevisions(hasChanged: (service: string) => boolean): void {
    const { view, subject } = this.#state.place;
    if (view !== 'revisions' || subject === undefined || subject.kind === 'App' || !hasChanged(subject.name))
      return;
    this.#state.effect({ kind: 'revisions', service: subject.name });
  }

  /** Paints the screen at `now`. */
  screen(now: Now): Canvas {
    const state = this.#state;
    state.now = now;
    this.#isOld = false;
    const { width, height, options } = state;
    const canvas = new Canvas({ width, height, ascii: options.ascii });
    if (width < smallest.width || height < smallest.height) {
      canvas.put(
        { x: 0, y: 0 },
        [{ text: `orion needs ${smallest.width}x${smallest.height}`, tone: 'warn' }],
        width,
      );
      return canvas;
    }
    const banner = state.freshness.banner(now.monotonicMs, (url) => this.#peerName(url));
    const y = rowsAbove + (banner === undefined ? 0 : 1);
    const area = { x: 0, y, width, height: height - y - rowsBelow };
    // The order changes as data arrives, and a cursor that followed its row would scroll the trouble out of sight.
    if (this.#isUntouched && state.place.view === 'apps')
      Object.assign(state.place.list, { selected: undefined, index: 0 });
    const { body, context } = this.#body(area);
    state.layout = paintBody(canvas, area, body, context);
    paintFrame(canvas, { ...this.#frameFacts(body), banner });
    if (state.mode.kind === 'ask') {
      const { question, scroll } = state.mode;
      const cluster = federatedName(state.world, options.member);
      const title = cluster === undefined ? question.title : `${cluster}: ${question.title}`;
      paintQuestion(canvas, { ...question, title }, { glyphs: state.glyphs, scroll });
    }
    return canvas;
  }

  #body(area: { readonly width: number; readonly height: number }): {
    readonly body: Body;
    readonly context: ViewContext;
  } {
    const { place, world, freshness, now, glyphs, revisions } = this.#state;
    const view = viewOf(place.view);
    const base = {
      world,
      freshness,
      now,
      glyphs,
      revisions,
      subject: place.subject,
      list: place.list,
      logs: place.logs,
      past: place.past.response,
    };
    const context: ViewContext = { ...base, width: area.width, height: area.height };
    const body = view.body(context);
    if (body.kind !== 'table' || !hasPane(area.width)) return { body, context };
    return { body: view.body({ ...context, width: tableWidth(area.width) }), context };
  }

  #frameFacts(body: Body): Omit<FrameFacts, 'banner'> {
    const state = this.#state;
    const { world, glyphs, options, freshness, places, place, flash, mode, now, layout } = state;
    const url = freshness.peer;
    return {
      world,
      glyphs,
      context: options.context,
      member: options.member,
      readOnly: options.readOnly,
      peer: url === undefined ? undefined : this.#peerName(url),
      live: freshness.isLive(now.monotonicMs),
      view: place.view,
      path: places.path,
      count:
        body.kind !== 'table' || layout?.kind !== 'table'
          ? undefined
          : {
              shown: layout.table.count,
              all: body.rows.length,
              marked: layout.table.marked,
            },
      filter: place.list.filter?.source,
      note: this.#note(),
      hints: this.#hints(),
      flash,
      mode,
      suggestion: suggestionOf(state),
    };
  }

  #note(): string | undefined {
    const { place, world } = this.#state;
    const { logs } = place;
    if (logs === undefined) return rebalanceNote(world);
    const how = logs.following ? 'following' : 'paused';
    const end = logs.ended === undefined ? how : (logs.ended.error ?? 'ended');
    return `${logs.before === undefined ? '' : 'before its last start, '}${logs.lines.length} lines, ${end}${logs.wrapped ? ', wrapped' : ''}`;
  }

  /** The keys that apply to the current selection. */
  #hints(): readonly (readonly [string, string])[] {
    const state = this.#state;
    const general: readonly (readonly [string, string])[] = [
      ['?', 'help'],
      [':', 'command'],
      ['/', 'filter'],
    ];
    if (state.place.logs !== undefined)
      return [['f', 'follow'], ['w', 'wrap'], ['n N', 'find'], ['Esc', 'back'], ...general];
    const targets = targetsOf(state);
    const app = targets.find(({ kind }) => kind === 'App');
    if (app !== undefined)
      return [...general, ...appHints(state, app).map(([key, hint]) => [keyText(key), hint] as const)];
    const offers = offersFor(targets, state.world)
      .filter(({ hint, role }) => state.refusal(hint, role) === undefined)
      .toSorted((a, b) => Number(b.isUrgent) - Number(a.isUrgent));
    const enter = state.place.view === 'clusters' ? [['Enter', 'switch'] as const] : [];
    return [...general, ...enter, ...offers.map(({ key, hint }) => [keyText(key), hint] as const)];
  }

  /** Peers by id where they are known. */
  #peerName(url: string): string {
    if (this.#state.options.member !== undefined) return `hub ${url.replace(/^https?:\/\//, '')}`;
    const peer = this.#state.world.cluster?.peers.find((one) => one.api === url);
    return peer?.id ?? url.replace(/^https?:\/\//, '');
  }
}

const showsApps = ({ view, subject }: Place): boolean => view === 'apps' || subject?.kind === 'App';

/** The usage history to load for `ref`. That of a replica is part of its service's. */
function historyOf(world: World, ref: Ref | undefined): UsageQuery['history'] {
  if (ref?.kind === 'Node') return { kind: 'Node', name: ref.name };
  if (ref?.kind !== 'Service' && ref?.kind !== 'Assignment') return undefined;
  const service = closest(world, ref, 'Service');
  return service && { kind: 'Service', name: service.name };
}
