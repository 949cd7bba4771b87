// Samples the roles and alarms of the peers and the replicas of the nodes, and records their changes.

import type { Assignment } from '../../src/model/objects.ts';
import type { ClusterView, List } from '../../src/protocol/api/api.ts';
import type { Daemon } from './daemon.ts';
import type { Fleet } from './fleet.ts';
import { type Entry, nowMs } from './history.ts';

export const sampleMs = 700;

export class Monitor {
  readonly #fleet: Fleet;
  readonly #history: Entry[];
  /** The last sample of each series, without its time. */
  readonly #last = new Map<string, string>();
  readonly #known = new Map<string, Daemon>();

  constructor(fleet: Fleet, history: Entry[]) {
    this.#fleet = fleet;
    this.#history = history;
  }

  sample(): void {
    for (const peer of this.#fleet.peers) this.#known.set(peer.id, peer);
    for (const peer of this.#known.values()) void this.#samplePeer(peer);
  }

  async #samplePeer(daemon: Daemon): Promise<void> {
    const { id: peer } = daemon;
    const atMs = nowMs();
    const view = await this.#get<ClusterView>(daemon, '/api/cluster');
    if (view === undefined) return this.#note(peer, { kind: 'role', atMs, peer, role: 'silent', term: 0 });
    const role = view.leader === peer ? 'leader' : view.leader === null ? 'leaderless' : 'follower';
    this.#note(peer, { kind: 'role', atMs, peer, role, term: view.term });
    const alarms = view.alarms.filter((alarm) => alarm.peer === peer).map(({ kind }) => kind);
    this.#note(peer, { kind: 'alarm', atMs, peer, alarms });
    if (role === 'leader' && this.#fleet.agents.length > 0) await this.#sampleReplicas(daemon);
  }

  async #sampleReplicas(leader: Daemon): Promise<void> {
    const list = await this.#get<List<Assignment>>(leader, '/api/assignments?consistency=stale');
    if (list === undefined) return;
    for (const { id: node } of this.#fleet.agents) {
      const running = list.items
        .filter(
          ({ spec, status }) => spec.node === node && spec.service === 'web' && status.state === 'running',
        )
        .map(({ spec }) => `r${spec.revision}`);
      this.#note(node, { kind: 'replicas', atMs: nowMs(), node, running: running.sort() });
    }
  }

  async #get<T>(peer: Daemon, path: string): Promise<T | undefined> {
    if (!peer.program.running) return undefined;
    return this.#fleet.call<T>({ path, timeoutMs: sampleMs - 50 }, peer).catch(() => undefined);
  }

  #note(subject: string, entry: Entry): void {
    const series = `${entry.kind} ${subject}`;
    const text = JSON.stringify({ ...entry, atMs: 0 });
    if (this.#last.get(series) !== text) this.#history.push(entry);
    this.#last.set(series, text);
  }
}
