// The state of the terminal UI, and the transitions that several input modes share.

import { unreachable } from '../../src/lib/assert.ts';
import { limits } from '../../src/lib/limits.ts';
import { includes, type Role, roles } from '../../src/model/security/roles.ts';
import { loggedAppOf, logSubjectOf } from '../../src/protocol/agent/logs.ts';
import type { RevisionView } from '../../src/protocol/api/api.ts';
import type { Tone } from '../../src/views/model/cells.ts';
import { setFilter } from '../../src/views/model/filter.ts';
import { Freshness } from '../../src/views/model/freshness.ts';
import type { Glyphs } from '../../src/views/model/glyphs.ts';
import { glyphsFor } from '../../src/views/model/glyphs.ts';
import { newLogSession } from '../../src/views/model/log-session.ts';
import { commandsMax, type Memory } from '../../src/views/model/memory.ts';
import type { Now } from '../../src/views/model/messages.ts';
import { type Outcome, type Question, say } from '../../src/views/model/outcome.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import type { ViewId } from '../../src/views/model/view-ids.ts';
import { World } from '../../src/views/model/world.ts';
import type { Layout } from './body.ts';
import { browse, type Mode } from './mode.ts';
import { type Place, Places } from './places.ts';
import type { TuiEffect } from './reads.ts';

export interface ModelOptions {
  readonly width: number;
  readonly height: number;
  /** Name of the context; undefined when peers were named by hand. */
  readonly context: string | undefined;
  /** The member of the federation that is shown. */
  readonly member?: string | undefined;
  /** Refuses all writes. */
  readonly readOnly: boolean;
  /** Draw with ASCII alone. */
  readonly ascii: boolean;
  readonly memory: Memory;
}

/** How long a message replaces the hints. */
const flashMs = 6_000;

export class State {
  readonly options: ModelOptions;
  readonly world = new World();
  readonly freshness: Freshness;
  readonly places: Places;
  readonly glyphs: Glyphs;
  readonly revisions = new Map<string, readonly RevisionView[]>();
  /** Command lines, oldest first. */
  readonly commands: string[];
  mode: Mode = browse;
  width: number;
  height: number;
  now: Now;
  wrapLogs: boolean;
  /** The role of the user's token, once a peer has told it. */
  role: string | undefined;
  /** What the last screen showed, for clicks and pages. */
  layout: Layout | undefined;
  #flash: { readonly text: string; readonly tone: Tone; readonly untilMs: number } | undefined;
  #effects: TuiEffect[] = [];
  #streams = 0;

  constructor(options: ModelOptions, now: Now) {
    this.options = options;
    this.now = now;
    this.width = options.width;
    this.height = options.height;
    this.freshness = new Freshness(now.monotonicMs);
    this.glyphs = glyphsFor(options.ascii);
    this.places = new Places(options.memory.view, options.memory.sorts);
    this.commands = [...options.memory.commands];
    this.wrapLogs = options.memory.wrap;
  }

  get place(): Place {
    return this.places.current;
  }

  get flash(): { readonly text: string; readonly tone: Tone } | undefined {
    return this.#flash !== undefined && this.#flash.untilMs > this.now.monotonicMs ? this.#flash : undefined;
  }

  /** The view that opens first, and that Esc ends at. */
  get home(): ViewId {
    return this.world.services.size > 0 ? 'apps' : 'pulse';
  }

  /** Why the user may not do `what`, which needs `needed`. It only saves a dialog: the peers enforce roles. */
  refusal(what: string, needed: Role | undefined): Outcome | undefined {
    if (needed === undefined || needed === 'readonly') return undefined;
    if (this.options.readOnly) return say(`${what}: this screen is read-only`);
    const role = roles.find((one) => one === this.role);
    if (role === undefined || includes(role, needed)) return undefined;
    return say(`${what} needs the role ${needed}, and you have ${role}`);
  }

  say(text: string, tone: Tone): void {
    this.#flash = { text, tone, untilMs: this.now.monotonicMs + flashMs };
  }

  clearFlash(): void {
    this.#flash = undefined;
  }

  effect(effect: TuiEffect): void {
    const { plans } = this.world;
    if (effect.kind === 'loss') plans.losses.set(effect.node, undefined);
    this.#effects.push(effect);
  }

  takeEffects(): readonly TuiEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** Carries out the outcome of a key or command. */
  settle(outcome: Outcome): void {
    switch (outcome.kind) {
      case 'go':
        this.go(outcome.view, outcome.subject);
        if (outcome.filter !== undefined) setFilter(this.place.list, outcome.filter);
        return;
      case 'logs':
        return this.#openLogs(outcome);
      case 'ask':
        return this.#ask(outcome.question);
      case 'prompt': {
        const { title, text, onText } = outcome;
        this.mode = { kind: 'prompt', title, editor: { text, at: text.length }, onText };
        return;
      }
      case 'do':
        for (const effect of outcome.effects) this.effect(effect);
        return;
      case 'sort':
        return this.sortBy(outcome.column, outcome.descending);
      case 'filter':
        return setFilter(this.place.list, outcome.text);
      case 'say':
        return this.say(outcome.text, outcome.tone);
      default:
        return unreachable(outcome);
    }
  }

  #ask(question: Question): void {
    this.mode = { kind: 'ask', question, scroll: { top: 0 } };
    const { next } = question;
    if (next !== undefined) this.effect({ kind: 'read', read: { what: 'next', question, next } });
  }

  go(view: ViewId, subject: Ref | undefined): void {
    const left = subject === undefined ? this.places.jump(view) : this.places.push(view, subject);
    for (const place of left) this.#close(place);
    if (view === 'revisions' && subject !== undefined && subject.kind !== 'App')
      this.effect({ kind: 'revisions', service: subject.name });
    if (view === 'plan' && subject !== undefined) this.effect({ kind: 'loss', node: subject.name });
    this.remember();
  }

  /** One place back. */
  back(): void {
    if (this.places.isDeep) this.#close(this.places.pop());
  }

  sortBy(column: string, descending: boolean): void {
    const titles = this.#titles();
    const found = titles.find((title) => title.toLowerCase() === column.toLowerCase());
    if (found === undefined) return this.say(`there is no column ${column}: ${titles.join(', ')}`, 'warn');
    this.places.sortBy({ column: found, descending });
    this.remember();
  }

  #titles(): readonly string[] {
    return this.layout?.kind === 'table' ? this.layout.table.columns.map((one) => one.title) : [];
  }

  addCommand(text: string): void {
    const line = text.trim();
    if (line === '' || this.commands.at(-1) === line) return;
    this.commands.push(line);
    if (this.commands.length > commandsMax) this.commands.shift();
    this.remember();
  }

  remember(): void {
    const { view } = this.places.root;
    const memory: Memory = {
      view,
      sorts: this.places.sorts,
      commands: [...this.commands],
      wrap: this.wrapLogs,
    };
    this.effect({ kind: 'remember', memory });
  }

  /** Saves the state and exits. */
  quit(): void {
    this.remember();
    this.effect({ kind: 'quit' });
  }

  #openLogs({ service, replica, before }: Extract<Outcome, { kind: 'logs' }>): void {
    this.#streams += 1;
    const stream = this.#streams;
    const session = newLogSession({ stream, service, replica, before, wrapped: this.wrapLogs });
    const app = loggedAppOf(service);
    const subject: Ref = app === undefined ? logSubjectOf(service) : { kind: 'App', name: app };
    for (const place of this.places.push('logs', subject, session)) this.#close(place);
    this.effect({
      kind: 'logs.open',
      stream,
      service,
      replica,
      follow: before === undefined,
      tail: limits.logTailLinesMax, // A search finds only lines that were loaded.
    });
  }

  #close({ logs }: Place): void {
    if (logs !== undefined) this.effect({ kind: 'logs.close', stream: logs.stream });
  }
}
