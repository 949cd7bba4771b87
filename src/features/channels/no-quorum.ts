// On every peer: the alert "no-quorum", which cannot go through the log.
//
// Of the peers that reach each other, only the first counts the time without a quorum: voters by name, and then learners, such as the
// second of two machines. So one of them sends, and the next takes over if that one stays away. The peer counts ticks, so a pause of its
// process does not look like an outage.

import type { Log } from '../../lib/log.ts';
import {
  acceptsSeverity,
  dueState,
  isAbandoned,
  isExpired,
  isOpen,
  silenceName,
} from '../../model/alerts/incident.ts';
import type { Peer } from '../../server/peer/peer.ts';
import type { Incident } from '../alerts/schema.ts';
import { Delivery, type DeliveryOptions } from './delivery.ts';
import { quorumLimits } from './limits.ts';

const alert = 'no-quorum';

const takeoverHint = (missing: readonly string[]): string =>
  ` If ${missing.length === 1 ? 'that machine stays' : 'those machines stay'} off, run \`orion cluster takeover\` on a surviving one.`;

/** Keeps the incidents across restarts, so that the peer neither repeats a message nor forgets its resolution. */
export interface IncidentStore {
  load(): readonly Incident[];
  save(incidents: readonly Incident[]): void;
}

export interface QuorumWatchOptions extends DeliveryOptions {
  readonly id: string;
  readonly peer: Pick<Peer, 'quorumProblem' | 'cluster' | 'freshness'>;
  readonly store: IncidentStore;
  readonly log: Log;
}

export class QuorumWatch {
  readonly #options: QuorumWatchOptions;
  readonly #delivery: Delivery;
  #incidents: readonly Incident[];
  #downMs = 0;
  #upMs = 0;

  constructor(options: QuorumWatchOptions) {
    this.#options = options;
    this.#incidents = options.store.load();
    this.#delivery = new Delivery(options, {
      sent: ({ metadata: { name } }, messages) => {
        for (const { id, state } of messages)
          this.#update(id, (one) => ({ ...one, sent: { ...one.sent, [name]: state } }));
      },
      report: ({ metadata: { name } }, error) => {
        if (error !== undefined) options.log({ alert, channel: name, error }, 'failed to deliver an alert');
      },
    });
  }

  /** Called every `quorumLimits.tickMs`. */
  tick(): void {
    const problem = this.#options.peer.quorumProblem();
    if (problem === undefined) this.#onQuorum();
    else this.#onProblem(problem);
    if (this.#incidents.length > 0) this.#deliver();
  }

  #onQuorum(): void {
    this.#downMs = 0;
    this.#upMs += quorumLimits.tickMs;
    const open = this.#incidents.find(isOpen);
    if (open === undefined || this.#upMs < quorumLimits.resolveMs) return;
    const resolvedAt = new Date(this.#options.clock.wallMs()).toISOString();
    this.#update(open.id, (one) => ({ ...one, state: 'resolved', resolvedAt }));
  }

  #onProblem(problem: string): void {
    const { id, peer, clock } = this.#options;
    this.#upMs = 0;
    const { peers } = peer.cluster();
    const voters = peers.filter(({ voter }) => voter);
    // The role of a learner does not show whether it is connected, but its level does.
    const sender = voters.find(({ role }) => role !== 'unknown') ?? peers.find(({ level }) => level !== null);
    if (this.#incidents.some(isOpen) || sender?.id !== id) return;
    this.#downMs += quorumLimits.tickMs;
    const isBooting = peer.freshness().lastContactMs === undefined;
    if (this.#downMs < (isBooting ? quorumLimits.bootMs : quorumLimits.fireMs) || this.#isSilenced()) return;
    const missing = voters.filter(({ role }) => role === 'unknown').map((one) => one.id);
    const unreachable = missing.length === 0 ? '' : ` Unreachable: ${missing.join(', ')}.`;
    const isMajorityMissing = missing.length > 0 && missing.length * 2 >= voters.length;
    const [cause, hint] = isMajorityMissing ? ['', takeoverHint(missing)] : [` (${problem})`, ''];
    const sinceMs = clock.wallMs() - this.#downMs;
    const incident: Incident = {
      id: `${alert}-${id}-${sinceMs}`,
      subject: id,
      state: 'firing',
      severity: 'critical',
      summary: `${id} has no quorum${cause}.${unreachable} Deployments, failovers and other alerts need a quorum.${hint}`,
      since: new Date(sinceMs).toISOString(),
    };
    this.#store([...this.#incidents, incident].slice(-quorumLimits.incidentsMax));
  }

  /** Without a leader, expired silences stay in the state. */
  #isSilenced(): boolean {
    const { id, view, clock } = this.#options;
    return [alert, silenceName(alert, id)]
      .flatMap((name) => view.table('silence').get(name) ?? [])
      .some((silence) => !isExpired(silence, clock.wallMs()));
  }

  #deliver(): void {
    const { view, clock } = this.#options;
    const channels = [...view.table('channel').values()].filter((one) => acceptsSeverity(one, 'critical'));
    const isAwaited = (one: Incident): boolean =>
      !isAbandoned(one, clock.wallMs()) && channels.some((channel) => dueState(one, channel) !== undefined);
    const kept = this.#incidents.filter((one) => isOpen(one) || isAwaited(one));
    if (kept.length < this.#incidents.length) this.#store(kept);
    this.#delivery.run(
      channels,
      kept.map((incident) => ({ alert, incident })),
    );
  }

  #update(id: string, change: (incident: Incident) => Incident): void {
    this.#store(this.#incidents.map((one) => (one.id === id ? change(one) : one)));
  }

  #store(incidents: readonly Incident[]): void {
    this.#incidents = incidents;
    this.#options.store.save(incidents);
  }
}
