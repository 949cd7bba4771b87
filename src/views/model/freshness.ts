// Tracks how current the displayed data is, and builds the banner for stale data.
//
// F1. The age of data is the time since it arrived plus its age on arrival, since the peer may have lost the leader.
// F2. Stale data stays visible. The banner shows its age and the peer that is being tried.

import type { ClusterView } from '../../protocol/api/api.ts';
import type { Stats } from '../../protocol/api/watch.ts';
import { peerAlertText } from '../explain/alert-text.ts';

/** A change in the connection to the peers. */
export type PeerEvent =
  | { readonly kind: 'trying'; readonly peer: string; readonly reason?: string }
  | { readonly kind: 'open'; readonly peer: string };

export interface Banner {
  readonly tone: 'warn' | 'bad';
  readonly text: string;
}

/** Data is stale once three stats messages are missing. */
const staleMs = 3_000;
/** A shorter interruption shows no banner. */
const flickerMs = 300;

export class Freshness {
  #stats: Stats | undefined;
  #statsAtMs: number | undefined;
  /** The peer's local status, while it has no contact with a leader. */
  #view: ClusterView | undefined;
  #event: PeerEvent | undefined;
  #sinceMs: number;
  readonly #createdMs: number;

  constructor(nowMs: number) {
    this.#createdMs = nowMs;
    this.#sinceMs = nowMs;
  }

  /** The URL of the connected peer. */
  get peer(): string | undefined {
    return this.#event?.kind === 'open' ? this.#event.peer : undefined;
  }

  /** True until the first attempt to connect has succeeded or failed. */
  get isFirstAttempt(): boolean {
    return this.#event?.kind !== 'open' && this.#event?.reason === undefined;
  }

  onPeer(event: PeerEvent, nowMs: number): void {
    if (this.#event?.kind !== event.kind) this.#sinceMs = nowMs;
    this.#event = event;
  }

  onStats(stats: Stats, nowMs: number): void {
    this.#stats = stats;
    if (stats.ageMs < staleMs) this.#view = undefined;
    this.#statsAtMs = nowMs;
  }

  onView(view: ClusterView): void {
    this.#view = view;
  }

  /** The age of the displayed data (F1). */
  ageMs(nowMs: number): number {
    if (this.#statsAtMs === undefined) return nowMs - this.#createdMs;
    return nowMs - this.#statsAtMs + (this.#stats?.ageMs ?? 0);
  }

  /** True while connected and not stale. */
  isLive(nowMs: number): boolean {
    return this.#event?.kind === 'open' && this.ageMs(nowMs) < staleMs;
  }

  /** The most important warning, if any (F2). */
  banner(nowMs: number, nameOf: (url: string) => string): Banner | undefined {
    const age = `${Math.floor(this.ageMs(nowMs) / 1_000)} s`;
    const event = this.#event;
    if (event?.kind !== 'open') {
      if (nowMs - this.#sinceMs < flickerMs) return undefined;
      const who = event === undefined ? '' : `, trying ${nameOf(event.peer)}`;
      const why = event?.reason === undefined ? '' : ` (${event.reason.split(': ')[0]})`;
      const what = this.#statsAtMs === undefined ? 'NOT CONNECTED' : 'STALE';
      return { tone: 'bad', text: `${what} ${age}${who}${why}` };
    }
    return this.#clusterBanner(nowMs, age, nameOf(event.peer));
  }

  /** The peer is newly connected, is silent, or has lost the leader. */
  #whyOld(nowMs: number, self: string, leader: string): string {
    const receivedAtMs = this.#statsAtMs ?? this.#createdMs;
    if (receivedAtMs < this.#sinceMs) return `, switched to ${self}`;
    if (nowMs - receivedAtMs >= (this.#stats?.ageMs ?? 0)) return `: no data from ${self}`;
    return `: ${self} has lost contact with leader ${leader}`;
  }

  #clusterBanner(nowMs: number, age: string, self: string): Banner | undefined {
    const cluster = this.#view ?? this.#stats?.cluster;
    if (cluster === undefined) {
      if (nowMs - this.#sinceMs < staleMs) return undefined;
      return { tone: 'bad', text: `STALE ${age}: ${self} responds, but sends no cluster status` };
    }
    const { leader, quorum, alarms } = cluster;
    const isOld = this.ageMs(nowMs) >= staleMs;
    if (leader === null) {
      const since = isOld ? `; STALE ${age}` : '';
      return { tone: 'bad', text: `NO LEADER: ${self} cannot reach one; writes are unavailable${since}` };
    }
    if (isOld) return { tone: 'bad', text: `STALE ${age}${this.#whyOld(nowMs, self, leader)}` };
    if (quorum.have !== null && quorum.have < quorum.need) {
      const voters = `${quorum.have} of ${quorum.voters} voters, ${quorum.need} needed`;
      return { tone: 'bad', text: `NO QUORUM: ${voters}; writes are unavailable` };
    }
    const alarm = alarms[0];
    if (alarm === undefined) return undefined;
    const more = alarms.length > 1 ? ` (and ${alarms.length - 1} more)` : '';
    return { tone: 'warn', text: `${peerAlertText(alarm)}${more}` };
  }
}
