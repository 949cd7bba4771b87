// The events of one plugin, in the order in which they were committed.
//
// F1. The feed has no queue: it is a position in the replicated table of events. An event that recurs moves to the end.
// F2. At most `pluginLimits.unacknowledgedMax` events are sent and not yet acknowledged.
// F3. A plugin gets no events about itself: its failures would feed it.

import type { Event } from '../../model/objects.ts';
import type { EventSelector, PluginConfig } from '../../platform/config/plugins.ts';
import type { ToPlugin } from '../../protocol/plugin-messages.ts';
import { byCodeUnits } from '../../server/state/row.ts';
import type { View } from '../../server/state/view.ts';
import { pluginLimits } from './limits.ts';

const sortable = (index: number | string): string => String(index).padStart(16, '0');

/** The same on every peer; later events have greater ids. */
const idOf = ({ metadata }: Event): string => `${sortable(metadata.resourceVersion)}-${metadata.name}`;

/** The cursor behind every event so far. */
export const cursorAtEnd = (view: View): string => sortable(view.appliedIndex + 1);

export class EventFeed {
  readonly #view: View;
  readonly #plugin: string;
  readonly #selectors: readonly EventSelector[];
  #cursor: string;
  #sent: string[] = [];
  #mayHaveMore = true;

  constructor(view: View, config: PluginConfig, cursor: string) {
    this.#view = view;
    this.#plugin = config.name;
    this.#selectors = config.events ?? defaultSelectors(config);
    this.#cursor = cursor;
  }

  /** Events up to this id are acknowledged. */
  get cursor(): string {
    return this.#cursor;
  }

  get isWaiting(): boolean {
    return this.#sent.length > 0;
  }

  onEventsChanged(): void {
    this.#mayHaveMore = true;
  }

  /** The events to send now. */
  take(): readonly Extract<ToPlugin, { type: 'event' }>[] {
    const room = pluginLimits.unacknowledgedMax - this.#sent.length; // F2
    if (!this.#mayHaveMore || room === 0) return [];
    const last = this.#sent.at(-1) ?? this.#cursor;
    const due = [...this.#view.events.values()]
      .filter((event) => this.#selects(event))
      .map((event) => ({ id: idOf(event), event }))
      .filter(({ id }) => id > last)
      .sort((a, b) => byCodeUnits(a.id, b.id));
    this.#mayHaveMore = due.length > room;
    const taken = due.slice(0, room);
    this.#sent.push(...taken.map(({ id }) => id));
    return taken.map(({ id, event }) => ({ type: 'event', id, event: { ...event.spec, ...event.status } }));
  }

  /** Acknowledges this event and all before it. False if no such event is waiting. */
  acknowledge(id: string): boolean {
    const at = this.#sent.indexOf(id);
    if (at === -1) return false;
    this.#sent = this.#sent.slice(at + 1);
    this.#cursor = id;
    return true;
  }

  /** Unacknowledged events will be sent again. */
  rewind(): void {
    this.#sent = [];
    this.#mayHaveMore = true;
  }

  #selects({ spec: { type, reason, regarding } }: Event): boolean {
    const { kind, name } = regarding;
    if (kind === 'Plugin' && name === this.#plugin) return false; // F3
    const fields: Readonly<Record<string, string>> = { type, reason, kind, name };
    return this.#selectors.some((one) => Object.entries(one).every(([key, value]) => fields[key] === value));
  }
}

function defaultSelectors({ command, scheduling }: PluginConfig): readonly EventSelector[] {
  if (command === undefined) return [{ type: 'Warning' }];
  return scheduling === true ? [] : [{}];
}
