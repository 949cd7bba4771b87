// The messages of `GET /api/watch` (docs/reference/http-api/objects.md), shared by the peers and the client. With server-sent
// events, `event` and `id` are separate fields and `data` is JSON; over a WebSocket, each message is one JSON text.

import type { OrionObject } from '../../model/objects.ts';
import type { ClusterView, Problem } from './api.ts';

/** One object that an entry changed, as a watcher with that selection sees it; one that went is as it was last. */
export interface WatchChange {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: OrionObject;
}

/** Everything that one log entry changed. */
export interface WatchChanges {
  readonly resourceVersion: string;
  readonly changes: readonly WatchChange[];
}

export type WatchMessage =
  | { readonly event: 'change'; readonly id: string; readonly data: WatchChanges }
  /** No further watched changes up to here: a watch may resume from this `id`. */
  | { readonly event: 'bookmark'; readonly id: string; readonly data: { readonly resourceVersion: string } }
  | { readonly event: 'stats'; readonly data: Stats }
  /** Why the watch ends; the last message. */
  | { readonly event: 'error'; readonly data: Problem };

interface DiskStats {
  /** 99th percentile of the last syncs of the log, in milliseconds; null before the first. */
  readonly fsyncP99Ms: number | null;
  /** Size of the log. */
  readonly logBytes: number;
}

export interface PeerStats extends DiskStats {
  readonly appliedIndex: number;
}

/** The usage of a node, as last reported by its agent. */
export interface NodeStats {
  /** Cores. */
  readonly cpu: number;
  /** Bytes. */
  readonly memory: number;
  /** Of its agent, as in `0.1.0+3f9a2c1b`. */
  readonly version?: string;
  /** The highest feature level that its agent supports. */
  readonly level?: number;
  /** The build of its proxy; null if the proxy does not report one. Absent: none runs. */
  readonly proxy?: string | null;
  /** When it was heard, in milliseconds since 1970 by the leader's clock. */
  readonly atMs: number;
}

/** The leader's view. */
export interface LeaderStats {
  /** When the leader looked, in milliseconds since 1970 by its clock. */
  readonly at: number;
  readonly cluster: ClusterView;
  /** The leader's. */
  readonly disk: DiskStats;
  /** By id: every peer that the leader has heard from. */
  readonly peers: Readonly<Record<string, PeerStats>>;
  /** By name: every node with a session. */
  readonly nodes: Readonly<Record<string, NodeStats>>;
}

export interface Stats extends LeaderStats {
  /** Milliseconds since this peer got them. */
  readonly ageMs: number;
}
