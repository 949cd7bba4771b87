// Node liveness, in the leader's memory: heartbeats never reach the log, only changes of a node's state do.
// Owns: the time of each node's last heartbeat, and its session. Times are monotonic milliseconds, passed in.
// L1. A node is unknown after `nodeUnknownMs` of silence and down after `nodeDownMs`; each is written to its
//     row once.
// L2. A pause of the leader does not count as silence of any node. Agents may have disconnected meanwhile, so
//     each node gets a full grace period, but only one until its next heartbeat: a leader that pauses
//     repeatedly still detects dead nodes.
// L3. A new leader also gives every node a full grace period. A node that was already unknown has been silent
//     since, and keeps only the rest of it, but at least `nodeUnknownMs`, in which a live agent finds the new
//     leader. So a node is declared down in time even while leaders change.
// L4. A node that is down returns by registering, never by a heartbeat alone: only registration shows what it
//     still runs.
// L5. A node whose machine shuts down is declared down as soon as its agent sends goodbye, when nothing runs
//     there. If the session ends in another way, replicas may still be stopping.

import { limits } from '../../lib/limits.ts';
import type { Node, NodeState } from '../../model/objects.ts';
import { isUnreachable } from '../../model/services/early-failover.ts';
import type { NodeStateCommand } from './plan.ts';

interface Silence {
  /** The start of the silence. */
  sinceMs: number;
  /** `sinceMs` is the time of a heartbeat, not the start of a grace period. */
  isContact: boolean;
  /** It has had its grace period after a pause (L2). */
  hadPauseGrace: boolean;
}

/** A longer gap between ticks is a pause of this process. */
const pauseThresholdMs = limits.nodeUnknownMs / 2;

export class Liveness {
  readonly #sessions = new Set<string>();
  /** A copy, made on the first read after a change. */
  #sessionsNow: ReadonlySet<string> | undefined;
  /** Nodes whose agents sent goodbye and have not reconnected. */
  readonly #departed = new Set<string>();
  readonly #silences = new Map<string, Silence>();
  readonly #startMs: number;
  /** `#startMs` on the wall clock. */
  readonly #startWallMs: number;
  #tickedMs: number;

  constructor(now: { readonly monotonicMs: number; readonly wallMs: number }) {
    this.#startMs = now.monotonicMs;
    this.#startWallMs = now.wallMs;
    this.#tickedMs = now.monotonicMs;
  }

  /** An immutable snapshot of the names of the nodes with a live session. */
  get sessions(): ReadonlySet<string> {
    this.#sessionsNow ??= new Set(this.#sessions);
    return this.#sessionsNow;
  }

  sessionOpened(node: string, nowMs: number): void {
    this.#sessions.add(node);
    this.#sessionsNow = undefined;
    this.#departed.delete(node);
    this.#recordHeartbeat(node, nowMs);
  }

  /** `isGoodbye`: the agent closed it. */
  sessionClosed(node: string, isGoodbye = false): void {
    this.#sessions.delete(node);
    this.#sessionsNow = undefined;
    if (isGoodbye) this.#departed.add(node);
  }

  heartbeat(node: string, nowMs: number): void {
    if (this.#sessions.has(node)) this.#recordHeartbeat(node, nowMs);
  }

  /** The time of the node's last heartbeat. Undefined during a grace period. */
  heardMs(node: string): number | undefined {
    const silence = this.#silences.get(node);
    return silence?.isContact === true ? silence.sinceMs : undefined;
  }

  /** No leader has had a heartbeat of the node since this time. */
  silentSinceMs(node: string): number {
    return Math.max(this.#startMs, this.#silences.get(node)?.sinceMs ?? -Infinity);
  }

  /** The state changes by `nowMs`: at most one command per node. `nodes` must be all nodes. */
  tick(nowMs: number, nodes: Iterable<Node>): NodeStateCommand[] {
    const elapsedMs = nowMs - this.#tickedMs;
    if (elapsedMs > pauseThresholdMs) this.#grantPauseGrace(nowMs, elapsedMs);
    this.#tickedMs = nowMs;
    const commands: NodeStateCommand[] = [];
    const known = new Set<string>();
    for (const node of nodes) {
      const { metadata, status } = node;
      known.add(metadata.name);
      const state = this.#stateOf(node, nowMs);
      if (state === status.state) continue;
      commands.push({
        kind: 'node.state',
        node: metadata.name,
        resourceVersion: metadata.resourceVersion,
        state,
        reason: reasonOf(state, node),
      });
    }
    for (const node of this.#silences.keys()) {
      if (!known.has(node) && !this.#sessions.has(node)) this.#silences.delete(node);
    }
    for (const node of this.#departed) if (!known.has(node)) this.#departed.delete(node);
    return commands;
  }

  #recordHeartbeat(node: string, nowMs: number): void {
    this.#silences.set(node, { sinceMs: nowMs, isContact: true, hadPauseGrace: false });
  }

  /** Keeps a pause of the leader from counting as silence of the nodes (L2). */
  #grantPauseGrace(nowMs: number, pausedMs: number): void {
    for (const silence of this.#silences.values()) {
      silence.sinceMs = silence.hadPauseGrace ? Math.min(nowMs, silence.sinceMs + pausedMs) : nowMs;
      silence.isContact = false;
      silence.hadPauseGrace = true;
    }
  }

  #stateOf(node: Node, nowMs: number): NodeState {
    const { name } = node.metadata;
    const { state } = node.status;
    if (state === 'down') return 'down'; // L4
    let silence = this.#silences.get(name);
    if (silence === undefined) {
      silence = {
        sinceMs: this.#startMs - this.#silentBeforeMs(node),
        isContact: false,
        hadPauseGrace: false,
      };
      this.#silences.set(name, silence);
    }
    if (node.status.leaving === true && this.#departed.has(name)) return 'down'; // L5
    const silentMs = nowMs - silence.sinceMs;
    if (silentMs > limits.nodeDownMs) return 'down';
    if (silentMs > limits.nodeUnknownMs) return 'unknown';
    return this.#sessions.has(name) && silence.isContact ? 'ready' : state;
  }

  /** L3: the silence before this leader's start that counts against a node. */
  #silentBeforeMs(node: Node): number {
    const { status } = node;
    if (status.state !== 'unknown') return 0;
    const ready = status.conditions.find(({ type }) => type === 'Ready');
    const unknownForMs = this.#startWallMs - Date.parse(ready?.lastTransitionTime ?? '');
    // An unreachable or removed node became unknown early, which must not shorten the wait for its lease.
    const isEarly = isUnreachable(node) || status.removing === true;
    const silentMs = (isEarly ? 0 : limits.nodeUnknownMs) + (unknownForMs > 0 ? unknownForMs : 0);
    return Math.min(silentMs, limits.nodeDownMs - limits.nodeUnknownMs);
  }
}

function reasonOf(state: NodeState, { status }: Node): string {
  if (state === 'ready') return 'HeartbeatResumed';
  return status.leaving === true ? 'ShutDown' : 'HeartbeatMissed';
}
