// Takes the agents' reports about volumes, and sends each agent its orders whenever they change.
// Owns: the reports (control/volumes/states.ts), and the orders that each session was sent last.
// F1. Orders follow the assignments of the same change, so they wait while those are held back.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { VolumeOrders } from '../../protocol/agent/volume-orders.ts';
import type { RowChange, View } from '../../server/state/view.ts';
import { checksFor } from './control/faults.ts';
import { type CopyOrders, ordersByNode } from './control/orders.ts';
import { VolumeStates } from './control/states.ts';

interface OrderedSession {
  /** False if the orders must wait (F1). */
  sendVolumeOrders(orders: VolumeOrders): boolean;
}

/** A feature's fields of the orders of `node`. Equal states must give equal fields, or they are sent again and again. */
export type OrderSource = (node: string) => Partial<Omit<VolumeOrders, keyof CopyOrders>>;

const noOrders: CopyOrders = { groups: [], discard: [] };

/** Changes of these kinds never change orders. */
const unrelatedKinds: ReadonlySet<string | undefined> = new Set(['Assignment', 'Event', 'Run']);

const placesOf = (row: RowChange['after']): unknown => (row?.kind === 'Node' ? row.status.places : undefined);

export class VolumeFeed {
  readonly states: VolumeStates;
  readonly #view: View;
  readonly #clock: Clock;
  readonly #sources: OrderSource[] = [];
  readonly #sessions = new Map<string, { readonly session: OrderedSession; sent: string | undefined }>();
  #isScheduled = false;

  constructor(view: View, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
    this.states = new VolumeStates(clock);
    this.states.onChange(() => this.refresh());
  }

  addOrders(source: OrderSource): void {
    this.#sources.push(source);
  }

  begin(session: OrderedSession, node: string): void {
    this.#sessions.set(node, { session, sent: undefined });
    this.#schedule((send) => this.#clock.soon(send));
  }

  end(node: string): void {
    this.#sessions.delete(node);
    this.states.onDisconnected(node);
  }

  onChanges(changes: readonly RowChange[]): void {
    this.states.onChanges(changes);
    for (const { before, after } of changes) {
      if (before?.kind === 'Node' && after === undefined) this.states.onNodeDeleted(before.metadata.name);
      if (before?.kind === 'Volume' && after === undefined) this.states.onVolumeDeleted(before.metadata.uid);
      const kind = (after ?? before)?.kind;
      if (kind === 'Volume' || placesOf(before) !== placesOf(after))
        this.#schedule((send) => this.#clock.soon(send));
      else if (!unrelatedKinds.has(kind)) this.refresh();
    }
  }

  /** Sends changed orders soon. Changes of the state and of reports do that by themselves. */
  refresh(): void {
    if (this.#view.table('volume').size > 0) this.#schedule((send) => this.#clock.soon(send));
  }

  #schedule(wait: (send: () => void) => void): void {
    if (this.#isScheduled || this.#sessions.size === 0) return;
    this.#isScheduled = true;
    wait(() => {
      this.#isScheduled = false;
      this.#send();
    });
  }

  #send(): void {
    const facts = { view: this.#view, states: this.states };
    const byNode = ordersByNode(facts);
    for (const [node, link] of this.#sessions) {
      const own = byNode.get(node) ?? noOrders;
      const orders: VolumeOrders = { ...own, ...checksFor(node, own, facts) };
      for (const source of this.#sources) Object.assign(orders, source(node));
      const text = JSON.stringify(orders);
      if (text === link.sent) continue;
      if (link.session.sendVolumeOrders(orders)) link.sent = text;
      else this.#schedule((send) => this.#clock.after(limits.leaderRetryMs, send)); // F1
    }
  }
}
