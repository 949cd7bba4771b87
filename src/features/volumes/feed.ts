// The leader's connection to the volumes of each agent. It stores the agents' reports in `states`, and sends
// each agent its complete orders (control/orders.ts) whenever they change. Other features add their fields
// with `addOrders`.
// Owns: the reports, and the orders that each session was sent last.
//
// F1. Orders follow the assignments of the same change, so they wait while those are held back.
// F2. Deletions precede the assignments, which may have a new volume of the same name. A committed deletion
//     is final, so it is sent whatever the term.

import { CoolDown } from '../../lib/cool-down.ts';
import { limits } from '../../lib/limits.ts';
import type { Node } from '../../model/objects.ts';
import type { VolumeOrders } from '../../protocol/agent/volume-orders.ts';
import type { AgentSession } from '../../server/dispatcher/agents.ts';
import { type FeatureHost, sharedPart } from '../../server/feature.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { RowChange } from '../../server/state/view.ts';
import { ordersToCheckFiles } from './control/faults.ts';
import { type CopyOrders, ordersByNode } from './control/orders.ts';
import { VolumeStates } from './control/states.ts';
import { VolumeReports } from './reports.ts';
import { VersionFeed } from './versions/feed.ts';

interface FeedHost extends Pick<FeatureHost, 'agents' | 'clock' | 'log'> {
  readonly peer: ControlPlane;
}

/** A feature's fields of the orders of `node`. Equal states must give equal fields, or they are sent again and again. */
export type OrderSource = (node: string) => Partial<Omit<VolumeOrders, keyof CopyOrders>>;

const noOrders: CopyOrders = { groups: [], discard: [] };

/** Changes of these kinds change no orders, except as in {@link hasKeptData}. */
const unrelatedKinds: ReadonlySet<string | undefined> = new Set(['Assignment', 'Event', 'Run']);

/** Whether a replica may have passed the step that keeps data, which may then go to a second node (control/kept-transfers.ts). */
const hasKeptData = (before: RowChange['before'], after: RowChange['after']): boolean =>
  before?.kind === 'Assignment' &&
  before.spec.keep !== undefined &&
  (after?.kind !== 'Assignment' ||
    before.status.state !== after.status.state ||
    before.status.image?.id !== after.status.image?.id);

const placesOf = (row: RowChange['after']): unknown => (row?.kind === 'Node' ? row.status.places : undefined);

const namedDisksOf = (row: RowChange['after']): unknown =>
  row?.kind === 'Node' ? row.spec.disks : undefined;

export const volumeFeedOf = sharedPart((host) => new VolumeFeed(host));

export class VolumeFeed {
  readonly states: VolumeStates;
  readonly #host: FeedHost;
  readonly #sources: OrderSource[] = [];
  readonly #reports = new Map<string, VolumeReports>();
  /** By node: the sessions that get orders. */
  readonly #sessions = new Map<string, { readonly session: AgentSession; sent: string | undefined }>();
  readonly #coolDown: CoolDown;
  #isScheduled = false;
  #isRefreshDue = false;

  constructor(host: FeedHost) {
    const { agents, clock } = host;
    this.#host = host;
    this.#coolDown = new CoolDown(clock);
    this.states = new VolumeStates(clock);
    this.states.onChange(() => this.#refresh());
    agents.onReport('volumes', (node, report) => this.#reports.get(node)?.onReport(report));
    agents.onReport('volumes.state', (node, state) => this.states.onReport(node, state));
    agents.onReport('heartbeat', (node, { timestamp }) => {
      this.states.onContact(node, timestamp);
      this.#reports.get(node)?.onHeartbeat();
    });
    agents.onSession({
      onStart: (node, session) => this.#onStart(node, session),
      onChanges: (changes) => this.#onChanges(changes),
      onEnd: (node) => {
        this.#reports.delete(node);
        this.#sessions.delete(node);
        this.states.onDisconnected(node);
      },
      onTerm: () => this.states.reset(),
    });
    new VersionFeed(host).listen();
  }

  addOrders(source: OrderSource): void {
    this.#sources.push(source);
  }

  #onStart(node: string, session: AgentSession): void {
    const { peer, log } = this.#host;
    const { view } = peer;
    const row = view.nodes.get(node);
    if (row?.status.deletedVolumes !== undefined) this.#sendDeletions(row);
    this.#reports.set(node, new VolumeReports({ node, session, peer, states: this.states, log }));
    this.states.onContact(node);
    this.#sessions.set(node, { session, sent: undefined });
    this.#schedule();
  }

  #onChanges(changes: readonly RowChange[]): void {
    this.states.onChanges(changes);
    for (const { before, after } of changes) {
      if (
        before?.kind === 'Node' &&
        after?.kind === 'Node' &&
        before.status.deletedVolumes !== after.status.deletedVolumes
      )
        this.#sendDeletions(after);
      const kind = (after ?? before)?.kind;
      if (
        kind === 'Volume' ||
        placesOf(before) !== placesOf(after) ||
        namedDisksOf(before) !== namedDisksOf(after)
      )
        this.#schedule();
      else if (!unrelatedKinds.has(kind) || hasKeptData(before, after)) this.#refresh();
    }
  }

  #sendDeletions({ metadata, status: { deletedVolumes = [] } }: Node): void {
    this.#host.agents.send(metadata.name, { type: 'volumes.remove', volumes: [...deletedVolumes] }); // F2
  }

  /** For changes that seldom alter the orders, and are frequent. */
  #refresh(): void {
    const { peer, clock } = this.#host;
    if (peer.view.table('volume').size === 0 || this.#isRefreshDue) return;
    const { waitMs } = this.#coolDown;
    if (waitMs === 0) return this.#schedule();
    this.#isRefreshDue = true;
    clock.after(waitMs, () => {
      this.#isRefreshDue = false;
      this.#schedule();
    });
  }

  #schedule(delayMs?: number): void {
    if (this.#isScheduled || this.#sessions.size === 0) return;
    this.#isScheduled = true;
    const send = (): void => {
      this.#isScheduled = false;
      this.#coolDown.run(() => this.#send());
    };
    if (delayMs === undefined) this.#host.clock.soon(send);
    else this.#host.clock.after(delayMs, send);
  }

  #send(): void {
    const { peer, clock } = this.#host;
    const facts = { view: peer.view, states: this.states };
    const byNode = ordersByNode(facts);
    for (const [node, link] of this.#sessions) {
      const own = byNode.get(node) ?? noOrders;
      const orders: VolumeOrders = { ...own, ...ordersToCheckFiles(node, own, facts) };
      for (const source of this.#sources) Object.assign(orders, source(node));
      const text = JSON.stringify(orders);
      if (text === link.sent) continue;
      const isSent = link.session.sendAfterAssignments((version) => ({
        type: 'volumes.orders',
        version,
        wallMs: clock.wallMs(),
        ...orders,
      }));
      if (isSent) link.sent = text;
      else this.#schedule(limits.leaderRetryMs); // F1
    }
  }
}
